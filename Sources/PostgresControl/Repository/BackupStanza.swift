import ClusterModel

/// What `pgbackrest info` lists for one database cluster, in every repository. The program exits with 0 even if it could read none.
package struct BackupStanza: Sendable {
    package struct Backup: Sendable, Hashable {
        package var label: String
        package var type: String
        /// Seconds since 1970.
        package var startedAt: Int64
        package var finishedAt: Int64
        package var databaseBytes: UInt64
        package var hasPageErrors: Bool
        /// Where it becomes consistent; nil if pgBackRest does not say.
        var end: WALPosition?
        /// The names of the segments without which it is not consistent.
        var firstSegment: String?
        var lastSegment: String?
    }

    package struct Repository: Sendable {
        /// The N of pgBackRest's `repoN` options.
        package var key: Int64
        /// Why the stanza could not be read; empty if it was. Lines after the second may quote HTTP headers.
        package var errorLines: [String]
        /// The storage answers, but has no such stanza.
        package var lacksStanza: Bool
        /// The stanza takes this cluster's WAL. It also keeps the backups from before a major upgrade.
        package var isCurrent: Bool
        /// The directories of this cluster's WAL, such as `15-1`. The rollback of a major upgrade begins another.
        var archiveIDs: [String]
        /// Of this cluster, on any timeline, oldest first.
        package var backups: [Backup]
        /// Of all clusters, oldest first: a retention counts them together.
        package var allBackups: [Backup]
        /// It holds WAL or a backup of any cluster.
        package var isUsed: Bool

        package var error: String? { errorLines.first }
    }

    /// A database cluster that the stanza has served. Each major upgrade makes a new one.
    struct Cluster: Sendable, Hashable {
        var systemIdentifier: UInt64
        var version: String
    }

    let name: String
    /// In pgBackRest's order of preference. Invariant: not empty.
    package let repositories: [Repository]
    /// It lists backups that are not this cluster's.
    let hasOtherBackups: Bool
    /// Each once, the one that was served last at the end.
    let clusters: [Cluster]

    /// - Parameter systemIdentifier: nil: the last cluster of version `major`, or else the one that each repository serves now.
    package init(info: JSONValue, systemIdentifier: UInt64?, major: Int? = nil) throws(BastionError) {
        guard let stanza = info.elements?.first else { throw BastionError(.invalidData, "`pgbackrest info` lists no stanza") }
        name = stanza["name"]?.string ?? ""
        let listed: [JSONValue] = stanza["repo"]?.elements ?? []
        let ofVersion: JSONValue? = major.flatMap { major in stanza["db"]?.elements?.last { $0["version"]?.string == "\(major)" } }
        let wanted: UInt64? = systemIdentifier ?? ofVersion?["system-id"].flatMap { UInt64($0.description) }
        repositories = (listed.isEmpty ? [stanza] : listed).map { Repository($0, of: stanza, systemIdentifier: wanted) }
        hasOtherBackups = repositories.flatMap(\.backups).count < stanza["backup"]?.elements?.count ?? 0
        clusters = (stanza["db"]?.elements ?? []).reduce(into: []) { (found: inout [Cluster], entry: JSONValue) in
            guard let identifier = entry["system-id"].flatMap({ UInt64($0.description) }) else { return }
            found.removeAll { $0.systemIdentifier == identifier }
            found.append(Cluster(systemIdentifier: identifier, version: entry["version"]?.string ?? ""))
        }
    }

    /// The backup is the newest of the repository that has waited longest for one, so that no repository hides another.
    func facts(on path: RecoveryPath) -> DataBackupFacts {
        if repositories.allSatisfy(\.lacksStanza) { return DataBackupFacts() }
        var newest: [DataBackupFacts.Backup] = []
        var empty: [Int64] = []
        for repository in repositories where repository.error == nil {
            guard let backup = repository.backups.last(where: path.isReachable(from:)) else {
                empty.append(repository.key)
                continue
            }
            let place: String = repositories.count > 1 ? " in repo\(repository.key)" : ""
            newest.append(DataBackupFacts.Backup(label: backup.label + place, finishedAt: backup.finishedAt))
        }
        let errors: [String] = repositories.compactMap { repository in
            repository.error.map { repositories.count > 1 ? "repo\(repository.key): \($0)" : $0 }
        }
        return DataBackupFacts(
            newest: newest.min { $0.finishedAt < $1.finishedAt }, error: errors.first,
            emptyRepositories: newest.isEmpty || empty.isEmpty ? nil : empty)
    }
}

extension BackupStanza.Repository {
    fileprivate init(_ entry: JSONValue, of stanza: JSONValue, systemIdentifier: UInt64?) {
        let key: Int64 = entry["key"]?.integer ?? 1
        let databases: [JSONValue] = (stanza["db"]?.elements ?? []).filter { $0["repo-key"]?.integer ?? 1 == key }
        let current: String? = databases.last?["system-id"]?.description
        let wanted: String? = systemIdentifier.map { "\($0)" } ?? current
        let ids: [Int64] = databases.filter { $0["system-id"]?.description == wanted }.compactMap { $0["id"]?.integer }
        func all(_ list: String) -> [JSONValue] {
            (stanza[list]?.elements ?? []).filter { $0["database"]?["repo-key"]?.integer ?? 1 == key }
        }
        func own(_ list: String) -> [JSONValue] { all(list).filter { $0["database"]?["id"]?.integer.map(ids.contains) == true } }
        // Source: pgBackRest's status codes 0 (ok), 1 (missing stanza path), 2 (no valid backups) and 3 (missing stanza data).
        let code: Int64? = entry["status"]?["code"]?.integer
        let lines: [String] = (entry["status"]?["message"]?.string ?? "").split(whereSeparator: \.isNewline).prefix(2).map(String.init)
        self.init(
            key: key, errorLines: code == 0 || code == 2 ? [] : lines.isEmpty ? ["no status"] : lines, lacksStanza: code == 1 || code == 3,
            isCurrent: current != nil && current == wanted, archiveIDs: own("archive").compactMap { $0["id"]?.string },
            backups: own("backup").compactMap { BackupStanza.Backup($0) }, allBackups: all("backup").compactMap { BackupStanza.Backup($0) },
            isUsed: !all("backup").isEmpty || all("archive").contains { $0["max"]?.string != nil })
    }
}

extension BackupStanza.Backup {
    fileprivate init?(_ entry: JSONValue) {
        guard let label = entry["label"]?.string, let type = entry["type"]?.string, let start = entry["timestamp"]?["start"]?.integer
        else { return nil }
        let stop: Int64 = entry["timestamp"]?["stop"]?.integer ?? start
        guard [start, stop].allSatisfy({ $0 >= 0 && WallTime.secondsRange.contains($0) }) else { return nil }
        let timeline: UInt32? = entry["archive"]?["stop"]?.string.flatMap { UInt32($0.prefix(8), radix: 16) }
        let lsn: LSN = entry["lsn"]?["stop"]?.string.flatMap { LSN($0) } ?? .zero
        self.init(
            label: label, type: type, startedAt: start, finishedAt: stop,
            databaseBytes: UInt64(clamping: entry["info"]?["size"]?.integer ?? 0), hasPageErrors: entry["error"]?.bool == true,
            end: timeline.map { WALPosition(timeline: TimelineID($0), lsn: lsn) },
            firstSegment: entry["archive"]?["start"]?.string, lastSegment: entry["archive"]?["stop"]?.string)
    }

    func precedes(_ target: RecoveryTarget) -> Bool {
        switch target {
        case .time: finishedAt < target.time?.seconds ?? .max
        case .lsn(let lsn): end?.lsn ?? .zero <= lsn
        default: true
        }
    }
}

extension RecoveryTarget {
    var time: WallTime? { if case .time(let text) = self { WallTime(parsing: text) } else { nil } }
}
