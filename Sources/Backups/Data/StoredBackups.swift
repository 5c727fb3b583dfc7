import ClusterModel
import Operations
import PostgresControl

/// The backups in one of pgBackRest's repositories, and which one it needs next.
struct StoredBackups: Sendable {
    /// Limit: half a day short of a week, so that a daily schedule takes its full backup on the same weekday.
    private static let fullBackupSeconds: Double = 6.5 * 86_400

    /// The N of pgBackRest's `repoN` options.
    let key: Int64
    /// Those from which the present can be reached, oldest first.
    let backups: [DataBackup]
    /// When the full backups began, oldest first. On any timeline: pgBackRest bases a differential backup on the last.
    private let fullBackupTimes: [Int64]

    /// One for each repository, which fails unless its stanza was read and belongs to this cluster.
    static func all(
        info: JSONValue, systemIdentifier: UInt64, on path: RecoveryPath? = nil
    ) throws(BastionError) -> [Result<StoredBackups, BastionError>] {
        let repositories: [BackupStanza.Repository] = try BackupStanza(info: info, systemIdentifier: systemIdentifier).repositories
        return repositories.map { repository in
            let place: String = "the stanza in pgBackRest's " + (repositories.count > 1 ? "repo\(repository.key)" : "repository")
            if let error = repository.error { return .failure(BastionError(.unavailable, "could not read \(place)", detail: error)) }
            guard repository.isCurrent else {
                return .failure(
                    BastionError(
                        .preconditionFailed, "\(place) belongs to another database cluster",
                        hint: "after a major upgrade, run `pgbackrest stanza-upgrade`; otherwise use another repository"))
            }
            return .success(StoredBackups(repository, on: path))
        }
    }

    private init(_ repository: BackupStanza.Repository, on path: RecoveryPath?) {
        key = repository.key
        fullBackupTimes = repository.backups.filter { $0.type == DataBackup.Kind.full.rawValue }.map(\.startedAt)
        backups = repository.backups.compactMap { backup in
            guard path?.isReachable(from: backup) ?? true, let type = DataBackup.Kind(rawValue: backup.type) else { return nil }
            return DataBackup(
                label: backup.label, type: type, startedAt: WallTime(seconds: backup.startedAt).description,
                databaseBytes: backup.databaseBytes, hasPageErrors: backup.hasPageErrors)
        }
    }

    /// - Parameter now: Seconds since 1970.
    func dueType(now: Double) -> DataBackup.Kind {
        // Safety: a retention counts full backups, so more of them would shorten that of a further repository with a slower schedule.
        let longestGap: Double = zip(fullBackupTimes, fullBackupTimes.dropFirst()).map { Double($1 - $0) }.max() ?? 0
        let period: Double = key > 1 && longestGap > 10 * 86_400 ? longestGap + 86_400 : Self.fullBackupSeconds
        return fullBackupTimes.last.map { now - Double($0) < period } == true ? .diff : .full
    }

    /// One that started in the current period, which is counted from 1970 as for state backups.
    package func backup(inPeriodOf seconds: Int64, now: Double) -> DataBackup? {
        backups.last { Int64(WallTime.seconds(of: $0.startedAt) ?? 0) / seconds == Int64(now) / seconds }
    }
}
