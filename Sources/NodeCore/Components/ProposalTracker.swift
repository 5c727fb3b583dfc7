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

    mutating func remove(at index: LogIndex) -> PendingProposal? { awaitingReply.removeValue(forKey: index) }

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
