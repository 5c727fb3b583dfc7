import ClusterModel
import FailoverCore

/// LE3 to LE5: requests and renews this node's lease, and turns grants into orders for the guard.
struct LeaseRenewer: Sendable {
    /// Limit: between requests while the guard does not have the token yet.
    private static let firstRequestInterval: Duration = .milliseconds(50)
    /// Limit: covers the rest of the lease, in which one request can still prevent a failover.
    private static let blindRelayTimeout: Duration = .seconds(1)

    private let member: MemberID
    private var holder: LeaseHolder
    private var wasRenewedByRelay: Bool = false

    init(member: MemberID, daemon: DaemonIncarnation) {
        self.member = member
        holder = LeaseHolder(daemon: daemon)
    }

    private var hasMissedRenewals: Bool { holder.unanswered > 2 }

    /// D4: after two unanswered renewals, requests also go through every other member.
    ///
    /// A suspended primary that hears no Raft leader soon gives that up. It may be able to send and not to receive, and its requests
    /// would then keep the lease from expiring (PR7).
    func needsRelay(guardStatus: GuardStatus?, knowsLeader: Bool, now: ClockStamp) -> Bool {
        guard hasMissedRenewals else { return false }
        return knowsLeader || guardStatus?.suspension.map { now.since($0.since) < Self.blindRelayTimeout } ?? true
    }

    /// nil unless this node is the primary.
    func nextRequestAt(state: ClusterState) -> ClockStamp? {
        state.primary?.memberID == member ? holder.nextRequestAt(terms: state.leases) : nil
    }

    mutating func retrySoon(now: ClockStamp) { holder.retrySoon(now: now) }

    mutating func requestIfDue(state: ClusterState, guardStatus: GuardStatus?, now: ClockStamp) -> LeaseRequest? {
        guard let primary = state.primary, primary.memberID == member, primary.phase != .ended,
            let status = guardStatus, status.incarnation == primary.guardIncarnation, let cluster = state.cluster,
            mayArm(status, primary.token)
        else { return nil }
        let isFirstDue: Bool =
            status.token != primary.token && holder.elapsedSinceRequest(now: now).map { $0 >= Self.firstRequestInterval } ?? true
        guard isFirstDue || holder.isDue(terms: state.leases, now: now, leaderIsNew: false) else { return nil }
        var request = holder.request(
            cluster: cluster, member: member, token: primary.token, guardIncarnation: status.incarnation, terms: state.leases, now: now)
        request.wasRenewedByRelay = wasRenewedByRelay
        return request
    }

    private func mayArm(_ status: GuardStatus, _ token: FencingToken) -> Bool {
        guard token > status.highestFenced, status.state != .fencing else { return false }
        return status.token == nil || status.token == token || status.state == .fenced || status.state == .standby
            || status.state == .empty
    }

    mutating func accept(
        _ grant: LeaseGrant, isFromLeader: Bool, state: ClusterState, guardStatus: GuardStatus?, now: ClockStamp,
        effects: inout [NodeEffect]
    ) {
        let usedRelay = hasMissedRenewals || !isFromLeader
        guard let order = holder.accept(grant, cluster: state.cluster, guardIncarnation: guardStatus?.incarnation, now: now) else { return }
        wasRenewedByRelay = usedRelay
        logIfLate(state: state, guardStatus: guardStatus, now: now, effects: &effects)
        effects.append(.orderGuard(order))
    }

    /// Who sees this often has a lease that is too short for the network or for this machine.
    private func logIfLate(state: ClusterState, guardStatus: GuardStatus?, now: ClockStamp, effects: inout [NodeEffect]) {
        guard let status = guardStatus, status.state == .primary, !status.isSuspended, let fenceAt = status.fenceAt else { return }
        let left = fenceAt.since(now).inMilliseconds
        guard left < state.leases.durationMilliseconds / 3 else { return }
        effects.log(
            .warning, "lease.renewed_late", "the lease was renewed \(left) ms before PostgreSQL would have been stopped",
            ["left_ms": "\(left)", "rule": "LE4"])
    }
}
