import ClusterModel
import FailoverCore
import RaftCore

/// Exchanges reports between the nodes and the leader.
extension BastionNode {
    /// The leader's report of the present term, if it is recent enough to act on (CS8).
    var freshLeaderReport: ClusterReport? { reports.freshLeaderReport(term: raft.term, now: now) }

    /// This node's report: to the leader every 500 ms and when something important changed.
    mutating func report() {
        guard state.cluster != nil, identity.kind == .data || raft.role == .leader else { return reportWitness() }
        var own = agent.report(agentContext, situation: situation, version: identity.version)
        // A witness that leads has no guard and no server to wait for.
        if identity.kind == .witness { (own.agentState, own.job) = (AgentState.running.rawValue, JobProgress()) }
        own.isStopping = shutdown.isStopping
        own.isCheckOverdue = stalls.isCheckOverdue(interval: policy.settings.healthInterval, now: now) ? true : nil
        own.fileTags = policy.settings.tags
        own.site = policy.settings.site
        own.programLevel = identity.programLevel
        own.stateMark = stateMark
        own.address = address?.view
        own.proxy = proxyReport
        guard let trigger = reportSchedule.beginReportIfDue(own, now: now) else { return broadcast() }
        own = reports.recordLocal(own, term: raft.term, startedAt: startedAt, now: now)
        if trigger == .change { reportSchedule.requestBroadcast() }
        tellLeader(own, lane: trigger == .change ? .urgent : .report)
        broadcast()
    }

    /// ST12, SE12.
    mutating func recordProgress() {
        guard progressRecorder.isDue(at: now), let latest = raft.role == .leader ? ownReport : freshLeaderReport else { return }
        let hasAdvanced = progressRecorder.record(
            leaderReport: latest, commitIndex: raft.commitIndex.rawValue, removed: state.tombstones, now: now)
        if hasAdvanced { effects.append(.persistProgress(progressRecorder.progress)) }
    }

    private mutating func reportWitness() {
        guard state.cluster != nil else { return }
        var own = NodeReport(node: identity.name, memberID: identity.memberID, version: identity.version)
        (own.apiURL, own.isStopping) = (identity.apiURL, shutdown.isStopping)
        own.agentState = AgentState.running.rawValue
        own.site = policy.settings.site
        own.programLevel = identity.programLevel
        own.stateMark = stateMark
        own.address = address?.view
        own.proxy = proxyReport
        guard reportSchedule.beginReportIfDue(own, now: now) != nil else { return }
        own = reports.recordLocal(own, term: raft.term, startedAt: startedAt, now: now)
        tellLeader(own, lane: .report)
    }

    /// The leader's report to everybody.
    private mutating func broadcast() {
        guard isReadyLeader, reportSchedule.beginBroadcastIfDue(during: state.operation, now: now) else { return }
        tellEverybody(ownReport)
    }

    private var ownReport: ClusterReport {
        ClusterReport(
            term: raft.term.rawValue, sequence: reportSchedule.broadcastSequence, items: reports.broadcastItems(state: state, now: now),
            orders: decisions.ordersInForce, peers: observed.peerViews, votersReachable: raft.votersInContact,
            splitBrain: decisions.latest.splitBrain)
    }

    private mutating func tellLeader(_ own: NodeReport, lane: NodeEffect.Lane) {
        guard raft.role != .leader, let leader = raft.leader else { return }
        let member = MemberID(rawValue: leader.rawValue)
        let known = freshLeaderReport?.items.first { $0.report.node == identity.name }?.report.number
        if let number = own.number, number == known {
            effects.append(.send(to: member, .still(.report(number: number, heard: own.heard ?? 0)), lane: .report))
        } else {
            send(.report(own), to: member, lane: lane)
        }
    }

    /// The leader's report to everybody, in full to whoever does not have what it says.
    private mutating func tellEverybody(_ report: ClusterReport) {
        reports.recordBroadcast(report, now: now)
        let still = StillMessage.clusterReport(
            term: report.term, since: reports.unchangedSince,
            ageMilliseconds: UInt64(max(0, report.items.map(\.ageMilliseconds).max() ?? 0)))
        for member in otherMembers {
            if let node = state.node(member), reports.isBroadcastAcknowledged(by: node.name, now: now) {
                effects.append(.send(to: member, .still(still), lane: .report))
            } else {
                send(.clusterReport(report), to: member, lane: .report)
            }
        }
    }

    mutating func received(_ report: NodeReport, from: MemberID) {
        guard report.memberID == from, state.nodes[report.node]?.memberID == from else { return }
        let change: ReportStore.Change = reports.record(report, now: now)
        if change != .unchanged { evaluation.recordChange() }
        if change == .urgent { reportSchedule.requestBroadcast() }
    }

    mutating func received(_ report: ClusterReport, from: MemberID) {
        guard report.term == raft.term.rawValue, raft.role != .leader,
            from.rawValue == raft.leader?.rawValue || raft.leader == nil
        else { return }
        if reports.recordFromLeader(report, now: now) { evaluation.recordChange() }
    }

    mutating func receive(_ still: StillMessage, from: MemberID) {
        switch still {
        case .report(let number, let heard):
            guard let node = state.node(from)?.name else { return }
            reports.recordKeepalive(from: node, number: number, heard: heard, now: now)
        case .clusterReport(let term, let since, let age):
            guard term == raft.term.rawValue, raft.role != .leader, from.rawValue == raft.leader?.rawValue else { return }
            reports.recordLeaderKeepalive(term: term, since: since, ageMilliseconds: age, now: now)
        }
    }
}
