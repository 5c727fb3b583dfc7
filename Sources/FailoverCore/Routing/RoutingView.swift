import ClusterModel

/// PX1 to PX4: where sessions go, from the applied state and the leader's last report.
package struct RoutingView: Sendable {
    package var state: ClusterState
    package var reports: [NodeName: TimedReport]
    package var me: NodeName
    /// This node's guard holds the lease now.
    package var holdsLease: Bool
    /// No leader was heard for `leases.wait` (PX2).
    package var isCutOff: Bool
    package var splitBrain: Bool
    package var settings: PolicySettings
    package var now: ClockStamp
    /// nil: the age of the replicas' data is not judged.
    package var freshness: ReplicaFreshness?

    package init(
        state: ClusterState, reports: [NodeName: TimedReport], me: NodeName, holdsLease: Bool, isCutOff: Bool,
        splitBrain: Bool, settings: PolicySettings, now: ClockStamp, freshness: ReplicaFreshness? = nil
    ) {
        self.state = state
        self.reports = reports
        self.me = me
        self.holdsLease = holdsLease
        self.isCutOff = isCutOff
        self.splitBrain = splitBrain
        self.settings = settings
        self.now = now
        self.freshness = freshness
    }

    package var table: RoutingTable {
        var table = RoutingTable()
        table.splitBrain = splitBrain
        table.switchover = switchover
        table.upgradeHoldLimit = holdingUpgrade.map { .milliseconds($0.maxPauseMilliseconds) }
        if let upgrade = holdingUpgrade, upgrade.phase == .hold || upgrade.phase == .stop { table.drainingUpgrade = upgrade.id }
        table.replicas = replicas.map(backend)
        if let site = settings.site {
            let local = table.replicas.map(\.node).filter { state.nodes[$0]?.site == site }
            table.localReplicas = local.isEmpty ? nil : local
        }
        for node in state.dataNodes where freshness?.endsSessions(on: node.name, settings: settings, now: now) == true {
            table.cut[node.name] = reports[node.name]?.report.facts?.readiness?.difference ?? staleness
        }
        table.silentReplicas = silentReplicas
        table.clientTimeouts = clientTimeouts
        for node in state.dataNodes where node.drained && node.name != state.primary?.node {
            table.drained[node.name] = RoutingTable.Drain(limit: node.drainMilliseconds.map { .milliseconds($0) })
        }
        if state.isStandby, let upstream = state.standby?.upstream {
            table.withoutPrimary = .refuse("this is a standby cluster and accepts no writes; send them to \(upstream.address)")
            // Without an epoch, a proxy that knew the last primary would hold sessions for its successor.
            if state.isDemoted { table.epoch = state.lastToken }
        }
        guard let primary = state.primary else {
            if state.barrier != nil { table.withoutPrimary = .refuse("the cluster was restored, and no primary serves yet") }
            return table
        }
        table.epoch = primary.phase == .serving ? primary.token : .never
        if isHolding || holdingUpgrade != nil {
            table.withoutPrimary = .hold
        } else if splitBrain {
            table.withoutPrimary = .refuse("two writable servers were detected; an operator must decide")
        } else if primary.phase != .serving {
            table.withoutPrimary = .refuse("no node is the primary now; a failover is in progress")
        } else if isCutOff, !(primary.node == me && holdsLease) {
            table.withoutPrimary = .refuse("this node cannot reach the Raft leader, so the primary is not known for certain")
        } else if let node = state.nodes[primary.node] {
            table.primary = backend(node)
        }
        // PX1: a fenced or deposed primary keeps no session.
        if primary.phase == .ended, !isCuttingOver(from: primary) { table.cut[primary.node] = "it is no longer the primary" }
        for node in state.dataNodes where node.name != primary.node {
            let state: AgentState? = reports[node.name]?.report.knownState
            if state == .cloning || state == .rewinding || state == .fenced { table.cut[node.name] = state?.rawValue }
        }
        return table
    }

    /// SE13: those of the primary while it serves. A restarted one may have changed, and counts again only once it is promoted.
    /// In a standby cluster, the node that streams from the other cluster stands in, except for what it lacks.
    package var primaryDependencies: DataDependencies? {
        if state.isStandby {
            let source: DataDependencies? = state.standby?.source.flatMap { reports[$0]?.report.facts?.readiness?.dependencies }
            return source.map { DataDependencies(systemIdentifier: $0.systemIdentifier, values: $0.values, settings: $0.settings) }
        }
        guard let primary = state.primary, primary.phase == .serving, let facts = reports[primary.node]?.report.facts,
            facts.server?.isInRecovery == false
        else { return nil }
        return facts.readiness?.dependencies
    }

    /// In a cutover, the fenced primary ends its sessions itself. A standby cluster that streams through a proxy needs its last WAL.
    private func isCuttingOver(from primary: PrimaryRecord) -> Bool {
        guard state.paused != nil, state.operation == nil, primary.released == nil, state.nodes[primary.node]?.standing == .fenced,
            let timed = reports[primary.node], now.since(timed.at) <= settings.reportMaxAge, let status = timed.report.guardStatus
        else { return false }
        return status.postmasterPID != nil && !status.isSuspended
    }

    /// PX3: inside a switchover new sessions wait.
    private var isHolding: Bool {
        guard let operation = state.operation, operation.kind == .switchover else { return false }
        return [.hold, .stop, .undo, .promote].contains(operation.phase)
    }

    /// AG27: a major upgrade for which new sessions wait.
    private var holdingUpgrade: PostgresUpgrade? {
        guard let upgrade = state.postgresUpgrade else { return nil }
        let awaitsPrimary: Bool = (upgrade.phase == .promote || upgrade.phase == .undo) && state.primary?.phase != .serving
        let isRestarting: Bool = upgrade.phase == .rolledBack && UpgradeStop.directive(in: state) != nil
        return upgrade.phase == .hold || upgrade.suspendsFailover || awaitsPrimary || isRestarting ? upgrade : nil
    }

    /// PX14.
    private var switchover: RoutingTable.Switchover? {
        guard let operation = state.operation, operation.kind == .switchover, isHolding || operation.phase == .checkpoint,
            let target = operation.to.flatMap({ state.nodes[$0] })
        else { return nil }
        let releases: Bool = SessionDrain.releasesIdleSessions(of: operation, in: state)
        return RoutingTable.Switchover(id: operation.id, target: backend(target), releasesIdleSessions: releases)
    }

    /// PX4: why a data node is out of rotation for the replica port; nil: it is in.
    package func reasonOutOfRotation(_ node: NodeRecord) -> String? {
        if node.name == state.primary?.node { return "primary" }
        if node.drained { return "drained" }
        if node.tags.noloadbalance { return "tagged noloadbalance" }
        // Its lag in bytes says nothing about the age of its data: a segment may take hours to fill.
        if state.isTaggedNostream(node.name) { return "tagged nostream" }
        guard let timed = reports[node.name] else { return "no report yet" }
        guard !isSilent(node.name) else { return "silent" }
        guard timed.report.isStreaming else { return "not streaming" }
        guard timed.report.facts?.refusesSessions != true else { return "takes no new connections" }
        if let difference = timed.report.facts?.readiness?.difference { return difference }
        if settings.replicaMaxAge != nil, let server = timed.report.facts?.server {
            if let delay = server.applyDelay { return "delayed by \(delay)" }
            if server.isReplayPaused { return "replay is paused" }
        }
        guard let lag = lagBytes(node.name) else { return "lag unknown" }
        guard lag <= settings.replicaMaxLagBytes else { return "behind by \(lag) bytes" }
        return freshness?.isCurrent(node.name, settings: settings, now: now) == false ? staleness : nil
    }

    private var staleness: String { "its data may be older than proxy.replica_max_age" }

    private var replicas: [NodeRecord] { state.dataNodes.filter { reasonOutOfRotation($0) == nil } }

    private func isSilent(_ node: NodeName) -> Bool { reports[node].map { now.since($0.at) > .seconds(2) } ?? true }

    /// Without a Raft leader, silence says nothing about a single node.
    private var silentReplicas: [NodeName]? {
        let names = state.dataNodes.map(\.name).filter { $0 != state.primary?.node && isSilent($0) }
        return isCutOff || names.isEmpty ? nil : names
    }

    private var clientTimeouts: TCPTimeouts? {
        guard let node = state.primary?.node ?? state.standby?.source else { return nil }
        return reports[node]?.report.facts?.readiness?.settings.map(TCPTimeouts.init)
    }

    /// The primary's last known position minus the replica's replayed one; nil when either is unknown.
    package func lagBytes(_ node: NodeName) -> UInt64? {
        let end =
            state.isStandby
            ? reports.values.compactMap(\.report.upstreamEnd).max()
            : state.primary.flatMap { reports[$0.node]?.report.facts?.server?.flushLSN }
        // Diverged data is on another history, so the distance between the positions means nothing.
        guard let end, !state.hasDiverged(data: state.nodes[node]?.dataID),
            let server = reports[node]?.report.facts?.server, server.isInRecovery
        else { return nil }
        return end - (server.replayedLSN ?? server.receivedLSN ?? .zero)
    }

    private func backend(_ node: NodeRecord) -> RoutingTable.Backend {
        RoutingTable.Backend(node: node.name, host: node.host, port: node.postgresPort)
    }
}
