import ClusterModel
import DataCore
import Host

/// Finds what speaks against a major upgrade of this node's running server, and changes no data.
actor UpgradeChecker: ServerComponent {
    private struct Inventory {
        var libraries: Set<String> = []
        var extensions: Set<String> = []
        var unloggedTables: [String] = []
        var catalogBytes: UInt64 = 0
        /// Changes with the schema, the roles, the settings, the slots and the subscriptions.
        var fingerprint: [String] = []
    }

    private static let programNames: [String] = [
        "initdb", "pg_basebackup", "pg_config", "pg_controldata", "pg_ctl", "pg_dump", "pg_dumpall", "pg_resetwal", "pg_restore",
        "pg_rewind", "pg_upgrade", "pg_waldump", "psql", "vacuumdb",
    ]
    /// Limit: room for the empty cluster and the WAL of `pg_upgrade`, beside two copies of the catalog.
    private static let spareBytes: UInt64 = 256 << 20
    /// Limit: a rehearsal of an unchanged cluster counts this long, so that a command's preview and its run share one.
    private static let rehearsalLifetime: Duration = .seconds(120)
    /// Limit: a check outlives a command that was interrupted. The repeated command waits this long for it, and shares its rehearsal.
    private static let queueTimeout: Duration = .seconds(120)
    private static let fingerprintedCatalogs: [String] = [
        "pg_class", "pg_attribute", "pg_depend", "pg_proc", "pg_type", "pg_rewrite", "pg_subscription_rel", "pg_subscription", "pg_authid",
        "pg_database", "pg_db_role_setting", "pg_shdepend", "pg_tablespace",
    ]

    let server: LocalServer
    private let parameters: ParameterReader
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.upgrade-check")
    private var isChecking: Bool = false
    private var rehearsed: (at: ContinuousClock.Instant, subject: [String], findings: UpgradeRehearsal.Findings)?
    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(server: LocalServer, parameters: ParameterReader) {
        self.server = server
        self.parameters = parameters
    }

    /// - Returns: The problems by check.
    func problems(to: Int, mode: PostgresUpgrade.Mode) async throws(BastionError) -> [String: String] {
        let deadline: ContinuousClock.Instant = .now + Self.queueTimeout
        while isChecking {
            guard .now < deadline, !Task.isCancelled else {
                throw BastionError(.busy, "could not check the upgrade: another check is running")
            }
            await pause(.milliseconds(100))
        }
        isChecking = true
        defer { isChecking = false }
        let programs: String
        do { programs = try await input.programs.find(major: to, preferred: input.upgradeBinDirectory) } catch {
            return ["upgrade.programs": error.description]
        }
        let missing: [String] = Self.programNames.filter { !Files.isExecutable(programs + "/" + $0) }
        guard missing.isEmpty else { return ["upgrade.programs": "\(programs) lacks \(missing.joined(separator: ", "))"] }
        let isPrimary: Bool = try await query("SELECT pg_is_in_recovery()", "ask for the server's role").value == "f"
        let inventory: Inventory = try await inventory()
        var problems: [String: String] = [:]
        problems["upgrade.files"] = try UpgradeChecker.fileProblem(to: to, input: input)
        problems["upgrade.configuration"] = try await configurationProblem(programs: programs)
        problems["upgrade.extensions"] = await extensionProblem(inventory: inventory, programs: programs)
        problems["upgrade.disk"] = diskProblem(catalogBytes: inventory.catalogBytes)
        guard isPrimary else { return problems }
        if ["upgrade.files", "upgrade.disk", "upgrade.configuration"].allSatisfy({ problems[$0] == nil }) {
            problems.merge(try await rehearse(to: to, mode: mode, programs: programs, fingerprint: inventory.fingerprint)) { $1 }
        }
        // A rehearsal may take minutes, in which a table can be filled.
        let unlogged: [String] = try await self.inventory().unloggedTables
        if !unlogged.isEmpty {
            let names: String = UnloggedData.list(names: unlogged)
            problems["upgrade.unlogged_tables"] = "unlogged relations would be emptied, as by a switchover: \(names)"
        }
        return problems
    }

    /// What a daemon that ended during a rehearsal has left.
    func deleteAbandonedCopies() throws(BastionError) {
        if !isChecking { try UpgradeRehearsal.deleteCopies(input: input) }
    }

    /// Safety: a rollback deletes what lies under these names, so nothing may be there before.
    static func fileProblem(to: Int, input: PostgresSettingsInput) throws(BastionError) -> String? {
        // Its rollback would stop the new server, and Patroni knows only the old programs and system identifier.
        if Files.exists(input.stateDirectory + "/" + PatroniFiles.migrationDirectoryName) {
            return "the migration from Patroni is not finished; finish it first"
        }
        let place: DataPlace = DataPlace(input.dataDirectory)
        var taken: [String] = [input.upgradeJournalFile, place.aside(OwnedPath.UpgradeName.old.rawValue)]
        for outside in try OutsidePlace.all(of: place.path) {
            taken.append(outside.aside(OwnedPath.UpgradeName.old.rawValue))
            taken += (try Files.list(outside.path) ?? []).filter { $0.hasPrefix("PG_\(to)_") }.map { outside.path + "/" + $0 }
        }
        let configFile: String = ConfigurationLayout(input, major: DataDirectory.version(place.path)?.major ?? 0).configFile
        if let debian: String = ExternalConfiguration(input: input).debianDirectory(of: configFile, major: to) {
            taken.append(debian)
            let parents: [String] = [configFile, debian + "/postgresql.conf"].map { Paths.parent(of: Paths.parent(of: $0)) }
            let changed: [String] = parents.map { Files.exists($0) ? $0 : Paths.parent(of: $0) }
            if let closed: String = changed.first(where: { !Files.isWritable($0) }) { return "\"\(closed)\" is not writable" }
        }
        return taken.first(where: Files.exists).map { "\"\($0)\" already exists; move it elsewhere" }
    }

    private func inventory() async throws(BastionError) -> Inventory {
        let fingerprints: [String] = Self.fingerprintedCatalogs.map { "SELECT count(*) || ' ' || sum(xmin::text::bigint) FROM \($0)" }
        let batch: String = """
            SELECT DISTINCT probin FROM pg_proc WHERE probin IS NOT NULL AND oid >= 16384;
            SELECT extname FROM pg_extension;
            SELECT current_database() || '.' || oid::regclass FROM pg_class
              WHERE relpersistence = 'u' AND relkind IN ('r', 'S') AND pg_relation_size(oid) > 0 ORDER BY 1 LIMIT 5;
            SELECT sum(pg_total_relation_size(oid)) FROM pg_class WHERE relkind = 'r' AND oid < 16384 AND relname <> 'pg_largeobject';
            \(fingerprints.joined(separator: " UNION ALL "))
            """
        let clusterBatch: String = """
            SELECT unnest(string_to_array(setting, ',')) FROM pg_settings
              WHERE name IN ('shared_preload_libraries', 'session_preload_libraries')
            UNION SELECT plugin FROM pg_replication_slots WHERE plugin IS NOT NULL AND NOT temporary;
            SELECT concat(name, '=', setting) FROM pg_file_settings UNION ALL SELECT r::text FROM pg_hba_file_rules r
            UNION ALL SELECT slot_name FROM pg_replication_slots UNION ALL SELECT gid FROM pg_prepared_xacts
            """
        let sessions = DatabaseSessions(parameters: LocalConnection.parameters(input))
        let cluster: [SQLTable] = try await sessions.withoutConversion.run(clusterBatch, in: nil, purpose: "read the preloaded libraries")
        var inventory = Inventory(
            libraries: Set(cluster[0].column.map { $0.replacing("\"", with: "").trimmedLine }), fingerprint: cluster[1].column)
        for database in try await sessions.names() {
            let columns: [[String]] = try await sessions.withoutConversion.run(batch, in: database, purpose: "read the catalog").map(
                \.column)
            inventory.libraries.formUnion(columns[0])
            inventory.extensions.formUnion(columns[1])
            inventory.unloggedTables += columns[2]
            inventory.catalogBytes += columns[3].first.flatMap { UInt64($0) } ?? 0
            inventory.fingerprint += columns[4]
        }
        return inventory
    }

    private func configurationProblem(programs: String) async throws(BastionError) -> String? {
        let result: ProgramResult = try await ProgramRunner(binDirectory: programs).show(
            setting: "port", dataDirectory: input.dataDirectory, configFile: try layout().configFile)
        guard !result.succeeded else { return nil }
        let reasons: [Substring] = result.errors.compactMap { $0.split(separator: ":  ").last }
        return "the new version rejects the configuration: " + reasons.prefix(4).joined(separator: "; ")
    }

    /// `pg_upgrade` checks the libraries of the primary only.
    private func extensionProblem(inventory: Inventory, programs: String) async -> String? {
        let output: String? = await OutsideProgram.output(programs + "/pg_config", ["--pkglibdir", "--sharedir"])
        let places: [Substring] = output?.split(separator: "\n") ?? []
        guard places.count == 2 else { return "could not run \(programs)/pg_config" }
        let libraries: [String] = inventory.libraries.sorted().filter { name in
            let path: String = name.hasPrefix("/") ? name : "\(places[0])/" + name.replacing("$libdir/", with: "")
            return !Files.exists(path) && !Files.exists(path + ".so")
        }
        let extensions: [String] = inventory.extensions.sorted().filter { !Files.exists("\(places[1])/extension/\($0).control") }
        let missing: [String] = extensions.map { "extension " + $0 } + libraries.map { "library " + $0 }
        return missing.isEmpty ? nil : "the new version lacks " + missing.joined(separator: ", ")
    }

    private func diskProblem(catalogBytes: UInt64) -> String? {
        let needed: UInt64 = 2 * catalogBytes + Self.spareBytes
        for path in [input.dataDirectory, input.walDirectory] {
            guard let free: UInt64 = DiskSpace.freeBytes(at: path), free < needed else { continue }
            return "\(needed >> 20) MiB are needed in \"\(path)\", and \(free >> 20) MiB are free"
        }
        return nil
    }

    /// - Returns: The problems by check, and the notes.
    private func rehearse(
        to: Int, mode: PostgresUpgrade.Mode, programs: String, fingerprint: [String]
    ) async throws(BastionError) -> [String: String] {
        let subject: [String] = fingerprint + [programs, mode.rawValue]
        if rehearsed.map({ $0.subject != subject || ContinuousClock.now - $0.at > Self.rehearsalLifetime }) ?? true {
            rehearsed = nil
            try UpgradeRehearsal.deleteCopies(input: input)
            var failure: BastionError?
            do throws(BastionError) {
                let tools = try await UpgradePrograms(newPrograms: programs, to: to, parameters: parameters, isRehearsal: true)
                let findings = try await UpgradeRehearsal(input: input, layout: try layout(), tools: tools, mode: mode).run()
                rehearsed = (.now, subject, findings)
            } catch {
                failure = error
            }
            try UpgradeRehearsal.deleteCopies(input: input)
            if let failure { return ["upgrade.pg_upgrade": failure.description] }
        }
        var problems: [String: String] = [PostgresUpgradeRequest.notesKey: rehearsed?.findings.notes.joined(separator: "\n") ?? ""]
        problems["upgrade.lost_objects"] = UpgradeRehearsal.note("pg_upgrade does not keep", names: rehearsed?.findings.lost ?? [])
        return problems
    }
}
