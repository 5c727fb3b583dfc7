import ClusterModel
import Operations

/// `GET /patroni`, and the body of the probes (X09, X11): the running server as Patroni describes one.
struct PatroniShape: Codable, Sendable {
    struct Position: Codable, Sendable {
        /// The primary's.
        var location: UInt64?
        /// A replica's.
        var receivedLocation: UInt64?
        var replayedLocation: UInt64?
        var paused: Bool?
    }
    struct Software: Codable, Sendable {
        var version: String
        var scope: String
        var name: NodeName
    }
    enum Role: String, Codable, Sendable, CaseIterable {
        case primary, replica, witness, unknown
        case standbyLeader = "standby_leader"
    }
    struct Product: Codable, Sendable { var version: String }
    struct Sender: Codable, Sendable {
        var applicationName: String
        @Nullable var clientAddr: String?
        var state: String
        var syncState: String
    }
    var state: String
    var role: Role
    @Nullable var postmasterStartTime: String?
    @Nullable var serverVersion: Int?
    @Nullable var timeline: TimelineID?
    var xlog: Position
    var replication: [Sender]
    @Nullable var databaseSystemIdentifier: String?
    /// No node holds the primary's lease.
    var clusterUnlocked: Bool
    var pause: Bool
    var patroni: Software
    var pgbastion: Product
    /// What is not as usual; absent when everything is.
    var tags: [String: UntypedValue]?
    /// `node.site`; absent without one.
    var site: String?
    /// Like the next four, absent unless it applies: Patroni's clients test for the key.
    var replicationState: String?
    var syncStandby: Bool?
    var quorumStandby: Bool?
    var pendingRestart: Bool?
    var scheduledRestart: ScheduledRestart?

    init(_ cluster: PatroniView) {
        let (view, own) = (cluster.view, cluster.own)
        let isPrimary = own?.role == .primary
        state = own.map { ["streaming", "catching_up"].contains($0.state) ? "running" : $0.state } ?? "unknown"
        role = own.flatMap { Role(rawValue: $0.role.rawValue) } ?? .unknown
        postmasterStartTime = own?.postmasterStartedAt
        serverVersion = own?.postgresVersion
        timeline = own?.timeline
        xlog =
            isPrimary
            ? Position(location: own?.lsn?.rawValue)
            : Position(
                receivedLocation: own?.receivedLSN?.rawValue, replayedLocation: (own?.replayedLSN ?? own?.lsn)?.rawValue,
                paused: own?.isReplayPaused)
        replication =
            isPrimary
            ? view.nodes.compactMap(\.replication).map {
                Sender(
                    applicationName: $0.applicationName, clientAddr: $0.clientAddress, state: $0.state,
                    syncState: $0.syncState)
            } : []
        databaseSystemIdentifier = (own?.systemIdentifier ?? view.systemIdentifier).map { "\($0)" }
        clusterUnlocked = view.primary?.phase != "serving"
        pause = view.paused != nil
        tags = own.flatMap(cluster.tags)
        site = own?.site
        patroni = Software(version: view.version, scope: view.clusterName, name: view.node)
        pgbastion = Product(version: view.version)
        replicationState = own.flatMap(cluster.replicationState)
        let synchronous: PatroniView.SynchronousRole? = role == .replica ? own.flatMap(cluster.synchronousRole) : nil
        syncStandby = synchronous == .named ? true : nil
        quorumStandby = synchronous == .quorum ? true : nil
        pendingRestart = own?.pendingRestart == true ? true : nil
        scheduledRestart = own.flatMap(cluster.scheduledRestart)
        guard cluster.isCompatible else { return }
        let (major, minor, patch) = PatroniView.apiVersion
        patroni.version = "\(major).\(minor).\(patch)"
        if let own, own.kind == .data {
            state = cluster.serverState(of: own)
            role = isPrimary ? .primary : cluster.isStandbyLeader ? .standbyLeader : .replica
        }
        if view.standby?.source != nil { clusterUnlocked = false }
    }
}
