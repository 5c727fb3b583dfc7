import ClusterModel

/// What shows that a recovery to `latest` has not reached the end of the cluster's own history.
///
/// PostgreSQL follows the highest number. That may belong to a test restore that was promoted with archiving on.
package enum RivalHistory {
    /// Limit: each costs a lookup.
    private static let maximumSwitches: Int = 8
    /// D59: a cluster that deliberately goes back skips so many numbers; no other server does.
    private static let deliberateSkip: UInt32 = 16

    /// - Parameters:
    ///   - history: Of the timeline on which recovery ended.
    ///   - served: The timelines in the cluster state, each with the position where it begins, oldest first.
    /// - Returns: Positions whose segments hold commits that were left out, if the archive has them.
    package static func probes(
        end: WALPosition, history: [TimelineSwitch], backupTimeline: TimelineID, served: [WALPosition], segmentBytes: UInt64
    ) -> [WALPosition] {
        let path: [TimelineID] = history.map(\.timeline) + [end.timeline]
        var probes: [WALPosition] = []
        if let last = served.last, !path.contains(last.timeline) { probes.append(last) }
        // A failover leaves some unacknowledged WAL behind too, but its own timeline soon becomes the longer one.
        for (fork, child) in zip(history, path.dropFirst()).suffix(maximumSwitches) where fork.timeline >= backupTimeline {
            guard !served.contains(where: { $0.timeline == child }) else { continue }
            let segment: UInt64 = max(fork.switchPoint.rawValue / segmentBytes + 2, end.lsn.rawValue / segmentBytes + 1)
            probes.append(WALPosition(timeline: fork.timeline, lsn: LSN(segment * segmentBytes)))
        }
        return probes.filter { !isAbandoned(timeline: $0.timeline, by: end.timeline) }
    }

    /// - Parameters:
    ///   - lastSegment: The last one that came from the archive. A record that continues in the next one is not replayed.
    ///   - archivedEnd: The start of the first segment that a primary had not archived.
    package static func isCutShort(end: WALPosition, lastSegment: UInt64?, archivedEnd: WALPosition, segmentBytes: UInt64) -> Bool {
        let reached: UInt64 = max(end.lsn.rawValue / segmentBytes, lastSegment.map { $0 + 1 } ?? 0)
        return reached < archivedEnd.lsn.rawValue / segmentBytes && !isAbandoned(timeline: archivedEnd.timeline, by: end.timeline)
    }

    private static func isAbandoned(timeline: TimelineID, by newest: TimelineID) -> Bool {
        UInt64(newest.rawValue) > UInt64(timeline.rawValue) + UInt64(deliberateSkip)
    }
}
