import ClusterModel
import DataCore
import Host

/// Finds what speaks against a major upgrade of this node's running server, and changes no data.
actor UpgradeChecker: ServerComponent {
    private struct Inventory {
        var libraries: Set<String> = []
        var extensions: Set<String> = []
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
        "pg_database", "pg_db_role_setting", "pg_shdepend", "pg_tablespace", "pg_extension",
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

    /// - Returns: The problems by check. If the data has version `to` already, only notes: what its upgrade has left to repair.
    func problems(to: Int, mode: PostgresUpgrade.Mode) async throws(BastionError) -> [String: String] {
        guard DataDirectory.version(input.dataDirectory)?.major != to else {
            return [PostgresUpgradeRequest.notesKey: try await UpgradeWarnings.advice(input: input).joined(separator: "\n")]
        }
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
        let mayTry: Bool = ["upgrade.files", "upgrade.disk", "upgrade.configuration"].allSatisfy { problems[$0] == nil }
        if mayTry { problems["upgrade.archiving"] = try await archivingProblem(to: to, programs: programs) }
        guard isPrimary else { return problems }
        if mayTry {
            let found: [String: String] = try await rehearse(to: to, mode: mode, programs: programs, fingerprint: inventory.fingerprint)
            problems.merge(found) { $0 + "; " + $1 }
        }
        // A rehearsal may take minutes, in which a table can be filled.
        if let unlogged: [String] = await reader.unlogged.reader.filledRelations() {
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
        if let problem: String = try layoutProblem(place: place) { return problem }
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

    /// What would fail only after the stop, because the rehearsal's copy has a layout of its own.
    private static func layoutProblem(place: DataPlace) throws(BastionError) -> String? {
        do { try place.requireRights() } catch { return error.description }
        if let inner = try OutsidePlace.all(of: place.path).first(where: { !$0.isMounted && $0.path.hasPrefix(place.path + "/") }) {
            return "\(inner.name) leads to \"\(inner.path)\", inside the data directory, which the upgrade moves; "
                + "stop the node, move that directory elsewhere, and correct the link"
        }
        let base: String = place.path + "/base"
        let databases: [String] = [base] + (try Files.list(base) ?? []).filter { UInt32($0) != nil }.map { base + "/" + $0 }
        let device: UInt64? = FileStatus(of: place.path)?.device
        return databases.first { FileStatus(of: $0).map { $0.device != device } ?? false }.map {
            "\"\($0)\" is on another file system, from which files cannot be linked; stop the node, and move it into the data directory"
        }
    }

    /// On every node, because each may become the primary.
    private func archivingProblem(to: Int, programs: String) async throws(BastionError) -> String? {
        guard let pgBackRest: PgBackRestUpgrade = try await pgBackRestUpgrade() else { return nil }
        return try await inScratchDirectory { () async throws(BastionError) -> String? in
            try await pgBackRest.problem(newPrograms: programs, to: to, directory: UpgradeRehearsal.directory(input: input))
        }.get()
    }

    /// Deletes the rehearsal's copies before and after `body`, and throws only if that fails.
    private func inScratchDirectory<Value: Sendable>(
        _ body: () async throws(BastionError) -> Value
    ) async throws(BastionError) -> Result<Value, BastionError> {
        try UpgradeRehearsal.deleteCopies(input: input)
        let result: Result<Value, BastionError>
        do throws(BastionError) { result = .success(try await body()) } catch { result = .failure(error) }
        try UpgradeRehearsal.deleteCopies(input: input)
        return result
    }

    private func inventory() async throws(BastionError) -> Inventory {
        let fingerprints: [String] = Self.fingerprintedCatalogs.map { "SELECT count(*) || ' ' || sum(xmin::text::bigint) FROM \($0)" }
        let batch: String = """
            SELECT DISTINCT probin FROM pg_proc WHERE probin IS NOT NULL AND oid >= 16384;
            SELECT extname FROM pg_extension;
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
            inventory.catalogBytes += columns[2].first.flatMap { UInt64($0) } ?? 0
            inventory.fingerprint += columns[3]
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
            let result: Result<Void, BastionError> = try await inScratchDirectory { () async throws(BastionError) in
                let tools = try await UpgradePrograms(newPrograms: programs, to: to, parameters: parameters, isRehearsal: true)
                let findings = try await UpgradeRehearsal(input: input, layout: try layout(), tools: tools, mode: mode).run()
                rehearsed = (.now, subject, findings)
            }
            if case .failure(let failure) = result { return ["upgrade.pg_upgrade": failure.description] }
        }
        var problems: [String: String] = [PostgresUpgradeRequest.notesKey: rehearsed?.findings.notes.joined(separator: "\n") ?? ""]
        problems["upgrade.lost_objects"] = UpgradeRehearsal.note("pg_upgrade does not keep", names: rehearsed?.findings.lost ?? [])
        problems["upgrade.warnings"] = rehearsed?.findings.warnings.summary.map {
            "\($0); with the override, the upgrade ends by listing the REINDEX and other repairs that you must run at once"
        }
        if let failures = rehearsed?.findings.failedUpdates, !failures.isEmpty {
            let remedy: String = """
                install a release of the extension for PostgreSQL \(to) that can update the installed version, remove the cause that the \
                error names, or drop the extension; with the override, an extension whose update fails keeps its version
                """
            problems["upgrade.extensions"] = UpgradeRehearsal.note("in the rehearsal", names: failures.map(\.error.description))
                .map { "\($0); \(remedy)" }
            // The fingerprint would not show that a script was replaced.
            rehearsed = nil
        }
        return problems
    }
}
