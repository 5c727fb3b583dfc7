import ClusterModel
import FailoverCore
import RaftCore

/// The agent's steps become effects.
extension BastionNode {
    var agentContext: AgentContext {
        var context = AgentContext(
            state: state, now: now, me: identity.name, memberID: identity.memberID,
            // Data of its own would be nobody's in a cluster that is about to follow another one.
            mayInitialise: identity.mayInitialise && policy.settings.standbyUpstream == nil, guardStatus: guardStatus, facts: facts,
            leaderReport: freshLeaderReport, pledgedBallot: pledgedBallot)
        context.requiresWatchdog = policy.settings.requiresWatchdog
        context.site = policy.settings.site
        context.promotion = promotionPermission
        context.permanentSlots = policy.settings.permanentSlots
        context.inheritedStandbys = policy.settings.inheritedStandbys
        context.localParameters = policy.settings.localParameters
        context.promoteTimeout = policy.settings.promoteTimeout
        context.knownPositions = progressRecorder.progress.positions
        return context
    }

    private var promotionPermission: PromotionPermission {
        guard policy.settings.asksBeforePromotion, let token = state.primary?.token else { return .granted }
        return hooks.promotionPermission(for: token)
    }

    /// Evaluated on every change, and every 250 ms.
    mutating func runAgent(isTick: Bool) {
        guard identity.kind == .data, !shutdown.isDone else { return goOnStopping() }
        // RA14, CS8: nothing is done on the word of an old snapshot.
        guard replay.isComplete(raft: raft) else { return goOnStopping() }
        guard actions.admitEvaluation(isTick: isTick, now: now) else { return }
        if policy.settings.asksBeforePromotion, state.primary?.phase == .assigned {
            let context: AgentContext = agentContext
            hooks.askBeforePromotion(context: context, effects: &effects)
        }
        var isWatching = false
        let decision: AgentDecision = agent.evaluate(agentContext)
        situation = decision.situation
        for step in decision.steps where shutdown.allows(step) {
            if step == .watchClosely { isWatching = true } else { carryOut(step) }
        }
        goOnTakingHold()
        goOnStopping()
        if facts?.server != nil, state.operation?.isBystander(identity.name, primary: state.primary?.node) == true { isWatching = false }
        observe(every: isWatching ? .milliseconds(20) : isSettling || isPrimaryStalled ? .milliseconds(100) : .seconds(1))
    }

    mutating func callHooks() {
        guard identity.kind == .data, guardStatus != nil, state.cluster != nil else { return }
        let context: AgentContext = agentContext
        hooks.observe(context: context, parametersVersion: reports[identity.name]?.report.parametersVersion, effects: &effects)
    }

    /// SE9, E13: positions are wanted soon while an operation or a synchronous change is not finished. Each look costs the server some
    /// milliseconds that the change itself needs, so only who waits for something looks more often.
    private var isSettling: Bool {
        guard let operation = state.operation else { return !state.synchronous.isSettled && holdsPrimary }
        return operation.phase != .settle || holdsPrimary
    }

    /// DE4: a failover needs current evidence that this stall lasts, and that another node does not share it.
    private var isPrimaryStalled: Bool { state.primary.flatMap { reports[$0.node] }?.report.facts?.storage == .stalled }

    private var holdsPrimary: Bool { state.primary?.memberID == identity.memberID }

    private mutating func observe(every interval: Duration) { emit(publisher.publish(observeInterval: interval)) }

    private mutating func carryOut(_ step: AgentStep) {
        switch step {
        case .act(let action):
            let id: UInt64 = actions.start(action)
            agent.started(action, now: now)
            effects.append(.act(id: id, action))
            AgentEvents.logStart(of: action, on: identity.name, state: state, facts: facts, agent: agent, effects: &effects)
        case .startStandby:
            if actions.admit(step, now: now) { effects.append(.startStandby(mayReplaceGuard: agentContext.mayReplaceGuard)) }
        case .startInPlace(let token): if actions.admit(step, now: now) { effects.append(.startInPlace(token)) }
        case .adopt(let role): if actions.admit(step, now: now) { effects.append(.adopt(role)) }
        case .order(let order): if actions.admit(step, now: now) { effects.append(.orderGuard(order.planned(in: agentContext))) }
        case .stopForTimeline(let timeline):
            guard actions.admit(step, now: now) else { return }
            if actions.noteStop(forTimeline: timeline) { AgentEvents.logRestart(forTimeline: timeline, effects: &effects) }
            effects.append(.orderGuard(GuardOrder.stop(budgetMilliseconds: 3000).planned(in: agentContext)))
        case .persistPledge(let ballot): effects.append(.persistPledge(ballot))
        case .answerPledge(var pledge):
            guard actions.admit(step, now: now) else { return }
            (pledge.knownPositions, pledge.guardIncarnation) = (progressRecorder.progress.sortedPositions, guardStatus?.incarnation)
            sendToLeader(.pledge(pledge))
        case .release(let token, let incarnation, let evidence):
            guard actions.admit(step, now: now), address?.mayReleaseLease(now: now) ?? true else { return }
            let message = NodeMessage.release(term: raft.term.rawValue, token, incarnation, evidence)
            sendToLeader(message)
        case .watchClosely: break
        }
    }
}
