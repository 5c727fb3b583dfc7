import BackupArchive
import CLinux
import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import Operations
import PostgresControl

/// One node as the steps of a migration see it: its files, its daemon and its Patroni.
struct MigrationSite: Sendable {
    let recovery: RecoverySite
    package let postgres: NodeConfiguration.PostgreSQL
    package let dataDirectory: String

    package init(configurationPath: String) throws(BastionError) {
        guard geteuid() == 0 else { throw BastionError(.preconditionFailed, "the steps of a migration need root", hint: "use sudo") }
        guard Files.isReachable(configurationPath) else {
            throw BastionError(
                .preconditionFailed, "\"\(configurationPath)\" does not exist", hint: "run `pgbastion migrate patroni --write`")
        }
        recovery = try RecoverySite(configurationPath: configurationPath)
        guard let postgres = recovery.configuration.postgresql, let dataDirectory = postgres.dataDirectory else {
            throw BastionError(.invalidConfiguration, "\"\(configurationPath)\" names no postgresql.data_dir")
        }
        self.postgres = postgres
        self.dataDirectory = dataDirectory
    }

    package var configuration: NodeConfiguration { recovery.configuration }
    package var name: String { configuration.node.name.rawValue }
    package var record: MigrationRecord? { MigrationRecord.load(for: configuration) }
    package var hasRaftState: Bool { Files.isReachable(configuration.raft.dataDirectory + "/raft.db") }
    var isStandby: Bool { Files.isReachable(dataDirectory + "/standby.signal") }
    var patroniProcess: ManagerProcess? { ManagerProcess.controlling(dataDirectory: dataDirectory).first { $0.kind == .patroni } }

    func files(configFile: String) -> PatroniFiles {
        PatroniFiles(
            input: configuration.postgresInput(postgres, dataDirectory: dataDirectory), configFile: configFile,
            savedDirectory: MigrationRecord.directory(for: configuration))
    }

    /// The Patroni that manages this node's server, with its answers.
    package func patroni() async throws(BastionError) -> (source: PatroniSource, cluster: PatroniCluster) {
        guard let process = patroniProcess else {
            throw BastionError(.preconditionFailed, "no running Patroni manages \"\(dataDirectory)\"", hint: "start Patroni on this node")
        }
        let source: PatroniSource = try await PatroniSource.read(process: process)
        guard let cluster = source.cluster else { throw source.apiFailure ?? BastionError(.unavailable, "Patroni does not answer") }
        return (source, cluster)
    }

    /// Files in the data directory must belong to its owner, and only that user can log in by peer authentication.
    func asServiceUser(_ body: () async throws(BastionError) -> Void) async throws(BastionError) {
        let user: String = ServiceAccount(configuration).name
        defer { pgb_resume_root() }
        guard pgb_suspend_root(user) == 0 else {
            throw BastionError(.io, "could not act as user \"\(user)\"", detail: SystemError.last.text)
        }
        try await body()
    }

    /// An operation of this node's daemon, whatever context the operator's commands use.
    @discardableResult
    func ask(operation: String, input: JSONValue = .object([])) async throws(BastionError) -> JSONValue {
        var options: ConnectionOptions = ConnectionOptions()
        options.addresses = ["unix://" + configuration.api.socket]
        let call: OperationCall = OperationCall(
            operation: operation, input: input, requestID: .random("migrate-"), waitLimit: .seconds(5), timeout: .seconds(15))
        return try await ClientConnection.invoker(options).invoke(call).get()
    }

    /// A new name in the state directory, for what is no longer in use.
    func archivePath(outcome: String) throws(BastionError) -> String {
        "\(MigrationRecord.directory(for: configuration)).\(outcome)-\(try recovery.stamp().compact)"
    }

    func move(from path: String, to target: String) throws(BastionError) {
        guard FileEntry(path).rename(to: target), OpenFile(Paths.enclosingDirectory(of: path))?.flush() == true else {
            throw BastionError(.io, "could not move \"\(path)\" to \"\(target)\"", detail: SystemError.last.text)
        }
    }
}
