import ClusterModel

/// SE18: how fast this replica replays while it has a backlog.
///
/// A round lasts until the WAL that was waiting at its start is replayed. Until then the startup process was never idle, so its
/// progress is its speed.
struct ReplayMeter: Sendable {
    private struct Round: Sendable {
        let startedAt: ClockStamp
        let replayed: LSN
        let goal: LSN
    }

    /// Limit: a shorter time says more about the scheduler than about replay.
    private static let shortestRound: Duration = .milliseconds(100)
    /// Limit: a stall that has ended counts for this long.
    private static let longestRound: Duration = .seconds(5)

    private var round: Round?
    /// nil while replay keeps up.
    private(set) var bytesPerSecond: UInt64?

    mutating func observe(server: ServerFacts?, readAt: ClockStamp) {
        guard let server, server.isInRecovery, let replayed = server.replayedLSN, server.end.lsn - replayed > ReplayForecast.negligibleBytes
        else { return self = ReplayMeter() }
        if let round {
            let elapsed: Duration = readAt.since(round.startedAt)
            let isComplete: Bool = replayed >= round.goal
            if elapsed >= Self.shortestRound, !isComplete || bytesPerSecond != nil {
                bytesPerSecond = UInt64(Double(replayed - round.replayed) / elapsed.inSeconds)
            }
            guard isComplete || elapsed >= Self.longestRound else { return }
        }
        round = Round(startedAt: readAt, replayed: replayed, goal: server.end.lsn)
    }
}
