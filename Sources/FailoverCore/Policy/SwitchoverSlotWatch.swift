import ClusterModel

/// AG26: which logical slots the target of one switchover must have before the primary stops, and before it is released.
struct SwitchoverSlotWatch: Sendable {
    /// Slots that could not be copied when this leader first saw the switchover, so the operator has overridden their check.
    private var abandoned: Set<String>?
    /// The primary is fenced next, so the switchover can no longer be undone.
    private var hasAcceptedTarget: Bool = false

    /// The first slot whose copy is not ready. nil also if the primary or the target does not report.
    mutating func firstMissingSlot(of operation: OperationRecord, context: PolicyContext) -> SlotForecast.Fate? {
        guard let primary = context.fresh(operation.from)?.facts?.server, let target = context.fresh(operation.to) else { return nil }
        let fates = SlotForecast.fates(of: primary, on: target, under: context.state.primary?.token)
        let abandoned = self.abandoned ?? Set(fates.filter { $0.state == .impossible }.map(\.slot))
        self.abandoned = abandoned
        return fates.first { !$0.isReadyForSwitchover && !($0.state == .impossible && abandoned.contains($0.slot)) }
    }

    /// The first slot that was created, or whose copy was invalidated, while sessions were drained and the primary stopped.
    /// nil also for a leader that was elected meanwhile, because it cannot tell which slots the operator has abandoned.
    mutating func firstMissingSlot(of stopped: StoppedServer, on target: NodeReport) -> String? {
        guard !hasAcceptedTarget, let abandoned else { return nil }
        let required = (stopped.slots ?? [:]).keys.filter { !abandoned.contains($0) && !SlotFacts.isForTableSynchronization(name: $0) }
        let present = target.facts?.server?.slots.carried.filter { $0.walStatus != "lost" }.map(\.name)
        let missing = required.filter { present?.contains($0) == false }.min()
        hasAcceptedTarget = missing == nil
        return missing
    }
}
