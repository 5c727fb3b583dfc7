import ClusterModel
import Host

/// A server that runs for a moment of a major upgrade, on a socket that only its own user can reach.
struct PrivateServer: Sendable {
    /// Limit: for the recovery of a catalog's copy.
    private static let startTimeoutSeconds: Int = 600

    let input: PostgresSettingsInput
    /// The programs of its version.
    let programs: ProgramRunner
    let version: PostgresVersion
    let directory: String
    /// `NAME=VALUE`.
    let settings: [String]
    /// `-b`, which allows the functions that `pg_upgrade` uses.
    var isBinaryUpgrade: Bool = false

    static func port(beside input: PostgresSettingsInput) -> Int { input.port == 50432 ? 50433 : 50432 }

    static func socketLocks(beside input: PostgresSettingsInput) -> [String] {
        PostmasterLock.socketLocks(directories: input.socketDirectory, port: port(beside: input))
    }

    /// For `pg_ctl` and `pg_upgrade`, which pass them through one and two shells.
    static func options(settings: [String]) throws(BastionError) -> String {
        if let unsafe: String = settings.first(where: { $0.utf8.contains(where: "'\"`$\\".utf8.contains) }) {
            throw BastionError(
                .preconditionFailed, "cannot pass \(unsafe) to pg_upgrade: it contains a quote, a backslash or a dollar sign")
        }
        return settings.map { "-c '\($0)'" }.joined(separator: " ")
    }

    /// Starts the server, and shuts it down cleanly after `work`, also if that fails.
    func run<Result>(work: (DatabaseSessions) async throws(BastionError) -> Result) async throws(BastionError) -> Result {
        try await start()
        var parameters: [String: String] = LocalConnection.parameters(input)
        parameters["host"] = input.socketDirectory
        parameters["port"] = "\(Self.port(beside: input))"
        parameters["options"] = SessionOptions.text(version.superuserOptions)
        let result: Result
        do { result = try await work(DatabaseSessions(parameters: parameters)) } catch {
            try await stop()
            throw error
        }
        try await stop()
        return result
    }

    private func start() async throws(BastionError) {
        let log: String = input.upgradeDirectory + "/server.log"
        try DurableFiles.remove(log, flushes: false)
        try PostmasterLock.disownOrDeleteStale(dataDirectory: directory, socketLocks: Self.socketLocks(beside: input))
        let own: [String] = [
            "listen_addresses=", "port=\(Self.port(beside: input))", "unix_socket_directories=" + input.socketDirectory,
            "unix_socket_permissions=0700", "unix_socket_group=",
        ]
        let options: String = (isBinaryUpgrade ? "-b " : "") + (try Self.options(settings: settings + own))
        let arguments: [String] = ["start", "-w", "-t", "\(Self.startTimeoutSeconds)", "-D", directory, "-l", log, "-o", options]
        let result: ProgramResult = try await programs.run("pg_ctl", arguments, within: .seconds(Self.startTimeoutSeconds + 10))
        guard !result.succeeded else { return }
        let reason: String? = ServerLog.failure(in: ServerLog.text(of: log, after: 0))
        throw BastionError(.failed, "PostgreSQL \(version.major) does not start", detail: reason ?? result.status, hint: "see \(log)")
    }

    private func stop() async throws(BastionError) {
        let result: ProgramResult = try await programs.run("pg_ctl", ["stop", "-w", "-t", "300", "-D", directory], within: .seconds(310))
        guard result.succeeded else { throw result.error("could not stop PostgreSQL \(version.major)") }
    }
}
