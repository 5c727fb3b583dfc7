import ClusterModel
import Operations

/// `GET /cluster` (E08, X13).
struct ClusterShape: Codable, Sendable {
    struct Routing: Codable, Sendable {
        @Nullable var primary: String?
        @Nullable var primaryReason: String?
        var replicas: [String]
        var splitBrain: Bool
    }
    struct Backend: Codable, Sendable {
        var name: NodeName
        var address: String
        var role: NodeRole
        var inRotation: Bool
        @Nullable var reason: String?
        @Nullable var lagBytes: UInt64?
        @Nullable var lagBytesReason: String?
    }
    /// As Patroni's clients read it.
    struct Member: Codable, Sendable {
        var name: NodeName
        /// `leader` or `replica`; with Patroni's compatibility also `standby_leader`, `sync_standby` or `quorum_standby`.
        var role: String
        var state: String
        var host: String
        var port: Int
        /// Where the node's own API answers, as the node says; null while it was not heard.
        @Nullable var apiURL: String?
        @Nullable var timeline: TimelineID?
        /// Bytes; with Patroni's compatibility `unknown` instead of null for a replica.
        @Nullable var lag: UntypedValue?
        /// What is not as usual; absent when everything is.
        var tags: [String: UntypedValue]?
        var site: String?
        var pendingRestart: Bool?
        var scheduledRestart: ScheduledRestart?

        init(_ node: NodeView, in cluster: PatroniView) {
            let primary: PrimaryView? = cluster.view.primary
            name = node.name
            role = node.name == primary?.name ? "leader" : "replica"
            state = node.state
            host = node.host
            port = node.postgresPort
            apiURL = node.apiURL.map { "\($0)/patroni" }
            timeline = node.timeline
            lag = node.name == primary?.name ? nil : node.lagBytes.map { UntypedValue(value: .integer($0)) }
            tags = cluster.tags(of: node)
            site = node.site
            pendingRestart = node.pendingRestart ? true : nil
            scheduledRestart = cluster.scheduledRestart(of: node)
            guard cluster.isCompatible else { return }
            role = cluster.memberRole(of: node)
            state = cluster.replicationState(of: node) ?? cluster.serverState(of: node)
            if role == "leader" || role == "standby_leader" {
                // Clients compare the replicas' timelines with this one, also while its server is down.
                timeline = node.timeline ?? primary?.timeline ?? cluster.view.nodes.compactMap(\.timeline).max()
                lag = nil
            } else {
                lag = UntypedValue(value: cluster.replayLag(of: node).map { .integer($0) } ?? .string("unknown"))
            }
        }
    }
    var routingTable: Routing
    var backends: [Backend]
    var members: [Member]
    var scope: String
    /// Both are absent unless they apply: Patroni's clients test for the key.
    var pause: Bool?
    var scheduledSwitchover: ScheduledSwitchover?
    var capturedAt: String
    var stale: Bool
    var staleSeconds: Double

    init(_ cluster: PatroniView) {
        let view: ClusterView = cluster.view
        let data = view.nodes.filter { $0.kind == .data }
        let primary = view.routedPrimary
        routingTable = Routing(
            primary: primary.flatMap { view.node(named: $0)?.backendAddress },
            primaryReason: primary == nil ? view.primaryReason : nil,
            replicas: data.filter { $0.inRotation && $0.name != primary && $0.role == .replica }.map(\.backendAddress),
            splitBrain: view.splitBrain)
        backends = data.map { node in
            Backend(
                name: node.name, address: node.backendAddress, role: node.role,
                inRotation: node.name == primary || (node.role != .primary && node.inRotation),
                reason: node.rotationReason, lagBytes: node.lagBytes,
                lagBytesReason: node.lagBytes == nil
                    ? (node.role == .primary ? "this is the primary" : "no position of this node is known") : nil)
        }
        // Patroni lists no member whose agent is gone, and monitoring counts on that.
        members = data.filter { !cluster.isCompatible || !["unreachable", "unknown"].contains($0.state) }.map { Member($0, in: cluster) }
        pause = view.paused == nil ? nil : true
        scheduledSwitchover = cluster.scheduledSwitchover
        scope = view.clusterName
        capturedAt = view.capturedAt
        stale = view.staleSeconds > 0
        staleSeconds = view.staleSeconds
    }
}
