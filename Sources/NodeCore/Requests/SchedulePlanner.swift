import ClusterModel
import FailoverCore
import RaftCore

/// Schedules operations for later, and cancels them.
struct SchedulePlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    /// What the leader would answer to a request now.
    struct Verdict {
        var refusal: BastionError?
        var steps: [String] = []
        var target: NodeName?
    }

    /// - Parameter at: nil: at once.
    func schedule(
        _ action: PlannedChange.Action, at: Int64?, zoneMinutes: Int, judge: (ClusterRequest, RequestMetadata) -> Verdict,
        review: inout ChangeReview
    ) -> RequestDecision {
        if let key = metadata.idempotencyKey, let known = state.plans?.last(where: { $0.requestID == key }) {
            let summary = "\(known.action.text) was scheduled for \(known.beginText)"
            return .reply(ClusterReply(operationID: known.id, summary: summary, leader: observed.identity.name))
        }
        if let node = action.node {
            guard let record = state.nodes[node] else { return .refuse(notFound(node)) }
            guard record.kind == .data else {
                return .refuse(.refusal("node.has_data", "node \"\(node)\" is a witness and has no PostgreSQL", nil))
            }
        }
        var plan = PlannedChange(
            id: "plan-\(observed.raft.lastIndex.next)", action: action, at: at ?? observed.wallTime, zoneMinutes: zoneMinutes,
            by: metadata.actor,
            requestID: metadata.idempotencyKey ?? metadata.requestID, reason: metadata.reason, overrides: metadata.overrides)
        plan.runID = metadata.runID
        plan.createdAt = observed.wallTime
        let next = ScheduleAdvisor(observed: observed).nextStep(of: plan, after: [])
        if at == nil, case .nothing(let why) = next {
            return .reply(ClusterReply(alreadySo: true, summary: why, leader: observed.identity.name))
        }
        review.ask("plan.time", plan.at >= observed.wallTime, or: "\(plan.beginText) is in the past", "give a future time, or `+2h`")
        foresee(next, of: plan, beginsNow: at == nil, judge: judge, review: &review)
        if let refusal = review.refusal { return .refuse(refusal) }
        let summary = at == nil ? "\(action.text) began" : "\(action.text) is scheduled for \(plan.beginText)"
        return .propose(
            .addPlan(plan), rules: ["D9"],
            reply: ClusterReply(operationID: plan.id, summary: summary, leader: observed.identity.name))
    }

    /// What the checks say now: it counts when the change begins now, and else it is only told.
    private func foresee(
        _ next: PlannedStep, of plan: PlannedChange, beginsNow: Bool, judge: (ClusterRequest, RequestMetadata) -> Verdict,
        review: inout ChangeReview
    ) {
        var objection: BastionError?
        switch state.reasonDeferred(plan).map(PlannedStep.waits) ?? next {
        case .request(let request):
            let judged = judge(request, plan.metadata(step: 1))
            (objection, review.steps, review.target) = (judged.refusal, judged.steps, judged.target)
        case .waits(let why): objection = .refusal("node.healthy", why, "see `pgbastion status`")
        case .soon: review.steps = ["restart the first server with a pending restart"]
        case .nothing(let why): review.steps = ["nothing, if it ran now: \(why)"]
        }
        if beginsNow {
            if let objection { review.ask(objection.checks.first?.id ?? "node.healthy", objection) }
            if plan.action.hasSeveralSteps { review.steps.append("continue with the next server, the primary last") }
        } else {
            if let objection { review.steps = ["note: now it would be refused: \(objection.checks.first?.actual ?? objection.message)"] }
            review.steps.insert("begin at \(plan.beginText), if the checks allow it then; try for 5 min", at: 0)
        }
    }

    func cancel(_ plan: String, review: inout ChangeReview) -> RequestDecision {
        guard let found = state.plans?.last(where: { $0.id == plan }) else {
            return .refuse(BastionError(.notFound, "scheduled operation \"\(plan)\" is not known", hint: "see `pgbastion plan list`"))
        }
        if found.status == .cancelled {
            return .reply(ClusterReply(alreadySo: true, summary: "\(plan) was cancelled"))
        }
        let running = found.steps(in: state).first(where: \.isOpen)
        review.ask("plan.open", found.status == .waiting, or: "\(plan) has ended: \(found.message)")
        // Of several steps those that are left do not come any more.
        if !found.action.hasSeveralSteps, found.status == .waiting, let running {
            review.ask("plan.open", false, or: "\(plan) has begun", "cancel what it began: `pgbastion op cancel \(running.id)`")
        }
        review.steps = ["do not begin the \(found.action.text)"]
        if let refusal = review.refusal { return .refuse(refusal) }
        let message = "cancelled by \(metadata.actor)" + (metadata.reason.map { ": \($0)" } ?? "")
        return .propose(
            .notePlan(id: plan, .ended(.cancelled, message)),
            reply: ClusterReply(summary: "\(plan) is cancelled", leader: observed.identity.name))
    }
}
