import ClusterModel
import Glibc
import Host
import LocalNode
import Operations
import PostgresControl

/// Runs pgBackRest for one stanza on this node, as the service user.
struct PgBackRest: Sendable {
    /// Limit: for a backup. pgBackRest's own timeouts end one that is stuck.
    static let backupTimeout: Duration = .seconds(7 * 86_400)
    /// Limit: for any other command.
    static let commandTimeout: Duration = .seconds(600)
    private static let logging: [String] = ["--log-level-console=off", "--log-level-stderr=warn"]

    package let server: LocalServer
    package let configuration: PgBackRestConfiguration
    /// The program, and the options that name its configuration.
    var invocation: [String] = ["pgbackrest"]

    /// - Returns: Its warnings.
    @discardableResult
    package func run(_ command: String, options: [String] = []) async throws(BastionError) -> [String] {
        try await execute(command, options: options).errorLines
    }

    func stored(systemIdentifier: UInt64) async throws(BastionError) -> StoredBackups {
        let output = try await execute("info", options: ["--output=json"]).output
        do throws(BastionError) {
            return try StoredBackups(info: try JSONParser.parse(output), systemIdentifier: systemIdentifier)
        } catch {
            var failure = error
            failure.detail = error.detail.map { redacted($0) }
            throw failure
        }
    }

    /// Succeeds only if the repository lists a new backup afterwards. pgBackRest waits until the backup's WAL is archived.
    ///
    /// - Parameter type: nil for the one that is due.
    func backUp(type: DataBackup.Kind?, systemIdentifier: UInt64) async throws(BastionError) -> DataBackup {
        let before = try await stored(systemIdentifier: systemIdentifier)
        let option = "--type=\((type ?? before.dueType(now: Double(WallTime.now.seconds))).rawValue)"
        if let host = configuration["repo1-host"] {
            try await backUp(onHost: host, option: option)
        } else {
            _ = try await execute("backup", options: [option], timeout: Self.backupTimeout)
        }
        await notifyDaemon()
        let after = try await stored(systemIdentifier: systemIdentifier)
        guard let made = after.backups.last, !before.backups.contains(made) else {
            throw BastionError(
                .failed, "pgBackRest reported success, but its repository lists no new backup", hint: "see `pgbackrest info`")
        }
        return made
    }

    /// The daemon reads the repository again when this file changes, and in any case within minutes.
    func notifyDaemon() async {
        let marker = server.input.stateDirectory + "/postgresql/data-backup-finished"
        do throws(BastionError) { _ = try await server.run(["touch", marker], timeout: .seconds(10)) } catch { return }
    }

    /// Source: pgBackRest runs `backup` only where the repository is, and connects back to the server from there.
    private func backUp(onHost host: String, option: String) async throws(BastionError) {
        guard configuration["repo1-host-type"] ?? "ssh" == "ssh" else {
            throw BastionError(
                .preconditionFailed, "cannot start a backup on a repository host without ssh",
                hint: "schedule `pgbackrest backup` on \(host)")
        }
        let file = configuration["repo1-host-config"]
        let hasNoFile = file == PgBackRestConfiguration.noHostConfiguration
        let words =
            [configuration["repo1-host-cmd"] ?? "pgbackrest", "--stanza=\(configuration.stanza)", option]
            + (file.map { [hasNoFile ? "--no-config" : "--config=\($0)"] } ?? []) + Self.logging + ["backup"]
        let script = #"while IFS= read -r option; do export "$option"; done; exec "$@""#
        let command = (["sh", "-c", script, "sh"] + words).map(ShellWord.quoted).joined(separator: " ")
        let login = ["-l", configuration["repo1-host-user"] ?? "pgbackrest"] + (configuration["repo1-host-port"].map { ["-p", $0] } ?? [])
        let outcome = try await server.run(
            ["ssh"] + SSHDestinations.batchOptions + login + ["--", host, command],
            lines: hasNoFile ? configuration.hostEnvironment(host: server.input.nodeAddress, user: server.account.name) : [],
            timeout: Self.backupTimeout)
        try requireSuccess(outcome, of: "pgbackrest backup on \(host)")
    }

    private func execute(_ command: String, options: [String], timeout: Duration = commandTimeout) async throws(BastionError)
        -> ExternalTool.Outcome
    {
        let arguments = ["--stanza=\(configuration.stanza)"] + Self.logging + options + [command]
        let outcome = try await server.run(invocation + arguments, timeout: timeout)
        try requireSuccess(outcome, of: "pgbackrest \(command)")
        return outcome
    }

    private func requireSuccess(_ outcome: ExternalTool.Outcome, of command: String) throws(BastionError) {
        guard outcome.exitStatus != 0 else { return }
        let start = outcome.errorLines.firstIndex { $0.contains("ERROR:") } ?? 0
        let detail = redacted(outcome.errorLines[start...].prefix(4).map { $0.drop(while: \.isWhitespace) }.joined(separator: " "))
        // Source: pgBackRest's error codes; 127 is that of a program that was not found.
        switch outcome.exitStatus {
        case 46:
            throw refusal(
                .preconditionFailed, "pgbackrest_version", "this version of pgBackRest does not support this version of PostgreSQL",
                detail: detail, hint: "install a newer pgBackRest on every node, for example from apt.postgresql.org")
        case 50: throw BastionError(.locked, "another pgBackRest command is running", detail: detail, hint: "see `pgbackrest info`")
        case 127:
            throw refusal(
                .preconditionFailed, "pgbackrest_missing", "pgBackRest is not installed", detail: detail,
                hint: "install it: apt-get install pgbackrest")
        default: throw BastionError(.failed, "\(command) failed", detail: detail)
        }
    }

    private func redacted(_ text: String) -> String { VisibleText.line(Redactor(secrets: configuration.secrets).redact(text: text)) }
}
