import ClusterModel
import Host

/// SE13: reads a server's `DataDependencies`, in one short session for each database, and only if they may have changed.
actor DependencyReader {
    struct Result: Sendable {
        var dependencies: DataDependencies
        /// For each collation whose version has changed since its indexes were built: what to do.
        var staleCollations: [String]
        /// Why a database could not be read, unless that passes by itself.
        var failure: String?
    }

    /// Limit: between two readings of a server that writes no WAL, and none of whose directories changes.
    private static let idleInterval: Duration = .seconds(600)
    /// Limit: readings take at most a hundredth of the time.
    private static let pauseFactor: Int = 100
    private static let statementTimeout: Duration = .seconds(20)
    /// Limit: values in a node's report.
    private static let maximumValues: Int = 300

    private let input: PostgresSettingsInput
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.dependencies")
    private var last: (at: ContinuousClock.Instant, cost: Duration, start: String?, position: LSN?)?
    private var stamps: [String: FileStamp?] = [:]
    /// By database, for one that does not answer the next time.
    private var known: [String: DataDependencies] = [:]
    /// By database, as in `Result`.
    private var staleCollations: [String: [String]] = [:]
    private var failure: String?

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(input: PostgresSettingsInput) { self.input = input }

    /// nil if nothing is due, or the server does not answer.
    func read(server: ServerFacts) async -> Result? {
        let position: LSN? = server.flushLSN ?? server.replayedLSN
        guard isDue(start: server.postmasterStartedAt, position: position) else { return nil }
        let began: ContinuousClock.Instant = .now
        let query = DependencyQuery(version: PostgresVersion(number: server.versionNumber))
        let sessions = DatabaseSessions(parameters: LocalConnection.parameters(input, timeout: Self.statementTimeout))
        guard let tables = await askCluster(query: query, sessions: sessions), let search = tables[3].rows.first else { return nil }
        let paths: [String] = tables[2].column.map { $0.hasPrefix("/") ? $0 : input.dataDirectory + "/" + $0 } + ["/usr/lib/locale"]
        stamps = Dictionary(paths.map { ($0, FileStamp($0)) }) { first, _ in first }
        let libraries = LibrarySearch(libraryDirectory: search[0] ?? "", searchPath: search[1] ?? "", dataDirectory: input.dataDirectory)
        var all = DataDependencies(systemIdentifier: server.systemIdentifier, missingFiles: tables[0].column)
        all.values["the time zone database"] = tables[5].value
        known = known.filter { tables[1].column.contains($0.key) && $0.value.systemIdentifier == server.systemIdentifier }
        failure = nil
        for database in tables[1].column {
            let session: SQLSession = sessions.session(in: database)
            var own = DataDependencies(systemIdentifier: server.systemIdentifier)
            if await read(database: database, session: session, query: query, libraries: libraries, into: &own) { known[database] = own }
            await session.close()
            all.missingFiles += known[database]?.missingFiles ?? []
            if all.values.count < Self.maximumValues { all.values.merge(known[database]?.values ?? [:]) { first, _ in first } }
        }
        last = (.now, .now - began, server.postmasterStartedAt, position)
        staleCollations = staleCollations.filter { known[$0.key] != nil }
        let defaults: [String] = tables[4].column.map {
            "the indexes of database \"\($0)\" were built with another version of its collation; run REINDEX DATABASE, then "
                + "ALTER DATABASE ... REFRESH COLLATION VERSION"
        }
        let named: [String] = tables[1].column.flatMap { staleCollations[$0] ?? [] }
        return Result(dependencies: all, staleCollations: defaults + named, failure: failure)
    }

    /// Of a stopped server: the tablespaces whose volume is not mounted.
    func unmountedTablespaces() -> [String] {
        let links: String = input.dataDirectory + "/pg_tblspc"
        return Files.names(in: links).filter { name in
            UInt32(name) != nil && !Files.names(in: links + "/" + name).contains { $0.hasPrefix("PG_") }
        }.map { "files of tablespace \(links)/\($0)" }
    }

    private func isDue(start: String?, position: LSN?) -> Bool {
        guard let last, last.start == start else { return true }
        let waited: Duration = .now - last.at
        if stamps.contains(where: { $0.key.hasPrefix(input.dataDirectory + "/base") ? false : FileStamp($0.key) != $0.value }) {
            return waited >= last.cost * 10
        }
        guard waited >= last.cost * Self.pauseFactor else { return false }
        return waited >= Self.idleInterval || last.position != position || stamps.contains { FileStamp($0.key) != $0.value }
    }

    /// A file can vanish between the catalog's row and `stat`, so it counts as missing only twice in a row.
    private func askCluster(query: DependencyQuery, sessions: DatabaseSessions) async -> [SQLTable]? {
        do {
            let purpose: String = "read the tablespaces"
            var tables: [SQLTable] = try await sessions.run(query.clusterBatch, in: nil, purpose: purpose, within: Self.statementTimeout)
            guard tables.count == 6 else { return nil }
            guard !tables[0].rows.isEmpty else { return tables }
            let again: [SQLTable] = try await sessions.run(query.clusterBatch, in: nil, purpose: purpose, within: Self.statementTimeout)
            tables[0].rows.removeAll { again.first?.rows.contains($0) != true }
            return tables
        } catch {
            // The readiness check reports a server that refuses sessions. The last result stands.
            return nil
        }
    }

    /// - Returns: false if the database did not answer, for example because it is being dropped.
    private func read(
        database: String, session: SQLSession, query: DependencyQuery, libraries: LibrarySearch, into found: inout DataDependencies
    ) async -> Bool {
        do {
            let tables: [SQLTable] = try await session.run(query.databaseBatch, within: Self.statementTimeout)
            guard tables.count == 4 else { return false }
            for row in tables[0].rows { found.values[row[0] ?? ""] = row[1] }
            for name in tables[1].column {
                found.values["library \"\(name)\""] = libraries.missing(list: name, setting: "").isEmpty ? "installed" : "not installed"
            }
            var stale: [String] = []
            for row in tables[2].rows.map({ $0.map { $0 ?? "" } }) {
                let name: String = "collation \"\(row[0])\" in database \"\(database)\""
                let actual: (description: String?, version: String?) = try await describe(collation: row[1], oid: row[2], session: session)
                found.values[name] = actual.description
                guard !row[3].isEmpty, let version = actual.version, version != row[3] else { continue }
                stale.append(
                    "the indexes that use \(name) were built with version \(row[3]), not \(version); run REINDEX DATABASE, then "
                        + "ALTER COLLATION \(row[1]) REFRESH VERSION")
            }
            staleCollations[database] = stale
            guard !tables[3].rows.isEmpty else { return true }
            let again: [String] = try await session.run(DependencyQuery.missingFiles, within: Self.statementTimeout).first?.column ?? []
            found.missingFiles = tables[3].column.filter(again.contains)
            return true
        } catch {
            // Class 42: a statement or a file is refused. 42704: something has just been dropped.
            if error.state?.hasPrefix("42") == true, error.state != "42704" {
                failure = "could not read what database \"\(database)\" depends on: \(error.message)"
            }
            // A locale that the operating system lacks gives XX000 or 22023, depending on the version and the provider.
            guard let (state, reason) = error.login, state == "XX000" || state == "22023" else { return false }
            found.values["the collation of database \"\(database)\""] = "unusable (\(reason))"
            return true
        }
    }

    private func describe(
        collation: String, oid: String, session: SQLSession
    ) async throws(SQLFailure) -> (description: String?, version: String?) {
        let version: String = "pg_collation_actual_version(\(oid))"
        let question: String = "SELECT \(DependencyQuery.describe(collation: collation, version: version)), \(version)"
        do {
            let row: [String?]? = try await session.run(question, within: Self.statementTimeout).first?.rows.first
            return (row?[0], row?[1])
        } catch {
            // 22023: the operating system lacks its locale. 42704: it has just been dropped.
            guard error.state == "22023" || error.state == "42704" else { throw error }
            return (error.state == "22023" ? "not installed" : nil, nil)
        }
    }
}
