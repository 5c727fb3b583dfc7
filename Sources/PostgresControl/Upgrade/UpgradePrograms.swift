import ClusterModel
import DataCore
import Glibc
import Host

/// Runs `initdb` and `pg_upgrade` of the new version, for a rehearsal exactly as for the upgrade itself. Their servers listen on a private
/// socket only, and have a configuration of their own.
struct UpgradePrograms: Sendable {
    /// Limit: databases that `pg_upgrade` and `vacuumdb` work on at once.
    static let jobs: Int = min(max(sysconf(Int32(_SC_NPROCESSORS_ONLN)), 1), 8)
    /// Limit: lines kept of each of `pg_upgrade`'s own logs.
    private static let keptLines: Int = 40
    /// Limit: the command waits half an hour for all checks.
    private static let rehearsalTimeout: Duration = .seconds(1700)
    /// What reading and restoring a schema may depend on, besides the settings of extensions.
    private static let keptSettings: [String] = [
        "shared_preload_libraries", "dynamic_library_path", "extension_control_path", "track_commit_timestamp", "archive_mode",
        "max_stack_depth", "max_files_per_process", "dynamic_shared_memory_type", "shared_memory_type", "output_plugin_libraries",
    ]
    /// Source: the setting came with PostgreSQL 17.11 and 18.6, and earlier releases reject it. Before 17, no slot is kept.
    private static let pluginAdvice: String = """
        allow the plugins with \
        `pgbastion pgconfig set output_plugin_libraries=pgoutput,test_decoding,PLUGIN --override pgconfig.allowed`, for which every \
        node first needs the minor release 17.11, 18.6 or later; or drop these slots, and create them again after the upgrade
        """

    let from: PostgresVersion
    let to: PostgresVersion
    /// nil unless the new version counts locks differently.
    let locksNote: String?
    private let input: PostgresSettingsInput
    private let oldRunner: ProgramRunner
    private let runner: ProgramRunner
    /// What the node starts each version with, so that the control files keep the values that replicas depend on.
    private let sizes: (old: [String], new: [String])
    private let originLimit: [String]
    private let timeout: Duration?

    private var configFile: String { input.upgradeDirectory + "/postgresql.conf" }
    private var hbaFile: String { input.upgradeDirectory + "/pg_hba.conf" }

    /// Reads the old data directory, which must be in place.
    ///
    /// - Parameter isRehearsal: The background workers of extensions do not run, because they may act on other systems.
    init(newPrograms: String, to: Int, parameters: ParameterReader, isRehearsal: Bool = false) async throws(BastionError) {
        input = parameters.server.input
        from = try await parameters.version()
        self.to = PostgresVersion(major: to)
        let command: PostmasterCommand = try await parameters.command(asStandby: false)
        let next: PostmasterCommand = try await parameters.command(asStandby: false, target: self.to)
        sizes = (Self.settings(of: command, isRehearsal: isRehearsal), Self.settings(of: next, isRehearsal: isRehearsal))
        let locks: [Int] = [command, next].map { $0.value(of: "max_locks_per_transaction").flatMap { Int($0) } ?? 0 }
        locksNote = Self.note(oldLocks: locks[0], newLocks: locks[1], from: from, to: self.to)
        originLimit = self.to.originLimitSetting.map { ["\($0)=\(command.value(of: "max_replication_slots") ?? "10")"] } ?? []
        timeout = isRehearsal ? Self.rehearsalTimeout : nil
        try DurableFiles.makeDirectory(input.upgradeDirectory)
        let mark: [String: String] = [LeftoverPrograms.mark: isRehearsal ? UpgradeRehearsal.directory(input: input) : input.dataDirectory]
        oldRunner = ProgramRunner(binDirectory: input.binDirectory, environment: mark, workingDirectory: input.upgradeDirectory)
        runner = ProgramRunner(binDirectory: newPrograms, environment: mark, workingDirectory: input.upgradeDirectory)
    }

    private static func settings(of command: PostmasterCommand, isRehearsal: Bool) -> [String] {
        let names: [String] = PostgresParameterRules.commandLine.sorted() + ["wal_log_hints"]
        return names.map { "\($0)=\(command.value(of: $0) ?? "")" } + (isRehearsal ? ["max_worker_processes=0"] : [])
    }

    /// A value that somebody has set is reported, not changed: a rollback would keep the larger one.
    static func note(oldLocks old: Int, newLocks new: Int, from: PostgresVersion, to: PostgresVersion) -> String? {
        let needed: Int = old * to.defaultLocks / from.defaultLocks
        guard needed != old else { return nil }
        guard new < needed else { return "max_locks_per_transaction goes from \(old) to \(new), which keeps its capacity" }
        return "max_locks_per_transaction will be \(new), but PostgreSQL \(to.major) needs \(needed) for the present capacity; after the "
            + "upgrade, run `pgbastion pgconfig set max_locks_per_transaction=\(needed)` and `pgbastion node restart --pending`"
    }

    /// The node's own files are not used: they may name paths in a data directory that has moved, and versions 17.0 to 17.5 do not start
    /// under `pg_upgrade` while a file sets `max_slot_wal_keep_size`.
    ///
    /// - Parameter sessions: Of the running server, which knows what its files say.
    func writeConfiguration(sessions: DatabaseSessions) async throws(BastionError) {
        let question: String = """
            SELECT DISTINCT ON (1) lower(name), setting FROM pg_file_settings
            WHERE lower(name) IN (\(Self.keptSettings.map(ServerWorker.literal).joined(separator: ", ")))
              OR (name ~ '[.]' AND name !~ '^pgbastion[.]') ORDER BY 1, seqno DESC
            """
        let rows: [[String?]] = try await sessions.withoutConversion.run(question, in: nil, purpose: "read the settings")[0].rows
        try DurableFiles.write(rows.map { "\($0[0] ?? "") = \(SettingsText.quoted($0[1] ?? ""))\n" }.joined(), to: configFile)
        try DurableFiles.update("local all all trust\n", at: hbaFile)
    }

    /// An empty cluster that matches the running one.
    func initialize(directory: String, walDirectory: String?, isDurable: Bool, sessions: DatabaseSessions) async throws(BastionError) {
        let question: String = "SELECT pg_encoding_to_char(encoding), datcollate, datctype FROM pg_database WHERE datname = 'template0'"
        let locale: [String] = try await sessions.run(question, in: nil, purpose: "read the locale")[0].rows.first?.compactMap(\.self) ?? []
        let control: ControlData = try await ControlData(directory: input.dataDirectory, input: input)
        var arguments: [String] = ["-D", directory, "-U", input.superuser, "--auth=trust", "--wal-segsize=\(control.segmentBytes >> 20)"]
        arguments += zip(["--encoding=", "--lc-collate=", "--lc-ctype="], locale).map { $0 + $1 }
        arguments += to.checksumOptions(isEnabled: control.file.hasChecksums)
        if let walDirectory { arguments.append("--waldir=" + walDirectory) }
        if LocalConfiguration.mode(of: input.dataDirectory) & 0o040 != 0 { arguments.append("--allow-group-access") }
        if !isDurable { arguments.append("--no-sync") }
        let result: ProgramResult = try await runner.run("initdb", arguments, within: .seconds(300))
        guard result.succeeded else { throw result.error("could not run initdb of PostgreSQL \(to.major)") }
    }

    func oldServer(in directory: String, extraSettings: [String] = []) -> PrivateServer {
        PrivateServer(
            input: input, programs: oldRunner, version: from, directory: directory,
            settings: oldSettings(directory: directory) + extraSettings, isBinaryUpgrade: true)
    }

    /// With the node's own configuration and access rules.
    func newServer(in directory: String, layout: ConfigurationLayout) -> PrivateServer {
        let files: [String] = ["config_file=" + layout.configFile, "hba_file=" + layout.hbaFile, "ident_file=" + layout.identFile]
        let settings: [String] = sizes.new + originLimit + to.isolatingSettings + files + ["data_directory=" + directory]
        return PrivateServer(input: input, programs: runner, version: to, directory: directory, settings: settings)
    }

    /// Only a rehearsal has a time limit here: the Raft leader has one for the whole pause. The caller must flush the result.
    ///
    /// - Parameter expendableSlots: Left behind if `pg_upgrade` would refuse them.
    func upgrade(old: String, new: String, mode: PostgresUpgrade.Mode, expendableSlots: [String]) async throws(BastionError)
        -> UpgradeWarnings
    {
        var state = ReplicationState()
        // The file of `pg_replication_origin` is empty if there has never been a subscription or another origin.
        if !expendableSlots.isEmpty || FileStatus(of: old + "/global/6000")?.size != 0 {
            let refused: [String] = try await oldServer(in: old).run { sessions throws(BastionError) in
                state = try await ReplicationState(reading: sessions, version: from)
                return try await SlotsLeftBehind.select(among: expendableSlots, sessions: sessions)
            }
            try SlotsLeftBehind(dataDirectory: old).setAside(slots: refused)
        }
        let warnings: UpgradeWarnings = try await run(old: old, new: new, mode: mode)
        // Phase `analyze` updates the extensions, and `postgres upgrade-finalize` deletes the old files, which have other names by then.
        for script in ["update_extensions.sql", "delete_old_cluster.sh"] { try DurableFiles.remove(input.upgradeDirectory + "/" + script) }
        guard !state.isEmpty else { return warnings }
        let server = PrivateServer(input: input, programs: runner, version: to, directory: new, settings: newSettings)
        try await server.run { [state] sessions throws(BastionError) in try await state.restore(sessions: sessions) }
        return warnings
    }

    /// A rollback needs the WAL that the archive, a replica or a slot still lacks.
    private func oldSettings(directory: String) -> [String] {
        sizes.old + from.isolatingSettings
            + ["config_file=" + configFile, "data_directory=" + directory, "hba_file=" + hbaFile, "wal_keep_size=1000000GB"]
    }

    private var newSettings: [String] {
        sizes.new + originLimit + to.isolatingSettings + ["config_file=" + configFile, "archive_mode=off", "track_commit_timestamp=off"]
    }

    private func run(old: String, new: String, mode: PostgresUpgrade.Mode) async throws(BastionError) -> UpgradeWarnings {
        let port: String = "\(PrivateServer.port(beside: input))"
        let arguments: [String] = [
            "--" + mode.rawValue, "-b", oldRunner.binDirectory, "-B", runner.binDirectory, "-d", old, "-D", new, "-U", input.superuser,
            "-s", input.socketDirectory, "-p", port, "-P", port, "--jobs=\(Self.jobs)", "--no-sync", "--retain",
            "-o", try PrivateServer.options(settings: oldSettings(directory: old)), "-O", try PrivateServer.options(settings: newSettings),
        ]
        try PostmasterLock.disownOrDeleteStale(dataDirectory: old, socketLocks: PrivateServer.socketLocks(beside: input))
        let result: ProgramResult = try await runner.run("pg_upgrade", arguments, within: timeout)
        let output: String = new + "/pg_upgrade_output.d"
        let reports: [(name: String, lines: [String])] = try reports(in: output, withLogs: !result.succeeded)
        let log: String = input.upgradeDirectory + "/pg_upgrade.log"
        let text: [String] = result.lines + reports.flatMap { ["-- " + $0.name] + $0.lines }
        try DurableFiles.write(text.joined(separator: "\n") + "\n", to: log, lasting: false)
        if result.succeeded {
            // It has the schema and the password hashes. Only a directory with one of pgbastion's names can be deleted.
            let retained: String = new + "/" + DataPlace.inner + OwnedPath.UpgradeName.check.rawValue
            if Files.exists(output) { try DurableFiles.move(output, to: retained, flushes: false) }
            try TreeDeleter(input).delete(generated: retained, reason: "the dumps and logs of pg_upgrade")
            return UpgradeWarnings(output: result.lines, reports: reports.flatMap(\.lines))
        }
        let explanation: [String] = result.lines.reversed().prefix { !$0.hasSuffix(" ok") && !$0.hasPrefix("---") }.reversed()
        let findings: [String] = reports.flatMap { report in
            report.name.hasSuffix(".txt") ? report.lines : report.lines.filter { $0.contains("ERROR:") || $0.contains("FATAL:") }
        }
        let words: [Substring] = (explanation.prefix(8) + findings.prefix(8)).flatMap { $0.split(separator: " ") }
        // A check of `pg_upgrade` that lists objects has named the cause itself.
        var advice: String? = reports.contains { $0.name.hasSuffix(".txt") } ? nil : await releaseAdvice()
        if reports.contains(where: { $0.name == "disallowed_output_plugins.txt" }) { advice = Self.pluginAdvice }
        throw BastionError(
            .failed, "pg_upgrade failed", detail: words.isEmpty ? result.status : words.joined(separator: " "),
            hint: advice.map { "\($0), or see \(log)" } ?? "see \(log)")
    }

    private func releaseAdvice() async -> String? {
        let source: String? = await OutsideProgram.output(oldRunner.binDirectory + "/postgres", ["--version"])
        let target: String? = await OutsideProgram.output(runner.binDirectory + "/postgres", ["--version"])
        return MinorRelease.advice(source: source ?? "", target: target ?? "")
    }

    /// Without `--retain`, a run that succeeds deletes them, also those of its warnings.
    private func reports(in directory: String, withLogs: Bool) throws(BastionError) -> [(name: String, lines: [String])] {
        var found: [(name: String, lines: [String])] = []
        for name in try Files.list(directory) ?? [] where name.hasSuffix(".txt") || (withLogs && name.hasSuffix(".log")) {
            let lines: [Substring] = (try Files.read(directory + "/" + name) ?? "").split(separator: "\n")
            found.append((name, lines.suffix(name.hasSuffix(".log") ? Self.keptLines : lines.count).map(String.init)))
        }
        for inner in Files.count(in: directory).directories.sorted() { found += try reports(in: inner, withLogs: withLogs) }
        return found
    }
}
