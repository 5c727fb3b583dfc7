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

    /// The repository that has waited longest for a backup. Fails unless all can be read.
    func stored(systemIdentifier: UInt64) async throws(BastionError) -> StoredBackups {
        let all: [StoredBackups] = try await repositories(systemIdentifier: systemIdentifier).map { (one) throws(BastionError) in
            try one.get()
        }
        return all.min { $0.backups.last?.startedAt ?? "" < $1.backups.last?.startedAt ?? "" } ?? all[0]
    }

    func repositories(systemIdentifier: UInt64) async throws(BastionError) -> [Result<StoredBackups, BastionError>] {
        let info: JSONValue = try JSONParser.parse(try await execute("info", options: ["--output=json"]).output)
        return try StoredBackups.all(info: info, systemIdentifier: systemIdentifier, on: try await server.recoveryPath()).map { one in
            one.mapError { error in
                var failure = error
                failure.detail = error.detail.map { redacted($0) }
                return failure
            }
        }
    }

    /// Needs no running server.
    func inventory() async throws(BastionError) -> DataInventory {
        var reader = StanzaReader(options: ["--stanza=\(configuration.stanza)"]) { (arguments) async throws(BastionError) -> [String] in
            let outcome: ExternalTool.Outcome = try await server.run(invocation + arguments, timeout: Self.commandTimeout)
            try requireSuccess(outcome, of: "pgbackrest")
            return String(decoding: outcome.output, as: UTF8.self).split(separator: "\n").map(String.init)
        }
        return try await StanzaContents(reading: &reader).inventory
    }

    /// Source: pgBackRest archives WAL to all repositories, but backs up to one. One that fails does not keep the others from their turn.
    ///
    /// - Parameter type: nil for the one that is due.
    /// - Returns: The first new backup, or one with page errors.
    func backUp(
        type: DataBackup.Kind?, systemIdentifier: UInt64, where needsBackup: (StoredBackups) -> Bool = { _ in true }
    ) async throws(BastionError) -> DataBackup {
        let all: [Result<StoredBackups, BastionError>] = try await repositories(systemIdentifier: systemIdentifier)
        var made: [DataBackup] = []
        var failures: [BastionError] = []
        for repository in all {
            do throws(BastionError) {
                let before: StoredBackups = try repository.get()
                guard needsBackup(before) else { continue }
                made.append(try await backUp(to: before, isOnly: all.count == 1, type: type, systemIdentifier: systemIdentifier))
            } catch {
                failures.append(error)
            }
        }
        if let failure = failures.first { throw failure }
        guard let backup = made.first(where: \.hasPageErrors) ?? made.first else {
            throw BastionError(.locked, "another command has just made a backup", hint: "see `pgbackrest info`")
        }
        return backup
    }

    /// Succeeds only if the repository lists a new backup afterwards. pgBackRest waits until the backup's WAL is archived.
    private func backUp(
        to before: StoredBackups, isOnly: Bool, type: DataBackup.Kind?, systemIdentifier: UInt64
    ) async throws(BastionError) -> DataBackup {
        let kind: DataBackup.Kind = type ?? before.dueType(now: Double(WallTime.now.seconds))
        let options: [String] = ["--type=\(kind.rawValue)"] + (isOnly && before.key == 1 ? [] : ["--repo=\(before.key)"])
        if let host = configuration["repo\(before.key)-host"] {
            try await backUp(onHost: host, prefix: "repo\(before.key)-host", options: options)
        } else {
            _ = try await execute("backup", options: options, timeout: Self.backupTimeout)
        }
        await notifyDaemon()
        for case .success(let after) in try await repositories(systemIdentifier: systemIdentifier) where after.key == before.key {
            if let made = after.backups.last, !before.backups.contains(made) { return made }
        }
        throw BastionError(.failed, "pgBackRest reported success, but its repository lists no new backup", hint: "see `pgbackrest info`")
    }

    /// The daemon reads the repository again when this file changes, and in any case within minutes.
    func notifyDaemon() async {
        let marker = server.input.stateDirectory + "/postgresql/data-backup-finished"
        do throws(BastionError) { _ = try await server.run(["touch", marker], timeout: .seconds(10)) } catch { return }
    }

    /// Source: pgBackRest runs `backup` only where the repository is, and connects back to the server from there.
    private func backUp(onHost host: String, prefix: String, options: [String]) async throws(BastionError) {
        guard configuration["\(prefix)-type"] ?? "ssh" == "ssh" else {
            throw BastionError(
                .preconditionFailed, "cannot start a backup on a repository host without ssh",
                hint: "schedule `pgbackrest backup` on \(host)")
        }
        let file = configuration["\(prefix)-config"]
        let hasNoFile = file == PgBackRestConfiguration.noHostConfiguration
        let words: [String] =
            [configuration["\(prefix)-cmd"] ?? "pgbackrest", "--stanza=\(configuration.stanza)"] + options
            + (file.map { [hasNoFile ? "--no-config" : "--config=\($0)"] } ?? []) + Self.logging + ["backup"]
        let script = #"while IFS= read -r option; do export "$option"; done; exec "$@""#
        let command = (["sh", "-c", script, "sh"] + words).map(ShellWord.quoted).joined(separator: " ")
        let port: [String] = configuration["\(prefix)-port"].map { ["-p", $0] } ?? []
        let login: [String] = ["-l", configuration["\(prefix)-user"] ?? "pgbackrest"] + port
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
