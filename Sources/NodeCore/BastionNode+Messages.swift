import ClusterModel
import FailoverCore
import RaftCore

/// What other nodes say, and what this node tells them.
extension BastionNode {
    mutating func receive(_ message: PeerMessage, from: MemberID) {
        switch message {
        case .raft(let raftMessage):
            if raftMessage.from == raft.leader { leadership.recordContact(now: now) }
            if isStranger(from, raftMessage) {
                send(.removed(from), to: from)
                return
            }
            raft.step(raftMessage)
            if raftMessage.from == raft.leader { leadership.recordContact(now: now) }
        case .node(let nodeMessage): receive(nodeMessage, from: from)
        case .still(let still): receive(still, from: from)
        }
    }

    /// RA11, D67: a removed member that still campaigns is told, and changes nothing here.
    private func isStranger(_ member: MemberID, _ message: RaftMessage) -> Bool {
        guard state.tombstones.contains(member), !raft.membership.contains(message.from) else { return false }
        if case .voteRequest = message.body { return true }
        return false
    }

    private mutating func receive(_ message: NodeMessage, from: MemberID) {
        switch message {
        case .leaseRequest(let request, let relayed):
            if relayed, raft.role != .leader, let leader = raft.leader, leader.rawValue != from.rawValue {
                send(.leaseRequest(request, relayed: false), to: MemberID(rawValue: leader.rawValue))
            } else {
                accept(request, from: from)
            }
        case .leaseGrant(let grant):
            if grant.daemon == identity.daemon { granted(grant) } else { passOn(grant, from: from) }
        case .leaseDenial(let denial):
            guard denial.daemon == identity.daemon else { return }
            log(.debug, "lease.denied", "lease request denied", ["reason": denial.reason.rawValue])
        case .release(let term, let token, let incarnation, let evidence):
            guard isReadyLeader, term == raft.term.rawValue else { return }
            released(token, incarnation, evidence)
        case .pledgeRequest(let term, let ballot):
            guard term == raft.term.rawValue, from.rawValue == raft.leader?.rawValue else { return }
            agent.received(pledgeRequest: ballot)
        case .pledge(var pledge):
            guard isReadyLeader, state.nodes[pledge.node]?.memberID == pledge.memberID else { return }
            pledge.knownPositions = (pledge.knownPositions ?? []) + progressRecorder.progress.sortedPositions
            policy.receive(pledge, now: now)
        case .report(let report): received(report, from: from)
        case .clusterReport(let report): received(report, from: from)
        case .holdRequest(let id, let token, let incarnation, let milliseconds, let isOrdered):
            holdRequested(id: id, token, incarnation, milliseconds, isOrdered: isOrdered == true, from: from)
        case .holdGranted(let id, let token): holdGranted(id: id, token)
        case .addressGivenUp(let term, let index): addressGivenUp(term: term, index: index, from: from)
        case .removed(let member):
            guard member == identity.memberID, !raft.membership.voters.isEmpty else { return }
            guard raft.role != .leader, ticksWithoutLeader else { return }
            isRemoved = true
            effects.append(.halt(.removed, "D67: this member was removed from the cluster; `pgbastion node reset` gives it a new identity"))
        }
    }

    private var ticksWithoutLeader: Bool { raft.leader == nil }

    private mutating func released(_ token: FencingToken, _ incarnation: GuardIncarnation, _ evidence: ReleaseEvidence) {
        guard let primary = state.primary, primary.token == token, primary.guardIncarnation == incarnation,
            primary.released == nil, !proposals.hasPendingPolicyCommand
        else { return }
        let release = ClusterCommand.recordRelease(token: token, guardIncarnation: incarnation, evidence: evidence)
        proposeBlockingPolicy(release, rules: ["LE10", "LE11"])
        if proposals.hasPendingPolicyCommand { appoint(behind: release) }
    }

    private mutating func received(_ report: NodeReport, from: MemberID) {
        guard report.memberID == from, state.nodes[report.node]?.memberID == from else { return }
        let change: ReportStore.Change = reports.record(report, now: now)
        if change != .unchanged { evaluation.recordChange() }
        if change == .urgent { reportSchedule.requestBroadcast() }
    }

    private mutating func received(_ report: ClusterReport, from: MemberID) {
        guard report.term == raft.term.rawValue, raft.role != .leader,
            from.rawValue == raft.leader?.rawValue || raft.leader == nil
        else { return }
        if reports.recordFromLeader(report, now: now) { evaluation.recordChange() }
    }

    mutating func send(_ message: NodeMessage, to member: MemberID, lane: NodeEffect.Lane = .urgent) {
        guard member != identity.memberID else { return }
        effects.append(.send(to: member, .node(message), lane: lane))
    }

    /// Every member but this one, sorted.
    var otherMembers: [MemberID] {
        raft.membership.members.map { MemberID(rawValue: $0.rawValue) }.filter { $0 != identity.memberID }
    }

    // MARK: Reports

    /// The leader's report of the present term, if it is recent enough to act on (CS8).
    var freshLeaderReport: ClusterReport? { reports.freshLeaderReport(term: raft.term, now: now) }

    /// This node's report: to the leader every 500 ms and when something important changed.
    mutating func report() {
        guard state.cluster != nil, identity.kind == .data || raft.role == .leader else { return reportWitness() }
        var own = agent.report(agentContext, version: identity.version)
        own.isStopping = stopping != nil
        own.fileTags = policy.settings.tags
        own.provenPeers = provenPeers
        own.stateMark = stateMark
        own.address = address?.view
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
        own.apiURL = identity.apiURL
        own.agentState = "running"
        own.provenPeers = provenPeers
        own.stateMark = stateMark
        own.address = address?.view
        guard reportSchedule.beginReportIfDue(own, now: now) != nil else { return }
        own = reports.recordLocal(own, term: raft.term, startedAt: startedAt, now: now)
        tellLeader(own, lane: .report)
    }

    /// The leader's report to everybody.
    private mutating func broadcast() {
        guard isReadyLeader, reportSchedule.beginBroadcastIfDue(now: now) else { return }
        tellEverybody(ownReport)
    }

    private var ownReport: ClusterReport {
        ClusterReport(
            term: raft.term.rawValue, sequence: reportSchedule.broadcastSequence, items: reports.broadcastItems(state: state, now: now),
            orders: ordersInForce, peers: peerViews, votersReachable: raft.votersInContact, splitBrain: decision.splitBrain)
    }
}
