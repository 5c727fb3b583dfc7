import ClusterModel
import ConfigFiles
import Dispatch
import FailoverCore
import Guard
import NodeCore
import PostgresControl
import ProxyServer
import RaftCore
import RaftIO
import Synchronization
import Telemetry
import VirtualIP

/// Carries every effect of the core to the adapter it is meant for.
package final class EffectRouter: EffectPerformer {
    private let logs: LogControl
    private let metrics: NodeMetrics
    private let pledges: PledgeFile
    private let pledgeQueue = DispatchQueue(label: "pgbastion.pledge")
    private let parts = Mutex<Parts?>(nil)
    private let archives = Mutex<ArchiveDesk?>(nil)
    private let hooks = Mutex<HookDesk?>(nil)
    private let access = Mutex<AccessDirectory?>(nil)
    private let mayStop = Mutex<StopState>(StopState())
    private let hasFailed = Atomic(false)
    private let cluster: Mutex<ClusterID?>
    /// The leader's last report as bytes: every member gets the same.
    private let encoded = Mutex<(term: UInt64, sequence: UInt64, bytes: [UInt8])?>(nil)

    private struct Parts: Sendable {
        var storage: StorageQueue
        var transport: PeerTransport
        var proxy: ProxySupervisor
        var postgres: PostgresLink?
        var guardLink: GuardLink?
        var address: AddressKeeper?
        var driver: NodeDriver
        var peers: PeerDirectory
        var signals: DaemonSignals
        var certificates: NodeCertificates
    }
    private struct StopState {
        var isAllowed = false
        var waiting: CheckedContinuation<Void, Never>?
    }

    package init(logs: LogControl, metrics: NodeMetrics, pledges: PledgeFile, cluster: ClusterID?) {
        self.logs = logs
        self.metrics = metrics
        self.pledges = pledges
        self.cluster = Mutex(cluster)
    }

    func connect(
        storage: StorageQueue, transport: PeerTransport, proxy: ProxySupervisor, postgres: PostgresLink?,
        guardLink: GuardLink?, address: AddressKeeper?, driver: NodeDriver, peers: PeerDirectory,
        signals: DaemonSignals, certificates: NodeCertificates
    ) {
        parts.withLock {
            $0 = Parts(
                storage: storage, transport: transport, proxy: proxy, postgres: postgres, guardLink: guardLink,
                address: address, driver: driver, peers: peers, signals: signals, certificates: certificates)
        }
    }

    func connect(_ desk: ArchiveDesk) { archives.withLock { $0 = desk } }
    func connect(_ desk: HookDesk) { hooks.withLock { $0 = desk } }
    func connect(_ directory: AccessDirectory) { access.withLock { $0 = directory } }

    func joined(_ cluster: ClusterID) {
        self.cluster.withLock { $0 = cluster }
        parts.withLock { $0 }?.guardLink?.setCluster(cluster)
    }

    package func perform(_ effect: NodeEffect) {
        guard let p = parts.withLock({ $0 }) else { return }
        switch effect {
        case .persist(let batch):
            if let last = batch.entries.last?.index ?? batch.snapshot?.index { p.peers.reverts.noteAppended(through: last.rawValue) }
            p.storage.persist(batch)
        case .persistProgress(let progress): p.peers.reverts.store(progress: progress, of: p.peers.clusterID)
        case .send(let member, let message, let lane): send(message, to: member, lane, p.transport)
        case .act(let id, let action): p.postgres?.perform(id, action)
        case .startStandby(let mayReplaceGuard): p.guardLink?.startServer(inPlace: nil, mayReplaceGuard: mayReplaceGuard)
        case .startInPlace(let token): p.guardLink?.startServer(inPlace: token, mayReplaceGuard: false)
        case .adopt(let role): p.guardLink?.adoptServer(as: role)
        case .orderGuard(let order): p.guardLink?.order(order)
        case .persistPledge(let ballot): persist(ballot, p)
        case .observeEvery(let interval): p.postgres?.setInterval(interval)
        case .peers(let endpoints):
            p.peers.setMembers(endpoints)
            p.postgres?.admit(Set(endpoints.map(\.host)).sorted()) { self.log($0) }
            Task { [driver = p.driver, peers = p.peers] in await peers.refreshAdmission(from: driver) }
        case .authority(let authority):
            p.certificates.adopt(authority)
            access.withLock { $0 }?.secrets.reconsider()
        case .access(let update): access.withLock { $0 }?.apply(update)
        case .saveSnapshot(let snapshot, let index): p.storage.save(snapshot, compactBefore: index)
        case .reply, .readConfirmed: break
        case .virtualAddress(let order): p.address?.apply(order)
        case .route(let table): p.proxy.apply(table)
        case .primaryDependencies(let dependencies): p.postgres?.server.setPrimaryDependencies(dependencies)
        case .archiveNews(let news): p.postgres?.server.setPrimaryArchiveProgress(news.progress)
        case .log(let event): log(event)
        case .measured(let measurement): metrics.note(measurement)
        case .encodeState(let state, let index):
            StateDigester.encode(state) { p.driver.submit(.stateEncoded(index: index, $0)) }
        case .digest(let state, let index): StateDigester.digest(state, at: index) { p.driver.submit(.stateDigested($0)) }
        case .mayStop(let why):
            log(NodeEvent(.info, "daemon.may_stop", "the daemon may stop: \(why)"))
            allowStop()
        case .hook(let call): hooks.withLock { $0 }?.run(call)
        case .archive(let snapshot): archives.withLock { $0 }?.deliver(snapshot)
        case .halt(let code, let reason):
            if code == .internal { InvariantLog.current?.recordViolation(process: "daemon", message: reason) }
            fatal(BastionError(code, reason))
        }
    }

    package func leaderIsKnown(_ isKnown: Bool) { parts.withLock { $0 }?.peers.setLeaderKnown(isKnown) }

    package func committed(_ index: LogIndex) { parts.withLock { $0 }?.storage.noteCommit(index) }

    private func send(_ message: PeerMessage, to member: MemberID, _ lane: NodeEffect.Lane, _ transport: PeerTransport) {
        do {
            let bytes = try bytes(of: message)
            switch lane {
            case .urgent: transport.send(to: member, lane: .urgent, bytes)
            case .bulk: transport.send(to: member, lane: .bulk, bytes)
            // A newer report replaces one that still waits (RA21).
            case .report: transport.send(to: member, lane: .urgent, bytes, replaceKey: 1)
            }
        } catch {
            log(NodeEvent(.error, "peer.encode_failed", "a message could not be encoded", ["error": "\(error)"]))
        }
    }

    private func bytes(of message: PeerMessage) throws -> [UInt8] {
        guard case .node(.clusterReport(let report)) = message else { return try message.encoded() }
        return try encoded.withLock { last in
            if let last, last.term == report.term, last.sequence == report.sequence { return last.bytes }
            let bytes = try message.encoded()
            last = (report.term, report.sequence, bytes)
            return bytes
        }
    }

    private func persist(_ ballot: FencingToken, _ p: Parts) {
        guard let cluster = cluster.withLock({ $0 }) else { return }
        pledgeQueue.async {
            do throws(BastionError) {
                try self.pledges.save(ballot, cluster)
                p.driver.submit(.pledgePersisted(ballot))
            } catch {
                self.log(NodeEvent(.error, "pledge.failed", error.message, ["detail": error.detail ?? ""]))
            }
        }
    }

    package func log(_ event: NodeEvent) {
        let level: LogLine.Level =
            switch event.level {
            case .debug: .debug
            case .info: .info
            case .warning: .warn
            case .error: .error
            }
        logs.write(level, event.message, event.fields.merging(["event": event.name]) { own, _ in own })
    }

    func fatal(_ error: BastionError) { signalsForFailure()?.fail(error) }

    func reverted(reason: String) { signalsForFailure()?.noteReverted(reason: reason) }

    /// Only once: after a revert the next daemon of this process shares the signals, and a second failure would end it.
    private func signalsForFailure() -> DaemonSignals? {
        guard let signals = parts.withLock({ $0 })?.signals else { return nil }
        return hasFailed.exchange(true, ordering: .relaxed) ? nil : signals
    }

    // MARK: Stopping

    private func allowStop() {
        let waiting = mayStop.withLock { state in
            state.isAllowed = true
            defer { state.waiting = nil }
            return state.waiting
        }
        waiting?.resume()
    }

    func waitForMayStop(atMost limit: Duration) async {
        let timer = Task {
            do { try await Task.sleep(for: limit) } catch { return }
            allowStop()
        }
        await withCheckedContinuation { continuation in
            let isAllowed = mayStop.withLock { state in
                if !state.isAllowed { state.waiting = continuation }
                return state.isAllowed
            }
            if isAllowed { continuation.resume() }
        }
        timer.cancel()
    }
}
