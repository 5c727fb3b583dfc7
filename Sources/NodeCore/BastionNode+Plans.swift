import ClusterModel
import FailoverCore
import RaftCore

/// Changes that begin later: what is asked of the leader about them.
extension BastionNode {
    /// RA20: why nothing can be planned; nil: every member reads plans.
    var refusalOfPlans: BastionError? {
        guard state.cluster != nil, !state.knowsPlans else { return nil }
        return olderMember("members.upgraded", "knows no planned changes")
    }

    /// - Parameter at: nil: at once.
    mutating func plan(_ action: PlannedChange.Action, _ at: Int64?, _ zoneMinutes: Int, _ id: UInt64, _ m: RequestMetadata) {
        if let refusal = refusalOfPlans { return refuse(id, refusal) }
        if let key = m.idempotencyKey, let known = state.plans?.last(where: { $0.requestID == key }) {
            let summary = "\(known.action.text) was planned for \(known.beginText)"
            return effects.append(.reply(id: id, .success(ClusterReply(operationID: known.id, summary: summary, leader: identity.name))))
        }
        if let node = action.node {
            guard let record = state.nodes[node] else { return refuse(id, notFound(node)) }
            guard record.kind == .data else {
                return refuse(id, .refusal("node.has_data", "node \"\(node)\" is a witness and has no PostgreSQL", nil))
            }
        }
        var plan = PlannedChange(
            id: "plan-\(raft.lastIndex.next)", action: action, at: at ?? wallTime, zoneMinutes: zoneMinutes, by: m.actor,
            requestID: m.idempotencyKey ?? m.requestID, reason: m.reason, overrides: m.overrides)
        plan.runID = m.runID
        plan.createdAt = wallTime
        var review = ChangeReview(m)
        review.ask("plan.time", plan.at >= wallTime, or: "\(plan.beginText) is over", "give a time that is to come, or `+2h`")
        let next = nextStep(of: plan, after: [])
        if at == nil, case .nothing(let why) = next {
            return effects.append(.reply(id: id, .success(ClusterReply(alreadySo: true, summary: why, leader: identity.name))))
        }
        foresee(next, plan, beginsNow: at == nil, &review)
        guard isGranted(review, id) else { return }
        let summary = at == nil ? "\(action.text) began" : "\(action.text) is planned for \(plan.beginText)"
        propose(
            .addPlan(plan), rules: ["D9"], actor: m.actor, requestID: m.idempotencyKey, trace: m.requestID,
            reply: .init(id: id, success: ClusterReply(operationID: plan.id, summary: summary, leader: identity.name)))
    }

    /// What the checks say now: it counts when the change begins now, and else it is only told.
    private func foresee(_ next: PlannedStep, _ plan: PlannedChange, beginsNow: Bool, _ review: inout ChangeReview) {
        var objection: BastionError?
        switch state.reasonDeferred(plan).map(PlannedStep.waits) ?? next {
        case .request(let request):
            let judged = judge(request, metadata(of: plan, step: 1))
            (objection, review.steps, review.target) = (judged.refusal, judged.steps, judged.target)
        case .waits(let why): objection = .refusal("node.healthy", why, "see `pgbastion status`")
        case .soon: review.steps = ["restart the first server whose settings wait for it"]
        case .nothing(let why): review.steps = ["nothing, if it were now: \(why)"]
        }
        if beginsNow {
            if let objection { review.ask(objection.checks.first?.id ?? "node.healthy", objection) }
            if plan.action.hasSeveralSteps { review.steps.append("go on with the next server, the primary last") }
        } else {
            if let objection { review.steps = ["note: now it would be refused: \(objection.checks.first?.actual ?? objection.message)"] }
            review.steps.insert("begin at \(plan.beginText), if the checks allow it then; try for 5 min", at: 0)
        }
    }

    mutating func cancelPlan(_ plan: String, _ id: UInt64, _ m: RequestMetadata) {
        guard let found = state.plans?.last(where: { $0.id == plan }) else {
            return refuse(id, BastionError(.notFound, "plan \"\(plan)\" is not known", hint: "see `pgbastion plan list`"))
        }
        if found.status == .cancelled {
            return effects.append(.reply(id: id, .success(ClusterReply(alreadySo: true, summary: "\(plan) was cancelled"))))
        }
        let running = steps(of: found).first(where: \.isOpen)
        var review = ChangeReview(m)
        review.ask("plan.open", found.status == .waiting, or: "\(plan) has ended: \(found.message)")
        // Of several steps those that are left do not come any more.
        if !found.action.hasSeveralSteps, found.status == .waiting, let running {
            review.ask("plan.open", false, or: "\(plan) has begun", "cancel what it began: `pgbastion op cancel \(running.id)`")
        }
        review.steps = ["do not begin the \(found.action.text)"]
        guard isGranted(review, id) else { return }
        let message = "cancelled by \(m.actor)" + (m.reason.map { ": \($0)" } ?? "")
        propose(
            .notePlan(id: plan, .ended(.cancelled, message)), actor: m.actor, requestID: m.idempotencyKey, trace: m.requestID,
            reply: .init(id: id, success: ClusterReply(summary: "\(plan) is cancelled", leader: identity.name)))
    }

    /// What the leader says to a change now; it happens to a copy.
    func judge(_ request: ClusterRequest, _ m: RequestMetadata) -> (refusal: BastionError?, steps: [String], target: NodeName?) {
        var copy = self
        copy.isRehearsal = true
        copy.effects = []
        copy.handle(request, id: 0, m, nil)
        switch copy.rehearsed(0) {
        case .success(let reply): return (nil, reply.plan?.steps ?? [], reply.target)
        case .failure(let error): return (error, [], nil)
        }
    }

    /// A step is carried out as if whoever planned it had asked now.
    func metadata(of plan: PlannedChange, step: Int) -> RequestMetadata {
        RequestMetadata(
            requestID: RequestID("\(plan.stepPrefix)\(step)") ?? plan.requestID, actor: "\(plan.by) (\(plan.id))", reason: plan.reason,
            overrides: plan.overrides, runID: plan.runID)
    }
}
