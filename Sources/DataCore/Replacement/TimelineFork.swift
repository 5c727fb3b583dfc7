import ClusterModel

/// Where two histories part.
package enum TimelineFork {
    /// The newest common timeline and the last common position; nil when they have no timeline in common.
    package static func find(
        _ a: [TimelineSwitch], _ aTimeline: TimelineID, _ b: [TimelineSwitch], _ bTimeline: TimelineID
    ) -> WALPosition? {
        let endless = LSN(UInt64.max)
        let first = a + [TimelineSwitch(timeline: aTimeline, switchPoint: endless)]
        let second = b + [TimelineSwitch(timeline: bTimeline, switchPoint: endless)]
        for mine in first.reversed() {
            guard let theirs = second.last(where: { $0.timeline == mine.timeline }) else { continue }
            return WALPosition(timeline: mine.timeline, lsn: min(mine.switchPoint, theirs.switchPoint))
        }
        return nil
    }
}
