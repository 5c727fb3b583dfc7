import ClusterModel

/// The handles that all components of `ServerWorker` share. It holds none of their state.
struct LocalServer: Sendable {
    let input: PostgresSettingsInput
    let programs: ProgramRunner
    let reader: FactsReader
    /// For statements on a running server; facts have a session of their own.
    let session: SQLSession
    /// One queue for all components, so that a call from one to another lets no other action in between.
    let executor: QueueExecutor = QueueExecutor(label: "pgbastion.worker")
}

/// One concern of the local server, with private state.
protocol ServerComponent: Actor {
    nonisolated var server: LocalServer { get }
}

extension ServerComponent {
    var input: PostgresSettingsInput { server.input }
    var programs: ProgramRunner { server.programs }
    var reader: FactsReader { server.reader }
    var session: SQLSession { server.session }
    var store: SecretStore { SecretStore(input: server.input) }

    func version() throws(BastionError) -> PostgresVersion {
        guard let version = DataDirectory.version(input.dataDirectory) else {
            throw BastionError(.preconditionFailed, "could not read the version of \"\(input.dataDirectory)\"")
        }
        return version
    }

    func layout() throws(BastionError) -> ConfigurationLayout {
        ConfigurationLayout(input, major: try version().major)
    }

    /// Runs one batch of statements; `what` says in the error what could not be done.
    @discardableResult
    func query(_ batch: String, _ what: String, within limit: Duration = .seconds(5)) async throws(BastionError)
        -> SQLTable
    {
        try await session.query(batch, purpose: what, within: limit)
    }

    /// What the configuration of the stopped server says of one setting.
    func configured(_ name: String, _ layout: ConfigurationLayout) async throws(BastionError) -> String {
        let result = try await programs.show(setting: name, dataDirectory: input.dataDirectory, configFile: layout.configFile)
        guard result.succeeded else { throw result.error("could not read setting \"\(name)\"") }
        return result.value
    }

    func requireStopped() throws(BastionError) {
        guard !DataDirectory.hasPostmaster(input.dataDirectory) else {
            throw BastionError(
                .preconditionFailed, "cannot change \"\(input.dataDirectory)\": its server is running",
                hint: "stop the server first")
        }
    }

    /// A cancelled wait ends early; the loop around it has its own end.
    func pause(_ duration: Duration) async {
        do { try await Task.sleep(for: duration) } catch { return }
    }
}
