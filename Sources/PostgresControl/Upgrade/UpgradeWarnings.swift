import ClusterModel
import Host

/// What `pg_upgrade` has warned of in a run that succeeded.
struct UpgradeWarnings: Sendable, Hashable {
    private struct Relation {
        var database: String
        /// It is the same in both versions.
        var oid: Substring
        var name: Substring
    }

    /// In the new data directory. `UpgradeManifest` sends a name of this form to the replicas, one of which may have to take over.
    /// It outlasts `postgres upgrade-finalize`, which may come before the cluster has recorded the repairs.
    static let fileName: String = "pg_upgrade_warnings"
    /// Limit: lines of one warning.
    private static let maximumLines: Int = 4
    /// Limit: relations of one database whose repairs are spelled out, which the cluster state has to hold.
    private static let maximumRepairs: Int = 50
    private static let databaseHeading: String = "In database: "

    /// The warnings, followed by the lines of their reports.
    private let lines: [String]

    /// - Parameters:
    ///   - output: Of `pg_upgrade`. Its notice of extension updates is left out, because the upgrade makes them.
    ///   - reports: The lines of its `.txt` files.
    init(output: [String], reports: [String]) {
        var found: [String] = []
        for (index, line) in output.enumerated() {
            if line.hasPrefix("WARNING:") || line.contains(": warning: ") { found.append(line) }
            guard line.hasSuffix(" warning") || (line.hasSuffix(" notice") && !line.contains("extension updates")) else { continue }
            // The first sentence. The rest names a file that is deleted.
            let following: ArraySlice<String> = output.dropFirst(index + 1).prefix(Self.maximumLines)
            let count: Int = following.prefix { !$0.hasSuffix(".") }.count + 1
            found.append(following.isEmpty ? line : following.prefix(count).joined(separator: " "))
        }
        lines = found + reports
    }

    init(dataDirectory: String) throws(BastionError) {
        lines = (try Files.read(dataDirectory + "/" + Self.fileName) ?? "").split(separator: "\n").map(String.init)
    }

    func write(dataDirectory: String) throws(BastionError) {
        if !lines.isEmpty { try DurableFiles.write(lines.joined(separator: "\n") + "\n", to: dataDirectory + "/" + Self.fileName) }
    }

    /// The warnings of the upgrade that made the running server's data, and the repairs, as lines of `Upgrader.finish`.
    static func advice(input: PostgresSettingsInput) async throws(BastionError) -> [String] {
        let warnings: UpgradeWarnings = try UpgradeWarnings(dataDirectory: input.dataDirectory)
        guard let summary: String = warnings.summary else { return [] }
        let repairs: [String] = try await warnings.repairs(sessions: DatabaseSessions(parameters: LocalConnection.parameters(input)))
        return ([summary] + repairs.map { "next: " + $0 }).map { $0.replacing("\n", with: " ") }
    }

    /// One line; nil without a warning.
    var summary: String? {
        guard !lines.isEmpty else { return nil }
        let texts: [String] = lines.filter { !$0.hasPrefix(Self.databaseHeading) && !$0.contains("(oid=") }
        let names: [String] = relations.map { "\($0.name) in database \"\($0.database)\"" }
        return [UpgradeRehearsal.note("pg_upgrade warns", names: texts), UpgradeRehearsal.note("Affected", names: names)]
            .compactMap(\.self).joined(separator: " ")
    }

    /// What the operator must do about each relation, one line for each database and kind. A unique index may now find duplicates, which
    /// only the operator can resolve.
    ///
    /// - Parameter sessions: Of the new version.
    private func repairs(sessions: DatabaseSessions) async throws(BastionError) -> [String] {
        var steps: [String] = []
        for (database, own) in Dictionary(grouping: relations, by: \.database).sorted(by: { $0.key < $1.key }) {
            guard own.count <= Self.maximumRepairs else {
                steps.append("in database \"\(database)\", reindex, refresh or check the \(own.count) relations in pg_upgrade.log")
                continue
            }
            // The partitions of a partitioned index are listed themselves.
            let affected: String = "FROM pg_class WHERE oid IN (\(own.map(\.oid).joined(separator: ", "))) AND relkind"
            let batch: String = """
                SELECT string_agg(format(CASE relkind WHEN 'i' THEN 'REINDEX INDEX %s' ELSE 'REFRESH MATERIALIZED VIEW %s' END,
                  oid::regclass), '; ' ORDER BY relkind, oid) \(affected) IN ('i', 'm');
                SELECT string_agg(oid::regclass::text, ', ' ORDER BY oid) \(affected) IN ('r', 'p')
                """
            let tables: [SQLTable] = try await sessions.run(batch, in: database, purpose: "list the relations that pg_upgrade warns of")
            steps += tables[0].column.map { "in database \"\(database)\", run: \($0);" }
            steps += tables[1].column.map { "in database \"\(database)\", check that the rows fit the constraints and partitions of \($0)" }
        }
        return steps
    }

    /// Source: PostgreSQL source, `pg_upgrade/check.c`, `process_unicode_update`.
    private var relations: [Relation] {
        var database: String = ""
        return lines.compactMap { line in
            if line.hasPrefix(Self.databaseHeading) { database = String(line.dropFirst(Self.databaseHeading.count)) }
            return line.wholeMatch(of: /\s*\(oid=([0-9]+)\) (.*)/).map { Relation(database: database, oid: $0.1, name: $0.2) }
        }
    }
}
