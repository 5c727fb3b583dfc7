/// Where client sessions go now, as one node's proxy must act on it (PX1).
package struct RoutingTable: Sendable, Hashable, Codable {
    /// PX1: the token whose primary is meant. Sessions to the primary made under a lower epoch are cut.
    package var epoch: FencingToken
    package var primary: Backend?
    /// In rotation for the replica port, sorted by name.
    package var replicas: [Backend]
    /// What to do with a new session for the primary port while `primary` is nil.
    package var withoutPrimary: WithoutPrimary
    package var splitBrain: Bool
    /// Backends whose sessions must be cut now, with the reason (fenced, cloned, rewound).
    package var cut: [NodeName: String]
    /// PX3: backends that get no new session, and whose sessions end: idle ones at once, the others within this time (nil: the
    /// proxy's own).
    package var drained: [NodeName: Drain]

    /// These two never change. A proxy of 1.2.0 decodes them, and then applies the access rules too (PX11).
    package var isPlain: Bool = false
    package var enforcesAccess: Bool = true
    /// PX14: a switchover that has not yet given the clients a primary.
    package var switchover: Switchover?
    /// AG27: how long sessions are held while a major upgrade runs; nil otherwise.
    package var upgradeHoldLimit: Duration?
    /// AG27: the id of a major upgrade that waits for open transactions. Its sessions do not move: they end with their server.
    package var drainingUpgrade: String?
    /// PX7: the replicas that do not report although this node hears a Raft leader; nil if there are none.
    package var silentReplicas: [NodeName]?
    /// PX7: the primary's settings, which the proxy applies to its own clients; nil while they are unknown.
    package var clientTimeouts: TCPTimeouts?
    /// SE16: those of `replicas` that are in this node's site; nil if there are none.
    package var localReplicas: [NodeName]?
    /// PX19: set while this node has heard no Raft leader for longer than an election takes.
    package var lacksLeader: Bool?

    /// PX14: the id of the operation that waits for sessions to become idle.
    package var drainingOperation: String? { switchover?.id ?? drainingUpgrade }

    package struct Switchover: Sendable, Hashable, Codable {
        package var id: String
        package var target: Backend
        /// True once only the sessions delay the hold: long transactions now end, and then idle sessions leave the primary.
        package var releasesIdleSessions: Bool?

        package init(id: String, target: Backend, releasesIdleSessions: Bool = false) {
            self.id = id
            self.target = target
            self.releasesIdleSessions = releasesIdleSessions ? true : nil
        }
    }

    package struct Drain: Sendable, Hashable, Codable {
        package var limit: Duration?
        package init(limit: Duration?) { self.limit = limit }
    }

    package enum WithoutPrimary: Sendable, Hashable, Codable {
        /// Refuse at once with 57P03 and this reason.
        case refuse(String)
        /// Inside a switchover: hold the session, at most 5 s (PX3).
        case hold
    }

    package struct Backend: Sendable, Hashable, Codable {
        package var node: NodeName
        package var host: String
        package var port: Int
        package init(node: NodeName, host: String, port: Int) {
            self.node = node
            self.host = host
            self.port = port
        }
    }

    package init(
        epoch: FencingToken = .never, primary: Backend? = nil, replicas: [Backend] = [],
        withoutPrimary: WithoutPrimary = .refuse("no primary is known yet"), splitBrain: Bool = false,
        cut: [NodeName: String] = [:], drained: [NodeName: Drain] = [:]
    ) {
        self.epoch = epoch
        self.primary = primary
        self.replicas = replicas
        self.withoutPrimary = withoutPrimary
        self.splitBrain = splitBrain
        self.cut = cut
        self.drained = drained
    }
}
