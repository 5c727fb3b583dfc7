import ClusterModel

/// AG27: the Raft leader's part of a major upgrade. It compares the nodes' reports with the committed phase, and advances or rolls
/// back. It remembers only timers, so a new Raft leader continues from the record.
struct UpgradeDriver: Sendable {
    /// Limit: a daemon that restarts within this time continues its step.
    static let silenceLimit: Duration = .seconds(30)
    /// Limit: for the checkpoints and `initdb`. Clients do not wait meanwhile.
    static let prepareLimit: Duration = .seconds(1800)
    /// Limit: for the replicas to replay the shutdown checkpoint.
    static let replayLimit: Duration = .seconds(60)
    /// Limit: for the promotion of a server of the new version.
    static let promotionLimit: Duration = .seconds(120)

    private enum Verdict {
        case wait
        case stopPrimary(detail: String)
        case advance(PostgresUpgrade.Phase, detail: String, checkpoint: LSN? = nil)
        case promote(UpgradeBase)
        case fail(String)
    }

    private var observed: (id: String, phase: PostgresUpgrade.Phase)?
    private var phaseSince: ClockStamp?
    private var heldSince: ClockStamp?
    private var primaryStoppedSince: ClockStamp?
    private var silentSince: [NodeName: ClockStamp] = [:]
    private var disconnectedSince: [NodeName: ClockStamp] = [:]

    mutating func nextCommand(context: PolicyContext, settings: PolicySettings) -> ClusterCommand? {
        guard let upgrade = context.state.postgresUpgrade, upgrade.isRunning else { return nil }
        observe(upgrade: upgrade, context: context)
        if upgrade.phase != .hold, let stop = UpgradeStop.directive(in: context.state) {
            return .completeDirective(id: stop.id, status: .completed, error: nil)
        }
        switch failure(of: upgrade, context: context).map(Verdict.fail) ?? verdict(on: upgrade, context: context, settings: settings) {
        case .wait: return nil
        case .stopPrimary(let detail): return UpgradeStop.order(for: upgrade, detail: detail, context: context)
        case .advance(let phase, let detail, let checkpoint):
            return .upgradePostgres(.advance(id: upgrade.id, from: upgrade.phase, to: phase, detail: detail, checkpoint: checkpoint))
        case .promote(let base): return .upgradePostgres(.promote(id: upgrade.id, base))
        case .fail(let reason):
            return UpgradeCommand(rollingBack: upgrade, reason: reason, report: context.fresh).map(ClusterCommand.upgradePostgres)
        }
    }

    private mutating func observe(upgrade: PostgresUpgrade, context: PolicyContext) {
        if observed?.id != upgrade.id { self = UpgradeDriver() }
        if observed?.phase != upgrade.phase { phaseSince = context.now }
        observed = (upgrade.id, upgrade.phase)
        if upgrade.phase != .prepare { heldSince = heldSince ?? context.now }
        if context.fresh(upgrade.primary)?.stopped != nil { primaryStoppedSince = primaryStoppedSince ?? context.now }
        for node in upgrade.participants { silentSince[node] = context.fresh(node) == nil ? silentSince[node] ?? context.now : nil }
        for node in upgrade.participants.dropFirst() {
            disconnectedSince[node] = isConnected(node: node, context: context) ? nil : disconnectedSince[node] ?? context.now
        }
    }

    /// Both ends must say so: a receiver notices a lost connection only after its timeout.
    private func isConnected(node: NodeName, context: PolicyContext) -> Bool {
        guard let report = context.fresh(node), report.isStreaming, let cluster = context.state.cluster else { return false }
        let name: String = applicationName(cluster: cluster.id, node: node)
        let sender: ServerFacts? = context.fresh(context.state.sender(to: report.facts?.server))?.facts?.server
        return sender?.replicas.contains { $0.applicationName == name && $0.state == "streaming" } ?? false
    }

    /// What ends an upgrade in any phase before `promote`.
    private func failure(of upgrade: PostgresUpgrade, context: PolicyContext) -> String? {
        guard !upgrade.wasPromoted, !upgrade.isRollingBack else { return nil }
        for node in upgrade.participants {
            if hasLasted(silentSince[node], for: Self.silenceLimit, context: context) { return "\"\(node)\" does not report" }
            guard let report = context.fresh(node) else { continue }
            if report.upgrade?.id == upgrade.id, let failure = report.upgrade?.failure { return "on \"\(node)\": \(failure)" }
            if report.stage(in: upgrade) == .installed, let refusal = report.facts?.refusal, refusal.count >= 2 {
                return "PostgreSQL \(upgrade.to) does not start on \"\(node)\": \(refusal.reason)"
            }
        }
        if !upgrade.suspendsFailover, !context.state.isUndisturbed(token: upgrade.token) { return "the primary is being replaced" }
        if !upgrade.discardsUnloggedData, upgrade.phase == .prepare || upgrade.phase == .hold,
            let names = UnloggedStop.relations(state: context.state, primary: context.fresh(upgrade.primary))
        {
            return "AG28: it would empty the unlogged relations \(names); to allow that, run \(UnloggedData.declaration)"
        }
        let limit: Duration = .milliseconds(upgrade.maxPauseMilliseconds)
        return hasLasted(heldSince, for: limit, context: context) ? "clients have waited for \(DurationValue(limit))" : nil
    }

    private func verdict(on upgrade: PostgresUpgrade, context: PolicyContext, settings: PolicySettings) -> Verdict {
        let state: ClusterState = context.state
        let isServing: Bool = state.primary?.phase == .serving
        switch upgrade.phase {
        case .prepare:
            if state.hold == nil, upgrade.participants.allSatisfy({ context.fresh($0)?.stage(in: upgrade) != nil }) {
                return afterPreparation(upgrade: upgrade, context: context)
            }
            return hasLasted(phaseSince, for: Self.prepareLimit, context: context) ? .fail("the preparation did not end in time") : .wait
        case .hold:
            if let stop = UpgradeStop.directive(in: state) {
                return context.fresh(upgrade.primary)?.stopped == nil ? .wait : .advance(.stop, detail: UpgradeStop.detail(of: stop))
            }
            let waited: Duration = context.now.since(phaseSince ?? context.now)
            let drain: SessionDrain = SessionDrain(operationID: upgrade.id, context: context, waited: waited, settings: settings)
            return drain.stopDetail(primary: upgrade.primary).map(Verdict.stopPrimary) ?? .wait
        case .stop: return afterShutdown(upgrade: upgrade, context: context)
        case .convert: return afterConversion(upgrade: upgrade, context: context)
        case .replicas: return newBase(upgrade: upgrade, context: context).map(Verdict.promote) ?? .wait
        case .promote:
            if isServing { return .advance(.analyze, detail: "writes go to \(state.primary?.node ?? upgrade.primary)") }
            guard upgrade.mode != nil, hasLasted(phaseSince, for: Self.promotionLimit, context: context),
                hasAcceptedNoWrite(upgrade: upgrade, context: context)
            else { return .wait }
            let cause: String = state.lastToken == upgrade.token ? "" : state.operation.map { " (\($0.detail))" } ?? ""
            return .fail("no node of PostgreSQL \(upgrade.to) could be promoted\(cause)")
        case .analyze:
            guard state.operation == nil, let report = context.fresh(state.primary?.node)?.upgrade, report.id == upgrade.id,
                report.hasAnalyzed
            else { return .wait }
            return .advance(.upgraded, detail: report.failure ?? "")
        case .undo: return isServing && state.operation == nil ? .advance(.rolledBack, detail: upgrade.history.last?.detail ?? "") : .wait
        case .upgraded, .finalized, .rolledBack: return .wait
        }
    }

    /// A replica that does not stream would miss the shutdown checkpoint, and that would show only after the stop.
    private func afterPreparation(upgrade: PostgresUpgrade, context: PolicyContext) -> Verdict {
        guard let (node, since) = disconnectedSince.min(by: { $0.key < $1.key }) else {
            return .advance(.hold, detail: "new sessions wait")
        }
        return hasLasted(since, for: Self.replayLimit, context: context) ? .fail("\"\(node)\" does not stream") : .wait
    }

    private func afterShutdown(upgrade: PostgresUpgrade, context: PolicyContext) -> Verdict {
        guard let stopped = context.fresh(upgrade.primary)?.stopped else { return .wait }
        guard stopped.control.state == .shutDown else { return .fail("\"\(upgrade.primary)\" did not shut down cleanly") }
        let behind: NodeName? = upgrade.participants.dropFirst().first { node in
            guard let server = context.fresh(node)?.facts?.server else { return true }
            return server.timeline != stopped.end.timeline || server.replayedLSN ?? .zero < stopped.end.lsn
        }
        guard let behind else {
            return .advance(.convert, detail: "pg_upgrade on \(upgrade.primary)", checkpoint: stopped.control.checkpointLSN)
        }
        let isOverdue: Bool = hasLasted(primaryStoppedSince, for: Self.replayLimit, context: context)
        return isOverdue ? .fail("\"\(behind)\" did not replay the shutdown checkpoint") : .wait
    }

    /// Safety: a replica's files are those of the primary only if it stopped at the same checkpoint.
    private func afterConversion(upgrade: PostgresUpgrade, context: PolicyContext) -> Verdict {
        var isComplete: Bool = context.fresh(upgrade.primary)?.newServer(of: upgrade) != nil
        for node in upgrade.participants.dropFirst() {
            guard let stopped = context.fresh(node)?.stopped else {
                isComplete = false
                continue
            }
            guard stopped.isCleanShutdown, stopped.control.checkpointLSN == upgrade.checkpoint else {
                return .fail("\"\(node)\" did not stop at the primary's shutdown checkpoint")
            }
        }
        let names: String = upgrade.replicas.map(\.rawValue).joined(separator: ", ")
        return isComplete ? .advance(.replicas, detail: names.isEmpty ? "none" : names) : .wait
    }

    private func newBase(upgrade: PostgresUpgrade, context: PolicyContext) -> UpgradeBase? {
        guard let server = context.fresh(upgrade.primary)?.newServer(of: upgrade) else { return nil }
        let expected: [NodeName] = [upgrade.primary] + upgrade.replicas
        let members: [AckRule.Member] = expected.compactMap { node in
            guard let report = context.fresh(node), report.newServer(of: upgrade)?.systemIdentifier == server.systemIdentifier,
                let dataID = report.facts?.dataID
            else { return nil }
            return AckRule.Member(node: node, dataID: dataID)
        }
        guard members.count == expected.count, upgrade.retained.map({ context.fresh($0)?.stopped != nil }) ?? true else { return nil }
        return UpgradeBase(
            systemIdentifier: server.systemIdentifier, timeline: server.timeline, primary: members[0], replicas: Array(members.dropFirst()))
    }

    /// Safety: a server that was promoted is on a new timeline, even if its promotion was never recorded. So nothing was written if the
    /// last lease was given back, and every upgraded node has pledged since, holds no lease, and is still on its first timeline.
    private func hasAcceptedNoWrite(upgrade: PostgresUpgrade, context: PolicyContext) -> Bool {
        let state: ClusterState = context.state
        guard state.lastToken != upgrade.token else { return true }
        guard state.operation?.phase == .pledge, state.primary?.released != nil,
            let served = state.lastServedTimeline, served.token == upgrade.token
        else { return false }
        return ([upgrade.primary] + upgrade.replicas).allSatisfy { node in
            guard let report = context.fresh(node), let guardState = report.guardStatus?.state else { return false }
            return report.pledgedBallot > state.lastToken && [.empty, .standby, .fenced].contains(guardState)
                && report.position?.timeline == served.timeline
        }
    }

    private func hasLasted(_ since: ClockStamp?, for limit: Duration, context: PolicyContext) -> Bool {
        since.map { context.now.since($0) >= limit } ?? false
    }
}

extension UpgradeCommand {
    /// nil if the upgrade was promoted and no retained replica reports its data.
    package init?(rollingBack upgrade: PostgresUpgrade, reason: String, report: (NodeName?) -> NodeReport?) {
        var base: UpgradeBase?
        if upgrade.wasPromoted {
            guard let retained = report(upgrade.retained), let stopped = retained.stopped,
                stopped.control.systemIdentifier == upgrade.oldSystemIdentifier
            else { return nil }
            base = UpgradeBase(
                systemIdentifier: upgrade.oldSystemIdentifier, timeline: stopped.end.timeline,
                primary: AckRule.Member(node: retained.node, dataID: retained.facts?.dataID))
        }
        self = .rollBack(id: upgrade.id, from: upgrade.phase, reason: reason, restartsPrimary: report(upgrade.primary) != nil, base: base)
    }
}

extension NodeReport {
    fileprivate func stage(in upgrade: PostgresUpgrade) -> UpgradeProgress.Stage? { facts?.stage(in: upgrade) }

    /// The server of the new version, which runs as a standby until `promote`.
    fileprivate func newServer(of upgrade: PostgresUpgrade) -> ServerFacts? {
        guard stage(in: upgrade) == .installed, let server = facts?.server, server.isInRecovery,
            server.systemIdentifier != upgrade.oldSystemIdentifier
        else { return nil }
        return server
    }
}

extension PostgresFacts {
    func stage(in record: PostgresUpgrade) -> UpgradeProgress.Stage? { upgrade?.id == record.id ? upgrade?.stage : nil }
}
