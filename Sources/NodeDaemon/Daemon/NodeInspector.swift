import ClusterModel
import FailoverCore
import NodeCore
import Operations
import PostgresControl
import RaftCore

/// Answers what this one node is asked about its log, its state and its PostgreSQL.
struct NodeInspector: Sendable {
    let driver: NodeDriver
    let postgres: PostgresLink?
    let access: AccessDirectory

    func answer(_ inspection: Inspection, _ metadata: RequestMetadata) async throws(BastionError) -> InspectionReply {
        switch inspection {
        case .digest: return .digest(try await digest())
        case .release: return .release(version: BuildInformation.version, commit: BuildInformation.commit)
        case .entries(let last): return .entries(await driver.look { $0.logEntries(last: last) })
        case .snapshot:
            _ = try await driver.request(.snapshot, metadata, peer: nil).get()
            let mark = await driver.look { ($0.raft.term.rawValue, $0.raft.appliedIndex.rawValue) }
            return .snapshot(term: mark.0, index: mark.1)
        case .checkpoint: return try await checkpoint()
        case .dropSlot(let name):
            try await server().dropSlot(name)
            postgres?.poke()
            return .done
        case .checkSettings(let values): return .problems(try await server().problems(of: values))
        case .checkUpstream(let upstream):
            if await driver.look({ $0.state.isStandby }) { return .problems(try await problems(leaving: upstream)) }
            return .problems(try await problems(following: upstream))
        case .settings(let names): return .settings(try await server().settings(names))
        case .outcome(let request): return .outcome(await driver.look { $0.outcome(of: request) })
        case .journal(let runID): return .journal(lines: await driver.look { $0.state.journal(ofRun: runID) })
        case .digestAt(let index): return .digest(try await digest(at: index))
        case .planClone(let from, let keepOldSeconds): return .steps(try await planClone(from: from, keepOldSeconds: keepOldSeconds))
        case .checkUpgrade(let to, let mode):
            let isDisposable: Bool = await driver.look { UnloggedData.isDisposable(parameters: $0.state.postgresParameters?.values) }
            let found: [String: String] = try await server().upgradeProblems(to: to, mode: mode)
            return .problems(found.filter { !isDisposable || $0.key != "upgrade.unlogged_tables" })
        case .repairArchive(let isDryRun): return .steps(try await server().repairArchive(isDryRun: isDryRun))
        case .access(let question):
            return .access(try await AccessDesk(driver: driver, directory: access, server: postgres?.server.access).answer(question))
        case .rotation(let question): return .rotation(try await access.secrets.answer(question))
        case .verify(let order): return .verification(try server().verification(for: order))
        case .cancelVerification:
            try server().cancelVerification()
            return .done
        }
    }

    private func planClone(from: NodeName?, keepOldSeconds: UInt64?) async throws(BastionError) -> [String] {
        let source: PostgresEndpoint? = await driver.look { node in
            (from ?? node.state.primary?.node).flatMap { node.state.endpoint(of: $0) }
        }
        guard let source else { throw BastionError(.unavailable, "no member is the primary") }
        let slot: String = await driver.look { $0.identity.name.slotName }
        return try await server().planClone(source: source, slot: slot, keepOldSeconds: keepOldSeconds)
    }

    /// By `PromotionCheck`. The WAL is read last, so that it includes what the upstream wrote before it answered.
    private func problems(leaving upstream: StandbyUpstream) async throws(BastionError) -> [String: String] {
        guard let endpoint = upstream.endpoint else { throw BastionError(.internal, "the upstream has no endpoint") }
        let inquiry: UpstreamInquiry = UpstreamInquiry(server: try server())
        let answer: UpstreamAnswer = await inquiry.answer(of: endpoint)
        let endsWithShutdown: Bool = try await inquiry.endsWithShutdown()
        return UpstreamActivity.objection(answer: answer, endsWithShutdown: endsWithShutdown).map { [$0.check.rawValue: $0.reason] } ?? [:]
    }

    private func problems(following upstream: StandbyUpstream) async throws(BastionError) -> [String: String] {
        let own: (end: WALPosition, history: [TimelineSwitch], isFinal: Bool)
        if let running = try await server().facts().server, let lsn = running.flushLSN {
            own = (WALPosition(timeline: running.timeline, lsn: lsn), running.history, false)
        } else if case .inspected(let stopped) = try await server().perform(.inspectStopped) {
            own = (stopped.end, stopped.history, true)
        } else {
            throw BastionError(.unavailable, "could not find the end of the primary's WAL", hint: "see `pgbastion status`")
        }
        guard let endpoint = upstream.endpoint else { throw BastionError(.internal, "the upstream has no endpoint") }
        let verdict: UpstreamVerdict
        switch try await server().perform(.identifyUpstream(endpoint, creatingSlot: nil)) {
        case .identified(let identity):
            let state: ClusterState = await driver.look { $0.state }
            verdict = UpstreamVerdict(upstream: identity, end: own.end, history: own.history, isFinal: own.isFinal, state: state)
        case .failed(let error): verdict = .unusable(error.detail ?? error.message)
        default: throw BastionError(.internal, "the upstream's answer is of the wrong kind")
        }
        return verdict.objection.map { [$0.check.rawValue: $0.reason] } ?? [:]
    }

    /// A mark that is just passed is digested beside the core: it is waited for.
    private func digest(at index: UInt64) async throws(BastionError) -> StateMark {
        for _ in 0..<30 {
            if let mark = await driver.look({ $0.mark(at: index) }) { return mark }
            do { try await Task.sleep(for: .milliseconds(50)) } catch { break }
        }
        throw BastionError(.notFound, "no digest at index \(index) is known here", hint: "only the last 16 digests are kept")
    }

    /// The state is copied on the core's queue and digested beside it.
    private func digest() async throws(BastionError) -> StateMark {
        let (state, index) = await driver.look { ($0.state, $0.raft.appliedIndex.rawValue) }
        do {
            return StateMark(index: index, sha256: try StateCodec.digest(of: state))
        } catch {
            throw BastionError(.internal, "could not encode the state", detail: "\(error)")
        }
    }

    private func checkpoint() async throws(BastionError) -> InspectionReply {
        let server = try server()
        let clock = ContinuousClock()
        let start = clock.now
        if case .failed(let error) = await server.perform(.checkpoint) { throw error }
        let elapsed = start.duration(to: clock.now)
        return .checkpoint(lsn: await server.facts().control?.checkpointLSN, seconds: elapsed.inSeconds)
    }

    private func server() throws(BastionError) -> PostgresServer {
        guard let server = postgres?.server else {
            throw BastionError(.preconditionFailed, "this node is a witness: it has no PostgreSQL")
        }
        return server
    }
}
