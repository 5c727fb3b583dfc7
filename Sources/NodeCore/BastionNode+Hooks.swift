import ClusterModel
import FailoverCore

/// Programs of the operator: when they run, and what `before_promotion` answers. The shell runs them; nothing here waits for one but the
/// promotion itself.
extension BastionNode {
    /// What became of the server since the last look.
    mutating func callHooks() {
        guard identity.kind == .data, guardStatus != nil, state.cluster != nil else { return }
        let sight = HookWatch.Sight(
            pid: guardStatus?.postmasterPID, role: hookRole, isRestarting: isRestartingServer,
            settings: reports[identity.name]?.report.parametersVersion)
        for call in hookWatch.look(sight) { effects.append(.hook(told(call))) }
    }

    private var hookRole: HookRole? {
        guard let server = agentContext.server else { return nil }
        guard server.isInRecovery else {
            return state.primary?.memberID == identity.memberID && state.primary?.phase == .serving ? .primary : nil
        }
        return state.isStandby && state.standby?.source == identity.name ? .standbyLeader : .replica
    }

    private var isRestartingServer: Bool {
        state.directives.contains { $0.type == .restart && $0.isOpen && $0.targetNode == identity.name }
    }

    private func told(_ call: HookCall) -> HookCall {
        var call = call
        call.timeline = facts?.server?.timeline ?? state.primary?.timeline
        call.primary = state.primary.flatMap { $0.phase == .ended ? nil : $0.node }
        call.operationID = state.operation?.id ?? state.finished.last?.id
        return call
    }

    // MARK: Before a promotion

    /// Asked once for each appointment, while the node prepares itself.
    mutating func askBeforePromotion() {
        guard policy.settings.asksBeforePromotion, let primary = state.primary, primary.phase == .assigned, agentContext.isAppointed,
            promotionGate.begin(token: primary.token)
        else { return }
        // The first primary of a cluster has nobody to take its place.
        guard state.operation?.kind != .bootstrap else { return promotionGate.resolve(token: primary.token, refusal: nil) }
        var call = told(HookCall(.beforePromotion, .replica))
        call.token = primary.token
        effects.append(.hook(call))
    }

    var promotionPermission: PromotionPermission {
        guard policy.settings.asksBeforePromotion, let token = state.primary?.token else { return .granted }
        return promotionGate.permission(for: token)
    }
}
