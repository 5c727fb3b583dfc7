import ClusterModel
import Glibc

/// What `api.*` and `metrics.*` of the configuration file say.
package struct APISettings: Sendable {
    package struct Bind: Sendable, Hashable {
        package var host: String
        /// 0: any free port.
        package var port: Int
        package init(host: String, port: Int) {
            self.host = host
            self.port = port
        }

        /// Without those that another one covers: a socket on `::` takes the IPv4 port as well, unless the kernel says
        /// otherwise (ipv6(7), IPV6_V6ONLY).
        static func distinct(_ binds: [Bind], takesIPv4: Bool = Bind.takesIPv4) -> [Bind] {
            binds.filter { bind in
                bind.host != "0.0.0.0" || !binds.contains(Bind(host: "::", port: bind.port)) || !takesIPv4
            }
        }

        static let takesIPv4: Bool = {
            let socket = Glibc.socket(AF_INET6, Int32(SOCK_STREAM.rawValue), 0)
            guard socket >= 0 else { return false }
            defer { close(socket) }
            var isOnly: Int32 = 0
            var length = socklen_t(MemoryLayout<Int32>.size)
            return getsockopt(socket, Int32(IPPROTO_IPV6), IPV6_V6ONLY, &isOnly, &length) == 0 && isOnly == 0
        }()
    }

    /// PEM files; read again by `reloadCertificates`.
    package struct TLSFiles: Sendable, Hashable {
        package var certificate: String
        package var key: String
        /// Clients must show a certificate that one of these signed; nil: they need none.
        package var authority: String?
        /// The node made them itself: where they are missing, it serves without them until they come.
        package var areOwn: Bool
        package init(certificate: String, key: String, authority: String? = nil, areOwn: Bool = false) {
            self.certificate = certificate
            self.key = key
            self.authority = authority
            self.areOwn = areOwn
        }
    }

    /// H09
    package struct Limits: Sendable, Hashable {
        package var header: Duration = .seconds(5)
        package var body: Duration = .seconds(10)
        package var idle: Duration = .seconds(60)
        package var bodyBytes = 1 << 20
        /// Of each listener; more wait in the kernel's queue.
        package var connections = 1000
        package init() {}
    }

    package var binds: [Bind]
    package var metricsBinds: [Bind]
    /// The unix socket's path; nil: none.
    package var socketPath: String?
    /// Group of the socket file; nil: that of the process.
    package var socketGroup: UInt32?
    /// `api.auth_token` at this moment; nil or empty: none.
    package var token: @Sendable () -> [UInt8]?
    /// The cluster's named tokens at this moment.
    package var namedTokens: @Sendable () async -> [AccessControl.NamedToken]
    /// `api.protect_reads` at this moment.
    package var protectReads: @Sendable () -> Bool
    /// nil: plain HTTP alone.
    package var tls: TLSFiles?
    /// `api.require_tls` at this moment: plain HTTP is answered with where to find TLS, and with nothing else.
    package var requiresTLS: @Sendable () -> Bool
    package var shutdownTimeout: Duration
    package var limits: Limits

    package init(
        binds: [Bind], metricsBinds: [Bind] = [], socketPath: String? = nil, socketGroup: UInt32? = nil,
        token: @escaping @Sendable () -> [UInt8]? = { nil },
        namedTokens: @escaping @Sendable () async -> [AccessControl.NamedToken] = { [] },
        protectReads: @escaping @Sendable () -> Bool = { false }, tls: TLSFiles? = nil,
        requiresTLS: (@Sendable () -> Bool)? = nil, shutdownTimeout: Duration = .seconds(5), limits: Limits = Limits()
    ) {
        self.binds = binds
        self.metricsBinds = metricsBinds
        self.socketPath = socketPath
        self.socketGroup = socketGroup
        self.token = token
        self.namedTokens = namedTokens
        self.protectReads = protectReads
        self.tls = tls
        // Nobody who gave a certificate expects plain HTTP.
        let isGiven = tls.map { !$0.areOwn } ?? false
        self.requiresTLS = requiresTLS ?? { isGiven }
        self.shutdownTimeout = shutdownTimeout
        self.limits = limits
    }
}
