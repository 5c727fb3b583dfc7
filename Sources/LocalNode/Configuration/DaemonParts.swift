import ClusterModel
import ConfigFiles
import FailoverCore
import Glibc
import Guard
import HTTPAPI
import NodeCore
import Operations
import PostgresControl
import RaftCore
import RaftIO

/// From the configuration's words to each adapter's own settings.
extension NodeConfiguration {
    /// A node whose address is a loopback address keeps everything on this machine; others listen on all addresses, of both kinds
    /// where the kernel has both.
    var listenHosts: [String] { ListenHosts.of(node.address.text) }
    private var isLoopback: Bool { ListenHosts.isLoopback(node.address.text) }
    var raftHosts: [String] { raft.bindAddresses.isEmpty ? listenHosts : raft.bindAddresses.map(\.description) }
    package var proxyHosts: [String] { proxy.bindAddresses.isEmpty ? listenHosts : proxy.bindAddresses.map(\.description) }

    package var transportSettings: TransportSettings {
        var settings = TransportSettings(bindHosts: raftHosts, port: raft.bindPort.number, tls: memberCertificates)
        settings.keys = memberKeys
        // Longer waits than the transport's own would only delay the next attempt.
        settings.connectTimeout = min(settings.connectTimeout, raft.transportTimeout)
        settings.handshakeTimeout = min(settings.handshakeTimeout, raft.transportTimeout)
        return settings
    }

    package var memberCertificates: TransportTLS? {
        raft.tls.map { TransportTLS(certificatePath: $0.certificateFile, keyPath: $0.keyFile, caPath: $0.authorityFile) }
    }

    /// What this node proves to the other members; nil: certificates do it. Slow to make.
    package var memberKeys: MemberKeys? { raft.tls == nil ? MemberSecrets.load(for: self).keys(with: self) : nil }

    package func apiSettings(
        token: @escaping @Sendable () -> [UInt8]?, requiresTLS: @escaping @Sendable () -> Bool,
        namedTokens: @escaping @Sendable () async -> [AccessControl.NamedToken]
    ) -> APISettings {
        let protects = api.protectReads
        return APISettings(
            binds: api.bindAddresses.map { APISettings.Bind(host: $0.description, port: api.port.number) },
            metricsBinds: metrics.bindAddresses.map { APISettings.Bind(host: $0.description, port: metrics.port.number) },
            socketPath: api.socket, socketGroup: getgrnam("pgbastion")?.pointee.gr_gid, token: token,
            namedTokens: namedTokens, protectReads: { protects }, tls: apiTLS,
            requiresTLS: requiresTLS, shutdownTimeout: api.shutdownTimeout)
    }

    /// The operator's certificate, else the one that the node makes for itself.
    package var apiTLS: APISettings.TLSFiles {
        guard let tls = api.tls else {
            return APISettings.TLSFiles(certificate: ownCertificates.certificate, key: ownCertificates.key, areOwn: true)
        }
        return APISettings.TLSFiles(certificate: tls.certificateFile, key: tls.keyFile, authority: tls.authorityFile)
    }

    /// X13: where others reach this node's API: the address it is bound to, or the node's when it is bound to all.
    package var apiURL: String {
        let bound = api.bindAddresses.first.map(\.description) ?? node.address.text
        let host = bound == "0.0.0.0" || bound == "::" ? node.address.text : bound
        let scheme: String = api.requiresTLS || !ListenHosts.isLoopback(host) ? "https" : "http"
        return "\(scheme)://\(host.contains(":") ? "[\(host)]" : host):\(api.port.number)"
    }

    /// The certificate that the daemon makes for this node.
    package var ownCertificates: CertificateFiles { .init(stateDirectory: node.stateDirectory) }

    package var guardArguments: GuardArguments {
        var arguments = GuardArguments(
            stateDirectory: node.stateDirectory, runDirectory: node.runDirectory,
            dataDirectory: postgresql?.dataDirectory ?? node.stateDirectory + "/no-data")
        arguments.suspensionTimeout = failover.suspensionTimeout
        if watchdog.mode != .off {
            arguments.watchdog = WatchdogSettings(
                device: watchdog.device, isRequired: watchdog.mode == .required, limitMilliseconds: watchdog.timeLimit.inMilliseconds)
        }
        return arguments
    }

    /// `postgresql.bin_dir`, or the programs that a major upgrade has put in its place.
    package var programDirectory: String? {
        guard let configured = postgresql?.binDirectory, let data = postgresql?.dataDirectory else { return postgresql?.binDirectory }
        return InstalledPrograms(configured: configured, stateDirectory: node.stateDirectory).directory(for: data)
    }

    package func postgresInput(_ postgres: PostgreSQL, dataDirectory: String) -> PostgresSettingsInput {
        let socket = postgres.connection.isSocketDirectory ? postgres.connection.host : node.runDirectory
        var input = PostgresSettingsInput(
            binDirectory: postgres.binDirectory ?? "/usr/lib/postgresql/15/bin", dataDirectory: dataDirectory,
            stateDirectory: node.stateDirectory, socketDirectory: socket, port: postgres.port.number,
            listenAddresses: !postgres.listenAddresses.isEmpty ? postgres.listenAddresses : isLoopback ? [node.address.text] : ["*"],
            logFile: node.stateDirectory + "/postgresql/postgresql.log")
        input.superuser = postgres.superuser
        input.upgradeBinDirectory = postgres.upgradeBinDirectory
        input.database = postgres.connection.database
        input.replicationUser = postgres.replicationUser
        input.clusterName = cluster.name
        input.cloneMaxRate = postgres.cloneMaxRate.map { "\($0.bytes / 1024)k" }
        input.managesHBA = postgres.managesHBA
        input.healthTimeout = postgres.healthTimeout
        input.nodeName = node.name.rawValue
        input.nodeAddress = node.address.text
        input.copyMethods = postgres.clone.methods
        input.restorePlan = postgres.restorePlan
        input.initdbOptions = postgres.initdbOptions
        input.firstParameters = postgres.initialParameters.merging(postgres.localParameters) { _, local in local }
        input.upstreamSSLMode = postgres.upstreamSSLMode?.rawValue
        input.clusterAuthorities = ownCertificates.authorities
        input.certificate = ServerCertificate(certificate: ownCertificates.certificate, key: ownCertificates.key)
        return input
    }

    package var virtualAddressSettings: VirtualAddressSettings? {
        vip.map {
            VirtualAddressSettings(
                address: "\($0.address)/\($0.prefixLength)", interface: $0.interface,
                follows: $0.follows == .leader ? .leader : .primary)
        }
    }

    package var nodeSettings: NodeSettings {
        var settings = NodeSettings()
        settings.raft.heartbeatTicks = max(1, Int(raft.heartbeatInterval.inMilliseconds / 10))
        if let timeout = raft.electionTimeout {
            settings.electionFollowsLease = false
            settings.raft.electionTicks = Int(timeout.inMilliseconds / 10)
            settings.raft.voteRetryTicks = settings.raft.heartbeatTicks
            settings.raft.checkQuorumTicks = max(1, settings.raft.electionTicks * 2 - 20)
        }
        settings.policy = policySettings
        settings.virtualAddress = virtualAddressSettings
        settings.checksInvariants = InvariantLog.checksAreEnabled
        return settings
    }

    package var policySettings: PolicySettings {
        var p = PolicySettings()
        p.confirmationPeriod = failover.confirmationPeriod
        p.maxLagBytes = failover.maxLagThreshold?.bytes ?? 0
        p.unresponsiveAfter = failover.unresponsiveAfter
        p.diskStallTimeout = failover.diskStallTimeout
        p.suspensionTimeout = failover.suspensionTimeout
        if let postgresql { p.healthInterval = postgresql.healthInterval }
        p.primaryStartTimeout = failover.primaryStartTimeout
        p.promoteTimeout = failover.promoteTimeout
        p.degradeAfter = synchronous.degradeAfter
        p.synchronousMode = synchronous.mode.flatMap { SynchronousMode(rawValue: $0.rawValue) }
        p.isSynchronousModeAutomatic = synchronous.mode == .auto
        p.synchronousNodeCount = synchronous.nodeCount
        p.namesStandbys = synchronous.namesStandbys
        p.leaseMilliseconds = failover.primaryLease?.inMilliseconds
        p.pauseLeaseMilliseconds = failover.pauseLease.inMilliseconds
        p.replicaMaxLagBytes = proxy.replicaMaxLag.bytes
        // Positions are read once in each interval, on the primary and then on the replica, and reported after that.
        p.replicaMaxAge = proxy.replicaMaxAge == .zero ? nil : max(proxy.replicaMaxAge, p.healthInterval * 2 + .seconds(3))
        p.switchoverDrainTimeout = proxy.switchoverDrainTimeout
        p.restartHoldMilliseconds = failover.restartHold.inMilliseconds
        p.requiresWatchdog = watchdog.mode == .required
        p.asksBeforePromotion = !hooks.beforePromotion.isEmpty
        p.permanentSlots = postgresql?.permanentSlots ?? []
        p.inheritedStandbys = MigrationRecord.load(for: self)?.standbys ?? AdoptedDurability.standbys(for: self)
        p.initialParameters = foundingParameters
        p.localParameters = postgresql?.localParameters ?? [:]
        p.tags = node.tags
        p.site = node.site
        p.sites = sites
        p.standbyUpstream = standbyCluster.map { StandbyUpstream(host: $0.host.text, port: $0.port.number, slot: $0.slot) }
        switch failover.onPostmasterCrash {
        case .auto: p.onPostmasterCrash = .auto
        case .restart: p.onPostmasterCrash = .restart
        case .promote: p.onPostmasterCrash = .promote
        }
        return p
    }

    package func identity(_ store: StableIdentity, daemon: DaemonIncarnation) -> NodeIdentity {
        var identity = NodeIdentity(
            name: node.name, memberID: store.memberID, daemon: daemon, host: node.address.text,
            raftPort: raft.bindPort.number, postgresPort: postgresql?.port.number ?? 5432, kind: kind,
            clusterName: cluster.name, clusterID: store.clusterID, mayInitialise: raft.bootstrap,
            version: ReportedVersion.value)
        identity.apiURL = apiURL
        return identity
    }
}
