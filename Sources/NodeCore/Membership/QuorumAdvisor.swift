import ClusterModel

/// Tells the operator how to get a node back into a cluster with a Raft leader, from what the other daemons say about themselves.
package struct QuorumAdvisor: Sendable {
    private let status: MembershipStatus
    /// The daemons that answered, sorted by name.
    private let others: [MemberSummary]
    /// Why this node did not bootstrap although `raft.bootstrap` is set.
    package var bootstrapRefusal: String?
    /// The node asks the members to add it.
    package var joinsAutomatically: Bool = false

    package init(status: MembershipStatus, others: [MemberSummary]) {
        self.status = status
        self.others = others.sorted { $0.name < $1.name }
    }

    private var own: MemberSummary { status.summary }

    package var hints: [RecoveryHint] {
        guard let cluster = own.clusterID else { return withoutState.map { [$0] } ?? [] }
        if let hint = replacement(of: cluster) { return [hint] }
        guard !own.hasLeader, !status.voters.isEmpty else { return [] }
        return [changedAddress, withoutQuorum].compactMap { $0 }
    }

    /// A member of the cluster that this one was restored from, if that cluster still has a Raft leader.
    package var liveParent: MemberSummary? {
        others.first { $0.clusterID != nil && $0.clusterID == own.parentID && $0.hasLeader && !$0.isReplaced }
    }

    private func replacement(of cluster: ClusterID) -> RecoveryHint? {
        if status.awaitsPrimary, let live = liveParent {
            return RecoveryHint(
                problem: "this node was restored, but the original cluster is still running on \(live.name)",
                steps: offline("pgbastion node reset --override only_voter", on: own.name))
        }
        let successor: MemberSummary? = others.first { $0.replacedClusters.contains(cluster) || (!own.hasLeader && $0.parentID == cluster) }
        guard own.isReplaced || successor != nil else { return nil }
        let problem: String = "this cluster was replaced by a restore or recovery" + (successor.map { ", as \($0.name) reports" } ?? "")
        guard own.isReplaced || !status.isPrimaryServing else {
            return RecoveryHint(problem: "\(problem), and both may accept writes; stop one of them now, then reset its nodes")
        }
        return RecoveryHint(problem: problem, steps: offline("pgbastion node reset", on: own.name))
    }

    private var withoutState: RecoveryHint? {
        if let member = others.first(where: \.hasLeader) {
            let problem: String = "this node has no Raft state, and its cluster is running on \(member.name)"
            guard !joinsAutomatically else { return RecoveryHint(problem: "\(problem); it is asking to be added") }
            return RecoveryHint(
                problem: problem, steps: [.init(on: member.name, run: "pgbastion peer add \(own.name) \(own.endpoint.address)")])
        }
        if let member = others.first(where: { $0.clusterID != nil }) {
            return RecoveryHint(problem: "this node has no Raft state, and its cluster has no quorum; see the status on \(member.name)")
        }
        let all: [MemberSummary] = (others + [own]).sorted { $0.name < $1.name }
        guard bootstrapRefusal != nil || !own.peers.isEmpty else { return nil }
        let silent: [NodeName] = Set(all.flatMap(\.peers).map(\.name)).subtracting(all.map(\.name)).sorted()
        let end: WALPosition? = all.compactMap(\.endOfWAL).max()
        let newest: MemberSummary = all.first { $0.endOfWAL == end } ?? own
        let cause: String = bootstrapRefusal.map { "raft.bootstrap is ignored because \($0); " } ?? ""
        let lost: String = silent.isEmpty ? "no other member is left" : "\(Self.list(silent)) cannot be started again"
        return RecoveryHint(
            problem: cause + "no reachable node has Raft state. Start the other members, or restore a backup with "
                + "`pgbastion restore latest --bootstrap`",
            condition: "if \(lost) and there is no backup", mayLoseData: true,
            steps: offline("pgbastion node reset --bootstrap", on: newest.name))
    }

    private var changedAddress: RecoveryHint? {
        guard let registered = status.members.first(where: { $0.memberID == own.endpoint.memberID }),
            registered.address != own.endpoint.address
        else { return nil }
        return RecoveryHint(
            problem: "node.address gives \(own.endpoint.address), but this node is registered at \(registered.address). If the other "
                + "members have moved too, list their new addresses in cluster.peers and restart pgbastion")
    }

    private var withoutQuorum: RecoveryHint? {
        let survivors: [MemberSummary] = (others + [own]).filter { $0.clusterID == own.clusterID }.sorted { $0.name < $1.name }
        let missing: [NodeName] = status.voters.filter { voter in !survivors.contains { $0.endpoint.memberID == voter.memberID } }
            .map(\.name)
        let tolerated: Int = (status.voters.count - 1) / 2
        guard missing.count > tolerated, !survivors.contains(where: \.hasLeader),
            let best = survivors.max(by: { ($0.lastTerm, $0.lastIndex) < ($1.lastTerm, $1.lastIndex) })
        else { return nil }
        // Only the longest log knows the current voters.
        guard (best.lastTerm, best.lastIndex) == (own.lastTerm, own.lastIndex) else {
            return RecoveryHint(problem: "there is no quorum; see the status on \(best.name), which has the newest Raft state")
        }
        let emptied: [NodeName] = missing.filter { name in others.contains { $0.name == name } }
        let silent: [NodeName] = missing.filter { !emptied.contains($0) }
        let causes: [String] =
            (silent.isEmpty ? [] : ["unreachable: \(Self.list(silent))"])
            + (emptied.isEmpty ? [] : ["Raft state lost or reverted: \(Self.list(emptied))"])
        let rest: [NodeName] = survivors.map(\.name).filter { $0 != best.name }
        var steps: [RecoveryHint.Step] = rest.map { .init(on: $0, run: Self.stop) }
        steps += offline("pgbastion raft recover --apply", on: best.name)
        steps += rest.flatMap { offline("pgbastion node reset", on: $0).dropFirst() }
        steps.append(.init(on: best.name, run: "pgbastion status"))
        return RecoveryHint(
            problem: "there is no quorum (\(causes.joined(separator: "; ")))",
            condition: silent.isEmpty ? nil : "if \(Self.list(silent)) cannot be started again", steps: steps)
    }

    private static let stop: String = "systemctl stop pgbastion"

    /// A command that needs the daemon to be stopped.
    private func offline(_ command: String, on node: NodeName) -> [RecoveryHint.Step] {
        [Self.stop, command, "systemctl start pgbastion"].map { .init(on: node, run: $0) }
    }

    static func list(_ nodes: [NodeName]) -> String { nodes.map(\.rawValue).joined(separator: ", ") }
}
