import Backups
import CLinux
import ClusterModel
import ConfigFiles
import Dispatch
import FailoverCore
import Glibc
import Guard
import HTTPAPI
import Host
import LocalNode
import Logging
import NIOCore
import NIOPosix
import NodeCore
import PostgresControl
import ProxyServer
import RaftCore
import RaftIO
import Synchronization
import Telemetry
import VirtualIP

/// One node's daemon: the core, and every adapter wired to it.
package final class Daemon: Sendable {
    package let configuration: NodeConfiguration
    let configurationPath: String
    let logs: LogControl
    let logger: Logger
    let store: RaftLogStore
    let storage: StorageQueue
    let driver: NodeDriver
    let transport: PeerTransport
    let proxy: ProxyAdapter
    let postgres: PostgresLink?
    let guardLink: GuardLink?
    let address: AddressKeeper?
    let api: HTTPAPIServer
    let gateway: DaemonGateway
    let metrics: NodeMetrics
    let health: HealthHistory
    let live: LiveSettings
    let effects: EffectRouter
    let certificates: NodeCertificates
    let hooks: HookDesk
    let access: AccessDirectory
    let start: NodeStart
    let memberWatch: MemberWatch
    let signals: DaemonSignals

    /// Opens everything and starts nothing.
    ///
    /// - Parameter program: This binary's path; the guard is started from it.
    package init(
        configuration: NodeConfiguration, path: String, program: String, start: NodeStart, signals: DaemonSignals, logs: LogControl
    ) throws(BastionError) {
        self.configuration = configuration
        configurationPath = path
        self.logs = logs
        self.start = start
        self.signals = signals
        logger = logs.logger("pgbastion")
        metrics = NodeMetrics(cluster: configuration.cluster.name, certificates: configuration.certificateFiles)
        live = LiveSettings(configuration)
        for directory in [configuration.node.stateDirectory, configuration.node.runDirectory] {
            try DurableFiles.makeDirectories(directory)
        }
        health = HealthHistory(path: configuration.node.stateDirectory + "/health-history.json")
        store = try RaftLogStore.open(
            directory: configuration.raft.dataDirectory, snapshotRetain: configuration.raft.snapshotRetain)
        try GenerationFile(path: configuration.node.generationFile).check(store)
        if start.bootstraps { try Daemon.bootstrap(store) }
        // A new cluster does not inherit the secrets of one that this machine belonged to.
        if start.bootstraps { try MemberSecrets.founding(configuration).save(for: configuration) }
        let files = MembershipFiles(configuration: configuration)
        try files.clearAction()
        let identity = store.identity
        let pledges = PledgeFile(stateDirectory: configuration.node.stateDirectory)
        let daemon = DaemonIncarnation(rawValue: .random(in: 1 ... .max))
        let effects = EffectRouter(logs: logs, metrics: metrics, pledges: pledges, cluster: identity.clusterID)
        self.effects = effects
        let reverts = RevertDetector(path: files.progressPath, identity: identity, log: { effects.log($0) })
        var nodeIdentity = configuration.identity(identity, daemon: daemon)
        nodeIdentity.mayInitialise = start.bootstraps || (configuration.raft.bootstrap && identity.clusterID != nil)
        let node: BastionNode
        do {
            node = try BastionNode(
                identity: nodeIdentity, durable: try store.load(),
                settings: configuration.nodeSettings, pledgedBallot: try pledges.load(identity.clusterID),
                seed: .random(in: 1 ... .max), now: SystemClock.now(), progress: reverts.progress)
        } catch let error as BastionError {
            throw error
        } catch {
            throw BastionError(.corrupt, "the snapshot of the cluster state cannot be read", detail: "\(error)")
        }
        reverts.noteAppended(through: node.raft.lastIndex.rawValue)
        certificates = NodeCertificates(
            files: configuration.ownCertificates, clusterName: configuration.cluster.name, nodeName: configuration.node.name.rawValue,
            names: { [live] in live.configuration.certificateNames }, onEvent: { effects.log($0) })
        // Before anybody reads them.
        _ = certificates.check(leads: false)
        // The core runs where its messages come and go, and the API has loops of its own.
        let members = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let clients = MultiThreadedEventLoopGroup(numberOfThreads: 2)
        driver = NodeDriver(node: node, loop: members.next(), outside: effects, wallClock: wallClockMilliseconds)
        let submit: @Sendable (NodeInput) -> Void = { [driver] in driver.submit($0) }
        storage = StorageQueue(
            store: store, onPersisted: { submit(.persisted(through: $0)) },
            onProblem: { effects.log(NodeEvent(.error, "storage.problem", $0.message, ["detail": $0.detail ?? ""])) },
            onSnapshot: { [metrics] in metrics.noteSnapshot(seconds: $0.inSeconds) }, onFatal: { effects.fatal($0) })
        let peers = PeerDirectory(configuration: configuration, store: identity, daemon: daemon, reverts: reverts)
        memberWatch = MemberWatch(
            configuration: { [live] in live.configuration }, start: start, driver: driver, peers: peers, log: { effects.log($0) })
        transport = PeerTransport(
            settings: configuration.transportSettings, eventLoopGroup: members,
            handlers: PeerHandlers(peers: peers, storage: storage, driver: driver, effects: effects).handlers)
        let desk = NodeDesk()
        gateway = DaemonGateway(
            driver: driver, transport: transport, health: health, me: configuration.node.name, desk: desk, memberWatch: memberWatch)
        hooks = HookDesk(configuration, log: { effects.log($0) }, answer: { submit(.hookAnswered($0, refusal: $1)) })
        (postgres, guardLink) = Daemon.makePostgres(
            configuration, program: program, submit: submit, effects: effects, metrics: metrics, health: health,
            secrets: SecretsClient(driver: driver, transport: transport, member: identity.memberID),
            cluster: identity.clusterID, postInit: hooks.postInit)
        effects.connect(hooks)
        access = AccessDirectory(live: live, gateway: gateway, postgres: postgres, log: { effects.log($0) })
        effects.connect(access)
        address = VirtualAddressLink.make(configuration, submit: submit, metrics: metrics)
        proxy = ProxyAdapter(live: live, program: program, access: access, metrics: metrics, submit: submit, log: { effects.log($0) })
        let archives = ArchiveDesk(
            driver: driver, gateway: gateway, configurationPath: path, dataDirectory: configuration.postgresql?.dataDirectory,
            folder: configuration.node.stateDirectory)
        effects.connect(archives)
        api = try HTTPAPIServer(
            settings: configuration.apiSettings(
                token: { [live] in live.token }, requiresTLS: { [live] in live.configuration.api.requiresTLS },
                namedTokens: { [driver] in
                    await driver.look { node in
                        node.state.sortedTokens.map { .init(name: $0.name, role: $0.role, digest: $0.digest) }
                    }
                }),
            node: Daemon.apiNode(gateway, metrics, proxy, live, path, driver, logs, archives), logger: logger, eventLoopGroup: clients)
        live.onReload { [api, transport] configuration throws(BastionError) in
            try configuration.checkProxyCertificate()
            // The node's own are shown as soon as they change.
            if configuration.api.tls != nil { try api.reloadCertificates(configuration.apiTLS) }
            try transport.protect(with: configuration.memberKeys, files: configuration.memberCertificates)
        }
        live.onApplied { [hooks] in hooks.reload($0) }
        ParameterCheck.logLocalProblems(configuration: configuration, log: { effects.log($0) })
        live.onApplied { ParameterCheck.logLocalProblems(configuration: $0, log: { effects.log($0) }) }
        live.onApplied { [certificates, proxy] _ in
            // proxy.tls_names may have changed.
            _ = certificates.check(leads: false)
            proxy.configure()
        }
        live.onApplied { [postgres] in
            guard let settings = $0.postgresql else { return }
            postgres?.setHealth(interval: settings.healthInterval, timeout: settings.healthTimeout)
            postgres?.server.setCopying(settings.clone.methods, restore: settings.restorePlan)
            postgres?.server.setUpgradePrograms(directory: settings.upgradeBinDirectory)
        }
        desk.connect(
            NodeDesk.Services(
                view: { [gateway] in await gateway.view() },
                connections: { [proxy] in await proxy.sessions() },
                clients: { [proxy] in await proxy.supervisor.activity(includesClients: true).clients },
                sessionTally: { [proxy] in await proxy.supervisor.tally($0) },
                metrics: { [gateway, metrics, proxy] in metrics.render(await gateway.view(), await proxy.supervisor.activity()) },
                logs: { [logs] in logs.ring?.records($0) ?? [] },
                memory: { [driver] query in
                    await driver.look { $0.memory(query, now: SystemClock.now(), wallTime: wallClockMilliseconds()) }
                },
                reload: { [live, driver] () async throws(BastionError) in try live.reload(path, driver, logs) },
                takeHold: { [gateway] (seconds, metadata) async throws(BastionError) in
                    try await gateway.local(.takeHold(seconds: seconds), metadata)
                },
                restart: { [signals] in signals.restart(holdSeconds: $0) }, incarnation: daemon.description,
                announceAddress: { [address, gateway] () async throws(BastionError) in
                    try VirtualAddressLink.announceAgain(address, await gateway.view())
                },
                diagnose: { [live, driver, transport, postgres, guardLink] topics in
                    await NodeInspection(
                        path: path, live: live, driver: driver, transport: transport, postgres: postgres, guardLink: guardLink
                    ).diagnosis(topics)
                },
                storeBackup: { (options) async throws(BastionError) in
                    try await AllNodesBackup.storeOnThisNode(options: options, configurationPath: path)
                },
                listBackups: { (includesAll) async throws(BastionError) in
                    try await BackupListing.onThisNode(includesAll: includesAll, configurationPath: path)
                },
                listDataBackups: { [postgres] (rereads) async throws(BastionError) in
                    guard let postgres else { throw BastionError(.preconditionFailed, "this node has no PostgreSQL") }
                    return try await postgres.server.dataBackups(rereads: rereads)
                },
                inspect: { [driver, postgres, access] (inspection, metadata) async throws(BastionError) in
                    try await NodeInspector(driver: driver, postgres: postgres, access: access).answer(inspection, metadata)
                }))
        effects.connect(
            storage: storage, transport: transport, proxy: proxy.supervisor, postgres: postgres, guardLink: guardLink,
            address: address, driver: driver, peers: peers, signals: signals, certificates: certificates)
        peers.connect(transport: transport, gateway: gateway, postgres: postgres?.server, secrets: access.secrets)
    }

    /// K06: a one-voter cluster, only in a directory without state.
    private static func bootstrap(_ store: RaftLogStore) throws(BastionError) {
        guard store.identity.clusterID == nil else { return }
        let state = try store.load()
        guard state.entries.isEmpty, state.snapshot == nil else { return }
        try store.adopt(clusterID: ClusterID(rawValue: .random(in: 1 ... .max)), epoch: 1)
        try store.persist([BastionNode.bootstrapBatch(member: store.identity.memberID)])
    }

    private static func makePostgres(
        _ configuration: NodeConfiguration, program: String, submit: @escaping @Sendable (NodeInput) -> Void,
        effects: EffectRouter, metrics: NodeMetrics, health: HealthHistory, secrets: SecretsClient, cluster: ClusterID?,
        postInit: PostInitHook?
    ) -> (PostgresLink?, GuardLink?) {
        guard let settings = configuration.postgresql, let directory = settings.dataDirectory else { return (nil, nil) }
        var input: PostgresSettingsInput = configuration.postgresInput(settings, dataDirectory: directory)
        input.postInit = postInit
        input.proxyPort = configuration.proxy.primaryPort.number
        let server = PostgresServer(input)
        let subscriptions: SubscriptionKeeper = SubscriptionKeeper(input: input) { effects.log($0.logged) }
        var guardArguments = configuration.guardArguments
        guardArguments.clusterID = cluster
        let link = PostgresLink(
            server: server, submit: submit,
            onCheck: { check in
                subscriptions.startIfDue(facts: check.facts)
                guard health.note(check, milliseconds: wallClockMilliseconds()) else { return }
                metrics.note(check)
                guard let cause = check.facts.outage else { return }
                effects.log(NodeEvent(.warning, "postgres.check_failed", "health check failed", ["cause": cause]))
            }, onRewind: { metrics.note($0) }, fetchSecrets: { await secrets.fetch(fromPrimaryOnly: $0) })
        link.setHealth(interval: settings.healthInterval, timeout: settings.healthTimeout)
        let guardLink = GuardLink(
            program: program, arguments: guardArguments, server: server, submit: submit,
            onEvent: { effects.log($0) }, onChange: { link.poke() })
        return (link, guardLink)
    }

    private static func apiNode(
        _ gateway: DaemonGateway, _ metrics: NodeMetrics, _ proxy: ProxyAdapter, _ live: LiveSettings, _ path: String,
        _ driver: NodeDriver, _ logs: LogControl, _ archives: ArchiveDesk
    ) -> APINode {
        var node = APINode(
            gateway: gateway,
            metricsText: { metrics.render(await gateway.view(), await proxy.supervisor.activity()) },
            reload: { () async throws(BastionError) in try live.reload(path, driver, logs) },
            connections: {
                await proxy.sessions().map { APINode.Connection(backend: $0.backend.rawValue, portType: $0.portType, active: $0.active) }
            },
            isLive: { driver.millisecondsSinceStep < 2000 },
            recordRequest: { metrics.note(method: $0, path: $1, status: $2, seconds: $3) })
        node.patroniCompatibility = { live.configuration.api.patroniCompatibility }
        node.archive = { (request, metadata) async throws(BastionError) in try await archives.build(request, metadata) }
        return node
    }
}
