import ClusterModel
import FailoverCore
import RaftCore

/// What a node shows to its shell: routes, peers and views.
extension BastionNode {
    mutating func publish() {
        emit(publisher.publish(access: accessUpdate))
        let routing: RoutingView = publisher.observe(routing: routingView)
        let table: RoutingTable = leadership.annotate(table: routing.table, now: now)
        emit(publisher.publish(route: table))
        emit(publisher.publish(primaryDependencies: routing.primaryDependencies))
        emit(publisher.publish(members: knownMembers, localMember: identity.memberID, isRestoring: state.barrier != nil))
        // RA14: a snapshot may have a CA that has been rotated since.
        if replay.isComplete(raft: raft) { emit(publisher.publish(authority: state.authority)) }
        let hasHeardOfLeader: Bool = raft.leader != nil || leadership.lastContact != nil
        history.record(routing: routing, table: table, hasHeardOfLeader: hasHeardOfLeader, wallTime: wallTime)
    }

    package var accessUpdate: AccessUpdate {
        AccessUpdate(state: state, reports: reports, identity: identity, isReplayed: replay.isComplete(raft: raft))
    }

    package var nodesWithOtherAccessRules: [NodeName] { observed.nodesWithOtherAccessRules(than: identity.name) }

    private var routingView: RoutingView {
        let leads: Bool = raft.role == .leader
        let splitBrain: Bool = leads ? decisions.latest.splitBrain : freshLeaderReport?.splitBrain ?? false
        return RoutingView(
            state: state, reports: reports.byNode, me: identity.name, holdsLease: agentContext.holdsLease,
            isCutOff: !leads && leadership.isCutOff(leases: state.leases, now: now), splitBrain: splitBrain, settings: policy.settings,
            now: now, freshness: publisher.freshness)
    }

    var knownMembers: [NodeRecord] { replay.knownMembers(raft: raft, state: state) }

    var observed: ClusterObservation {
        ClusterObservation(
            identity: identity, state: state, raft: raft, reports: reports, settings: policy.settings, now: now, wallTime: wallTime)
    }

    private var operationViews: OperationViewBuilder {
        OperationViewBuilder(state: state, wallTime: wallTime, explanation: raft.role == .leader ? policy.explanation : "")
    }

    package func view(now: ClockStamp, wallTime: Int64) -> ClusterView {
        ClusterViewBuilder(
            observed: observed, operations: operationViews, agentContext: agentContext, routingView: routingView,
            publishedRoute: publisher.route, address: address?.view, knownMembers: knownMembers, lastLeaderContact: leadership.lastContact,
            digestAgreement: stateMarks.agreement(reports: reports.byNode, identity: identity, state: state)
        ).view(now: now, wallTime: wallTime)
    }

    /// - Parameter id: The request's idempotency key, or its request id.
    /// - Returns: nil when nothing of it was ever applied here.
    package func outcome(of id: RequestID) -> RequestOutcome? {
        operationViews.outcome(of: id, known: olderKeys.firstResult(of: id, state: state))
    }

    package func memory(_ query: MemoryQuery, now: ClockStamp, wallTime: Int64) -> ClusterMemory? {
        history.memory(query, now: now, wallTime: wallTime)
    }

    /// The last entries of this node's log, newest last.
    package func logEntries(last count: Int) -> [LogEntryView] { raft.lastEntries(count).map { LogEntryView($0) } }

    /// The digest of the state at the last mark this node passed.
    package var stateMark: StateMark? { stateMarks.latest }

    /// The digest at the mark of this index; nil: not, or not yet, known.
    package func mark(at index: UInt64) -> StateMark? { stateMarks.mark(at: index) }

    package var leaderName: NodeName? { state.name(of: raft.leader) }

    /// The leader as this node knows it.
    package struct LeaderMember: Sendable {
        package var member: MemberID
        package var name: NodeName?
        package var isSelf: Bool
    }

    package var leaderMember: LeaderMember? {
        guard let leader = raft.leader else { return nil }
        let member = MemberID(rawValue: leader.rawValue)
        return LeaderMember(member: member, name: leaderName, isSelf: leader == raft.id)
    }

    /// Whether a member id is registered now: it may be told the service roles' passwords.
    package func isRegistered(_ member: MemberID) -> Bool { state.node(member) != nil }

    /// This node waits to be added, or knows a leader: it can answer for its cluster.
    package var isSettled: Bool { state.cluster == nil ? raft.membership.voters.isEmpty : raft.leader != nil }
}
