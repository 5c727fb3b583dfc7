import ClusterModel

/// Everything the agent's next step may depend on.
package struct AgentContext: Sendable {
    package var state: ClusterState
    package var now: ClockStamp
    package var me: NodeName
    package var memberID: MemberID
    /// The configuration says that this node may initialise a new cluster's data.
    package var mayInitialise: Bool
    package var guardStatus: GuardStatus?
    package var facts: PostgresFacts?
    /// The leader's last report, if it is of the present term and recent: only then is what the state asks for also
    /// ordered now (CS8).
    package var leaderReport: ClusterReport?
    package var pledgedBallot: FencingToken
    /// D8: it becomes no primary without its watchdog device.
    package var requiresWatchdog = false
    /// What `hooks.before_promotion` says of the present appointment.
    package var promotion = PromotionPermission.granted
    /// `node.site`.
    package var site: String?
    /// Slots that the configuration asks for.
    package var permanentSlots: [PermanentSlot] = []
    package var inheritedStandbys: InheritedStandbys?
    /// They override the managed settings on this node.
    package var localParameters: [String: String] = [:]
    /// The Raft leader abandons a promotion that takes longer.
    package var promoteTimeout: Duration = .seconds(10)
    /// SE12: how far each node's WAL is known to have come.
    package var knownPositions: [NodeName: KnownPosition] = [:]
    package init(
        state: ClusterState, now: ClockStamp, me: NodeName, memberID: MemberID, mayInitialise: Bool,
        guardStatus: GuardStatus?, facts: PostgresFacts?, leaderReport: ClusterReport?, pledgedBallot: FencingToken
    ) {
        self.state = state
        self.now = now
        self.me = me
        self.memberID = memberID
        self.mayInitialise = mayInitialise
        self.guardStatus = guardStatus
        self.facts = facts
        self.leaderReport = leaderReport
        self.pledgedBallot = pledgedBallot
    }

    package var record: NodeRecord? { state.nodes[me].flatMap { $0.memberID == memberID ? $0 : nil } }
    /// What a node said last, as the leader passed it on.
    func report(of node: NodeName) -> NodeReport? { leaderReport?.items.first { $0.report.node == node }?.report }

    package var order: NodeOrder? { leaderReport?.orders[me] }
    package var server: ServerFacts? { guardStatus?.postmasterPID == nil ? nil : facts?.server }
    package var isStopped: Bool { guardStatus.map { $0.postmasterPID == nil && $0.allProcessesGone } ?? false }

    /// `primary` names this node with its present guard: it may ask for the lease.
    package var isAppointed: Bool {
        guard let primary = state.primary, let status = guardStatus else { return false }
        return primary.node == me && primary.memberID == memberID && primary.guardIncarnation == status.incarnation
            && primary.phase != .ended
    }
    /// The guard holds the lease for the current token.
    package var holdsLease: Bool {
        guard isAppointed, let status = guardStatus, status.token == state.primary?.token, !status.isSuspended else { return false }
        return status.state == .armed || status.state == .primary || status.state == .stopping
    }
    /// LE10: the guard's fence for the current token is complete, so nothing can run under it any more.
    package var isFencedForPrimary: Bool {
        guard let status = guardStatus, status.state == .fenced else { return false }
        return status.token == state.primary?.token
    }
    /// Nobody waits for this node's server, so an outdated guard may exit before it starts. An assignment names one guard (LE5).
    package var mayReplaceGuard: Bool {
        state.operation == nil && (state.isStandby || state.primary.map { $0.phase == .serving && $0.node != me } ?? false)
    }
    /// The lineage that local data is compared with.
    package var lineage: Lineage? { state.servedLineage }

    /// A switchover or a major upgrade waits until this node has the last record of the old primary.
    var isAwaited: Bool {
        if let upgrade = state.postgresUpgrade, upgrade.phase == .stop { return true }
        return state.operation?.phase == .stop && state.operation?.to == me
    }

    /// DE1: this primary has crashed while a replica has much to replay. Reading its WAL to the end would delay the restart.
    var expectsRestartInPlace: Bool {
        guard guardStatus?.lastExit?.cause == .unexpected, state.paused == nil, state.primary.flatMap(state.openRestart) == nil else {
            return false
        }
        return state.synchronous.current?.members.contains { !ReplayForecast.isBrief(on: report(of: $0.node)) } == true
    }

    /// Where a directive's data come from in a cluster with a primary.
    func reinitializationOrigin(of directive: DirectiveRecord) -> (endpoint: PostgresEndpoint, slot: String?, timeline: TimelineID?)? {
        guard let primary = state.primary, primary.phase == .serving, primary.node != me else { return nil }
        let source = directive.params["from"].flatMap { NodeName($0) } ?? primary.node
        return state.endpoint(of: source).map { ($0, ownSlot, primary.timeline) }
    }

    /// AG18: an idle primary would never reach the position from which such a replica wants to stream.
    func isBehindRequestedWAL(_ server: ServerFacts) -> Bool {
        guard let end = server.flushLSN else { return false }
        return state.dataNodes.contains { node in
            guard let replica = report(of: node.name)?.facts?.server, replica.timeline != server.timeline else { return false }
            return lineage?.continuationAwaited(by: replica).map { $0 > end } ?? false
        }
    }
}

package enum PromotionPermission: Sendable, Hashable {
    case granted, awaited
    case refused(String)
}

/// What the agent wants done.
package enum AgentStep: Sendable, Hashable {
    case act(PostgresAction)
    case startStandby
    case startInPlace(FencingToken)
    /// The server that runs in the data directory was started by somebody else; the guard takes it over.
    case adopt(AdoptionRequest.Role)
    case order(GuardOrder)
    /// Stop the replica, so that its next start takes this timeline as the recovery target (AG18).
    case stopForTimeline(TimelineID)
    /// Tell the leader that the lease is given up (LE10); repeated until the state shows it.
    case release(FencingToken, GuardIncarnation, ReleaseEvidence)
    /// Make a pledge durable before it is answered (SE3).
    case persistPledge(FencingToken)
    case answerPledge(Pledge)
    /// Read facts again soon: something is about to change.
    case watchClosely
}
