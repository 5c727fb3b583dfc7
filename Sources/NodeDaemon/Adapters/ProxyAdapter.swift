import AccessRules
import ClusterModel
import ConfigFiles
import Dispatch
import FailoverCore
import FoundationEssentials
import Glibc
import Guard
import Host
import LocalNode
import NodeCore
import Operations
import ProxyServer
import Secrecy
import Synchronization

/// Connects the proxy processes to the rest of the daemon: configuration, access rules, the core, the log and the metrics.
final class ProxyAdapter: Sendable {
    let supervisor: ProxySupervisor
    private let live: LiveSettings
    private let access: AccessDirectory
    private let reporter: ProxyReporter
    /// Reading certificate files may block, which the core's event loop must not.
    private let queue: DispatchQueue = DispatchQueue(label: "pgbastion.proxy.settings")

    package init(
        live: LiveSettings, program: String, access: AccessDirectory, metrics: NodeMetrics, submit: @escaping @Sendable (NodeInput) -> Void,
        log: @escaping @Sendable (NodeEvent) -> Void
    ) {
        let reporter: ProxyReporter = ProxyReporter(submit: submit)
        (self.live, self.access, self.reporter) = (live, access, reporter)
        let node: NodeConfiguration.Node = live.configuration.node
        let roles: RoleLookup = RoleLookup(servers: { access.serverNames }, read: { await access.credentials(of: $0, on: $1) })
        let services: ProxySupervisor.Services = ProxySupervisor.Services(
            spawn: { socketPath in
                let arguments: [String] = ProxyArguments.arguments(
                    runDirectory: node.runDirectory, stateDirectory: node.stateDirectory, socketPath: socketPath)
                let environment: [String] = ProcessInfo.processInfo.environment.map { "\($0)=\($1)" }
                _ = SpawnRequest(
                    program: program, arguments: arguments, environment: environment, directory: "/",
                    logFile: node.stateDirectory + "/proxy.log"
                ).detach()
            },
            lookUpRole: { await roles.credentials(for: $0) },
            grantSlots: { await access.grantSlots($0) },
            readCommits: { await access.readCommits($0) },
            onEvent: { event, count in
                metrics.note(event, count: count)
                switch event {
                case .refused(let refusal): access.note(refusal, count: count)
                case .reached(let stage): reporter.update { $0.note(stage) }
                case .moved: log(NodeEvent(.info, "proxy.sessions_moved", "sessions moved to the new primary", ["sessions": "\(count)"]))
                case .notMoved(let reason):
                    let fields: [String: String] = ["sessions": "\(count)"]
                    let message: String = "sessions could not move: \(VisibleText.line(reason))"
                    log(NodeEvent(reason == ProxyEvent.movingIsOff ? .info : .warning, "proxy.sessions_not_moved", message, fields))
                case .queued(let outcome, let server) where outcome != .admitted:
                    let fields: [String: String] = ["server": server.rawValue, "result": outcome.rawValue, "sessions": "\(count)"]
                    log(NodeEvent(.warning, "proxy.server_full", "new sessions found no free connection slot", fields))
                case .certificateUnusable(let reason):
                    log(NodeEvent(.error, "proxy.certificate_unusable", "the proxy could not read its certificate", ["detail": reason]))
                case .accepted, .closed, .joined, .parted, .routingFailed, .cut, .held, .holdEnded, .queued: break
                }
            },
            onProblem: { log(NodeEvent(.error, "proxy.failed", $0.message, ["detail": $0.detail ?? ""])) })
        supervisor = ProxySupervisor(
            settings: live.configuration.proxySettings(serverIdentity: nil), runDirectory: node.runDirectory, build: ProxyAdapter.build,
            services: services)
    }

    func start() throws(BastionError) {
        try live.configuration.checkProxyCertificate()
        queue.sync(execute: sendSettings)
        access.onChange { [self] servers in
            supervisor.setAccess(servers)
            // The local server's certificate may be another one.
            configure()
        }
        try supervisor.start()
    }

    /// After a reload, and after a certificate has changed.
    func configure() { queue.async(execute: sendSettings) }

    @Sendable private func sendSettings() {
        let settings: ProxySettings = settings
        supervisor.configure(settings)
        reporter.update { $0.movesSessions = settings.movesSomeSessions }
    }

    /// Clients that verified the server's own certificate before TLS ended at the proxy keep seeing it.
    private var settings: ProxySettings {
        let server: TLSContext.Identity? = access.localCertificate.map { TLSContext.Identity(certificate: $0.certificate, key: $0.key) }
        return live.configuration.proxySettings(serverIdentity: server.flatMap { ProxyAdapter.problem(of: $0) == nil ? $0 : nil })
    }

    static func problem(of identity: TLSContext.Identity) -> String? {
        do throws(TLSError) { _ = try TLSContext.server(identity) } catch { return error.description }
        return nil
    }

    func sessions() async -> [ProxySessions] {
        await supervisor.activity().sessions.map {
            ProxySessions(backend: $0.backend.node, portType: $0.portType.rawValue, active: $0.count)
        }
    }

    /// The unit copies the program when the daemon stops, which keeps its size and time but not its inode.
    private static var build: String {
        let status: FileStatus? = HostProcess.ownProgramStatus
        return "\(BuildInformation.version) \(status?.size ?? 0) \(status?.modified.tv_sec ?? 0)"
    }
}

/// Tells the core each change of the node's `ProxyReport`, in order.
private final class ProxyReporter: Sendable {
    private let report: Mutex<ProxyReport> = Mutex(ProxyReport(stage: nil, movesSessions: false))
    private let submit: @Sendable (NodeInput) -> Void

    init(submit: @escaping @Sendable (NodeInput) -> Void) { self.submit = submit }

    func update(_ change: (inout ProxyReport) -> Void) {
        report.withLock { report in
            change(&report)
            submit(.proxyReported(report))
        }
    }
}

extension NodeConfiguration {
    /// - Parameter serverIdentity: The operator's certificate of this node's PostgreSQL, if it has one.
    func proxySettings(serverIdentity: TLSContext.Identity?) -> ProxySettings {
        var settings: ProxySettings = ProxySettings(
            bindHosts: proxyHosts, primaryPort: proxy.primaryPort.number, replicaPort: proxy.replicaPort.number)
        settings.localNode = node.name
        settings.threads = proxy.threads ?? ProxyCapacity.threads
        settings.maxSessions = proxy.maxSessions ?? ProxyCapacity.sessions
        (settings.connectTimeout, settings.drainTimeout) = (proxy.connectTimeout, proxy.drainTimeout)
        settings.deadServerTimeout = proxy.deadServerTimeout
        settings.replicaMaxAge = policySettings.replicaMaxAge
        (settings.switchoverDrainTimeout, settings.movesSessions) = (proxy.switchoverDrainTimeout, proxy.movesSessions)
        var moves: MoveOptions = MoveOptions()
        (moves.roles, moves.databases) = (proxy.movedRoles, proxy.movedDatabases)
        (moves.customSettings, moves.ignoresUnloggedTables) = (proxy.customSettings, proxy.movesDespiteUnloggedTables)
        settings.moveOptions = moves
        if proxy.queueTimeout > .zero {
            settings.queue = QueueOptions(timeout: proxy.queueTimeout, size: proxy.queueSize, reserve: proxy.reservedConnections)
        }
        settings.nodeAddress = ownAddress
        (settings.tlsMode, settings.loadBalancers) = (proxy.tlsMode, proxy.loadBalancers)
        let generated: TLSContext.Identity = TLSContext.Identity(certificate: ownCertificates.certificate, key: ownCertificates.key)
        settings.tlsFiles = .init(identity: proxyIdentity ?? serverIdentity ?? generated, clusterAuthorities: ownCertificates.authorities)
        settings.tlsFiles?.nodeIdentity = generated
        return settings
    }

    /// It blocks if `node.address` is a host name.
    var ownAddress: IPHost? { IPSocketAddress.resolve(node.address.text).first?.host }

    private var proxyIdentity: TLSContext.Identity? {
        guard let certificate = proxy.certificateFile, let key = proxy.keyFile else { return nil }
        return TLSContext.Identity(certificate: certificate, key: key)
    }

    func checkProxyCertificate() throws(BastionError) {
        guard let problem = proxyIdentity.flatMap(ProxyAdapter.problem) else { return }
        throw BastionError(
            .invalidConfiguration, "cannot use proxy.tls_cert and proxy.tls_key", detail: problem,
            hint: "give a PEM certificate and its unencrypted key, both readable by the service user")
    }
}
