import ClusterModel
import Host

/// AG27: pgBackRest's part in a major upgrade. It refuses all WAL until its stanza has the version of the data directory.
struct PgBackRestUpgrade: Sendable {
    /// Limit: pgBackRest's own timeouts end a command that is stuck.
    private static let commandTimeout: Duration = .seconds(600)
    private static let backupTimeout: Duration = .seconds(7 * 86_400)
    /// Limit: an asynchronous `archive-push` holds the stanza's lock for a moment.
    private static let lockTimeout: Duration = .seconds(60)
    private static let logging: [String] = ["--log-level-console=off", "--log-level-stderr=error"]

    /// nil: a wrapper or a shell decides what is run.
    private let archive: PgBackRestArchive?
    private let input: PostgresSettingsInput
    private let major: Int

    /// nil unless the command names pgBackRest.
    init?(archiveCommand: String, input: PostgresSettingsInput, major: Int) {
        guard archiveCommand.contains("pgbackrest") else { return nil }
        archive = PgBackRestArchive(archiveCommand: archiveCommand)
        self.input = input
        self.major = major
    }

    /// Tries pgBackRest on an empty cluster of the new version, with a repository of its own.
    ///
    /// - Parameter directory: For both. The caller deletes it.
    /// - Returns: Why WAL could not be archived after the upgrade.
    func problem(newPrograms: String, to: Int, directory: String) async throws(BastionError) -> String? {
        guard let archive else {
            return "archive_command is no plain call of pgBackRest, so its stanza cannot be upgraded; with the override, check that "
                + "pgBackRest reads PostgreSQL \(to), and run `pgbackrest stanza-upgrade` and a full backup right after the upgrade"
        }
        try DurableFiles.makeDirectory(directory)
        let made: ProgramResult = try await ProgramRunner(binDirectory: newPrograms, environment: [LeftoverPrograms.mark: directory])
            .run("initdb", ["-D", directory + "/empty", "-U", input.superuser, "--auth=trust", "--no-sync"], within: .seconds(300))
        guard made.succeeded else { return made.error("could not run initdb of PostgreSQL \(to)").description }
        // Safety: neither a file nor a variable may lead it to the real repository.
        let environment: [String: String] = try ServerEnvironment.forCopy(input, major: major, owner: directory)
            .filter { !$0.key.hasPrefix("PGBACKREST_") }
        let options: [String] = [
            "--stanza=trial", "--no-config", "--no-online", "--log-level-file=off", "--pg1-path=\(directory)/empty",
            "--repo1-path=\(directory)/repository", "--lock-path=\(directory)/lock",
        ]
        let result: ProgramResult = try await ProgramRunner(binDirectory: "/usr/bin", environment: environment).run(
            "env", archive.invocation.prefix(1) + Self.logging + options + ["stanza-create"], within: Self.commandTimeout)
        guard !result.succeeded else { return nil }
        let release: String = PostgresVersion(major: to).oldestPgBackRest.map { "pgBackRest \($0) or later" } ?? "the latest pgBackRest"
        return "pgBackRest cannot read PostgreSQL \(to), so WAL archiving and backups would end (\(Self.reason(of: result))); "
            + "install \(release) on every data node and on the repository host, for example from apt.postgresql.org"
    }

    /// Needs no running server, and does nothing if the stanza has this version.
    func upgradeStanza() async throws(BastionError) {
        let deadline: ContinuousClock.Instant = .now + Self.lockTimeout
        while true {
            do {
                try await run(command: "stanza-upgrade", options: ["--no-online"])
                return
            } catch let failure {
                // Source: pgBackRest's `LockAcquireError`.
                guard failure.detail?.contains("[050]") == true, .now < deadline else {
                    throw BastionError(
                        .failed, "WAL is not archived, and PostgreSQL \(major) has no backup: \(failure.message)", detail: failure.detail,
                        hint: "on the primary, run `pgbackrest --stanza=\(archive?.stanza ?? "STANZA") stanza-upgrade` as the server's "
                            + "user, and then take a full backup")
                }
                do { try await Task.sleep(for: .seconds(1)) } catch { throw failure }
            }
        }
    }

    /// Older backups restore only the old version. None expires here, because a rollback needs them.
    func takeFullBackups() async throws(BastionError) {
        var failure: BastionError?
        let info: ProgramResult = try await run(command: "info", options: ["--output=json"])
        let stanza: BackupStanza = try BackupStanza(info: try JSONParser.parse(Array(info.text.utf8)), systemIdentifier: nil)
        let keys: [Int64] = stanza.repositories.map(\.key)
        for repository in keys.count > 1 ? keys.map({ ["--repo=\($0)"] }) : [[]] {
            let options: [String] = ["--type=full", "--start-fast", "--no-expire-auto"] + repository
            do { try await run(command: "backup", options: options, timeout: Self.backupTimeout) } catch { failure = failure ?? error }
        }
        try DurableFiles.write("", to: input.ownDirectory + "/data-backup-finished", lasting: false)
        if let failure { throw failure }
    }

    @discardableResult
    private func run(command: String, options: [String], timeout: Duration = commandTimeout) async throws(BastionError) -> ProgramResult {
        guard let archive else { throw BastionError(.failed, "archive_command is no plain call of pgBackRest") }
        let environment: [String: String] = try ServerEnvironment.forCopy(input, major: major, owner: input.ownDirectory)
        // `env` searches the path, as the shell of `archive_command` does.
        let result: ProgramResult = try await ProgramRunner(binDirectory: "/usr/bin", environment: environment)
            .run("env", archive.invocation + ["--stanza=" + archive.stanza] + Self.logging + options + [command], within: timeout)
        guard result.succeeded else { throw BastionError(.failed, "pgbackrest \(command) failed", detail: Self.reason(of: result)) }
        return result
    }

    /// pgBackRest quotes its configuration and HTTP headers after the first line.
    private static func reason(of result: ProgramResult) -> String {
        let line: String = result.lines.first { $0.contains("ERROR") || $0.hasPrefix("env:") } ?? result.status
        return String(Redactor().redact(text: line).prefix(300))
    }
}

extension ServerComponent {
    /// nil unless the server archives with pgBackRest.
    func pgBackRestUpgrade() async throws(BastionError) -> PgBackRestUpgrade? {
        guard try await configured("archive_mode", try layout()) != "off" else { return nil }
        let command: String = try await configured("archive_command", try layout())
        return PgBackRestUpgrade(archiveCommand: command, input: input, major: try version().major)
    }
}
