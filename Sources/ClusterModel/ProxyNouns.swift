/// `proxy.tls_mode` (PX13).
package enum ProxyTLSMode: String, Sendable, Hashable, Codable, CaseIterable { case auto, terminate, passthrough }

/// How far a proxy's sessions have come in a switchover (PX14).
package struct SwitchoverStage: Sendable, Hashable, Codable {
    /// What happens while the clients still work.
    package struct Preparation: Sendable, Hashable, Codable {
        /// Those that have a connection to the target.
        package var sessions: Int = 0
        /// When the work last advanced, since the switchover began.
        package var progressSeconds: Int = 0
        /// The sessions that can move have been read.
        package var isPrepared: Bool = false
        /// The last step before the hold is done, or would have nothing to do: long transactions end, and idle sessions leave the primary.
        package var isReleased: Bool = false

        package init() {}
    }

    /// The operation's.
    package var id: String
    /// No transaction is open any more.
    package var isDrained: Bool
    /// nil once it is drained, and from a proxy of version 1.2.0, which reports only when its sessions are prepared.
    package var preparation: Preparation?

    package init(id: String, isDrained: Bool, preparation: Preparation? = nil) {
        self.id = id
        self.isDrained = isDrained
        self.preparation = preparation
    }

    /// The stage of a proxy that has these parts; nil unless all are in the same switchover, and all or none are drained.
    package init?(merging parts: [SwitchoverStage]) {
        guard let first = parts.first, parts.allSatisfy({ $0.id == first.id && $0.isDrained == first.isDrained }) else { return nil }
        self.init(id: first.id, isDrained: first.isDrained)
        for part in parts.compactMap(\.preparation) {
            var merged: Preparation = part
            if let other = preparation {
                merged.sessions += other.sessions
                merged.progressSeconds = max(part.progressSeconds, other.progressSeconds)
                (merged.isPrepared, merged.isReleased) = (part.isPrepared && other.isPrepared, part.isReleased && other.isReleased)
            }
            preparation = merged
        }
    }
}

/// What a node's proxy tells the Raft leader. A node that sends none is not waited for.
package struct ProxyReport: Sendable, Hashable, Codable {
    /// The last stage that all its sessions have reached.
    package var stage: SwitchoverStage?
    /// The last that it has told, which may be on the way to the first stage. A leader of version 1.2.0 would take that for reached.
    package var progress: SwitchoverStage?
    /// Its sessions need the first stage.
    package var movesSessions: Bool

    package init(stage: SwitchoverStage?, movesSessions: Bool) {
        self.stage = stage
        self.movesSessions = movesSessions
    }

    package mutating func note(_ told: SwitchoverStage) {
        progress = told
        if told.preparation?.isPrepared != false { stage = told }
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
