import AccessRules
import ClusterModel
import Secrecy

/// What the daemon tells the proxy of the node's configuration. Every limit of PX5 and PX7 has its name here.
package struct ProxySettings: Sendable, Codable, Hashable {
    package struct TLSFiles: Sendable, Codable, Hashable {
        /// What clients are shown.
        package var identity: TLSContext.Identity
        /// The CAs that sign the certificates which nodes make for themselves.
        package var clusterAuthorities: String
        /// The node's own certificate, for servers that trust only the proxies.
        package var nodeIdentity: TLSContext.Identity?

        package init(identity: TLSContext.Identity, clusterAuthorities: String) {
            self.identity = identity
            self.clusterAuthorities = clusterAuthorities
        }
    }

    /// Addresses the two ports are opened on; IP literals.
    package var bindHosts: [String]
    /// 0 takes any free port (the same one on every host).
    package var primaryPort: Int
    package var replicaPort: Int
    /// The node this proxy runs on: bytes of its own primary pass only before the deadline (PX9).
    package var localNode: NodeName?
    /// Fixed when the proxy starts.
    package var threads: Int = 1
    package var connectTimeout: Duration = .seconds(5)
    /// How long `drain` lets sessions go on before it cuts them.
    package var drainTimeout: Duration = .seconds(30)
    package var maxSessions: Int = 10_000
    /// The longest a new session is held while the next primary is awaited (PX3).
    package var holdLimit: Duration = .seconds(5)
    /// How long a switchover may wait for open transactions; new sessions are held for that much longer (PX14).
    package var switchoverDrainTimeout: Duration = .zero
    /// For the first packet (PX5), and again for the login on a server; as PostgreSQL's default `authentication_timeout`.
    package var startupTimeout: Duration = .seconds(60)
    /// How many sessions more than the emptiest replica one may have and still get those of a client it knows (PX4).
    package var sessionsTogether: Int = 8
    /// A replica that neither the cluster nor a session has heard for this long is given up.
    package var deadServerAfter: Duration = .seconds(15)
    /// Any server that a session has not heard for this long is given up.
    package var deadServerTimeout: Duration?
    package var tlsMode: ProxyTLSMode = .auto
    package var tlsFiles: TLSFiles?
    /// Clients from these networks must begin with a PROXY header (PX12).
    package var loadBalancers: [IPNetwork] = []
    /// PX15.
    package var movesSessions: Bool = false
    /// Those below are optional for the daemon of an earlier version (decision 0051).
    package var moveOptions: MoveOptions?
    /// PX17; nil: sessions do not wait for a connection slot.
    package var queue: QueueOptions?
    /// What the servers take for the address of a client on loopback.
    package var nodeAddress: IPHost?
    /// PX4: how long sessions on replicas go on without news from a daemon; nil: their data may be of any age.
    package var replicaMaxAge: Duration?

    package init(bindHosts: [String], primaryPort: Int, replicaPort: Int) {
        self.bindHosts = bindHosts
        self.primaryPort = primaryPort
        self.replicaPort = replicaPort
    }

    /// Whether any session can move.
    package var movesSomeSessions: Bool { movesSessions || moveOptions.map { !$0.roles.isEmpty || !$0.databases.isEmpty } == true }

    func moves(user: String, database: String) -> Bool {
        movesSessions || moveOptions.map { $0.roles.contains(user) || $0.databases.contains(database) } == true
    }

    func port(_ type: PortType) -> Int { type == .primary ? primaryPort : replicaPort }
}

package struct MoveOptions: Sendable, Codable, Hashable {
    package var roles: [String] = []
    package var databases: [String] = []
    package var customSettings: [String] = []
    package var ignoresUnloggedTables: Bool = false

    package init() {}
}

package struct QueueOptions: Sendable, Codable, Hashable {
    package var timeout: Duration
    package var size: Int
    /// Connection slots that stay free.
    package var reserve: Int

    package init(timeout: Duration, size: Int, reserve: Int) { (self.timeout, self.size, self.reserve) = (timeout, size, reserve) }
}
