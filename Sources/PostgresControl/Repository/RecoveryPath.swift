import ClusterModel

/// A timeline with its ancestors: the WAL that a recovery to it replays.
package struct RecoveryPath: Sendable, Hashable {
    var timeline: TimelineID
    /// Empty if the history file is missing.
    var history: [TimelineSwitch]
    /// A replica may not have reached the primary's timeline yet.
    var isReplica: Bool = false

    /// Source: PostgreSQL's manual, "Timelines". A backup must end before the path leaves its timeline.
    package func isReachable(from backup: BackupStanza.Backup) -> Bool {
        guard let end = backup.end, end.timeline != timeline else { return true }
        guard end.timeline < timeline else { return isReplica }
        return history.isEmpty || history.contains { $0.timeline == end.timeline && end.lsn <= $0.switchPoint }
    }
}

extension RecoveryPath {
    package init(timeline: TimelineID, historyFile: String, isReplica: Bool) {
        self.init(timeline: timeline, history: TimelineHistoryFile.parse(historyFile), isReplica: isReplica)
    }
}
