import ClusterModel
import DataCore
import Glibc
import Host

/// Finds what speaks against a major upgrade of this node's running server, and changes nothing.
actor UpgradeChecker: ServerComponent {
    private struct Inventory {
        var libraries: Set<String> = []
        var extensions: Set<String> = []
        var unloggedTables: [String] = []
        var catalogBytes: UInt64 = 0
    }

    private static let programNames: [String] = [
        "initdb", "pg_basebackup", "pg_config", "pg_controldata", "pg_ctl", "pg_dump", "pg_dumpall", "pg_resetwal", "pg_restore",
        "pg_rewind", "pg_upgrade", "pg_waldump", "psql", "vacuumdb",
    ]
    /// Limit: room for the empty cluster and the WAL of `pg_upgrade`, beside two copies of the catalog.
    private static let spareBytes: UInt64 = 256 << 20

    let server: LocalServer
    private let parameters: ParameterReader
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.upgrade-check")
    private var isChecking: Bool = false
    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(server: LocalServer, parameters: ParameterReader) {
        self.server = server
        self.parameters = parameters
    }

    /// - Returns: The problems by check.
    func problems(to: Int, mode: PostgresUpgrade.Mode) async throws(BastionError) -> [String: String] {
        guard !isChecking else { throw BastionError(.busy, "could not check the upgrade: another check is running") }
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
        if problems["upgrade.files"] == nil, problems["upgrade.disk"] == nil {
            problems["upgrade.pg_upgrade"] = try await trialProblem(to: to, mode: mode, programs: programs)
        }
        if !inventory.unloggedTables.isEmpty {
            let names: String = inventory.unloggedTables.prefix(5).joined(separator: ", ")
            problems["upgrade.unlogged_tables"] = "unlogged relations would be emptied, as by a switchover: \(names)"
        }
        return problems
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
        let batch: String = """
            SELECT DISTINCT probin FROM pg_proc WHERE probin IS NOT NULL AND oid >= 16384;
            SELECT extname FROM pg_extension;
            SELECT current_database() || '.' || oid::regclass FROM pg_class
              WHERE relpersistence = 'u' AND relkind IN ('r', 'S') AND pg_relation_size(oid) > 0 ORDER BY 1 LIMIT 5;
            SELECT sum(pg_total_relation_size(oid)) FROM pg_class WHERE relkind = 'r' AND oid < 16384 AND relname <> 'pg_largeobject'
            """
        var inventory: Inventory = Inventory()
        let preloaded: String = try await query("SHOW shared_preload_libraries", "read the preloaded libraries").value ?? ""
        inventory.libraries = Set(preloaded.split { ", \"".contains($0) }.map(String.init))
        let databases: SQLTable = try await query("SELECT datname FROM pg_database WHERE datallowconn ORDER BY 1", "list the databases")
        let input: PostgresSettingsInput = self.input
        for database in databases.rows.compactMap({ $0[0] }) {
            let session: SQLSession = SQLSession(label: "upgrade", database: .exact) {
                LocalConnection.parameters(input).merging(["dbname": database]) { _, own in own }
            }
            let columns: [[String]]
            do { columns = try await session.run(batch, within: .seconds(60)).map { $0.rows.compactMap { $0[0] } } } catch {
                throw error.error("could not inspect database \"\(database)\"")
            }
            await session.close()
            inventory.libraries.formUnion(columns[0])
            inventory.extensions.formUnion(columns[1])
            inventory.unloggedTables += columns[2]
            inventory.catalogBytes += columns[3].first.flatMap { UInt64($0) } ?? 0
        }
        return inventory
    }

    private func configurationProblem(programs: String) async throws(BastionError) -> String? {
        let arguments: [String] = ["-C", "port", "-D", input.dataDirectory, "-c", "config_file=" + (try layout().configFile)]
        let result: ProgramResult = try await ProgramRunner(binDirectory: programs).run("postgres", arguments, within: .seconds(10))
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

    private func trialProblem(to: Int, mode: PostgresUpgrade.Mode, programs: String) async throws(BastionError) -> String? {
        let directory: String = DataPlace(input.dataDirectory).aside(OwnedPath.UpgradeName.check.rawValue)
        let reason: String = "the empty cluster for pg_upgrade --check"
        // A check that was interrupted may have left its server.
        try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
        try TreeDeleter(input).delete(generated: directory, reason: reason)
        var problem: String?
        do throws(BastionError) {
            let tools: UpgradePrograms = try await UpgradePrograms(newPrograms: programs, parameters: parameters)
            try await tools.initialize(
                directory: directory, walDirectory: nil, version: PostgresVersion(major: to), isDurable: false, session: session)
            try await tools.check(new: directory, mode: mode)
        } catch {
            problem = error.description
        }
        try TreeDeleter(input).delete(generated: directory, reason: reason)
        return problem
    }
}
