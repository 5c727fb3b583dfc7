import AccessRules
import ClusterModel

/// What clients, people and other programs meet: proxy, vip, api, metrics, log.
extension NodeConfiguration {
    package struct Proxy: Sendable, Hashable {
        package var primaryPort: TCPPort = 5432
        package var replicaPort: TCPPort = 5433
        /// As `Raft.bindAddresses`, for clients.
        package var bindAddresses: [IPHost] = []
        package var drainTimeout = Duration.seconds(30)
        package var connectTimeout = Duration.seconds(5)
        /// About as long as Linux retransmits by default.
        package var deadServerTimeout: Duration = .seconds(900)
        package var replicaMaxLag = SizeValue(bytes: 16 << 20)
        package var replicaMaxAge: Duration = .seconds(10)
        package var switchoverDrainTimeout: Duration = .seconds(3)
        package var movesSessions: Bool = true
        package var movedRoles: [String] = []
        package var movedDatabases: [String] = []
        package var customSettings: [String] = []
        package var movesDespiteUnloggedTables: Bool = false
        package var queueTimeout: Duration = .seconds(10)
        package var queueSize: Int = 1_000
        package var reservedConnections: Int = 2
        package var tlsMode: ProxyTLSMode = .auto
        package var certificateFile: String?
        package var keyFile: String?
        package var certificateNames: [String] = []
        package var loadBalancers: [IPNetwork] = []
        /// nil: as the machine allows.
        package var threads: Int?
        package var maxSessions: Int?
        package var pool = ConnectionPool()
    }

    package struct ConnectionPool: Sendable, Hashable {
        package var isEnabled = false
        package var maxPoolSize = 20
        package var minIdleConnections = 2
        package var idleTimeout = Duration.seconds(300)
        package var maxConnectionLifetime = Duration.seconds(1800)
        package var healthCheckPeriod = Duration.seconds(30)
        package var acquireTimeout = Duration.seconds(5)
    }

    package struct VirtualAddress: Sendable, Hashable {
        /// Address and interface are always given: without them there is no virtual address.
        var network = NetworkAddress(address: .loopback, prefixLength: 32)
        package var interface = ""
        package var renewInterval = Duration.seconds(3)
        package var follows = Follows.leader

        package var address: IPHost { network.address }
        /// Bits of the network; 32 or 128 when the file gives none.
        package var prefixLength: Int { network.prefixLength }
        package enum Follows: String, Sendable, Hashable, CaseIterable { case leader, primary }
    }

    package struct API: Sendable, Hashable {
        package var port: TCPPort = 8080
        package var bindAddresses: [IPHost] = [.loopback]
        /// nil: only the Unix socket and named tokens give access (K11). From `auth_token` or `auth_token_file`.
        package var authToken: Secret?
        package var authTokenFile: String?
        package var shutdownTimeout = Duration.seconds(5)
        var certificates = CertificateFiles()
        package var requiresTLS = false
        package var socket = "/run/pgbastion/api.sock"
        package var protectReads = false
        package var patroniCompatibility: Bool = false

        /// nil: the certificate that the node makes for itself.
        package var tls: TransportSecurity? { certificates.complete }
    }

    package struct Metrics: Sendable, Hashable {
        package var port: TCPPort = 9090
        package var bindAddresses: [IPHost] = [.loopback]
    }

    package struct Log: Sendable, Hashable {
        package var level = LogLevel.info
        package var format = Format.text

        package enum Format: String, Sendable, Hashable, CaseIterable { case text, json }
    }

    package enum LogLevel: String, Sendable, Hashable, CaseIterable { case debug, info, warn, error }
}

extension ConfigurationKey {
    private static let poolTimes: ClosedRange<Duration> = .milliseconds(10) ... .seconds(86400)

    static let proxyKeys: [ConfigurationKey] = [
        Self("proxy.primary_port", \.proxy.primaryPort, .port, "routes to the primary"),
        Self("proxy.replica_port", \.proxy.replicaPort, .port, "routes to a replica, or to the primary if there is none"),
        Self(
            "proxy.bind_address", \.proxy.bindAddresses, .addresses, "listen address of both ports", standard: "derived from node.address",
            example: "0.0.0.0"),
        Self(
            "proxy.drain_timeout", \.proxy.drainTimeout, .duration(.zero ... .seconds(86400)),
            "time for sessions to end when a node is drained"),
        Self("proxy.connect_timeout", \.proxy.connectTimeout, .duration(.milliseconds(10) ... .seconds(600)), "server connection timeout"),
        Self(
            "proxy.dead_server_timeout", \.proxy.deadServerTimeout, .duration(.seconds(15) ... .seconds(900)),
            "a session ends when its server's machine has been unreachable for this long", .reload),
        Self("proxy.replica_max_lag", \.proxy.replicaMaxLag, .size, "a replica further behind leaves the rotation", .cluster),
        Self(
            "proxy.replica_max_age", \.proxy.replicaMaxAge, .duration(.zero ... .seconds(86400)),
            "a replica that may lack older commits loses its sessions; 0s serves data of any age, also from delayed replicas",
            [.cluster, .reload]),
        Self(
            "proxy.switchover_drain_timeout", \.proxy.switchoverDrainTimeout, .duration(.zero ... .seconds(30)),
            "how long a switchover waits for an open transaction", [.cluster, .reload]),
        Self(
            "proxy.move_sessions", \.proxy.movesSessions, .flag,
            "a switchover moves idle sessions to the new primary; applies to sessions that begin afterwards", [.cluster, .reload]),
        Self(
            "proxy.move_roles", \.proxy.movedRoles, .list(of: "a role") { $0.isEmpty ? nil : $0 },
            "sessions of these roles move even if proxy.move_sessions is false", [.cluster, .reload], example: "shop"),
        Self(
            "proxy.move_databases", \.proxy.movedDatabases, .list(of: "a database") { $0.isEmpty ? nil : $0 },
            "sessions of these databases move even if proxy.move_sessions is false", [.cluster, .reload], example: "shop"),
        Self(
            "proxy.custom_settings", \.proxy.customSettings,
            .list(of: "the name of a custom setting, such as app.tenant") { $0.contains(".") && !$0.contains(",") ? $0 : nil },
            "custom settings that move with a session although no SQL names them", [.cluster, .reload], example: "app.tenant"),
        Self(
            "proxy.move_despite_unlogged", \.proxy.movesDespiteUnloggedTables, .flag,
            "sessions move although the switchover empties unlogged tables of their database", [.cluster, .reload]),
        Self(
            "proxy.queue_timeout", \.proxy.queueTimeout, .duration(.zero ... .seconds(600)),
            "how long a new client waits for a connection slot of a full server; 0s turns the queue and the reserve off",
            [.cluster, .reload]),
        Self("proxy.queue_size", \.proxy.queueSize, .integer(0...1_000_000), "how many clients may wait for one server", .reload),
        Self(
            "proxy.reserved_connections", \.proxy.reservedConnections, .integer(0...100),
            "connection slots of each server that the proxy leaves free for rewinds and clones", [.cluster, .reload]),
        Self(
            "proxy.tls_mode", \.proxy.tlsMode, .choice,
            "where a client's TLS ends; auto: at the proxy unless an access rule for its address needs pass-through",
            .reload),
        Self(
            "proxy.tls_cert", \.proxy.certificateFile, .optional(.path), "certificate that clients see; with proxy.tls_key", .reload,
            standard: "your own in postgresql.conf, else that of the node", example: "/etc/pgbastion/proxy.crt"),
        Self(
            "proxy.tls_key", \.proxy.keyFile, .optional(.path), "its key; both are read again on reload", .reload,
            example: "/etc/pgbastion/proxy.key"),
        Self(
            "proxy.tls_names", \.proxy.certificateNames, .list(of: "a host name or an IP address") { HostAddress($0)?.text },
            "further names in the node's certificate, such as the DNS name of the virtual IP", .reload, example: "db.example.com"),
        Self(
            "proxy.load_balancers", \.proxy.loadBalancers, .list(of: "an IP address or a network") { IPNetwork($0) },
            "connections from these must begin with a PROXY protocol header, which names the real client", .reload, example: "10.0.2.0/28"),
        Self(
            "proxy.threads", \.proxy.threads, .optional(.integer(1...256)), "threads of the proxy process",
            standard: "half of the processors, at most 16", example: "4"),
        Self(
            "proxy.max_sessions", \.proxy.maxSessions, .optional(.integer(1...1_000_000)), "further clients are refused", .reload,
            standard: "derived from memory and the open file limit", example: "10000"),
        Self(
            "proxy.pool.enabled", \.proxy.pool.isEnabled, .flag,
            "without effect, like all proxy.pool keys; true gives a warning. For pooling, put PgBouncer in front of the proxy"),
        Self("proxy.pool.max_pool_size", \.proxy.pool.maxPoolSize, .integer(1...10_000), "without effect"),
        Self("proxy.pool.min_idle_conns", \.proxy.pool.minIdleConnections, .integer(0...10_000), "without effect"),
        Self("proxy.pool.idle_timeout", \.proxy.pool.idleTimeout, .duration(poolTimes), "without effect"),
        Self("proxy.pool.max_conn_lifetime", \.proxy.pool.maxConnectionLifetime, .duration(poolTimes), "without effect"),
        Self("proxy.pool.health_check_period", \.proxy.pool.healthCheckPeriod, .duration(poolTimes), "without effect"),
        Self("proxy.pool.acquire_timeout", \.proxy.pool.acquireTimeout, .duration(poolTimes), "without effect"),
    ]

    static let vipKeys: [ConfigurationKey] = [
        Self(
            "vip.address", \.vip, \.network, .network, "the virtual IP; needs vip.interface", .cluster,
            example: "10.0.1.100/24"),
        Self("vip.interface", \.vip, \.interface, .interface, "network interface that gets the address", example: "eth0"),
        Self(
            "vip.renew_interval", \.vip, \.renewInterval, .duration(.milliseconds(100) ... .seconds(600)),
            "announced again at this interval"),
        Self("vip.follows", \.vip, \.follows, .choice, "the virtual IP follows the Raft leader or the primary", .cluster),
    ]

    static let apiKeys: [ConfigurationKey] = [
        Self("api.port", \.api.port, .port, "HTTP API"),
        Self("api.bind_address", \.api.bindAddresses, .addresses, "listen address of the API; beyond loopback, API tokens need TLS"),
        Self(
            "api.auth_token", \.api.authToken, .secret,
            "administrator token of the API; never printed; without one, only the Unix socket and named tokens give access", .reload,
            follows: "api.auth_token_file"),
        Self(
            "api.auth_token_file", \.api.authTokenFile, .optional(.path),
            "file whose first line is the token; not together with api.auth_token", .reload, example: "/etc/pgbastion/api-token"),
        Self("api.shutdown_timeout", \.api.shutdownTimeout, .duration(.zero ... .seconds(600)), "time for requests to end at shutdown"),
        Self(
            "api.tls_cert", \.api.certificates.certificate, .optional(.path), "certificate of the API; with api.tls_key", .reload,
            standard: "that of the node", example: "/etc/pgbastion/api.crt"),
        Self(
            "api.tls_key", \.api.certificates.key, .optional(.path), "its key; both are read again on reload", .reload,
            example: "/etc/pgbastion/api.key"),
        Self(
            "api.tls_ca", \.api.certificates.authority, .optional(.path),
            "CA for client certificates: only clients with a certificate it signed may connect (mTLS), token or not", .reload,
            example: "/etc/pgbastion/clients-ca.crt"),
        Self(
            "api.require_tls", \.api.requiresTLS, .flag, "plain HTTP is refused, also for probes and on loopback", [.reload, .cluster],
            standard: "false; true with api.tls_cert", example: "true", follows: "api.tls_cert"),
        Self(
            "api.socket", \.api.socket, .path, "unix socket for local clients", standard: "api.sock in node.run_dir",
            follows: "node.run_dir"),
        Self("api.protect_reads", \.api.protectReads, .flag, "every read needs an API token, also on loopback; probes stay open", .cluster),
        Self(
            "api.patroni_compatibility", \.api.patroniCompatibility, .flag,
            "probes, /health, /cluster, /patroni, /config and /history answer as Patroni's do", [.reload, .cluster]),
        Self("metrics.port", \.metrics.port, .port, "metrics page, over plain HTTP and TLS alike"),
        Self(
            "metrics.bind_address", \.metrics.bindAddresses, .addresses, "listen address for metrics; needs no token",
            standard: "that of the API", follows: "api.bind_address"),
    ]

    static let logKeys: [ConfigurationKey] = [
        Self("log.level", \.log.level, .logLevel, "minimum level to log", .reload),
        Self("log.format", \.log.format, .choice, "log format", .reload),
    ]
}

/// An address with the size of its network.
struct NetworkAddress: Sendable, Hashable, CustomStringConvertible {
    var address: IPHost
    var prefixLength: Int

    var description: String { "\(address)/\(prefixLength)" }
}

extension ValueKind where Value == NetworkAddress {
    fileprivate static var network: ValueKind {
        ValueKind("an IP address, with or without /PREFIX", .ipAddress) { text, _ in
            let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard let address = IPHost(unzoned: parts[0]) else { return nil }
            let bits = address.isIPv6 ? 128 : 32
            guard parts.count == 2 else { return NetworkAddress(address: address, prefixLength: bits) }
            guard let prefix = Int(parts[1]), (1...bits).contains(prefix) else { return nil }
            return NetworkAddress(address: address, prefixLength: prefix)
        }
    }
}

extension ValueKind where Value == String {
    /// Limit: the kernel's IFNAMSIZ, 16 bytes with the final zero.
    fileprivate static var interface: ValueKind {
        ValueKind("the name of a network interface", .pattern("^[!-.0-~]{1,15}$")) { text, _ in
            let isName =
                (1...15).contains(text.utf8.count)
                && text.utf8.allSatisfy { (0x21...0x7E).contains($0) && $0 != UInt8(ascii: "/") }
            return isName ? text : nil
        }
    }
}
