import ClusterModel
import FailoverCore
import RaftCore

/// D4, RA17: remembers the member that relays the renewals of a primary which the leader cannot reach. Grants go back through that
/// member, and in the end it becomes the leader.
struct LeaseRelayTracker: Sendable {
    private struct Relay: Sendable {
        var member: MemberID
        var holder: MemberID
        var firstUsedAt: ClockStamp
        var lastUsedAt: ClockStamp
    }

    /// Limit: without another relayed renewal in this time, the relay is forgotten.
    private static let lifetime: Duration = .seconds(3)
    /// Limit: a shorter disturbance moves no leadership.
    private static let transferDelay: Duration = .seconds(2)

    private var latest: Relay?
    private var deliversGrants: Bool = false

    func isIdle(at now: ClockStamp) -> Bool { latest.map { now.since($0.lastUsedAt) > Self.lifetime } ?? true }

    mutating func record(holder: MemberID, through member: MemberID, now: ClockStamp) {
        latest = Relay(member: member, holder: holder, firstUsedAt: current(to: holder, now: now)?.firstUsedAt ?? now, lastUsedAt: now)
    }

    mutating func recordAccepted(_ request: LeaseRequest) { deliversGrants = request.wasRenewedByRelay ?? true }

    func member(reaching holder: MemberID, now: ClockStamp) -> MemberID? { current(to: holder, now: now)?.member }

    /// Reports, orders and the log do not reach such a primary either, so a caught-up voter that does is the better leader.
    ///
    /// A relayed request alone does not prove that: the primary may receive nothing, and a transfer restarts the wait for its lease (LE8).
    func betterLeader(primary: MemberID, raft: RaftNode, now: ClockStamp) -> ServerID? {
        guard deliversGrants, let relay = current(to: primary, now: now), now.since(relay.firstUsedAt) >= Self.transferDelay,
            let silence = raft.progress[ServerID(rawValue: primary.rawValue)]?.ticksSinceContact, silence >= 100
        else { return nil }
        let target = ServerID(rawValue: relay.member.rawValue)
        return raft.membership.voters.contains(target) && raft.progress[target]?.matchIndex == raft.lastIndex ? target : nil
    }

    private func current(to holder: MemberID, now: ClockStamp) -> Relay? { latest?.holder == holder && !isIdle(at: now) ? latest : nil }
}
