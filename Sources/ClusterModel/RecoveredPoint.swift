/// Where archive recovery of a restored backup ended.
package struct RecoveredPoint: Sendable, Codable, Hashable {
    /// The end of the last replayed WAL record.
    package var lsn: LSN
    package var timeline: TimelineID
    /// RFC 3339; nil if no transaction was replayed.
    package var lastCommitAt: String?
    /// RFC 3339; nil if `backup_label` is missing or names an ambiguous time zone.
    package var backupStartedAt: String?
    /// Spelled like `postgresql.bootstrap.recovery_target`.
    package var target: String
    /// The number of WAL segments that came from the archive.
    package var archivedSegments: Int
    /// The number of those that the archive lacked, and that came from a former data directory.
    package var localSegments: Int?

    package init(lsn: LSN, timeline: TimelineID, target: String, archivedSegments: Int) {
        self.lsn = lsn
        self.timeline = timeline
        self.target = target
        self.archivedSegments = archivedSegments
    }

    package var summary: String {
        let commit = lastCommitAt.map { "last commit at \($0)" } ?? "no commit replayed"
        let segments =
            archivedSegments == 0 && localSegments == nil ? "NO WAL" : "\(archivedSegments) WAL segment\(archivedSegments == 1 ? "" : "s")"
        let local = localSegments.map { ", \($0) from the former data directory" } ?? ""
        return "recovered to LSN \(lsn) on timeline \(timeline), \(commit) (target \(target), \(segments) from the archive\(local))"
    }
}

/// Why a data directory is not ready for promotion.
package enum PendingRecovery: String, Sendable, Codable, Hashable {
    /// It has `recovery.signal`.
    case signalFile
    /// It is a base backup that pgbastion did not make and that was never started.
    case backupLabel
    /// pgbastion's private recovery server runs in it.
    case running

    /// Identifies that server, and keeps health checks away from it. It only names a socket in a private directory.
    package static let serverPort: Int = 1
}

/// What the cluster state contributes to the recovery of a restored backup.
package struct RecoveryRequest: Sendable, Codable, Hashable {
    /// The managed `restore_command`.
    package var restoreCommand: String?
    package var systemIdentifier: UInt64?
    /// A recovery target starts a new timeline, which only a new or restored cluster can adopt.
    package var allowsTarget: Bool
    /// The timelines on which the cluster has served, each with the position where it begins, oldest first.
    package var servedTimelines: [WALPosition]?
    /// An operator has accepted these data, whatever archived WAL they lack; nil otherwise.
    package var isAccepted: Bool?

    package init(restoreCommand: String?, systemIdentifier: UInt64?, allowsTarget: Bool) {
        self.restoreCommand = restoreCommand
        self.systemIdentifier = systemIdentifier
        self.allowsTarget = allowsTarget
    }
}
