/// How WAL archiving and the data backups stand, as one node sees them. Only the choice of a new primary depends on it.
package struct ArchiveFacts: Sendable, Codable, Hashable {
    /// Limit: PostgreSQL retries a failed file once a minute, so a working archiver is never idle for longer while files wait.
    private static let stallSeconds: Int64 = 60
    /// Limit: a bulk load may outrun a working archiver for a while.
    private static let backlogSeconds: Int64 = 900

    /// `archive_mode` is not `off`.
    package var isEnabled: Bool
    /// WAL files that wait for this server's archiver; 0 on a standby that has none.
    package var waitingFiles: Int = 0
    /// For how long the oldest of them has waited.
    package var waitingSeconds: Int64 = 0
    /// For how long files have waited without any being archived.
    package var stalledSeconds: Int64 = 0
    /// The file of the archiver's last attempt, if that failed.
    package var failedFile: String?
    /// Seconds since 1970.
    package var lastArchivedAt: Int64?
    /// `archive_command` is a plain call of pgBackRest, which can be asked for its backups.
    package var usesPgBackRest: Bool = false
    /// nil until pgBackRest has answered.
    package var dataBackup: DataBackupFacts?
    /// On the primary: `ArchiveProgress.problem`, or why else the archive does not lead to the present.
    package var gap: String?
    /// On the primary: the newest periods of this major version; nil until the repositories' WAL has been listed.
    package var recoverable: [RecoverablePeriod]?
    /// On the primary: the WAL before this position has been archived, apart from `gap`.
    package var archivedEnd: LSN?
    /// On a replica whose pgBackRest is missing, or does not find the backups that the primary's does; nil otherwise.
    package var lacksRepository: Bool?
    /// `archive_mode` is `off` here although this server's primary or predecessor archives, and not for the whole cluster; nil otherwise.
    package var isOffByMistake: Bool?

    package init(isEnabled: Bool) { self.isEnabled = isEnabled }

    /// `pg_stat_archiver` alone misses a command that hangs, is empty or is not installed.
    package var isFailing: Bool { waitingFiles > 0 && (failedFile != nil || stalledSeconds >= Self.stallSeconds) }

    /// nil while WAL reaches the archive in time, and without a gap.
    package var problem: String? {
        let all: [String] = [delay, gap, promotionObstacle].compactMap(\.self)
        return all.isEmpty ? nil : all.joined(separator: "; ")
    }

    /// Why this server does not archive as the primary, or would not.
    package var promotionObstacle: String? {
        if isOffByMistake == true {
            return "archive_mode is off there, although the cluster has a WAL archive; "
                + "set archive_mode and archive_command for all nodes with `pgbastion pgconfig set`"
        }
        guard lacksRepository == true else { return nil }
        return "it could not archive WAL as the primary, because pgBackRest is not set up there; "
            + "run `pgbastion backup setup --ssh` on the primary"
    }

    private var delay: String? {
        guard isFailing || waitingSeconds >= Self.backlogSeconds else { return nil }
        let backlog: String = waitingFiles == 1 ? "1 file is waiting" : "\(waitingFiles) files are waiting"
        if let failedFile { return "WAL archiving fails: \(failedFile) could not be archived; \(backlog)" }
        if isFailing { return "WAL archiving has made no progress for \(DecimalText.age(Double(stalledSeconds))); \(backlog)" }
        return "WAL archiving is \(DecimalText.age(Double(waitingSeconds))) behind; \(backlog)"
    }
}

/// What `pgbackrest info` says about this cluster's backups. With neither a backup nor an error, there is none.
package struct DataBackupFacts: Sendable, Codable, Hashable {
    package struct Backup: Sendable, Codable, Hashable {
        package var label: String
        /// Seconds since 1970.
        package var finishedAt: Int64

        package init(label: String, finishedAt: Int64) {
            self.label = label
            self.finishedAt = finishedAt
        }
    }

    package var newest: Backup?
    /// Why a repository could not be read.
    package var error: String?
    /// The numbers of the repositories without a backup, if another has one; nil otherwise.
    package var emptyRepositories: [Int64]?

    /// Every repository was read, and none has less than the others.
    package var isComplete: Bool { error == nil && emptyRepositories == nil }

    /// pgBackRest is not installed, or has read its repositories and found no backup. One that is unreachable may come back.
    package var findsNothing: Bool { newest == nil && (error?.contains("env: ") ?? true) }

    package init(newest: Backup? = nil, error: String? = nil, emptyRepositories: [Int64]? = nil) {
        self.newest = newest
        self.error = error
        self.emptyRepositories = emptyRepositories
    }
}
