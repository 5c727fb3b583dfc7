import ClusterModel

/// AG26: the WAL positions that a new primary skips after a failover, before it acknowledges a commit.
///
/// A logical consumer asks for the changes after its own position. If it read further than the promoted replica had received, new
/// commits below that position would never be sent to it.
package struct WALGap: Sendable, Hashable {
    /// Limit: the old primary kept writing after its last report. The margin grows with the lag, which indicates the write rate.
    private static let minimumMarginBytes: UInt64 = 128 << 20

    package enum Step: Sendable, Hashable { case extend, complete, timedOut }

    package let target: LSN
    /// A lower bound of the new primary's end of WAL.
    package private(set) var reached: LSN
    private let startedAt: ClockStamp
    private let timeLimit: Duration

    /// - Parameters:
    ///   - fork: Where the new timeline begins.
    ///   - reported: The highest known position of the old primary.
    ///   - lacking: How much WAL the old primary has beyond the fork, if it has stopped and said so. No margin is needed then.
    package init(fork: LSN, reported: LSN?, lacking: UInt64? = nil, timeLimit: Duration, now: ClockStamp) {
        let end: UInt64 = max(fork, reported ?? fork).rawValue
        target = LSN(lacking.map { max(end, fork.rawValue + $0) } ?? end + max(WALGap.minimumMarginBytes, end - fork.rawValue))
        reached = fork
        startedAt = now
        self.timeLimit = timeLimit
    }

    package mutating func nextStep(flushed: LSN?, now: ClockStamp) -> Step {
        reached = max(reached, flushed ?? reached)
        if reached >= target { return .complete }
        return now.since(startedAt) < timeLimit ? .extend : .timedOut
    }

    /// A `leaveGap` action succeeded.
    package mutating func didExtend() { reached = LSN(reached.rawValue + PostgresAction.walGapStepBytes) }
}
