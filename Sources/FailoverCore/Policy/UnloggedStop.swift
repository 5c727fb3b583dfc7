import ClusterModel

/// AG28: a primary with unlogged data keeps its fencing token across a clean stop, so that it starts again in place.
///
/// The Raft leader records the stop as a RESTART directive. While that is open, nobody releases the token or replaces the primary.
package struct UnloggedStop: Sendable {
    private static let namesKey: String = "unlogged_relations"
    /// Limit: a year. Only an operator may decide that the data is lost.
    private static let lifetimeMilliseconds: Int64 = 365 * 86_400_000
    /// Limit: nodes that are stopped together have heard of each other by then.
    private static let noticeTime: Duration = .milliseconds(1500)

    private let state: ClusterState
    private let reports: [NodeName: NodeReport]

    package init(state: ClusterState, reports: [NodeName: TimedReport], maximumAge: Duration, now: ClockStamp) {
        self.state = state
        self.reports = reports.compactMapValues { now.since($0.at) <= maximumAge ? $0.report : nil }
    }

    init(_ context: PolicyContext) {
        self.init(state: context.state, reports: context.reports, maximumAge: context.reportMaxAge, now: context.now)
    }

    static func isRecord(_ directive: DirectiveRecord) -> Bool { directive.params[namesKey] != nil }

    /// The open directive of the serving primary.
    package static func record(in state: ClusterState) -> DirectiveRecord? {
        guard let primary = state.primary, primary.phase == .serving else { return nil }
        return state.directives.first { $0.isOpen && $0.token == primary.token && isRecord($0) }
    }

    /// The unlogged relations that a change of the primary would empty; nil if there are none, or they are disposable.
    package static func relations(state: ClusterState, primary report: NodeReport?) -> String? {
        guard state.primary?.phase == .serving, !UnloggedData.isDisposable(parameters: state.postgresParameters?.values) else { return nil }
        if let stopped = report?.stopped, stopped.unloggedFiles == nil { return nil }
        let names: [String]? = report?.facts?.readiness?.unloggedRelations ?? report?.stopped?.unloggedFiles
        return record(in: state)?.params[namesKey] ?? names.map(UnloggedData.list)
    }

    private var report: NodeReport? { state.primary.flatMap { reports[$0.node] } }

    /// The unlogged relations that a clean stop of the primary keeps.
    private var keptRelations: String? {
        guard let report, report.failedToken != state.primary?.token else { return report == nil ? allRelations : nil }
        guard let facts = report.facts else { return allRelations }
        let isIntact: Bool = facts.dataDirectory == .present && facts.pendingRecovery == nil && facts.storage != .broken
        return isIntact && (facts.refusal?.count ?? 0) < 2 ? allRelations : nil
    }

    private var allRelations: String? { Self.relations(state: state, primary: report) }

    /// A stop of the primary is, or is about to be, recorded.
    package var applies: Bool {
        keptRelations != nil && (state.operation?.phase ?? .settle) == .settle && state.postgresUpgrade?.isRunning != true
    }

    private var keepsQuorum: Bool {
        let voters: [NodeRecord] = state.memberNodes.filter { !$0.learnerOnly }
        return voters.count { reports[$0.name]?.isStopping == false } * 2 > voters.count
    }

    /// Without a lease the primary would be suspended and then killed, so it is shut down first.
    private var isQuorumLeaving: Bool { state.leases.mode == .timed && !keepsQuorum && reports.values.contains(where: \.isStopping) }

    /// Whether a member that is stopping still has to vote, so that the primary's stop is recorded and ends under its lease.
    package func needs(member: MemberID, after waited: Duration) -> Bool {
        guard applies, let report else { return false }
        let isRecorded: Bool = Self.record(in: state) != nil
        if state.primary?.memberID == member { return !isRecorded }
        if isRecorded, report.guardStatus?.postmasterPID == nil || report.guardStatus?.holdID != nil { return false }
        return waited < Self.noticeTime || isQuorumLeaving || report.isStopping
    }

    // MARK: The Raft leader

    /// - Returns: What the cluster waits for; nil if the ordinary rules decide about the serving primary.
    static func watch(_ context: PolicyContext, _ decision: inout PolicyDecision) -> String? {
        let state: ClusterState = context.state
        if let former = state.directives.first(where: { $0.isOpen && isRecord($0) && $0.token != state.primary?.token }) {
            decision.propose(.completeDirective(id: former.id, status: .cancelled, error: "the primary was replaced"), ["AG28"])
        }
        let stop: UnloggedStop = UnloggedStop(context)
        guard let primary = state.primary else { return nil }
        guard let record = record(in: state) else { return stop.begin(primary: primary, context, &decision) }
        return stop.advance(record: record, primary: primary, &decision)
    }

    private func begin(primary: PrimaryRecord, _ context: PolicyContext, _ decision: inout PolicyDecision) -> String? {
        guard applies, let names = keptRelations, let report, let status = report.guardStatus, !status.isSuspended,
            state.openRestart(of: primary) == nil
        else { return nil }
        let mayHaveStoppedCleanly: Bool =
            status.postmasterPID == nil && status.state != .fenced && status.state != .fencing && (status.lastExit?.waitStatus ?? 0) <= 0
        let isOwnStop: Bool = report.isStopping || status.state == .stopping || mayHaveStoppedCleanly
        guard isOwnStop || isQuorumLeaving else { return nil }
        var parameters: [String: String] = [Self.namesKey: names]
        if !isOwnStop { parameters["pid"] = status.postmasterPID.map { "\($0)" } }
        let record: DirectiveRecord = DirectiveRecord(
            id: "op-\(context.nextIndex)", type: .restart, targetNode: primary.node, params: parameters, token: primary.token,
            status: .running, createdAt: context.wallTime, ttlMilliseconds: Self.lifetimeMilliseconds, term: context.ledger.term)
        decision.propose(.publishDirective(record), ["AG28"])
        return Self.explanation(primary: primary, names: names)
    }

    private func advance(record: DirectiveRecord, primary: PrimaryRecord, _ decision: inout PolicyDecision) -> String? {
        guard let names = keptRelations else {
            let reason: String = "its unlogged data is disposable, or cannot be kept"
            decision.propose(.completeDirective(id: record.id, status: .cancelled, error: report?.failure ?? reason), ["AG28"])
            return ""
        }
        guard let report, let status = report.guardStatus else { return Self.explanation(primary: primary, names: names) }
        if let pid = status.postmasterPID {
            let isBack: Bool = status.state == .primary && report.facts?.server != nil && record.params["pid"] != "\(pid)"
            if isBack, !report.isStopping { decision.propose(.completeDirective(id: record.id, status: .completed, error: nil), ["AG28"]) }
            return nil
        }
        // AG12: during a pause the operator starts it.
        if report.hasStoppedUnderLease, report.stopped != nil, !report.isStopping, keepsQuorum, state.paused == nil {
            decision.orders[primary.node] = .restartInPlace(primary.token)
        }
        return Self.explanation(primary: primary, names: names)
    }

    private static func explanation(primary: PrimaryRecord, names: String) -> String {
        "AG28: waiting for \"\(primary.node)\" to start again, because a failover would empty the unlogged relations \(names); "
            + "to give them up, run `pgbastion failover --override \(UnloggedData.checkID)`"
    }

    /// Ends a switchover or demotion whose primary has got unlogged data since the checks.
    ///
    /// - Returns: Whether it did.
    static func abandon(operation: OperationRecord, _ context: PolicyContext, _ decision: inout PolicyDecision) -> Bool {
        guard operation.kind.stopsPrimary, let report = context.fresh(operation.from),
            let names = relations(state: context.state, primary: report)
        else { return false }
        let reason: String = "AG28: it would empty the unlogged relations \(names); to allow that, run \(UnloggedData.declaration)"
        switch operation.phase {
        case .checkpoint, .hold:
            decision.propose(.finishOperation(id: operation.id, result: .failed, message: reason + "; nothing was changed"), ["AG28"])
        // Safety: beside a cluster that was promoted meanwhile, the old primary would be a second writer.
        case .stop where report.stopped != nil && (operation.kind == .switchover || report.upstream?.isInRecovery == true):
            decision.propose(.advanceOperation(id: operation.id, from: .stop, to: .undo, detail: reason), ["AG28", "D40"])
        default: return false
        }
        return true
    }
}

extension NodeReport {
    /// AG5: the data that may become a new cluster's. A stopped server counts only if it is to start in place (AG28).
    var foundingData: (systemIdentifier: UInt64, timeline: TimelineID)? {
        guard let status = guardStatus else { return nil }
        guard let server = facts?.server else {
            guard let stopped, stopped.unloggedFiles != nil, status.state == .empty else { return nil }
            return (stopped.control.systemIdentifier, stopped.end.timeline)
        }
        // Started as a standby for this, or adopted as it ran.
        let isFirst: Bool = server.isInRecovery ? status.state == .standby : status.state == .primary && status.token == nil
        return isFirst ? (server.systemIdentifier, server.timeline) : nil
    }
}
