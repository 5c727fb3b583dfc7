import CLinux
import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import PostgresControl
import RaftIO

/// This node's PostgreSQL, as a command that is typed on the node reaches it: through programs run as the service user.
package struct LocalServer: Sendable {
    /// What the running server says about itself.
    package struct Settings: Codable, Sendable {
        var archiveMode: String
        var archiveCommand: String
        var archiveLibrary: String
        var hasArchiveTimeout: Bool
        var isInRecovery: Bool
        /// PostgreSQL shows it as a signed number.
        var signedIdentifier: Int64

        var systemIdentifier: UInt64 { UInt64(bitPattern: signedIdentifier) }
        var isArchiving: Bool { archiveMode != "off" }
        var pgBackRest: PgBackRestArchive? {
            isArchiving && archiveLibrary.isEmpty ? PgBackRestArchive(archiveCommand: archiveCommand) : nil
        }
    }

    private static let settingsQuery: String = """
        SELECT json_build_object('archive_mode', current_setting('archive_mode'), 'archive_command', current_setting('archive_command'),
          'archive_library', coalesce(current_setting('archive_library', true), ''),
          'has_archive_timeout', current_setting('archive_timeout') <> '0', 'is_in_recovery', pg_is_in_recovery(),
          'signed_identifier', system_identifier) FROM pg_control_system()
        """
    /// Until the first checkpoint after a promotion, only the minimum recovery point is on the new timeline.
    private static let pathQuery: String = """
        SELECT json_build_object('timeline', timeline, 'is_replica', pg_is_in_recovery(), 'history',
          encode(pg_read_binary_file('pg_wal/' || lpad(upper(to_hex(timeline)), 8, '0') || '.history', 0, 16777216, true), 'escape'))
        FROM pg_control_checkpoint(), pg_control_recovery(), greatest(timeline_id, min_recovery_end_timeline) AS timeline
        """

    package let input: PostgresSettingsInput
    let account: ServiceAccount

    /// nil on a witness.
    package init?(_ configuration: NodeConfiguration) {
        guard let postgresql = configuration.postgresql, let directory = postgresql.dataDirectory else { return nil }
        input = configuration.postgresInput(postgresql, dataDirectory: directory)
        account = ServiceAccount(configuration)
    }

    package func settings() async throws(BastionError) -> Settings {
        try JSONText.decode(Settings.self, from: try await answer(to: Self.settingsQuery))
    }

    /// The history of the running server.
    func recoveryPath() async throws(BastionError) -> RecoveryPath {
        let row: JSONValue = try JSONParser.parse(try await answer(to: Self.pathQuery))
        return RecoveryPath(
            timeline: TimelineID(UInt32(clamping: row["timeline"]?.integer ?? 1)), historyFile: row["history"]?.string ?? "",
            isReplica: row["is_replica"]?.bool == true)
    }

    private func answer(to query: String) async throws(BastionError) -> [UInt8] {
        let outcome = try await run(
            [
                input.binDirectory + "/psql", "-XAtw", "--host=\(input.socketDirectory)", "--port=\(input.port)",
                "--username=\(input.superuser)", "--dbname=\(input.database)", "--command=\(query)",
            ], timeout: .seconds(60))
        guard outcome.exitStatus == 0 else {
            throw BastionError(
                .unavailable, "could not query this node's PostgreSQL", detail: outcome.errorLines.first,
                hint: "run this as root or \(account.name), and see `pgbastion status`")
        }
        return outcome.output
    }

    /// - Parameter lines: Its standard input, which may hold secrets.
    package func run(_ command: [String], lines: [String]? = nil, timeout: Duration) async throws(BastionError) -> ExternalTool.Outcome {
        // Neither `runuser`, which is not in cron's path, nor `sudo`, which logs its environment.
        let asUser = account.owner.map { ["setpriv", "--reuid=\($0.user)", "--regid=\($0.group)", "--init-groups"] } ?? []
        let home = UserAccount(name: account.name)?.home ?? "/"
        let tool = ExternalTool(program: "/usr/bin/env", environment: ["HOME": home, "USER": account.name], timeout: timeout)
        let arguments = ["--chdir=/"] + asUser + command
        guard let lines else { return try await tool.run(arguments) }
        return try await tool.run(arguments, piping: Array(lines.map { $0 + "\n" }.joined().utf8))
    }
}
