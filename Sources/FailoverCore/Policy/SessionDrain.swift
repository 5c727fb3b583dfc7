import ClusterModel

/// PX14: whether a switchover has waited long enough for the sessions of the proxies.
struct SessionDrain {
    /// Limit: how long a proxy may make no progress before the hold, and how long a step may take at all. Clients still work meanwhile.
    private static let stepTimeout: (withoutProgress: Duration, total: Duration) = (.seconds(10), .seconds(120))
    /// Limit: the same for the first report of a proxy that moves no sessions, and so has only its long transactions to tell.
    private static let timeoutWithoutMoves: Duration = .milliseconds(500)

    private let operationID: String
    /// Of the nodes that report now; nil from one whose proxy tells nothing.
    private let proxies: [(node: NodeName, report: ProxyReport?)]
    private let checkpoint: DirectiveRecord?
    private let waited: Duration
    private let settings: PolicySettings

    init(operationID: String, context: PolicyContext, waited: Duration, settings: PolicySettings) {
        self.operationID = operationID
        proxies = context.state.nodes.keys.sorted().compactMap { node in context.fresh(node).map { (node, $0.proxy) } }
        checkpoint = Self.checkpoint(of: operationID, in: context.state)
        self.waited = waited
        self.settings = settings
    }

    /// Whether the leader has told the proxies that only their sessions still delay the hold. In that last step long transactions
    /// end, and then idle sessions leave the primary.
    ///
    /// Feature level 5 has no phase for that, so the leader records in the open checkpoint directive how long the phase had lasted.
    static func releasesIdleSessions(of operation: OperationRecord, in state: ClusterState) -> Bool {
        checkpoint(of: operation.id, in: state)?.seconds != nil
    }

    private static func checkpoint(of operationID: String, in state: ClusterState) -> DirectiveRecord? {
        state.directives.last { $0.type == .checkpoint && $0.isOpen && $0.params["operation_id"] == operationID }
    }

    /// The sessions that can move have a connection to the target, long transactions have ended or had their time, and idle sessions have
    /// left the primary if they are many. So the pause includes none of that.
    var isPrepared: Bool {
        guard let seconds = checkpoint?.seconds else { return haveConnections && !needsLastStep }
        let releaseBegan: Duration = .seconds(seconds) + settings.switchoverDrainTimeout
        return reports.compactMap(stage).allSatisfy { isOver(step: \.isReleased, of: $0, since: releaseBegan) }
    }

    /// Tells the proxies to take the last step, if that is due. Call it while `isPrepared` is all that the hold waits for.
    func release(_ decision: inout PolicyDecision) {
        guard let checkpoint, checkpoint.seconds == nil, haveConnections, needsLastStep else { return }
        decision.propose(.completeDirective(id: checkpoint.id, status: .running, error: nil, seconds: waited.inSeconds), ["PX14"])
    }

    private var reports: [ProxyReport] { proxies.compactMap(\.report) }

    /// nil if it has told nothing of this switchover.
    private func stage(of report: ProxyReport) -> SwitchoverStage? {
        [report.progress, report.stage].compactMap { $0 }.first { $0.id == operationID }
    }

    private var haveConnections: Bool {
        reports.allSatisfy { report in
            isOver(step: \.isPrepared, of: stage(of: report), since: .zero) || (!report.movesSessions && waited >= Self.timeoutWithoutMoves)
        }
    }

    /// A proxy that would have nothing to do in it reports it as done beforehand.
    private var needsLastStep: Bool { checkpoint != nil && reports.contains { stage(of: $0)?.preparation?.isReleased == false } }

    private func isOver(step isDone: (SwitchoverStage.Preparation) -> Bool, of stage: SwitchoverStage?, since began: Duration) -> Bool {
        if let stage, stage.preparation.map(isDone) != false { return true }
        let progressAt: Duration = max(began, .seconds(stage?.preparation?.progressSeconds ?? 0))
        return waited >= min(progressAt + Self.stepTimeout.withoutProgress, began + Self.stepTimeout.total)
    }

    /// - Returns: The detail of the next phase; nil while the primary must not stop.
    func stopDetail(primary: NodeName?) -> String? {
        // A proxy that tells nothing gets the time to learn of the hold.
        guard waited >= settings.holdTime || proxies.allSatisfy({ $0.report != nil }) else { return nil }
        let drained: SwitchoverStage = SwitchoverStage(id: operationID, isDrained: true)
        let busy: [String] = proxies.filter { $0.report != nil && $0.report?.stage != drained }.map(\.node.rawValue)
        let detail: String = "\(primary?.rawValue ?? "") shuts down"
        if busy.isEmpty { return detail }
        let isOverdue: Bool = waited >= settings.switchoverDrainTimeout
        return isOverdue ? "\(detail); transactions are still open through the proxy of \(busy.joined(separator: ", "))" : nil
    }
}

extension FailoverPolicy {
    func drain(_ operation: OperationRecord, _ context: PolicyContext) -> SessionDrain {
        SessionDrain(operationID: operation.id, context: context, waited: memory.timeInPhase(context.now), settings: settings)
    }
}
