import ClusterModel
import FailoverCore

/// What a primary asks of the leader to get a restart hold.
struct HoldRequest: Sendable {
    var id: UInt64
    var milliseconds: Int64
    var isOrdered: Bool
}

/// PR6: takes a restart hold that an operator has ordered on the primary's node, without restarting anything.
struct OrderedHoldTracker: Sendable {
    enum Step {
        case ask(HoldRequest)
        case answer(id: UInt64, Result<ClusterReply, BastionError>)
    }

    private struct OrderedHold: Sendable {
        var replyID: UInt64
        var holdID: UInt64
        var since: ClockStamp
        var milliseconds: Int64
        /// LE3: the first request with this id; the hold counts from it.
        var firstAskedAt: ClockStamp?
        var askedAt: ClockStamp?
    }

    private let member: MemberID
    private var pending: OrderedHold?

    init(member: MemberID) { self.member = member }

    var isIdle: Bool { pending == nil }

    /// - Returns: The answer if no hold is to be taken; nil if taking it has begun.
    mutating func begin(milliseconds: Int64, holdID: UInt64, replyID: UInt64, guardStatus: GuardStatus?, observed: ClusterObservation)
        -> Result<ClusterReply, BastionError>?
    {
        let state: ClusterState = observed.state
        guard holdsServingLease(state: state, guardStatus: guardStatus) else {
            return .failure(
                .refusal(
                    "node.is_primary", "node \"\(observed.identity.name)\" does not serve as the primary",
                    "a restart hold applies only to the primary's node; see `pgbastion status`"))
        }
        guard state.leases.mode == .timed else {
            let summary = "there is one data node: its lease does not expire, and there is no failover"
            return .success(ClusterReply(alreadySo: true, summary: summary))
        }
        guard state.operation == nil else { return .failure(observed.changeChecks.operationInProgress) }
        if let hold = state.hold, hold.isOrdered == true, hold.durationMilliseconds > milliseconds {
            let summary = "a restart hold of \(hold.durationMilliseconds / 1000) s is in force"
            return .success(ClusterReply(alreadySo: true, summary: summary))
        }
        guard pending == nil else {
            return .failure(BastionError(.locked, "a restart hold is being taken already", hint: "try again in a second"))
        }
        pending = OrderedHold(replyID: replyID, holdID: holdID, since: observed.now, milliseconds: milliseconds)
        return nil
    }

    mutating func advance(state: ClusterState, guardStatus: GuardStatus?, now: ClockStamp) -> Step? {
        guard let hold = pending else { return nil }
        if guardStatus?.holdID == hold.holdID {
            pending = nil
            return .answer(id: hold.replyID, .success(ClusterReply(summary: "failover is suppressed for \(hold.milliseconds / 1000) s")))
        }
        guard holdsServingLease(state: state, guardStatus: guardStatus), now.since(hold.since) < .seconds(5) else {
            pending = nil
            let error = BastionError(.unavailable, "no restart hold was granted within 5 s", hint: "see `pgbastion raft status`")
            return .answer(id: hold.replyID, .failure(error))
        }
        guard hold.askedAt.map({ now.since($0) >= .milliseconds(300) }) ?? true else { return nil }
        pending?.askedAt = now
        pending?.firstAskedAt = hold.firstAskedAt ?? now
        return .ask(HoldRequest(id: hold.holdID, milliseconds: hold.milliseconds, isOrdered: true))
    }

    /// - Returns: nil if the hold is not the one being taken.
    func guardOrder(forGrantedHold id: UInt64, token: FencingToken) -> GuardOrder? {
        guard let hold = pending, hold.holdID == id, let askedAt = hold.firstAskedAt else { return nil }
        return .hold(id: id, token: token, requestedAt: askedAt, durationMilliseconds: hold.milliseconds)
    }

    private func holdsServingLease(state: ClusterState, guardStatus: GuardStatus?) -> Bool {
        guard let primary = state.primary, primary.memberID == member, primary.phase == .serving else { return false }
        return guardStatus?.state == .primary && guardStatus?.token == primary.token
    }
}
