import ClusterModel

/// SW7: the shutdown writes whatever was changed since the last checkpoint began, so a switchover needs a short and recent one.
struct CheckpointRounds: Sendable {
    private static let shortDuration: Duration = .milliseconds(300)
    /// Limit: under a load that keeps up with the checkpointer, no round is short.
    private static let maximumRounds: Int = 4
    /// Each checkpoint causes full page images, which a target that is behind would have to replay too.
    private static let maximumAge: (caughtUp: Duration, behind: Duration) = (.seconds(1), .seconds(10))

    private var directiveID: String?
    private var count: Int = 0
    private var startedAt: ClockStamp?
    private var endedAt: ClockStamp?

    mutating func begin(id: String, now: ClockStamp) {
        count = directiveID == id ? count + 1 : 1
        (directiveID, startedAt) = (id, now)
    }

    /// - Returns: Whether the switchover may go on without another round.
    mutating func end(now: ClockStamp) -> Bool {
        endedAt = now
        return count >= Self.maximumRounds || startedAt.map { now.since($0) <= Self.shortDuration } ?? true
    }

    /// The switchover has waited for something else since.
    func isOutdated(target: NodeReport?, now: ClockStamp) -> Bool {
        let limit: Duration = ReplayForecast.isBrief(on: target) ? Self.maximumAge.caughtUp : Self.maximumAge.behind
        return endedAt.map { now.since($0) >= limit } ?? false
    }
}
