/// An order or a question to one node, outside the log: carried out by that node's daemon, sent by whichever node a client
/// talks to, over the authenticated peer link.
///
/// What must survive a crash or be agreed on is a `ClusterRequest` instead.
package enum NodeRequest: Sendable, Codable, Hashable {
    /// What this node knows of the cluster now.
    case view
    /// Sessions of the node's proxy.
    case connections
    /// The same one by one.
    case clients
    case sessionTally(SessionTally.Question)
    /// The node's Prometheus page.
    case metrics
    /// Reads the configuration file again.
    case reload
    /// Draws the value of a new API token; asked of the own node only, so the value never travels between nodes.
    case mintToken

    /// What the node found out about itself and its reach.
    case diagnose([DiagnosisTopic])

    /// The newest lines of the daemon's log.
    case logs(LogQuery)

    /// What the node remembers of the last hours.
    case memory(MemoryQuery)

    /// About its log, its state or its PostgreSQL.
    case inspect(Inspection)

    /// The node that has the virtual address announces it again.
    case announceAddress

    /// The primary's node takes a restart hold for its lease (PR6).
    case takeHold(seconds: Double)
    /// The daemon ends itself, after a hold where it has the primary, and its supervisor starts it again.
    case restartDaemon(holdSeconds: Double?)
    /// Which life of the daemon answers.
    case incarnation
    /// The node runs `backup create` with these options, each `NAME` or `NAME=VALUE`, and answers with its JSON output.
    case storeBackup(options: [String])
    /// The same for `backup list`, of its own locations.
    case listBackups(includesAll: Bool)
    /// What pgBackRest's repositories hold. Without `rereads`, older WAL may be listed from memory.
    case listDataBackups(rereads: Bool)

    /// For logs: which kind of request it is.
    package var name: String {
        switch self {
        case .view: "view"
        case .connections: "connections"
        case .clients: "clients"
        case .sessionTally: "session_tally"
        case .metrics: "metrics"
        case .logs: "logs"
        case .memory: "memory"
        case .reload: "reload"
        case .takeHold: "take_hold"
        case .restartDaemon: "restart_daemon"
        case .incarnation: "incarnation"
        case .storeBackup: "store_backup"
        case .listBackups: "list_backups"
        case .listDataBackups: "list_data_backups"
        case .diagnose: "diagnose"
        case .mintToken: "mint_token"
        case .announceAddress: "announce_address"
        case .inspect(let inspection): inspection.name
        }
    }
}

/// The answer to a `NodeRequest` that was carried out.
package enum NodeReply: Sendable, Codable, Hashable {
    /// One sentence for people.
    case done(String)
    case changed(ClusterReply)
    case view(ClusterView)
    case connections([ProxySessions])
    case clients([ProxiedClient])
    case sessionTally(SessionTally)
    case text(String)
    case logs([LogRecord])
    case memory(ClusterMemory)
    case reloaded(ReloadReport)
    case diagnosis(NodeDiagnosis)
    case token(MintedToken)
    case inspected(InspectionReply)
    case dataBackups(DataInventory)

    /// The answer of a kind that was not asked for.
    package static func mismatch(_ request: NodeRequest) -> BastionError {
        BastionError(.internal, "a node sent an unexpected response to \"\(request.name)\"")
    }
}

/// Sessions from one node's proxy to one server.
package struct ProxySessions: Sendable, Codable, Hashable {
    package var backend: NodeName
    /// `primary` or `replica`.
    package var portType: String
    package var active: Int
    package init(backend: NodeName, portType: String, active: Int) {
        self.backend = backend
        self.portType = portType
        self.active = active
    }
}

/// What reading the configuration file again changed.
package struct ReloadReport: Sendable, Codable, Hashable {
    package var applied: [String]
    package var needsRestart: [String]
    package init(applied: [String], needsRestart: [String]) {
        self.applied = applied
        self.needsRestart = needsRestart
    }
}
