import ClusterModel
import Operations

/// What `pgbackrest info` lists for one database cluster, in the repository that `pgbackrest backup` writes to.
struct StoredBackups: Sendable {
    /// Limit: half a day short of a week, so that a daily schedule takes its full backup on the same weekday.
    private static let fullBackupSeconds: Double = 6.5 * 86_400

    /// Oldest first.
    let backups: [DataBackup]

    /// - Throws: Unless the stanza was read and belongs to this cluster. `info` itself exits with 0 in any case.
    package init(info: JSONValue, systemIdentifier: UInt64) throws(BastionError) {
        let stanza = info.elements?.first
        let repository = stanza?["repo"]?.elements?.first
        let key = repository?["key"]
        // Source: pgBackRest's status codes 0 (ok) and 2 (no valid backups).
        guard let status = repository?["status"] ?? stanza?["status"], [0, 2].contains(status["code"]?.integer) else {
            let reason = (repository ?? stanza)?["status"]?["message"]?.string?.prefix { !$0.isNewline }
            throw BastionError(.unavailable, "could not read the stanza in pgBackRest's repository", detail: reason.map(String.init))
        }
        guard let database = stanza?["db"]?.elements?.last(where: { $0["repo-key"] == key }),
            database["system-id"]?.description == "\(systemIdentifier)"
        else {
            throw BastionError(
                .preconditionFailed, "the stanza in pgBackRest's repository belongs to another database cluster",
                hint: "after a major upgrade, run `pgbackrest stanza-upgrade`; otherwise use another repository")
        }
        backups = (stanza?["backup"]?.elements ?? []).compactMap { entry in
            guard entry["database"]?["id"] == database["id"], entry["database"]?["repo-key"] == key, let label = entry["label"]?.string,
                let type = entry["type"]?.string.flatMap({ DataBackup.Kind(rawValue: $0) }),
                let start = entry["timestamp"]?["start"]?.integer, (0..<1 << 40).contains(start)
            else { return nil }
            return DataBackup(
                label: label, type: type, startedAt: WallTime(seconds: start).description,
                databaseBytes: UInt64(clamping: entry["info"]?["size"]?.integer ?? 0), hasPageErrors: entry["error"]?.bool == true)
        }
    }

    /// - Parameter now: Seconds since 1970.
    func dueType(now: Double) -> DataBackup.Kind {
        let full = backups.last { $0.type == .full }.flatMap { WallTime.seconds(of: $0.startedAt) }
        return full.map { now - $0 < Self.fullBackupSeconds } == true ? .diff : .full
    }

    /// One that started in the current period, which is counted from 1970 as for state backups.
    package func backup(inPeriodOf seconds: Int64, now: Double) -> DataBackup? {
        backups.last { Int64(WallTime.seconds(of: $0.startedAt) ?? 0) / seconds == Int64(now) / seconds }
    }
}
