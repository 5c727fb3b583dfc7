import ClusterModel
import FailoverCore
import RaftCore

/// The leader carries out scheduled operations. Each step passes its own checks when its time has come.
extension BastionNode {
    /// - Returns: Whether something was proposed.
    mutating func carryOutPlans() -> Bool {
        guard planSchedule.beginRound(appliedIndex: raft.appliedIndex) else { return false }
        let due = state.openPlans.filter { $0.at <= wallTime }
        guard !due.isEmpty else { return false }
        let begun = due.map { (plan: $0, steps: $0.steps(in: state)) }
        // Asked once for all of them: one that is refused again and again must not keep the others from being judged.
        let mayJudge = planSchedule.mayAttempt(at: now)
        // One after the other.
        let first = begun.first { !$0.steps.isEmpty }
        for (plan, steps) in first.map({ [$0] }) ?? begun {
            carryOut(ScheduleAdvisor(observed: observed).action(for: plan, after: steps), of: plan, after: steps, mayJudge: mayJudge)
            if planSchedule.hasPendingProposal { return true }
        }
        return false
    }

    private mutating func carryOut(_ action: ScheduleAdvisor.Action, of plan: PlannedChange, after steps: [PlanStep], mayJudge: Bool) {
        switch action {
        case .wait: break
        case .end(let status, let message): end(plan, status, message)
        case .recordRefusal(let why):
            let index: LogIndex? = propose(.notePlan(id: plan.id, .refused(why)), rules: RuleMention.ids(in: why))
            planSchedule.recordProposal(at: index)
        case .attempt(let request, let isLate):
            guard mayJudge else { return }
            let metadata: RequestMetadata = plan.metadata(step: steps.count + 1)
            if let refusal = judge(request, metadata: metadata).refusal {
                planSchedule.backOff(now: now)
                let why: String = refusal.checks.first?.actual ?? refusal.message
                let next: ScheduleAdvisor.Action = ScheduleAdvisor(observed: observed).postpone(plan, after: steps, because: why)
                return carryOut(next, of: plan, after: steps, mayJudge: false)
            }
            if isLate { return end(plan, .refused, "abandoned after 5 min: \(plan.message)") }
            log(.info, "plan.begins", "\(plan.action.text), as planned", ["plan": plan.id, "request_id": metadata.requestID.rawValue])
            let before = raft.lastIndex
            handle(request, id: 0, metadata, nil)
            planSchedule.recordAttempt(proposedThrough: raft.lastIndex > before ? raft.lastIndex : nil, now: now)
        }
    }

    private mutating func end(_ plan: PlannedChange, _ status: PlannedChange.Status, _ message: String) {
        planSchedule.resetBackoff()
        log(status == .done ? .info : .warning, "plan.ended", "\(plan.action.text): \(status.rawValue): \(message)", ["plan": plan.id])
        let index: LogIndex? = propose(.notePlan(id: plan.id, .ended(status, message)))
        planSchedule.recordProposal(at: index)
    }
}
