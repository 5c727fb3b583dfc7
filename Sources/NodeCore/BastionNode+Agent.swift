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
        context.promotion = promotionPermission
        context.permanentSlots = policy.settings.permanentSlots
        context.promoteTimeout = policy.settings.promoteTimeout
        return context
    }

    /// Evaluated on every change, and every 250 ms.
    mutating func runAgent(isTick: Bool) {
        guard identity.kind == .data, stopping?.isDone != true else { return goOnStopping() }
        // RA14, CS8: nothing is done on the word of an old snapshot.
        guard raft.appliedIndex >= min(replayTarget, raft.lastIndex) else { return goOnStopping() }
        guard actions.admitEvaluation(isTick: isTick, now: now) else { return }
        askBeforePromotion()
        var isWatching = false
        let isLeaving = stopping?.endsServer == true
        for step in agent.evaluate(agentContext) where !isLeaving || BastionNode.isLeaving(step) {
            if step == .watchClosely { isWatching = true } else { carryOut(step) }
        }
        goOnTakingHold()
        goOnStopping()
        observe(every: isWatching ? .milliseconds(20) : isSettling ? .milliseconds(100) : .seconds(1))
    }

    /// SE9, E13: positions are wanted soon while an operation or a synchronous change is not finished. Each look costs the server some
    /// milliseconds that the change itself needs, so only who waits for something looks more often.
    private var isSettling: Bool {
        guard let operation = state.operation else { return !state.synchronous.isSettled && holdsPrimary }
        return operation.phase != .settle || holdsPrimary
    }

    private var holdsPrimary: Bool { state.primary?.memberID == identity.memberID }

    private mutating func observe(every interval: Duration) { emit(publisher.publish(observeInterval: interval)) }

    private mutating func carryOut(_ step: AgentStep) {
        switch step {
        case .act(let action):
            let id: UInt64 = actions.start(action)
            agent.started(action, now: now)
            effects.append(.act(id: id, action))
            logAction(action)
        case .startStandby: if actions.admit(step, now: now) { effects.append(.startStandby) }
        case .startInPlace(let token): if actions.admit(step, now: now) { effects.append(.startInPlace(token)) }
        case .adopt(let role): if actions.admit(step, now: now) { effects.append(.adopt(role)) }
        case .order(let order): if actions.admit(step, now: now) { effects.append(.orderGuard(order)) }
        case .persistPledge(let ballot): effects.append(.persistPledge(ballot))
        case .answerPledge(var pledge):
            guard actions.admit(step, now: now) else { return }
            pledge.knownPositions = progressRecorder.progress.sortedPositions
            if raft.role == .leader {
                receive(.node(.pledge(pledge)), from: identity.memberID)
            } else if let leader = raft.leader {
                send(.pledge(pledge), to: MemberID(rawValue: leader.rawValue))
            }
        case .release(let token, let incarnation, let evidence):
            guard actions.admit(step, now: now), mayRelease() else { return }
            let message = NodeMessage.release(term: raft.term.rawValue, token, incarnation, evidence)
            if raft.role == .leader {
                receive(.node(message), from: identity.memberID)
            } else if let leader = raft.leader {
                send(message, to: MemberID(rawValue: leader.rawValue))
            }
        case .watchClosely: break
        }
    }

    private mutating func logAction(_ action: PostgresAction) {
        // L05: the request that asked for it, when somebody did.
        let directive = state.directives.last {
            $0.isOpen && $0.targetNode == identity.name && ($0.type == .basebackup || $0.type == .rewind)
        }
        let request = directive?.requestID.map { ["request_id": $0.rawValue] } ?? [:]
        func fields(_ source: PostgresEndpoint) -> [String: String] { request.merging(["source": source.node.rawValue]) { own, _ in own } }
        switch action {
        case .clone(let source, _, _):
            let place = source.isOutside ? "\(source.host):\(source.port), which this cluster follows" : source.node.rawValue
            let reason: String = agent.cloneReason.map { ": \($0)" } ?? ""
            log(.info, "agent.clone", "cloning the data directory from \(place)\(reason)", fields(source))
        case .rewind(let source):
            log(.info, "agent.rewind", "demote: rewinding the data directory to follow \(source.node)", fields(source))
        case .initialize: log(.info, "agent.initialize", "initialising a new data directory")
        case .recover: log(.info, "agent.recover", "recovering the data directory from a backup and the WAL archive")
        case .ensureRoles where facts?.server?.roleProblems != nil:
            let detail: String = facts?.server?.roleProblems?.joined(separator: "; ") ?? ""
            log(.warning, "agent.repair_roles", "repairing service roles that were changed outside pgbastion", ["detail": detail])
        default: log(.debug, "agent.action", "action \(action.name)", ["action": action.name])
        }
    }
}
