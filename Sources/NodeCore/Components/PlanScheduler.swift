import ClusterModel
import FailoverCore
import RaftCore

/// Paces scheduled operations: one proposal at a time, and a delay after a refused attempt.
struct PlanScheduler: Sendable {
    /// Limit: how often a refused operation is checked again.
    private static let retryInterval: Duration = .seconds(5)

    private var proposalIndex: LogIndex?
    private var refusedAt: ClockStamp?

    var hasPendingProposal: Bool { proposalIndex != nil }

    /// - Returns: false while the previous proposal is not applied.
    mutating func beginRound(appliedIndex: LogIndex) -> Bool {
        if let proposalIndex, proposalIndex > appliedIndex { return false }
        proposalIndex = nil
        return true
    }

    /// - Parameter index: nil if nothing was proposed.
    mutating func recordProposal(at index: LogIndex?) { proposalIndex = index }

    func mayAttempt(at now: ClockStamp) -> Bool { refusedAt.map { now.since($0) >= Self.retryInterval } ?? true }

    /// - Parameter index: The attempt's last entry; nil if it proposed nothing, which counts as a refusal.
    mutating func recordAttempt(proposedThrough index: LogIndex?, now: ClockStamp) {
        proposalIndex = index
        refusedAt = index == nil ? now : nil
    }

    mutating func backOff(now: ClockStamp) { refusedAt = now }

    mutating func resetBackoff() { refusedAt = nil }
}
