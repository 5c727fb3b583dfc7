import ClusterModel
import DataCore
import Host

/// Runs the primary's part of a major upgrade to its end on a `CatalogCopy`, starts the result with the node's configuration, and compares
/// it with the copy. The running server sees a base backup, and nothing else.
struct UpgradeRehearsal: Sendable {
    struct Findings: Sendable {
        /// Objects that the new version does not have.
        var lost: [String] = []
        /// What every such upgrade resets or changes.
        var notes: [String] = []
        var warnings: UpgradeWarnings
        var failedUpdates: [ExtensionUpdates.Failure] = []
    }

    /// Limit: names in one note.
    private static let maximumNames: Int = 20
    private static let defaults: String = """
        SELECT name, boot_val FROM pg_settings WHERE context <> 'internal' AND source = 'default' AND boot_val IS NOT NULL
        """

    let input: PostgresSettingsInput
    let layout: ConfigurationLayout
    let tools: UpgradePrograms
    let mode: PostgresUpgrade.Mode

    static func directory(input: PostgresSettingsInput) -> String {
        DataPlace(input.dataDirectory).aside(OwnedPath.UpgradeName.check.rawValue)
    }

    /// Also what an interrupted rehearsal has left, including its servers.
    static func deleteCopies(input: PostgresSettingsInput) throws(BastionError) {
        guard Files.exists(directory(input: input)) else { return }
        try LeftoverPrograms.end(dataDirectory: directory(input: input))
        // The copy's links also lead to the tablespaces that the server has dropped since.
        let places = try OutsidePlace.all(of: DataPlace(input.dataDirectory).path) + OutsidePlace.all(of: directory(input: input) + "/old")
        let tablespaces: [String] = places.map { CatalogCopy.place(inTablespace: $0.path) }
        // Its own directory goes last, because it shows that something is left.
        for path in tablespaces + [directory(input: input)] {
            try TreeDeleter(input).delete(generated: path, reason: "the copy of a rehearsed upgrade")
        }
    }

    /// The caller deletes the copies.
    func run() async throws(BastionError) -> Findings {
        let home: String = Self.directory(input: input)
        let (old, new): (String, String) = (home + "/old", home + "/new")
        let live = DatabaseSessions(parameters: LocalConnection.parameters(input))
        try DurableFiles.makeDirectory(home)
        try await tools.writeConfiguration(sessions: live)
        try await CatalogCopy(input: input, version: tools.from, directory: old).make(sessions: live)
        let slots: [[String?]] = try await logicalSlots(sessions: live)
        let copy = tools.oldServer(in: old, extraSettings: CatalogCopy.recoverySettings)
        let before: CatalogInventory = try await copy.run { sessions throws(BastionError) in
            try await create(slots: slots, sessions: sessions)
            return try await CatalogInventory(reading: sessions, isUsersOnly: true)
        }
        try await tools.initialize(directory: new, walDirectory: nil, isDurable: false, sessions: live)
        let warnings: UpgradeWarnings = try await tools.upgrade(old: old, new: new, mode: mode, expendableSlots: [])
        let altered: [UInt8] = try Files.readBytes(old + "/postgresql.auto.conf") ?? []
        try DurableFiles.write(altered, to: new + "/postgresql.auto.conf", lasting: false)
        return try await tools.newServer(in: new, layout: layout).run { sessions throws(BastionError) in
            let after = try await CatalogInventory(reading: sessions, isUsersOnly: false)
            var findings = Findings(lost: before.missing(in: after), notes: try await notes(old: live, new: sessions), warnings: warnings)
            // Last, because an update may drop objects, and the notes name the versions before it.
            findings.failedUpdates = try await ExtensionUpdates(sessions: sessions).rehearse()
            return findings
        }
    }

    /// A base backup has no slots. The copy gets new ones, which have no changes pending; the cluster's check covers those that have.
    private func logicalSlots(sessions: DatabaseSessions) async throws(BastionError) -> [[String?]] {
        guard tools.from.upgradeKeepsReplicationState else { return [] }
        let question: String = """
            SELECT database,
              format('SELECT pg_create_logical_replication_slot(%L, %L, false, %L, %L)', slot_name, plugin, two_phase, failover)
            FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary AND invalidation_reason IS NULL
            """
        return try await sessions.run(question, in: nil, purpose: "list the logical slots")[0].rows
    }

    /// A new slot would wait for prepared transactions, which `pg_upgrade` refuses anyway.
    private func create(slots: [[String?]], sessions: DatabaseSessions) async throws(BastionError) {
        let prepared: String = "SELECT gid FROM pg_prepared_xacts"
        guard !slots.isEmpty, try await sessions.run(prepared, in: nil, purpose: "list the prepared transactions")[0].rows.isEmpty else {
            return
        }
        for slot in slots { try await sessions.run(slot[1] ?? "", in: slot[0], purpose: "copy a logical slot") }
    }

    private func notes(old: DatabaseSessions, new: DatabaseSessions) async throws(BastionError) -> [String] {
        let before: [SQLTable] = try await old.run(Self.defaults + "; SHOW track_commit_timestamp", in: nil, purpose: "read the defaults")
        let after: [[String?]] = try await new.run(Self.defaults, in: nil, purpose: "read the defaults")[0].rows
        let earlier: [String?: String?] = Dictionary(before[0].rows.map { ($0[0], $0[1]) }) { first, _ in first }
        let changed: [String] = after.compactMap { row in
            guard let name = row[0], let value = row[1], let was = earlier[name] ?? nil, was != value else { return nil }
            return "\(name) (\(was.isEmpty ? "empty" : was) to \(value.isEmpty ? "empty" : value))"
        }
        let batch: String = """
            SELECT format('%s (%s to %s)', name, installed_version, default_version) FROM pg_available_extensions
              WHERE installed_version <> default_version;
            SELECT current_database() || '.' || ftrelid::regclass FROM pg_foreign_table
            """
        var (extensions, foreignTables): (Set<String>, Set<String>) = ([], [])
        for database in try await new.names() {
            let tables: [SQLTable] = try await new.withoutConversion.run(batch, in: database, purpose: "list the extensions")
            extensions.formUnion(tables[0].column)
            foreignTables.formUnion(tables[1].column)
        }
        let reparsed: String? = try await textIndexNote(sessions: new)
        return [
            "the cumulative statistics (pg_stat_*) start from zero", before[1].value == "on" ? "commit timestamps are not kept" : nil,
            Self.note("these defaults change", names: changed), Self.note("these extensions are updated", names: extensions.sorted()),
            Self.note("these foreign tables are not analyzed", names: foreignTables.sorted()), tools.locksNote, reparsed,
        ].compactMap(\.self)
    }

    /// Source: the release notes of PostgreSQL 19, "Migration". `pg_upgrade` does not report these indexes.
    private func textIndexNote(sessions: DatabaseSessions) async throws(BastionError) -> String? {
        guard tools.to.parsesTextByLocaleProvider, !tools.from.parsesTextByLocaleProvider else { return nil }
        let question: String = """
            SELECT datname FROM pg_database WHERE datname = current_database()
              AND (datlocprovider <> 'c' OR EXISTS (SELECT FROM pg_extension WHERE extname = 'fuzzystrmatch'))
            """
        var databases: [String] = []
        for database in try await sessions.names() {
            databases += try await sessions.withoutConversion.run(question, in: database, purpose: "read the locale provider")[0].column
        }
        let advice: String = "rebuild the indexes that use full text search, pg_trgm or fuzzystrmatch, and recompute stored tsvector values"
        return Self.note("after the upgrade, \(advice), in these databases", names: databases)
    }

    static func note(_ text: String, names: [String]) -> String? {
        let more: String = names.count > maximumNames ? ", and \(names.count - maximumNames) more" : ""
        return names.isEmpty ? nil : "\(text): \(names.prefix(maximumNames).joined(separator: ", "))\(more)".replacing("\n", with: " ")
    }
}
