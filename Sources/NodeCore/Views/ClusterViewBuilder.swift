import ClusterModel
import FailoverCore
import RaftCore

/// Builds the one value from which every read of every surface is answered.
struct ClusterViewBuilder {
    let observed: ClusterObservation
    let operations: OperationViewBuilder
    let agentContext: AgentContext
    let routingView: RoutingView
    let publishedRoute: RoutingTable?
    let address: VirtualAddressView?
    let knownMembers: [NodeRecord]
    let lastLeaderContact: ClockStamp?
    let digestAgreement: String

    private var identity: NodeIdentity { observed.identity }
    private var state: ClusterState { observed.state }
    private var raft: RaftNode { observed.raft }
    private var reports: ReportStore { observed.reports }
    private var guardStatus: GuardStatus? { agentContext.guardStatus }
    private var facts: PostgresFacts? { agentContext.facts }

    func view(now: ClockStamp, wallTime: Int64) -> ClusterView {
        var v = ClusterView(node: identity.name, clusterName: state.cluster?.name ?? identity.clusterName, version: identity.version)
        v.clusterID = state.cluster?.id
        v.epoch = state.cluster?.epoch ?? 0
        v.capturedAt = WallTime.text(milliseconds: wallTime)
        v.systemIdentifier = state.systemIdentifier
        v.raft = raftView(now)
        v.staleSeconds = raft.leader == nil ? lastLeaderContact.map { now.since($0).inSeconds } ?? 0 : 0
        v.peers = raft.role == .leader ? observed.peerViews : reports.leaderReport?.peers ?? peersWithoutLeader
        v.splitBrain = routingView.splitBrain
        v.virtualAddress = address
        v.vipOwner = addressOwner
        v.vipReason = addressReason
        let routing = routingView
        let collector = FactCollector(observed: observed, now: now)
        v.nodes = state.sortedNodes.map { nodeView($0, assessment: collector.assessment(of: $0), routing, now) }
        v.sitePolicy = state.sitePolicy
        if Set(v.nodes.compactMap(\.site)).count > 1 { v.siteLosses = SiteForecast.losses(facts: collector.facts) }
        v.primary = state.primary.map { primaryView($0, now) }
        v.paused = state.paused.map {
            PauseView(
                reason: $0.reason, by: $0.by, since: WallTime.text(milliseconds: $0.since),
                forSeconds: $0.durationMilliseconds.map { Double($0) / 1000 })
        }
        v.paused?.byRun = state.paused?.byRun
        v.parentClusterID = state.cluster?.parentID
        v.barrier = barrierView
        v.backups = state.backups ?? []
        v.locks = state.locks ?? []
        v.runs = state.runs ?? []
        v.plans = state.plans
        v.featureLevel = state.cluster == nil ? nil : state.featureLevel
        let readiness: UpgradeReadiness = observed.upgradeReadiness
        if state.cluster != nil, !readiness.isFinalized, readiness.finalizeRefusal == nil {
            v.availableFeatureLevel = readiness.supportedLevel
        }
        v.standby = observed.standbyView
        v.hold = state.hold.flatMap { hold in
            state.primary.map {
                HoldView(
                    node: $0.node, seconds: Double(hold.durationMilliseconds) / 1000, reason: hold.reason,
                    isOrdered: hold.isOrdered == true,
                    until: hold.since.map { WallTime.text(milliseconds: $0 + hold.durationMilliseconds) })
            }
        }
        v.synchronous = SynchronousViewBuilder(observed: observed).view
        v.operation = state.operation.map(operations.operationView)
        v.recentOperations =
            state.finished.reversed().map(operations.operationView) + state.directives.compactMap(operations.reinitializeView).reversed()
        v.postgresUpgrade = state.postgresUpgrade
        v.manuallyUpgradedNode = observed.manualUpgrade?.node
        if let upgrade: OperationView = operations.upgradeView {
            if upgrade.result == .running, v.operation == nil { v.operation = upgrade } else { v.recentOperations.append(upgrade) }
        }
        v.directives = state.directives.map(directiveView)
        v.history = state.timelines.filter(\.hasServed).map {
            var entry = TimelineView(
                timeline: $0.timeline, forkLSN: $0.forkLSN, reason: $0.reason, at: WallTime.text(milliseconds: $0.at), node: $0.node)
            entry.parent = $0.parent.rawValue > 0 && $0.parent < $0.timeline ? $0.parent : nil
            return entry
        }
        v.tokens = tokenViews
        v.settings.leaseSeconds = Double(state.leases.durationMilliseconds) / 1000
        v.settings.restartHoldSeconds = Double(observed.settings.restartHoldMilliseconds) / 1000
        v.settings.maxLagBytes = observed.settings.maxLagBytes == 0 ? nil : observed.settings.maxLagBytes
        v.settings.synchronousWanted = state.synchronous.wanted
        v.job = reports[identity.name]?.report.job ?? JobProgress()
        v.decisions = state.decisions
        v.postgresParameters = state.postgresParameters.map(PostgresParametersView.init)
        v.health = health(v)
        if raft.leader != nil {
            let current = reports.byNode.filter { now.since($1.at) <= .seconds(3) && state.nodes[$0]?.memberID == $1.report.memberID }
            let hints = PrimaryAdvisor(
                state: state, reports: current.mapValues(\.report), settings: observed.settings, node: identity.name, wallTime: wallTime
            ).hints
            v.hints = hints.isEmpty ? nil : hints
        }
        return v
    }

    private func raftView(_ now: ClockStamp) -> RaftView {
        var r = RaftView()
        r.isLeader = raft.role == .leader
        switch raft.role {
        case .leader: r.state = "Leader"
        case .follower: r.state = "Follower"
        case .learner: r.state = "Learner"
        case .candidate, .precandidate: r.state = "Candidate"
        }
        let leader = raft.leader.flatMap { state.node(MemberID(rawValue: $0.rawValue)) }
        r.leader = leader?.name
        r.leaderAddress = leader.map { PeerEndpoint($0).address }
        r.term = raft.term.rawValue
        r.commitIndex = raft.commitIndex.rawValue
        r.appliedIndex = raft.appliedIndex.rawValue
        r.lastLogIndex = raft.lastIndex.rawValue
        r.lastContactMilliseconds = r.isLeader ? 0 : lastLeaderContact.map { now.since($0).inMilliseconds }
        r.voters = raft.membership.voters.count
        r.votersReachable = r.isLeader ? raft.votersInContact : observed.freshLeaderReport?.votersReachable ?? (raft.leader == nil ? 1 : 0)
        r.hasQuorum = r.voters > 0 && raft.leader != nil && r.votersReachable * 2 > r.voters
        r.failuresTolerated = max(0, r.votersReachable - (r.voters / 2 + 1))
        r.digestAgreement = digestAgreement
        return r
    }

    private var peersWithoutLeader: [PeerView] {
        knownMembers.map { node in
            let server = ServerID(rawValue: node.memberID.rawValue)
            return PeerView(
                name: node.name, address: PeerEndpoint(node).address,
                suffrage: raft.membership.voters.contains(server) ? .voter : .learner, isLeader: false,
                reachable: node.memberID == identity.memberID)
        }
    }

    private func primaryView(_ primary: PrimaryRecord, _ now: ClockStamp) -> PrimaryView {
        var view = PrimaryView(
            name: primary.node, token: primary.token, timeline: primary.timeline, phase: primary.phase.rawValue)
        view.lsn = reports[primary.node]?.report.facts?.server?.flushLSN
        if guardStatus?.isSuspended == true { view.leaseRemainingSeconds = 0 }
        if agentContext.holdsLease, let deadline = guardStatus?.deadline {
            view.leaseRemainingSeconds = max(0, deadline.since(now).inSeconds)
        }
        if agentContext.holdsLease, guardStatus?.mode == .sole { view.isLeaseEndless = true }
        return view
    }

    private func nodeView(_ node: NodeRecord, assessment: NodeAssessment, _ routing: RoutingView, _ now: ClockStamp) -> NodeView {
        var v: NodeView = observed.readinessView(of: node, at: now)
        v.standing = node.standing.rawValue
        v.standingReason = node.standingReason.isEmpty ? nil : node.standingReason
        if node.kind == .witness { v.role = .witness }
        v.site = node.site
        v.assessment = assessment
        v.drained = node.drained
        v.fenceMethod = node.fence?.method?.rawValue
        v.tags = tags(of: node)
        if node.isFormerMember {
            v.role = .unknown
            v.state = "unknown"
            return v
        }
        forecast(&v, node, now)
        guard let timed = reports[node.name] else { return v }
        let report = timed.report
        let server = report.facts?.server
        let isPrimary = state.primary?.node == node.name && state.primary?.phase == .serving
        v.lastSeenSeconds = max(0, now.since(timed.at).inSeconds)
        let isFresh = now.since(timed.at) <= .seconds(2)
        v.state = isFresh ? report.agentState : "unreachable"
        v.version = report.version
        v.postgresVersion = server?.versionNumber
        v.systemIdentifier = server?.systemIdentifier ?? report.facts?.control?.systemIdentifier
        v.timeline = server?.timeline ?? report.stopped?.end.timeline
        v.lsn = report.position?.lsn
        v.isInRecovery = server?.isInRecovery
        v.apiURL = report.apiURL
        v.receivedLSN = server?.receivedLSN
        v.replayedLSN = server?.replayedLSN
        v.isReplayPaused = server?.isReplayPaused
        v.postmasterStartedAt = server?.postmasterStartedAt
        if node.kind == .data { v.role = isPrimary ? .primary : server?.isInRecovery == true ? .replica : isFresh ? .unknown : v.role }
        if isPrimary == false, node.kind == .data {
            v.lagBytes = routing.lagBytes(node.name) ?? lagOfStopped(report)
            v.streaming = isFresh && report.isStreaming
            v.isReplayingArchive = isFresh ? report.isReplayingArchive : nil
            v.upstream = report.isStreaming ? state.sender(to: server) ?? state.primary?.node : nil
        }
        fillReplication(&v, node)
        let serves = server != nil && report.facts?.refusesSessions != true && (isPrimary || report.isFollowing)
        v.healthy = isFresh && (node.kind == .witness || serves)
        v.rotationReason = node.kind == .data ? routing.reasonOutOfRotation(node) : "witness"
        v.inRotation = isPrimary ? routing.table.primary?.node == node.name : v.rotationReason == nil
        if isPrimary { v.rotationReason = v.inRotation ? nil : "no lease is known" }
        v.pendingRestart = !v.pendingRestartSettings.isEmpty
        v.isAdopted = report.guardStatus?.isAdopted == true
        v.watchdog = report.guardStatus?.watchdog
        v.isBaseBackupRunning = server?.isBaseBackupRunning
        v.commandLineValues = server?.commandLineValues ?? [:]
        v.parametersVersion = isFresh && server != nil ? report.parametersVersion : nil
        v.connections = server?.connections
        v.longestTransactionSeconds = server?.longestTransactionSeconds
        v.slots = server?.slots ?? []
        v.slotCopies = isPrimary == false ? report.slotCopies(under: state.primary?.token) : nil
        v.archive = isFresh ? report.facts?.archive : nil
        v.job = report.job
        v.virtualAddress = report.address
        return v
    }

    private func tags(of node: NodeRecord) -> NodeTagsView? {
        var tags: NodeTagsView = node.saidTags
        if let custom = reports[node.name]?.report.fileTags?.custom {
            tags.file = tags.file ?? NodeTagValues()
            tags.file?.custom = custom
        }
        return tags.file == nil && tags.ordered == nil ? nil : tags
    }

    /// E10: from the end of a stopped server's own files it counts on.
    private func lagOfStopped(_ report: NodeReport) -> UInt64? {
        guard let end = report.stopped?.end, let primary = state.primary,
            let reached = reports[primary.node]?.report.facts?.server?.flushLSN, reached >= end.lsn
        else { return nil }
        return reached - end.lsn
    }

    private func fillReplication(_ v: inout NodeView, _ node: NodeRecord) {
        guard let cluster = state.cluster, let sender = v.upstream ?? state.primary?.node,
            let server = reports[sender]?.report.facts?.server
        else { return }
        let name = applicationName(cluster: cluster.id, node: node.name)
        guard let row = server.replicas.first(where: { $0.applicationName == name }) else { return }
        v.replication = row
        v.lagSeconds = row.replayLagSeconds ?? (row.state == "streaming" ? 0 : nil)
        v.sync = row.syncState == "quorum" || row.syncState == "sync" || row.syncState == "potential" ? row.syncState : "async"
    }

    private func directiveView(_ d: DirectiveRecord) -> DirectiveView {
        var v = DirectiveView(
            id: d.id, type: d.type.rawValue, targetNode: d.targetNode, status: d.status.rawValue,
            createdAt: WallTime.text(milliseconds: d.createdAt), term: d.term)
        v.params = d.params
        v.completedAt = d.completedAt.map(WallTime.text)
        v.error = d.error
        v.expiresAt = WallTime.text(milliseconds: d.createdAt + d.ttlMilliseconds)
        return v
    }

    /// E07: the first status that applies.
    private func health(_ v: ClusterView) -> HealthView {
        var h = HealthView()
        h.proxyHealthy = publishedRoute?.primary != nil || (v.standby != nil && publishedRoute?.replicas.isEmpty == false)
        let mine = v.nodes.first { $0.name == identity.name }
        h.role = identity.kind == .witness ? .witness : mine?.role ?? .unknown
        let server = agentContext.server
        if v.splitBrain {
            h.status = "split_brain"
            h.reasons = ["a writable server without the current fencing token was detected"]
        } else if guardStatus?.state == .fencing || (guardStatus?.state == .fenced && guardStatus?.postmasterPID == nil) {
            h.status = "fenced"
            h.reasons = [guardStatus?.fenceReason ?? "the guard fenced this node"]
        } else if state.cluster == nil {
            h.status = "starting"
            h.reasons = ["waiting to be added to a cluster"]
        } else if !v.raft.hasQuorum {
            h.status = "no_quorum"
            h.reasons = ["\(v.raft.votersReachable) of \(v.raft.voters) voters answer"]
            if guardStatus?.isSuspended == true, let outage = facts?.outage { h.reasons.append(outage) }
        } else if identity.kind == .data, server == nil || facts?.refusesSessions == true {
            h.status = guardStatus?.postmasterPID == nil && facts?.dataDirectory != .present ? "starting" : "postgres_down"
            h.reasons = [facts?.outage ?? "PostgreSQL does not run (\(mine?.state ?? "unknown"))"]
        } else if !h.proxyHealthy {
            h.status = "no_backends"
            let reason = state.barrier == nil ? "no primary to route to" : "the cluster was restored, and no primary serves yet"
            h.reasons = [v.standby.map { "no node streams from \($0.upstream.address), which this cluster follows" } ?? reason]
        } else {
            h.status = "ok"
        }
        return h
    }

    /// What would keep a node from being promoted.
    private func forecast(_ view: inout NodeView, _ node: NodeRecord, _ now: ClockStamp) {
        guard state.primary?.node != node.name || state.primary?.phase != .serving else { return }
        let timed = reports[node.name]
        func isFresh(_ timed: TimedReport?) -> Bool { timed.map { now.since($0.at) <= .seconds(2) } ?? false }
        let primary = state.primary.flatMap { reports[$0.node] }
        view.promotableReasons = CandidateForecast.objections(
            to: node, state, report: timed?.report, isFresh: isFresh(timed),
            primaryAnswers: isFresh(primary) && primary?.report.facts?.server != nil)
        view.promotable = view.promotableReasons.isEmpty
        view.promotableReason = view.promotableReasons.first
    }

    private var barrierView: BarrierView? {
        state.barrier.map { barrier in
            BarrierView(
                nodes: barrier.nodes.sorted { $0.key < $1.key }.map { .init(node: $0.key, mark: $0.value) },
                waitSeconds: Double(barrier.waitMilliseconds) / 1000, claimedPrimary: barrier.claimed, verified: observed.verifiedPrimaries)
        }
    }

    private var tokenViews: [TokenView] {
        state.sortedTokens.map {
            TokenView(
                name: $0.name, role: $0.role, createdAt: WallTime.text(milliseconds: $0.createdAt), createdBy: $0.createdBy,
                rotatedAt: $0.rotatedAt.map(WallTime.text), fingerprint: String($0.digest.prefix(8)))
        }
    }

    /// Whose last report says that it has the address.
    private var addressOwner: NodeName? {
        if address?.holds == true { return identity.name }
        return state.sortedNodes.first { node in
            guard node.name != identity.name, let timed = reports[node.name] else { return false }
            return timed.report.address?.holds == true && observed.now.since(timed.at) <= .seconds(2)
        }?.name
    }

    /// Why this node does not have the address; when nobody has it, why the one that should have it has not.
    private var addressReason: String? {
        guard let address, !address.holds else { return nil }
        let due = address.follows == .leader ? state.name(of: raft.leader) : state.primary?.node
        guard addressOwner == nil, let due, due != identity.name, let timed = reports[due],
            observed.now.since(timed.at) <= .seconds(2), let reason = timed.report.address?.reason
        else { return address.reason }
        return "\(due): \(reason)"
    }
}

extension ClusterState {
    func name(of server: ServerID?) -> NodeName? { server.flatMap { node(MemberID(rawValue: $0.rawValue))?.name } }
}
