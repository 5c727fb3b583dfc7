import ClusterModel
import FailoverCore

/// Decides when the operator's hooks run. The shell runs them, and only a promotion waits for one.
struct HookDispatcher: Sendable {
    private var watch: HookWatch = HookWatch()
    private var gate: PromotionGate = PromotionGate()

    func promotionPermission(for token: FencingToken) -> PromotionPermission { gate.permission(for: token) }

    mutating func recordAnswer(token: FencingToken, refusal: String?) { gate.resolve(token: token, refusal: refusal) }

    /// Calls the hooks for what has happened to the server since the previous call.
    mutating func observe(context: AgentContext, parametersVersion: UInt64?, effects: inout [NodeEffect]) {
        let isRestarting: Bool = context.state.directives.contains {
            $0.type == .restart && $0.isOpen && $0.targetNode == context.me && $0.params["operation_id"] == nil
        }
        let sight = HookWatch.Sight(
            pid: context.guardStatus?.postmasterPID, role: role(in: context), isRestarting: isRestarting, settings: parametersVersion)
        for call in watch.look(sight) { effects.append(.hook(completed(call, context: context))) }
    }

    /// Asked once for each appointment, while the node prepares itself.
    mutating func askBeforePromotion(context: AgentContext, effects: inout [NodeEffect]) {
        guard let primary = context.state.primary, primary.phase == .assigned, context.isAppointed,
            gate.begin(token: primary.token)
        else { return }
        // The first primary of a cluster has nobody to take its place.
        guard context.state.operation?.kind != .bootstrap else { return gate.resolve(token: primary.token, refusal: nil) }
        var call = completed(HookCall(.beforePromotion, .replica), context: context)
        call.token = primary.token
        effects.append(.hook(call))
    }

    private func role(in context: AgentContext) -> HookRole? {
        guard let server = context.server else { return nil }
        guard server.isInRecovery else {
            return context.state.primary?.memberID == context.memberID && context.state.primary?.phase == .serving ? .primary : nil
        }
        return context.state.isStandby && context.state.standby?.source == context.me ? .standbyLeader : .replica
    }

    private func completed(_ call: HookCall, context: AgentContext) -> HookCall {
        var call = call
        call.timeline = context.facts?.server?.timeline ?? context.state.primary?.timeline
        call.primary = context.state.primary.flatMap { $0.phase == .ended ? nil : $0.node }
        let operation: OperationRecord? = context.state.operation ?? context.state.finished.last
        call.operationID = operation?.id
        call.operationKind = operation?.kind.rawValue
        call.previousPrimary = operation?.from
        return call
    }
}
