import ClusterModel

/// Where the archive would show that a recovery to `latest` has followed the wrong timeline.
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
        return probes.filter { UInt64(end.timeline.rawValue) <= UInt64($0.timeline.rawValue) + UInt64(deliberateSkip) }
    }
}
