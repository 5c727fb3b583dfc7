import ClusterModel

/// PX14: whether a switchover has waited long enough for the sessions of the proxies.
struct SessionDrain {
    /// Limit: clients still work in this stage, so it may take longer than the drain.
    private static let preparationTimeout: Duration = .seconds(10)

    private let operationID: String
    /// Of the nodes that report now; nil from one whose proxy tells nothing.
    private let proxies: [(node: NodeName, report: ProxyReport?)]
    private let waited: Duration
    private let settings: PolicySettings

    init(operationID: String, context: PolicyContext, waited: Duration, settings: PolicySettings) {
        self.operationID = operationID
        proxies = context.state.nodes.keys.sorted().compactMap { node in context.fresh(node).map { (node, $0.proxy) } }
        self.waited = waited
        self.settings = settings
    }

    /// The sessions that can move have a connection to the target, so that the pause need not include their logins.
    var isPrepared: Bool {
        waited >= Self.preparationTimeout
            || proxies.allSatisfy { $0.report?.movesSessions != true || $0.report?.stage?.id == operationID }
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
