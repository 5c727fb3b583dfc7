import ClusterModel

/// One request of a load balancer, and what it may ask about this node.
struct Probe: Sendable {
    let cluster: PatroniView
    private let target: RequestTarget
    /// `?lag=SIZE`.
    private let maximumLag: UInt64?

    init(cluster: PatroniView, target: RequestTarget) throws(BastionError) {
        self.cluster = cluster
        self.target = target
        guard let text = target.value("lag") else {
            maximumLag = nil
            return
        }
        // In Patroni, as in PostgreSQL, 1MB is 1024 kB.
        let binaryUnit: String? = cluster.isCompatible ? Self.binaryUnits[String(text.suffix(2))] : nil
        guard let limit = SizeValue(binaryUnit.map { String(text.dropLast(2)) + $0 } ?? text) else {
            throw BastionError(.invalidRequest, "query field \"lag\" must be a size such as 10MiB")
        }
        maximumLag = limit.bytes
    }

    private static let binaryUnits: [String: String] = ["kB": "KiB", "MB": "MiB", "GB": "GiB", "TB": "TiB"]

    var isLeader: Bool { cluster.isPrimary || (cluster.isCompatible && cluster.isStandbyLeader) }

    /// A running, undrained replica, with `?replication_state=streaming` one that streams. Patroni's meaning leaves stream and lag
    /// to the query; pgbastion's is that of the replica port.
    var isReplica: Bool {
        guard let node = cluster.own, node.role == .replica, node.standing != "fenced", cluster.isRunning, isWithinLag(maximumLag) else {
            return false
        }
        let isOffered: Bool = !node.drained && node.tags?.unusual?.noloadbalance != true && !cluster.isStandbyLeader
        guard node.readiness?.difference == nil, cluster.isCompatible ? isOffered : node.inRotation else { return false }
        guard let wanted = target.value("replication_state") else { return true }
        return wanted == node.state || wanted == cluster.replicationState(of: node)
    }

    var synchronousRole: PatroniView.SynchronousRole? {
        guard !cluster.isCompatible else { return cluster.own.flatMap(cluster.synchronousRole) }
        return cluster.own?.sync == "sync" ? .named : cluster.own?.sync == "quorum" ? .quorum : nil
    }

    /// X10: lease holder, replica that gets WAL, or a witness with leader contact.
    var isReady: Bool {
        if cluster.isPrimary { return true }
        guard let node = cluster.own else { return false }
        if node.kind == .witness { return cluster.view.raft.leader != nil && cluster.view.staleSeconds == 0 }
        return node.role == .replica && cluster.replicationState(of: node) != nil && isWithinLag(maximumLag)
    }

    /// Patroni wants a stream, and by default the lag that it allows in a failover.
    var isReadyForPatroni: Bool {
        guard cluster.isCompatible, cluster.own?.role == .replica else { return isReady }
        return isLeader || (cluster.own?.streaming == true && isWithinLag(maximumLag ?? cluster.view.settings.maxLagBytes))
    }

    /// `?site=NAME` names this node's site, and every `?tag_NAME=VALUE` one of its tags. A built-in tag also matches its default.
    var matchesTags: Bool {
        if let site = target.value("site"), site != cluster.own?.site { return false }
        guard cluster.isCompatible else { return true }
        let tags: NodeTagValues? = cluster.own?.tags?.unusual
        return target.query.filter { $0.name.hasPrefix("tag_") }.allSatisfy { item in
            let name: String = String(item.name.dropFirst(4))
            return item.value == NodeTag(rawValue: name).map { tags?[$0] ?? $0.usual } ?? tags?.custom?[name]
        }
    }

    /// A replica of no known position is out as well.
    private func isWithinLag(_ limit: UInt64?) -> Bool {
        guard let limit, let node = cluster.own else { return true }
        return (cluster.isCompatible ? cluster.replayLag(of: node) : node.lagBytes).map { $0 <= limit } ?? false
    }
}
