import ClusterModel

/// AG26: which logical slots the target of one switchover must have before the primary stops.
struct SwitchoverSlotWatch: Sendable {
    /// Slots that could not be copied when this leader first saw the switchover, so the operator has overridden their check.
    private var abandoned: Set<String>?

    /// The first slot whose copy is not ready. nil also if the primary or the target does not report.
    mutating func firstMissingSlot(of operation: OperationRecord, context: PolicyContext) -> SlotForecast.Fate? {
        guard let primary = context.fresh(operation.from)?.facts?.server, let target = context.fresh(operation.to) else { return nil }
        let fates = SlotForecast.fates(of: primary, on: target, under: context.state.primary?.token)
        let abandoned = self.abandoned ?? Set(fates.filter { $0.state == .impossible }.map(\.slot))
        self.abandoned = abandoned
        return fates.first { $0.state != .ready && !($0.state == .impossible && abandoned.contains($0.slot)) }
    }
}
