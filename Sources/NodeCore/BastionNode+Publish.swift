import ClusterModel
import FailoverCore
import RaftCore

/// What a node shows to its proxy and its transport.
extension BastionNode {
    mutating func route() {
        let table: RoutingTable = routingView.table
        emit(publisher.publish(route: table))
        let members: [NodeRecord] = knownMembers
        emit(publisher.publish(members: members, localMember: identity.memberID, isRestoring: state.barrier != nil))
        emit(publisher.publish(authority: state.authority))
    }

    /// No leader was heard for `leases.wait` (PX2).
    var isCutOff: Bool {
        guard raft.role != .leader else { return false }
        guard let contact = leadership.lastContact else { return true }
        return now.since(contact) > .milliseconds(state.leases.waitMilliseconds)
    }

    var isSplitBrain: Bool { raft.role == .leader ? decision.splitBrain : freshLeaderReport?.splitBrain ?? false }

    var routingView: RoutingView {
        RoutingView(
            state: state, reports: reports.byNode, me: identity.name, holdsLease: agentContext.holdsLease, isCutOff: isCutOff,
            splitBrain: isSplitBrain, settings: policy.settings, now: now)
    }

    /// RA24: also before the stored log is applied again.
    var knownMembers: [NodeRecord] {
        raft.appliedIndex < min(replayTarget, raft.lastIndex) ? loggedMembers.nodes(of: raft.membership, state: state) : state.memberNodes
    }

    mutating func emit(_ effect: NodeEffect?) {
        if let effect { effects.append(effect) }
    }

    mutating func membershipCommitted(_ entry: LogEntry) {
        do {
            let membership = try Membership(decoding: entry.payload)
            appliedMembership.apply(membership, at: entry.index)
            tellMembership()
        } catch {
            effects.append(.halt(.internal, "membership entry \(entry.index) cannot be read: \(error)"))
        }
    }

    /// A member is registered an entry later than it is admitted: who the voters are is told when they have names.
    mutating func tellMembership() {
        guard let names = appliedMembership.takeAnnouncement(state: state) else { return }
        log(.info, "membership.changed", "the voters are \(names.joined(separator: ", "))", ["index": "\(appliedMembership.index)"])
    }

    /// The leader as this node knows it.
    package struct LeaderMember: Sendable {
        package var member: MemberID
        package var name: NodeName?
        package var isSelf: Bool
    }

    package var leaderMember: LeaderMember? {
        guard let leader = raft.leader else { return nil }
        let member = MemberID(rawValue: leader.rawValue)
        return LeaderMember(member: member, name: leaderName, isSelf: leader == raft.id)
    }

    /// Whether a member id is registered now: it may be told the service roles' passwords.
    package func isRegistered(_ member: MemberID) -> Bool { state.node(member) != nil }

    /// This node waits to be added, or knows a leader: it can answer for its cluster.
    package var isSettled: Bool { state.cluster == nil ? raft.membership.voters.isEmpty : raft.leader != nil }
}
