import ClusterModel
import ConfigFiles
import FailoverCore
import LocalNode
import NodeCore
import PostgresControl
import RaftIO
import Synchronization

/// Looks for the other daemons while this node has no Raft leader or misses a member. What it finds redirects connections to members
/// that have moved (RA26), takes a member of a replaced cluster out of Raft (RA25), and becomes the hints of `status`.
package final class MemberWatch: Sendable {
    /// A reload can change the cluster's secret.
    private let currentConfiguration: @Sendable () -> NodeConfiguration
    private var configuration: NodeConfiguration { currentConfiguration() }
    private let start: NodeStart
    private let driver: NodeDriver
    private let peers: PeerDirectory
    private let recorder: MembershipRecorder
    private let log: @Sendable (NodeEvent) -> Void
    /// nil if none was needed or none has finished.
    private let lastSurvey: Mutex<Survey?> = Mutex(nil)
    private let endOfWAL: Mutex<WALPosition?> = Mutex(nil)

    private struct Survey: Sendable {
        var answers: [MemberSummary]
        /// Members that the Raft leader hears from were not probed.
        var hadLeader: Bool
    }

    private static let surveyInterval: Duration = .seconds(1)
    private static let idleInterval: Duration = .seconds(3)
    private static let probeTimeout: Duration = .milliseconds(1500)

    package init(
        configuration: @escaping @Sendable () -> NodeConfiguration, start: NodeStart, driver: NodeDriver, peers: PeerDirectory,
        log: @escaping @Sendable (NodeEvent) -> Void
    ) {
        currentConfiguration = configuration
        self.start = start
        self.driver = driver
        self.peers = peers
        self.log = log
        recorder = MembershipRecorder(files: MembershipFiles(configuration: configuration()), bootstraps: start.bootstraps, log: log)
        if recorder.isReplaced(cluster: peers.clusterID) { peers.leaveRaft() }
    }

    private var answers: [MemberSummary]? { lastSurvey.withLock { $0?.answers } }

    /// Where a node without Raft state can ask to be added.
    var membersWithLeader: [PeerEndpoint] { (answers ?? []).filter(\.hasLeader).map(\.endpoint) }

    func hints() async -> [RecoveryHint] {
        guard let survey = lastSurvey.withLock({ $0 }) else { return [] }
        let status: MembershipStatus = await status()
        guard status.summary.hasLeader || !survey.hadLeader else { return [] }
        var advisor: QuorumAdvisor = QuorumAdvisor(status: status, others: survey.answers)
        advisor.bootstrapRefusal = start.bootstrapRefusal
        advisor.joinsAutomatically = start.joins
        return advisor.hints
    }

    /// D68: a restored cluster gets no primary while the original one runs.
    func requireParentStopped(assumingDead dead: [NodeName]) async throws(BastionError) {
        let status: MembershipStatus = await status()
        // A new survey waits for unreachable addresses, so it is made only if a member of the original cluster may be running.
        guard status.awaitsPrimary, answers?.contains(where: { $0.clusterID == status.summary.parentID }) != false else { return }
        let others: [MemberSummary] = await survey(status: status).filter { !dead.contains($0.name) }
        guard let live = QuorumAdvisor(status: status, others: others).liveParent else { return }
        throw refusal(
            .preconditionFailed, "cluster_alive", "the original cluster is still running on node \"\(live.name)\"",
            detail: "a second primary would fork the data. Nothing was changed",
            hint: "stop pgbastion on the original members, or return this node to them as `pgbastion status` describes")
    }

    /// ST12: this member was removed, but the cluster has its name and address under another member ID.
    func hasLaterMemberID() async -> Bool {
        let status: MembershipStatus = await status()
        let own: PeerEndpoint = status.summary.endpoint
        return await survey(status: status).filter { $0.clusterID == status.summary.clusterID }.flatMap(\.peers).contains {
            $0.name == own.name && $0.address == own.address && $0.memberID != own.memberID
        }
    }

    /// Returns when its task is cancelled.
    package func run() async {
        if peers.clusterID == nil, let postgres = peers.postgres {
            Task {
                let end: WALPosition = try await postgres.endOfWAL()
                endOfWAL.withLock { $0 = end }
            }
        }
        while !Task.isCancelled {
            let status: MembershipStatus = await status()
            peers.publish(summary: status.summary)
            let moved: [PeerEndpoint] = status.isLeader ? peers.movedMembers : []
            let needsSurvey: Bool = !status.summary.hasLeader || status.reachable != status.members + status.formerMembers
            let next: ContinuousClock.Instant = .now + (needsSurvey || !status.isPrimaryServing ? Self.surveyInterval : Self.idleInterval)
            let found: Survey? = needsSurvey ? Survey(answers: await survey(status: status), hadLeader: status.summary.hasLeader) : nil
            lastSurvey.withLock { $0 = found }
            for member in moved { await register(moved: member, among: status.members) }
            await peers.changed.wait(atMost: max(next - .now, .milliseconds(100)))
        }
    }

    private func status() async -> MembershipStatus {
        var status: MembershipStatus = await driver.look { MembershipStatus(node: $0) }
        let record: MembershipRecord? = recorder.update(from: status)
        status.summary.endOfWAL = endOfWAL.withLock { $0 }
        status.summary.replacedClusters = record?.replacedClusters ?? []
        status.summary.peers = (record?.peers ?? []).map { peers.announced.newAddress(of: $0) ?? $0 }
        return status
    }

    private func survey(status: MembershipStatus) async -> [MemberSummary] {
        let reported: [PeerEndpoint] = (answers ?? []).flatMap { $0.peers + [$0.endpoint] }
        let endpoints: [PeerEndpoint] = status.members + status.formerMembers + status.summary.peers + peers.announced.endpoints + reported
        var addresses: Set<MemberProbe.Address> = Set(start.knownAddresses.map { .init(host: $0.host, port: $0.port) })
        addresses.formUnion(endpoints.filter { $0.name != status.summary.name }.map { .init(host: $0.host, port: $0.port) })
        addresses.subtract(status.reachable.map { .init(host: $0.host, port: $0.port) })
        // A replaced cluster must not elect a Raft leader while an unreachable address times out, so each answer counts at once.
        let probe: MemberProbe = MemberProbe(configuration: configuration, limit: Self.probeTimeout, caller: status.summary)
        let hellos: [PeerHello] = await probe.greet(Array(addresses)) { [self] hello in
            peers.noteAddress(of: hello)
            guard let cluster = status.summary.clusterID, !status.isPrimaryServing,
                hello.summary?.replacedClusters.contains(cluster) == true, peers.leaveRaft()
            else { return }
            recorder.noteReplaced(cluster: cluster)
            log(
                NodeEvent(
                    .error, "membership.replaced", "this cluster was replaced by a restore or recovery, as \(hello.nodeName) reports",
                    ["rule": "RA25", "hint": "stop pgbastion, run `pgbastion node reset`, and start it again"]))
        }.compactMap(\.hello)
        let summaries: [MemberSummary] = hellos.compactMap(\.summary).filter { $0.name != configuration.node.name }
        return Array(Dictionary(summaries.map { ($0.name, $0) }) { first, _ in first }.values)
    }

    /// On the Raft leader: does what `peer add` does for a member with a new address.
    private func register(moved member: PeerEndpoint, among members: [PeerEndpoint]) async {
        let registered: [MemberProbe.Address] = members.filter { $0.memberID == member.memberID }.map {
            .init(host: $0.host, port: $0.port)
        }
        // The dial may have failed only because the member was down.
        guard await MemberProbe(configuration: configuration).greet(registered).first?.hello?.memberID != member.memberID else {
            return peers.noteNotMoved(member.memberID)
        }
        guard let id = RequestID("move-\(UInt32.random(in: 1 ... .max))"), let gateway = peers.gateway else { return }
        do throws(BastionError) {
            _ = try await gateway.local(
                .addPeer(name: member.name, host: member.host, port: member.port, learnerOnly: false),
                RequestMetadata(requestID: id, actor: "node \(member.name)", reason: "node.address changed"))
            log(NodeEvent(.warning, "membership.moved", "\(member.name) has moved to \(member.address)", ["rule": "RA26"]))
        } catch {
            log(NodeEvent(.warning, "membership.not_moved", error.message, ["detail": error.detail ?? ""]))
        }
    }
}
