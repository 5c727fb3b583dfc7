/// `proxy.tls_mode` (PX13).
package enum ProxyTLSMode: String, Sendable, Hashable, Codable, CaseIterable { case auto, terminate, passthrough }

/// How far a proxy's sessions have come in a switchover (PX14).
package struct SwitchoverStage: Sendable, Hashable, Codable {
    /// The operation's.
    package var id: String
    /// False: the sessions that can move are prepared. True: no transaction is open any more.
    package var isDrained: Bool

    package init(id: String, isDrained: Bool) {
        self.id = id
        self.isDrained = isDrained
    }
}

/// What a node's proxy tells the Raft leader. A node that sends none is not waited for.
package struct ProxyReport: Sendable, Hashable, Codable {
    /// The last stage that all its sessions have reached.
    package var stage: SwitchoverStage?
    /// Its sessions need the first stage.
    package var movesSessions: Bool

    package init(stage: SwitchoverStage?, movesSessions: Bool) {
        self.stage = stage
        self.movesSessions = movesSessions
    }
}

/// One session through a proxy. What is nil is hidden by TLS that passes through.
package struct ProxiedClient: Sendable, Hashable, Codable {
    package var backend: NodeName
    /// `primary` or `replica`.
    package var portType: String
    package var pid: Int?
    /// `client_port` in `pg_stat_activity`.
    package var proxyPort: Int?
    package var clientAddress: String
    package var clientPort: Int
    package var user: String?
    package var database: String?
    package var tls: Bool

    package init(
        backend: NodeName, portType: String, pid: Int?, proxyPort: Int?, clientAddress: String, clientPort: Int, user: String?,
        database: String?, tls: Bool
    ) {
        (self.backend, self.portType, self.pid, self.proxyPort) = (backend, portType, pid, proxyPort)
        (self.clientAddress, self.clientPort, self.user, self.database, self.tls) = (clientAddress, clientPort, user, database, tls)
    }
}
