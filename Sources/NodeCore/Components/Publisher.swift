import ClusterModel
import FailoverCore

/// What the shell was last told. Each `publish` returns an effect only if its value has changed.
struct Publisher: Sendable {
    private(set) var route: RoutingTable?
    private(set) var observeInterval: Duration?
    private(set) var freshness: ReplicaFreshness = ReplicaFreshness()
    private var peers: [PeerEndpoint]?
    private var authority: ClusterAuthority?
    private var access: AccessUpdate = AccessUpdate()
    private var primaryDependencies: DataDependencies?

    /// - Returns: `routing` with what its reports add to the age of the replicas' data.
    mutating func observe(routing: RoutingView) -> RoutingView {
        freshness.observe(routing)
        var current: RoutingView = routing
        current.freshness = freshness
        return current
    }

    mutating func publish(route table: RoutingTable) -> NodeEffect? {
        guard table != route else { return nil }
        route = table
        return .route(table)
    }

    mutating func publish(members: [NodeRecord], localMember: MemberID, isRestoring: Bool) -> NodeEffect? {
        let endpoints: [PeerEndpoint] = members.filter { $0.memberID != localMember }.map(PeerEndpoint.init)
        // A node without a cluster knows nothing, which must not replace what its machine remembers.
        guard endpoints != peers, !members.isEmpty else { return nil }
        // D68: access rules of a server that was only just restored follow the membership when there is somebody to let in.
        if endpoints.isEmpty, isRestoring, peers == nil { return nil }
        peers = endpoints
        return .peers(endpoints)
    }

    /// RA23: the shell issues this node's certificate with it.
    mutating func publish(authority current: ClusterAuthority?) -> NodeEffect? {
        guard let current, current != authority else { return nil }
        authority = current
        return .authority(current)
    }

    mutating func publish(access update: AccessUpdate) -> NodeEffect? {
        guard update != access else { return nil }
        access = update
        return .access(update)
    }

    mutating func publish(primaryDependencies current: DataDependencies?) -> NodeEffect? {
        guard let current, current != primaryDependencies else { return nil }
        primaryDependencies = current
        return .primaryDependencies(current)
    }

    mutating func publish(observeInterval interval: Duration) -> NodeEffect? {
        guard interval != observeInterval else { return nil }
        observeInterval = interval
        return .observeEvery(interval)
    }

    /// Publishes the peers again even if unchanged, because the shell reloads its admission rules with them.
    mutating func invalidatePeers() { peers = nil }
}
