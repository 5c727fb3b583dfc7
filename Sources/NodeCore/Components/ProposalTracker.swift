import ClusterModel
import FailoverCore
import RaftCore

/// The entries that this leader has proposed and not yet applied.
struct ProposalTracker: Sendable {
    private var awaitingReply: [LogIndex: PendingProposal] = [:]
    private var proposedAt: [LogIndex: ClockStamp] = [:]
    /// The policy has one command in flight at a time, so that its next decision sees the result.
    private var policyIndex: LogIndex?

    var awaitingReplyCount: Int { awaitingReply.count }
    var hasPendingPolicyCommand: Bool { policyIndex != nil }
    var isIdle: Bool { awaitingReply.isEmpty && policyIndex == nil }

    mutating func startTimer(for index: LogIndex, now: ClockStamp) { proposedAt[index] = now }

    /// - Returns: The time since the entry was proposed; nil if this node did not propose it.
    mutating func stopTimer(for index: LogIndex, now: ClockStamp) -> Duration? {
        proposedAt.removeValue(forKey: index).map { now.since($0) }
    }

    mutating func register(_ reply: PendingProposal.Reply, at index: LogIndex, term: Term) {
        awaitingReply[index] = PendingProposal(term: term, reply: reply)
    }

    /// - Returns: The IDs of the unanswered requests, in log order.
    mutating func removeAll() -> [UInt64] {
        let requests: [UInt64] = awaitingReply.sorted { $0.key < $1.key }.map(\.value.reply.id)
        awaitingReply = [:]
        proposedAt = [:]
        return requests
    }

    mutating func blockPolicy(until index: LogIndex) { policyIndex = index }

    mutating func unblockPolicy(appliedThrough applied: LogIndex) {
        if let policyIndex, policyIndex <= applied { self.policyIndex = nil }
    }

    mutating func unblockPolicy() { policyIndex = nil }

    /// - Returns: The answer for whoever waits for the entry that was applied at `index`.
    mutating func resolve(at index: LogIndex, term: Term, result: ApplyResult) -> (id: UInt64, answer: Result<ClusterReply, BastionError>)?
    {
        guard let pending = awaitingReply.removeValue(forKey: index) else { return nil }
        let reply: PendingProposal.Reply = pending.reply
        guard pending.term == term else {
            return (reply.id, .failure(BastionError(.unavailable, "the request was lost in a change of Raft leader", hint: "try again")))
        }
        return (reply.id, Self.answer(to: reply, result: result))
    }

    static func answer(to reply: PendingProposal.Reply, result: ApplyResult) -> Result<ClusterReply, BastionError> {
        guard case .rejected(let rule, let reason) = result else { return .success(reply.success) }
        guard reply.rejectionMeansAlreadySo else { return .failure(rejection(rule: rule, reason: reason)) }
        var success: ClusterReply = reply.success
        success.alreadySo = true
        return .success(success)
    }

    private static func rejection(rule: String, reason: String) -> BastionError {
        if rule == "locked" { return .lockedByRun(reason) }
        let code: ErrorCode = rule == "no_operation_in_progress" ? .locked : .preconditionFailed
        return BastionError(
            code, "refused: \(reason)", detail: "rule \(rule). Nothing was changed",
            checks: [FailedCheck(id: rule, actual: reason)])
    }
}

/// A proposal somebody waits for.
struct PendingProposal: Sendable {
    struct Reply: Sendable {
        var id: UInt64
        var success: ClusterReply
        /// Pausing a paused cluster is success.
        var rejectionMeansAlreadySo: Bool = false
    }
    var term: Term
    var reply: Reply
}

extension ProposalRefusal {
    func asError(leader: NodeName?) -> BastionError {
        switch self {
        case .notLeader:
            BastionError(
                .notLeader, "this node is not the Raft leader",
                hint: leader.map { "ask \"\($0)\", the Raft leader" } ?? "wait with `pgbastion wait leader`")
        case .busy: BastionError(.busy, "the Raft leader has too many uncommitted entries", hint: "try again in a second")
        case .tooLarge: BastionError(.tooLarge, "the request is larger than one entry may be (256 KiB)")
        case .transferring:
            BastionError(.busy, "Raft leadership is being transferred", hint: "try again in a second")
        }
    }
}
