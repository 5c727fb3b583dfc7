import ClusterModel
import Glibc
import Host

/// `hooks.post_init`. It runs against a private server on the staged data directory, which becomes the cluster's only afterwards
/// (AG4). So neither a failure nor a crash leaves a half-initialized cluster.
package struct PostInitHook: Sendable {
    /// Where the private server is.
    package struct Server: Sendable {
        package let dataDirectory: String
        package let socketDirectory: String
        package let connectionString: String
    }

    private let parameters: [String: String]
    private let program: @Sendable (Server) async -> String?

    /// - Parameters:
    ///   - parameters: The settings of the cluster's first start.
    ///   - program: Returns why the hook failed, or nil.
    package init(parameters: [String: String], program: @escaping @Sendable (Server) async -> String?) {
        self.parameters = parameters
        self.program = program
    }

    func run(on staged: String, input: PostgresSettingsInput) async throws(BastionError) {
        // Short enough for a socket, and closed to other users.
        let work = try DurableFiles.makeTemporaryDirectory(named: "init")
        defer { TreeDeleter.deleteTemporary(directory: work) }
        try writeConfiguration(in: work, staged: staged, input: input)

        var environment: [String: String] = try ServerEnvironment.forCopy(
            input, major: DataDirectory.version(staged)?.major ?? 0, owner: input.dataDirectory)
        environment.merge(["PG_OOM_ADJUST_FILE": "/proc/self/oom_score_adj", "LC_ALL": input.locale]) { _, own in own }
        let programs: ProgramRunner = ProgramRunner(binDirectory: input.binDirectory, environment: environment)
        let start: ProgramResult = try await programs.run("pg_ctl", ["start", "-D", work, "-l", input.logFile], within: .seconds(90))
        guard start.succeeded else {
            throw BastionError(
                .invalidConfiguration, "could not start PostgreSQL for hooks.post_init",
                hint: "see \(input.logFile), then restart the daemon")
        }
        let pairs: [(String, String)] = [("dbname", "postgres"), ("user", input.superuser), ("host", work), ("port", "\(input.port)")]
        let failure: String? = await program(
            Server(dataDirectory: staged, socketDirectory: work, connectionString: ConnectionText.text(pairs)))
        let stop: ProgramResult = try await programs.run(
            "pg_ctl", ["stop", "-D", staged, "-m", "fast", "-t", "600"], within: .seconds(630))
        if let failure {
            throw BastionError(
                .invalidConfiguration, "hooks.post_init failed: \(failure)", detail: "The new data directory was discarded",
                hint: "see `pgbastion logs`; correct the hook, then restart the daemon")
        }
        guard stop.succeeded else { throw stop.error("could not stop PostgreSQL after hooks.post_init") }
        // `ConfigurationLayout` reads this file.
        try DurableFiles.remove(staged + "/postmaster.opts")
    }

    /// It never archives: the data may still be discarded.
    private func writeConfiguration(in work: String, staged: String, input: PostgresSettingsInput) throws(BastionError) {
        let own: [String: String] = [
            "data_directory": staged, "listen_addresses": "", "port": "\(input.port)", "unix_socket_directories": work,
            "archive_mode": "off", "ssl": "off", "logging_collector": "off", "log_destination": "stderr",
        ]
        let settings: [(key: String, value: String)] = parameters.merging(own) { _, own in own }.sorted { $0.key < $1.key }
        let lines: [String] = ([(key: "include", value: staged + "/postgresql.conf")] + settings).map {
            "\($0.key) = \(SettingsText.quoted($0.value))\n"
        }
        for (name, text) in ["postgresql.conf": lines.joined(), "pg_hba.conf": "local all all trust\n", "pg_ident.conf": ""] {
            try DurableFiles.write(text, to: work + "/" + name, lasting: false)
        }
    }
}
