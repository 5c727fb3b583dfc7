import ClusterModel
import Host

/// AG27: moves pgBackRest's stanza to the version in the data directory. Until then it refuses all WAL.
struct PgBackRestUpgrade: Sendable {
    /// Limit: pgBackRest's own timeouts end a command that is stuck.
    private static let stanzaTimeout: Duration = .seconds(600)
    private static let backupTimeout: Duration = .seconds(7 * 86_400)

    let archive: PgBackRestArchive
    let input: PostgresSettingsInput
    let major: Int

    /// Needs no running server, and does nothing if the stanza has this version.
    func upgradeStanza() async throws(BastionError) {
        try await run(
            command: "stanza-upgrade", option: "--no-online", timeout: Self.stanzaTimeout,
            hint: "WAL is not archived until you run `pgbackrest --stanza=\(archive.stanza) stanza-upgrade` on the primary")
    }

    /// Older backups restore only the old version.
    func takeFullBackup() async throws(BastionError) {
        try await run(command: "backup", option: "--type=full", timeout: Self.backupTimeout, hint: "run `pgbastion backup --data`")
        try DurableFiles.write("", to: input.ownDirectory + "/data-backup-finished", lasting: false)
    }

    private func run(command: String, option: String, timeout: Duration, hint: String) async throws(BastionError) {
        let environment: [String: String] = try ServerEnvironment.forCopy(input, major: major, owner: input.ownDirectory)
        let start: [String] = command == "backup" ? ["--start-fast"] : []
        let options: [String] = ["--stanza=" + archive.stanza, "--log-level-console=off", "--log-level-stderr=error", option] + start
        // `env` searches the path, as the shell of `archive_command` does.
        let result: ProgramResult = try await ProgramRunner(binDirectory: "/usr/bin", environment: environment)
            .run("env", archive.invocation + options + [command], within: timeout)
        guard !result.succeeded else { return }
        // pgBackRest quotes its configuration and HTTP headers after the first line.
        let reason: String = result.lines.first { $0.contains("ERROR") } ?? result.status
        throw BastionError(.failed, "pgbackrest \(command) failed", detail: String(Redactor().redact(text: reason).prefix(300)), hint: hint)
    }
}
