import ClusterModel
import FailoverCore
import FoundationEssentials
import Glibc
import Host
import PostgresControl

/// What is known about the Patroni of one node: its local and dynamic configuration, and its cluster if that could be asked.
package struct PatroniSource: Sendable {
    enum DynamicSource: String, Sendable {
        case api = "REST API"
        case cache = "patroni.dynamic.json"
        case bootstrap = "bootstrap.dcs"
    }

    let local: JSONValue
    /// Its file or directory; nil if only variables configure it.
    package var path: String?
    var process: ManagerProcess?
    var dynamic: JSONValue
    var dynamicSource: DynamicSource = .bootstrap
    var cluster: PatroniCluster?
    /// Its `GET /patroni`.
    var status: JSONValue?
    /// Why the REST API did not answer.
    var apiFailure: BastionError?

    package init(local: JSONValue) {
        self.local = local
        dynamic = local.member(at: "bootstrap.dcs") ?? .object([])
    }

    /// - Parameter path: nil takes the one Patroni that runs on this machine, else the usual files.
    static func find(path typed: String?, isOffline: Bool) async throws(BastionError) -> PatroniSource {
        let path: String? = typed.map { Paths.absolute($0) }
        let running: [ManagerProcess] = ManagerProcess.all().filter { $0.kind == .patroni && (path == nil || $0.configurationPath == path) }
        guard Set(running.map(\.configurationPath)).count <= 1 else {
            throw BastionError(
                .usage, "several Patronis run on this machine", detail: running.compactMap(\.configurationPath).joined(separator: ", "),
                hint: "choose one with --from")
        }
        if let process = running.first { return try await read(process: process, isOffline: isOffline) }
        let environment: [String: String] = ProcessInfo.processInfo.environment
        let file: String? = path ?? PatroniConfiguration.usualPaths.first { Files.isReachable($0) }
        guard file != nil || environment["PATRONI_SCOPE"] != nil || environment["PATRONI_CONFIGURATION"] != nil else {
            throw BastionError(.notFound, "no Patroni was found on this machine", hint: "name its file or directory with --from")
        }
        var source: PatroniSource = PatroniSource(local: try PatroniConfiguration.load(path: file, environment: environment))
        source.path = file
        try await source.readDynamic(isOffline: isOffline)
        return source
    }

    static func read(process: ManagerProcess, isOffline: Bool = false) async throws(BastionError) -> PatroniSource {
        var source: PatroniSource = PatroniSource(
            local: try PatroniConfiguration.load(path: process.configurationPath, environment: process.environment))
        source.path = process.configurationPath
        source.process = process
        try await source.readDynamic(isOffline: isOffline)
        return source
    }

    private mutating func readDynamic(isOffline: Bool) async throws(BastionError) {
        guard ["scope", "restapi", "bootstrap"].contains(where: { local[$0] != nil }) else {
            throw BastionError(
                .invalidConfiguration, "\"\(path ?? "PATRONI_*")\" is not a Patroni configuration",
                detail: "It has none of the keys scope, restapi and bootstrap.")
        }
        if !isOffline {
            do throws(BastionError) {
                let api: PatroniAPI = try PatroniAPI(local: local)
                let own: JSONValue = try await api.get(path: "/patroni")
                guard own.text(at: "patroni.scope") == local.text(at: "scope") else {
                    throw BastionError(.unavailable, "the Patroni at \(api.address) belongs to another cluster")
                }
                let members: JSONValue = try await api.get(path: "/cluster")
                dynamic = try await api.get(path: "/config")
                (status, cluster, dynamicSource) = (own, PatroniCluster(members), .api)
                return
            } catch {
                apiFailure = error
            }
        }
        guard let file = dataDirectory.map({ "\($0)/\(PatroniFiles.dynamicFileName)" }), Files.isReadable(file) else { return }
        let bytes: [UInt8] = try PatroniConfiguration.read(file: file)
        guard let cached = JSONValue(parsing: String(decoding: bytes, as: UTF8.self)), cached.members != nil else {
            throw BastionError(
                .invalidConfiguration, "\"\(file)\" is not a JSON object", hint: "start Patroni, whose REST API has the same")
        }
        (dynamic, dynamicSource) = (cached, .cache)
    }

    // MARK: Effective values

    /// A key of the section `postgresql`, where the local configuration takes precedence.
    package func postgresql(_ key: String) -> JSONValue? { local["postgresql"]?[key] ?? dynamic["postgresql"]?[key] }

    package var name: String? { local.text(at: "name") ?? local.text(at: "postgresql.name") }
    package var dataDirectory: String? { local.text(at: "postgresql.data_dir").flatMap(absolute) }
    var listen: PatroniAddress? { local.text(at: "postgresql.listen").flatMap { PatroniAddress($0, defaultPort: 5432) } }

    var configFile: String? {
        let directory: String? = local.text(at: "postgresql.config_dir").flatMap(absolute) ?? dataDirectory
        return directory.map { "\($0)/\(postgresql("config_base_name")?.scalarText ?? "postgresql").conf" }
    }

    /// The server's files on this machine are this Patroni's. Otherwise they may be those of any server at the same path.
    var hasLocalServer: Bool {
        let marks: [String?] = [
            dataDirectory.map { "\($0)/\(PatroniFiles.dynamicFileName)" }, configFile.map { $0.dropLast("conf".count) + "base.conf" },
        ]
        return process != nil || marks.contains { $0.map(Files.exists) == true }
    }

    /// nil if the cluster could not be asked, or has no leader.
    var isPrimary: Bool? { cluster?.leader.map { $0.name == name } }
    var isStandbyCluster: Bool { ["host", "port", "restore_command"].contains { dynamic.text(at: "standby_cluster.\($0)") != nil } }
    var usesQuorumCommit: Bool { dynamic.text(at: "synchronous_mode")?.lowercased() == "quorum" }
    var isSynchronous: Bool { dynamic["synchronous_mode"]?.isSynchronousMode == true }

    /// nil if there is none, or if YAML makes another value of it than its spelling: `010`, `yes`.
    var replicationPassword: Secret? {
        switch local.member(at: "postgresql.authentication.replication.password") {
        case .string(let text)? where !text.isEmpty && !text.contains(where: \.isNewline): Secret(text)
        case .number(let text)? where text.allSatisfy(\.isNumber) && !text.hasPrefix("0"): Secret(text)
        default: nil
        }
    }

    /// nil if commits wait for no standby.
    var inheritedStandbys: InheritedStandbys? {
        let candidates: [PatroniMember] = (cluster?.members ?? []).filter { $0.mayBeSynchronous || $0.isLeader }
        let required: Int = min(dynamic.text(at: "synchronous_node_count").flatMap { Int($0) } ?? 1, candidates.count - 1)
        guard isSynchronous, required > 0 else { return nil }
        return InheritedStandbys(nodes: candidates.compactMap { NodeName($0.name) }, required: required)
    }

    /// Why the running cluster cannot be moved. The configuration can be translated nevertheless.
    var obstacles: [String] {
        var found: [String] = cluster?.obstacles ?? []
        if isStandbyCluster { found.append("a standby cluster cannot be moved while it runs: build a new one from the translated file") }
        if local["citus"] != nil { found.append("a Citus cluster cannot be moved: pgbastion does not maintain pg_dist_node") }
        if PatroniOverride.synchronousModeOff(in: dynamic).isPending { found.append(RollBack.unfinished) }
        return found
    }

    /// A relative path counts from Patroni's working directory, which is known only while it runs.
    func absolute(_ path: String) -> String? {
        path.hasPrefix("/") ? Paths.absolute(path) : process?.workingDirectory.map { Paths.absolute("\($0)/\(path)") }
    }
}
