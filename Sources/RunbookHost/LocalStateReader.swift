import ClusterModel
import ConfigFiles
import FailoverCore
import Glibc
import Host
import LocalNode
import Operations
import RaftCore
import RaftIO
import Runbooks

/// `local` of the state document: what this machine has while its daemon may be stopped.
struct LocalStateReader: Sendable {
    let configurationPath: String
    /// What the node is called where there is no configuration file yet.
    let fallbackName: String
    /// Lists the archives of this machine.
    let archives: LocalExecutor

    /// The state document of an offline runbook: what a daemon says of the cluster, and `local`. Where no daemon answers, nothing is
    /// known of the cluster but its name in the configuration and the archives that are here.
    func completed(_ answer: Result<JSONValue, BastionError>) async -> Result<JSONValue, BastionError> {
        let local = await read()
        var document: JSONValue
        switch answer {
        case .success(let told):
            document = told
            // A daemon that belongs to no cluster has no backup catalogue.
            if told.value(at: ["cluster", "id"])?.string == nil, let now = told["captured_at"]?.string,
                let standing = await archives.backupStanding(now: now)
            {
                document.setMember("backup", standing)
            }
        case .failure(let error):
            guard let unknown = Self.stateWithoutDaemon(node: local["node"]?.string ?? "", clusterName: clusterName) else {
                return .failure(error)
            }
            document = unknown
            if let standing = await archives.backupStanding(now: unknown["captured_at"]?.string ?? "") {
                document.setMember("backup", standing)
            }
        }
        document.setMember("local", local)
        return .success(document)
    }

    /// Of a machine on which pgbastion is not installed.
    static func stateOfBareMachine(named node: String) throws(BastionError) -> JSONValue {
        guard var state = stateWithoutDaemon(node: node, clusterName: "main") else { throw BastionError(.internal, "no node name") }
        state.setMember("local", document(node: node, isConfigurationValid: nil))
        return state
    }

    private static func stateWithoutDaemon(node: String, clusterName: String) -> JSONValue? {
        guard let name = NodeName(node) ?? NodeName("localhost") else { return nil }
        var view = ClusterView(node: name, clusterName: clusterName, version: BuildInformation.version)
        view.capturedAt = WallTime.now.description
        return view.stateDocument
    }

    private var clusterName: String {
        do throws(BastionError) { return try RecoverySite(configurationPath: configurationPath, tokenFiles: .skip).clusterName } catch {
            // What a configuration without a name has.
            return "main"
        }
    }

    package func read() async -> JSONValue {
        do throws(BastionError) {
            guard Files.isReachable(configurationPath) else { return Self.document(node: fallbackName, isConfigurationValid: nil) }
            // Without the token file the configuration is invalid, as for the daemon, but still says where to look.
            let isValid = ConfigurationEntry.validate(configurationPath).errors.isEmpty
            let site = try RecoverySite(configurationPath: configurationPath, tokenFiles: isValid ? .standard : .skip)
            return await read(site, isConfigurationValid: isValid)
        } catch {
            return Self.document(node: fallbackName, isConfigurationValid: false)
        }
    }

    /// Without a readable configuration little is known.
    private static func document(node: String, isConfigurationValid: Bool?) -> JSONValue {
        .record([
            ("node", .string(node)), ("daemon_running", .bool(false)), ("guard_running", .bool(false)),
            ("config_valid", isConfigurationValid.map { .bool($0) } ?? .null), ("ports_free", .bool(true)), ("clock_synchronised", .null),
            ("data_dir", .string("missing")), ("cluster_id", .null), ("epoch", .null), ("last_term", .null), ("last_index", .null),
            ("postgres", .null), ("members", .array([])),
        ])
    }

    private func read(_ site: RecoverySite, isConfigurationValid: Bool) async -> JSONValue {
        let configuration = site.configuration
        let isRunning = isDaemonRunning(site)
        let directory = isRunning ? nil : stopped(site)
        let ports = PortInspection(configuration: configuration, isDaemon: false).ports()
        let server = await postgres(configuration)
        let members = await members(site, directory)
        return .record([
            ("node", .string(configuration.node.name.rawValue)), ("daemon_running", .bool(isRunning)),
            (
                "guard_running",
                .bool(HostProcess.all(withArguments: ["guard", "--state-dir", configuration.node.stateDirectory]).first?.pid != nil)
            ),
            ("config_valid", .bool(isConfigurationValid)), ("ports_free", .bool(ports.allSatisfy { $0.state != .taken })),
            ("clock_synchronised", .null),
            ("data_dir", .string(kind(site))), ("cluster_id", .optional(directory?.clusterID?.short)),
            ("epoch", directory.map { .integer($0.epoch) } ?? .null),
            ("last_term", directory.map { .integer($0.lastTerm.rawValue) } ?? .null),
            ("last_index", directory.map { .integer($0.lastIndex.rawValue) } ?? .null), ("postgres", server), ("members", .array(members)),
        ])
    }

    private func isDaemonRunning(_ site: RecoverySite) -> Bool {
        do throws(BastionError) {
            try site.requireStopped()
            return false
        } catch {
            return error.code == .nodeRunning
        }
    }

    private func stopped(_ site: RecoverySite) -> StoppedDirectory? {
        do throws(BastionError) { return try StoppedDirectory.open(site.directory) } catch { return nil }
    }

    /// `missing empty initialised restored recovered`
    private func kind(_ site: RecoverySite) -> String {
        guard Files.isReachable(site.directory) else { return "missing" }
        do throws(BastionError) {
            if let marker = try RestoredMarker.unconsumed(in: site.directory) {
                return marker.archive == "raft recover" ? "recovered" : "restored"
            }
        } catch {}
        let names = Files.names(in: site.directory).filter { !$0.hasPrefix(".") && $0 != "lost+found" && $0 != "LOCK" }
        return names.isEmpty ? "empty" : "initialised"
    }

    private func postgres(_ configuration: NodeConfiguration) async -> JSONValue {
        guard let data = configuration.postgresql?.dataDirectory, let file = await PostgresIdentity.controlFile(configuration) else {
            return .null
        }
        let isRunning = PostmasterPIDFile(dataDirectory: data)?.runningServer != nil
        let isReplica = Files.isReachable(data + "/standby.signal")
        return .record([
            ("running", .bool(isRunning)), ("in_recovery", .bool(isReplica)), ("system_identifier", .string("\(file.systemIdentifier)")),
            ("timeline", .integer(max(file.timeline.rawValue, file.minimumRecoveryTimeline.rawValue))),
            ("lsn", .string("\(max(file.checkpointLSN, file.minimumRecoveryLSN))")), ("control_state", .string(file.state.rawValue)),
        ])
    }

    private func members(_ site: RecoverySite, _ directory: StoppedDirectory?) async -> [JSONValue] {
        let addresses = site.otherMembers(in: directory?.complete.state)
        let answers = await MemberProbe(configuration: site.configuration).poll(addresses)
        return answers.map { answer in
            .record([
                ("name", .string(answer.name)), ("address", .string(answer.address.host)),
                // Safety: a member that listens but fails authentication is not gone.
                ("reachable", .bool(answer.hello != nil || answer.doubt != nil)),
                ("cluster_id", .optional(answer.hello?.clusterID?.short)),
                ("has_leader", answer.hello == nil ? .null : .bool(answer.hasLeader)),
            ])
        }
    }
}
