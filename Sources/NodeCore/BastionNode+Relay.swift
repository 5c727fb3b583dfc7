import ClusterModel
import FailoverCore
import RaftCore

/// D4, RA17: a primary that the leader does not reach, while another member reaches both. Its renewals come through that member, so
/// the grants go back through it, and in the end that member leads.
extension BastionNode {
    /// The member that passed the primary's last renewals on.
    struct LeaseRelay: Sendable {
        var member: MemberID
        var holder: MemberID
        /// Since when they come so, and when the last one came.
        var since: ClockStamp
        var at: ClockStamp

        /// Limit: without another relayed renewal in this time the way is forgotten.
        static let lasts: Duration = .seconds(3)
        /// Limit: a shorter disturbance moves no leadership.
        static let movesAfter: Duration = .seconds(2)
    }

    /// The leader received a request from somebody else than who made it.
    mutating func noteRelay(of request: LeaseRequest, through member: MemberID) {
        guard member != request.memberID, member != identity.memberID else { return }
        let known = freshRelay(to: request.memberID)
        leaseRelay = LeaseRelay(member: member, holder: request.memberID, since: known?.since ?? now, at: now)
    }

    func freshRelay(to holder: MemberID) -> LeaseRelay? {
        guard let relay = leaseRelay, relay.holder == holder, now.since(relay.at) <= LeaseRelay.lasts else { return nil }
        return relay
    }

    /// A grant for another node's daemon: passed on once, to the primary that it is for. Whoever that is judges it (LE3).
    mutating func passOn(_ grant: LeaseGrant, from: MemberID) {
        guard let primary = state.primary, primary.token == grant.token, primary.memberID != from else { return }
        send(.leaseGrant(grant), to: primary.memberID)
    }

    /// Reports, orders and the log do not reach the primary either: the member that reaches both is the better leader.
    ///
    /// - Returns: whether leadership moves.
    mutating func moveTowardsPrimary() -> Bool {
        guard let primary = state.primary, let relay = freshRelay(to: primary.memberID), now.since(relay.since) >= LeaseRelay.movesAfter,
            isOutOfContact(primary.memberID), !raft.isTransferring, !membershipChanges.hasPendingAdds,
            leadership.mayTransfer(cooldown: .seconds(5), now: now)
        else { return false }
        let target = ServerID(rawValue: relay.member.rawValue)
        guard raft.membership.voters.contains(target), raft.progress[target]?.matchIndex == raft.lastIndex else { return false }
        leadership.recordTransferAttempt(now: now)
        guard handOver(to: target) else { return false }
        log(.warning, "raft.placement", "hands leadership over: only another member reaches the primary", ["rule": "RA17"])
        return true
    }

    private func isOutOfContact(_ member: MemberID) -> Bool {
        raft.progress[ServerID(rawValue: member.rawValue)].map { $0.ticksSinceContact >= 100 } ?? false
    }
}
