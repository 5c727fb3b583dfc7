import ClusterModel
import Glibc
import Host

/// Runs `initdb` and `pg_upgrade` of the new version. Their servers listen on a private socket only.
struct UpgradePrograms: Sendable {
    /// Limit: databases that `pg_upgrade` and `vacuumdb` work on at once.
    static let jobs: Int = min(max(sysconf(Int32(_SC_NPROCESSORS_ONLN)), 1), 8)
    /// Limit: lines kept of each of `pg_upgrade`'s own logs and reports.
    private static let keptLines: Int = 40

    private let input: PostgresSettingsInput
    private let oldPrograms: String
    private let runner: ProgramRunner
    private let layout: ConfigurationLayout
    /// What both servers start with, so that the control files keep the values that replicas depend on.
    private let settings: [String]
    private let preloadedLibraries: String

    /// Reads the old data directory, which must be in place.
    init(newPrograms: String, parameters: ParameterReader) async throws(BastionError) {
        input = parameters.server.input
        oldPrograms = input.binDirectory
        layout = try await parameters.layout()
        let command: PostmasterCommand = try await parameters.command(asStandby: false)
        let names: [String] = Array(PostmasterCommand.ownedDefaults.keys) + ["wal_log_hints"]
        settings = command.arguments.filter { argument in names.contains { argument.hasPrefix($0 + "=") } }
        preloadedLibraries = try await parameters.configured("shared_preload_libraries", layout).replacing("\"", with: "")
        try DurableFiles.makeDirectory(input.upgradeDirectory)
        runner = ProgramRunner(
            binDirectory: newPrograms, environment: [LeftoverPrograms.mark: input.dataDirectory], workingDirectory: input.upgradeDirectory)
    }

    /// An empty cluster that matches the running one.
    func initialize(
        directory: String, walDirectory: String?, version: PostgresVersion, isDurable: Bool, session: SQLSession
    ) async throws(BastionError) {
        let question: String = "SELECT pg_encoding_to_char(encoding), datcollate, datctype FROM pg_database WHERE datname = 'template0'"
        let locale: [String] = try await session.query(question, purpose: "read the locale").rows.first?.compactMap(\.self) ?? []
        let control: ControlData = try await ControlData(directory: input.dataDirectory, input: input)
        var arguments: [String] = ["-D", directory, "-U", input.superuser, "--auth=trust", "--wal-segsize=\(control.segmentBytes >> 20)"]
        arguments += zip(["--encoding=", "--lc-collate=", "--lc-ctype="], locale).map { $0 + $1 }
        arguments += version.checksumOptions(isEnabled: control.file.hasChecksums)
        if let walDirectory { arguments.append("--waldir=" + walDirectory) }
        if LocalConfiguration.mode(of: input.dataDirectory) & 0o040 != 0 { arguments.append("--allow-group-access") }
        if !isDurable { arguments.append("--no-sync") }
        let result: ProgramResult = try await runner.run("initdb", arguments, within: .seconds(300))
        guard result.succeeded else { throw result.error("could not run initdb of PostgreSQL \(version.major)") }
    }

    /// `pg_upgrade --check` against the running server.
    func check(new: String, mode: PostgresUpgrade.Mode) async throws(BastionError) {
        try await run(old: input.dataDirectory, new: new, mode: mode, arguments: ["--check", "-p", "\(input.port)"], limit: .seconds(1800))
    }

    /// It has no time limit of its own: the Raft leader has one for the whole pause. The caller must flush the result.
    func upgrade(old: String, new: String, mode: PostgresUpgrade.Mode) async throws(BastionError) {
        let rules: String = input.upgradeDirectory + "/pg_hba.conf"
        try DurableFiles.update("local all all trust\n", at: rules)
        // An empty archive_command keeps what is not archived yet, and cannot block the shutdown.
        let own: [String] = [
            "config_file=" + layout.moved(from: input.dataDirectory, to: old).configFile, "data_directory=" + old, "hba_file=" + rules,
            "ssl=off", "archive_command=",
        ]
        let arguments: [String] = ["-p", privatePort, "-o", try options(settings: settings + own), "--jobs=\(Self.jobs)", "--no-sync"]
        try await run(old: old, new: new, mode: mode, arguments: arguments, limit: nil)
        // The old files are deleted by `postgres upgrade-finalize`, and have other names by then.
        try DurableFiles.remove(input.upgradeDirectory + "/delete_old_cluster.sh")
    }

    private var privatePort: String { input.port == 50432 ? "50433" : "50432" }

    private func run(old: String, new: String, mode: PostgresUpgrade.Mode, arguments: [String], limit: Duration?) async throws(BastionError)
    {
        let common: [String] = [
            "--" + mode.rawValue, "-b", oldPrograms, "-B", runner.binDirectory, "-d", old, "-D", new, "-U", input.superuser,
            "-s", input.socketDirectory, "-P", privatePort,
            "-O", try options(settings: settings + ["shared_preload_libraries=" + preloadedLibraries]),
        ]
        let result: ProgramResult = try await runner.run("pg_upgrade", common + arguments, within: limit)
        let reports: [(name: String, lines: [String])] = try reports(in: new + "/pg_upgrade_output.d")
        let log: String = input.upgradeDirectory + "/pg_upgrade.log"
        let text: [String] = result.lines + reports.flatMap { ["-- " + $0.name] + $0.lines }
        try DurableFiles.write(text.joined(separator: "\n") + "\n", to: log, lasting: false)
        guard !result.succeeded else { return }
        let explanation: [String] = result.lines.reversed().prefix { !$0.hasSuffix(" ok") && !$0.hasPrefix("---") }.reversed()
        let findings: [String] = reports.flatMap { report in
            report.name.hasSuffix(".txt") ? report.lines : report.lines.filter { $0.contains("ERROR:") || $0.contains("FATAL:") }
        }
        let words: [Substring] = (explanation.prefix(8) + findings.prefix(8)).flatMap { $0.split(separator: " ") }
        throw BastionError(
            .failed, "pg_upgrade failed", detail: words.isEmpty ? result.status : words.joined(separator: " "), hint: "see \(log)")
    }

    /// `pg_upgrade` passes them through two shells.
    private func options(settings: [String]) throws(BastionError) -> String {
        if let unsafe: String = settings.first(where: { $0.replacing("$libdir/", with: "").contains { "'\"`$\\".contains($0) } }) {
            throw BastionError(
                .preconditionFailed, "cannot pass \(unsafe) to pg_upgrade: it contains a quote, a backslash or a dollar sign")
        }
        return settings.map { "-c '\($0.replacing("$libdir/", with: ""))'" }.joined(separator: " ")
    }

    /// They are in the new data directory, which is deleted after a failure.
    private func reports(in directory: String) throws(BastionError) -> [(name: String, lines: [String])] {
        var found: [(name: String, lines: [String])] = []
        for name in try Files.list(directory) ?? [] where name.hasSuffix(".txt") || name.hasSuffix(".log") {
            let lines: [Substring] = (try Files.read(directory + "/" + name) ?? "").split(separator: "\n")
            found.append((name, lines.suffix(Self.keptLines).map(String.init)))
        }
        for inner in Files.count(in: directory).directories.sorted() { found += try reports(in: inner) }
        return found
    }
}
