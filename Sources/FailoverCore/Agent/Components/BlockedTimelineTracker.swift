import ClusterModel

/// AG18: tracks a replica whose recovery target is the timeline of an abandoned promotion.
///
/// Its data fit the serving timeline, but a running server only switches to descendants of its target. A start chooses the newest
/// timeline again.
struct BlockedTimelineTracker: Sendable {
    /// A server that can switch does so as soon as it has the history file.
    private static let timeout: Duration = .seconds(3)

    private struct Position: Equatable {
        let blockedTimeline: TimelineID
        let received: LSN?
        let replayed: LSN?
    }

    private var unchanged: (position: Position, since: ClockStamp)?
    /// Limit: one restart for each timeline. If the replica still does not follow, the cause is another.
    private var restartedFor: TimelineID?

    mutating func observe(server: ServerFacts?, isStopped: Bool, now: ClockStamp) {
        if isStopped {
            restartedFor = timelineNeedingRestart(now: now) ?? restartedFor
            unchanged = nil
        } else if let server {
            let position = server.blockedTimeline.map {
                Position(blockedTimeline: $0, received: server.receivedLSN, replayed: server.replayedLSN)
            }
            if position != unchanged?.position { unchanged = position.map { ($0, now) } }
        }
    }

    func timelineNeedingRestart(now: ClockStamp) -> TimelineID? {
        guard let (position, since) = unchanged, now.since(since) >= Self.timeout, position.blockedTimeline != restartedFor else {
            return nil
        }
        return position.blockedTimeline
    }
}
