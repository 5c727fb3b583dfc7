import ClusterModel
import FailoverCore
import RaftCore

/// One operation or restart that a plan began.
struct PlanStep: Sendable {
    var id: String
    var node: NodeName?
    var isOpen: Bool
    var succeeded: Bool
    var message: String
    var beganAt: Int64
    var endedAt: Int64?
    /// The server that a restart was to end.
    var oldPID: String?
}

/// What a plan does next.
enum PlannedStep: Sendable {
    case request(ClusterRequest)
    /// The cluster is not ready for it.
    case waits(String)
    /// The same, and it will be in a moment.
    case soon(String)
    case nothing(String)
}

/// The leader carries out what was planned: each change is judged by its own checks when its time has come. What a plan began is known by its
/// request id, so a later leader goes on and begins nothing twice.
extension BastionNode {
    private static let settingsSettle: Int64 = 5000

    /// - Returns: Whether something was proposed.
    mutating func carryOutPlans() -> Bool {
        guard state.knowsPlans, planSchedule.beginRound(appliedIndex: raft.appliedIndex) else { return false }
        let due = state.openPlans.filter { $0.at <= wallTime }
        guard !due.isEmpty else { return false }
        let begun = due.map { (plan: $0, steps: steps(of: $0)) }
        // Asked once for all of them: one that is refused again and again must not keep the others from being judged.
        let mayJudge = planSchedule.mayAttempt(at: now)
        // One after the other.
        let first = begun.first { !$0.steps.isEmpty }
        for (plan, steps) in first.map({ [$0] }) ?? begun {
            goOn(plan, steps, mayJudge: mayJudge)
            if planSchedule.hasPendingProposal { return true }
        }
        return false
    }

    func steps(of plan: PlannedChange) -> [PlanStep] {
        func isOurs(_ id: RequestID?) -> Bool { id?.rawValue.hasPrefix(plan.stepPrefix) == true }
        let operations = (state.finished + [state.operation].compactMap { $0 }).filter { isOurs($0.requestID) }.map {
            PlanStep(
                id: $0.id, node: $0.from, isOpen: $0.result == nil, succeeded: $0.result == .succeeded, message: $0.message,
                beganAt: $0.startedAt, endedAt: $0.finishedAt)
        }
        let restarts = state.directives.filter { $0.params["operation_id"] == nil && isOurs($0.requestID) }.map {
            PlanStep(
                id: $0.id, node: $0.targetNode, isOpen: $0.isOpen, succeeded: $0.status == .completed,
                message: $0.error ?? "PostgreSQL on \($0.targetNode) was restarted", beganAt: $0.createdAt, endedAt: $0.completedAt,
                oldPID: $0.params["pid"])
        }
        return (operations + restarts).sorted { ($0.beganAt, $0.id) < ($1.beganAt, $1.id) }
    }

    private mutating func goOn(_ plan: PlannedChange, _ steps: [PlanStep], mayJudge: Bool) {
        if let last = steps.last {
            if last.isOpen { return }
            guard last.succeeded else { return end(plan, .failed, last.message) }
            guard case .restartPending = plan.action else { return end(plan, .done, last.message) }
        }
        if steps.isEmpty, let reason = state.reasonObsolete(plan) { return end(plan, .refused, reason) }
        let isLate = steps.isEmpty && wallTime - plan.at > PlannedChange.patienceMilliseconds
        if isLate, plan.message.isEmpty { return end(plan, .refused, "given up: nobody could begin it within 5 min") }
        switch nextStep(of: plan, after: steps) {
        case .nothing(let why): end(plan, .done, steps.isEmpty ? why : summary(steps))
        case .waits(let why): notYet(plan, steps, why)
        case .soon(let why): notYet(plan, steps, why, isToldAtOnce: false)
        case .request(let request):
            if let reason = state.reasonDeferred(plan) { return notYet(plan, steps, reason) }
            guard mayJudge else { return }
            let metadata = metadata(of: plan, step: steps.count + 1)
            if let refusal = judge(request, metadata).refusal {
                planSchedule.backOff(now: now)
                return notYet(plan, steps, refusal.checks.first?.actual ?? refusal.message)
            }
            if isLate { return end(plan, .refused, "given up after 5 min: \(plan.message)") }
            log(.info, "plan.begins", "\(plan.action.text), as planned", ["plan": plan.id, "request_id": metadata.requestID.rawValue])
            let before = raft.lastIndex
            handle(request, id: 0, metadata, nil)
            planSchedule.recordAttempt(proposedThrough: raft.lastIndex > before ? raft.lastIndex : nil, now: now)
        }
    }

    private func summary(_ steps: [PlanStep]) -> String {
        let names = steps.compactMap(\.node).map(\.rawValue)
        return "restarted: " + names.joined(separator: ", ")
    }

    /// Refused for now; recorded once, and at the end of the patience for good.
    private mutating func notYet(_ plan: PlannedChange, _ steps: [PlanStep], _ why: String, isToldAtOnce: Bool = true) {
        let since = steps.last?.endedAt ?? plan.at
        if wallTime - since > PlannedChange.patienceMilliseconds {
            let done = steps.isEmpty ? "" : "; \(summary(steps))"
            return end(plan, steps.isEmpty ? .refused : .failed, "given up after 5 min: \(why)\(done)")
        }
        // A server that comes back takes a moment; what lasts is said.
        guard isToldAtOnce, plan.message.isEmpty, steps.isEmpty else { return }
        let index: LogIndex? = propose(.notePlan(id: plan.id, .refused(why)), rules: RuleMention.ids(in: why))
        planSchedule.recordProposal(at: index)
    }

    private mutating func end(_ plan: PlannedChange, _ status: PlannedChange.Status, _ message: String) {
        planSchedule.resetBackoff()
        log(status == .done ? .info : .warning, "plan.ended", "\(plan.action.text): \(status.rawValue): \(message)", ["plan": plan.id])
        let index: LogIndex? = propose(.notePlan(id: plan.id, .ended(status, message)))
        planSchedule.recordProposal(at: index)
    }

    // MARK: Steps

    func nextStep(of plan: PlannedChange, after steps: [PlanStep]) -> PlannedStep {
        switch plan.action {
        case .switchover(let to, let lag, let transaction):
            return .request(.switchover(to: to, maxLagBytes: lag, maxTransactionSeconds: transaction))
        case .restart(let node):
            return orderObjection(to: node).map(PlannedStep.waits) ?? .request(.restart(node: node))
        case .restartPending(let node?):
            if let obstacle = obstacle(after: steps.last) { return obstacle }
            guard steps.isEmpty else { return .nothing("it was restarted") }
            guard let server = fresh(node)?.facts?.server else { return .waits("\(node) does not answer") }
            guard !pendingRestart(server, isPrimary: isPrimaryNode(node)).isEmpty else {
                return .nothing("no setting of \(node) waits for a restart")
            }
            return orderObjection(to: node).map(PlannedStep.waits) ?? .request(.restart(node: node))
        case .restartPending(nil): return nextOfAll(after: steps)
        }
    }

    private func nextOfAll(after steps: [PlanStep]) -> PlannedStep {
        if let obstacle = obstacle(after: steps.last) { return obstacle }
        let servers = restartOrder
        guard let next = RestartOrder.next(servers, lowered: loweredSettings) else { return .nothing("no setting waits for a restart") }
        switch next {
        case .restart(let node):
            // Twice at most: raised as a replica, and lowered after the primary.
            guard steps.count(where: { $0.node == node }) < 2 else {
                let pending = servers.first { $0.name == node }?.pending.joined(separator: ", ") ?? ""
                return .waits("\(node) was restarted, and \(pending) still waits for it")
            }
            return .request(.restart(node: node))
        case .switchover:
            let fit = servers.filter { $0.pendingAsPrimary?.isEmpty == true }.map(\.name)
            let target = mostAdvanced(state.dataNodes.filter { fit.contains($0.name) })
            return .request(.switchover(to: target, maxLagBytes: nil, maxTransactionSeconds: nil))
        }
    }

    private var restartOrder: [RestartOrder.Server] {
        state.dataNodes.compactMap { node in
            guard let report = fresh(node.name), let server = report.facts?.server else { return nil }
            let isPrimary = isPrimaryNode(node.name)
            let mayLead =
                !isPrimary && report.isStreaming && state.primary != nil && changeChecks.objection(toPromoting: node.name) == nil
                && factCollector.facts(of: node).takeoverObjection == nil
            return RestartOrder.Server(
                name: node.name, isPrimary: isPrimary, pending: pendingRestart(server, isPrimary: isPrimary),
                pendingAsPrimary: mayLead ? pendingRestart(server, isPrimary: true) : nil)
        }
    }

    /// D58, for a primary that would have more than a replica.
    private func orderObjection(to node: NodeName) -> String? {
        guard isPrimaryNode(node) else { return nil }
        let first = RestartOrder.mustPrecede(restartOrder)
        return first.isEmpty ? nil : "\(first.map(\.rawValue).joined(separator: ", ")) must be restarted before the primary (D58)"
    }

    /// The servers are restarted one at a time: the next one when everybody is back.
    private func obstacle(after last: PlanStep?) -> PlannedStep? {
        if let running = state.operation { return .waits("operation \(running.id) is in progress") }
        for node in state.dataNodes where node.standing != .fenced {
            guard let report = fresh(node.name), let server = report.facts?.server else { return .waits("\(node.name) does not answer") }
            if let old = last?.oldPID, last?.node == node.name, report.guardStatus?.postmasterPID.map({ "\($0)" }) == old {
                return .soon("nothing is known yet of the new server of \(node.name)")
            }
            if server.isInRecovery, !report.isStreaming { return .waits("\(node.name) does not stream") }
            if node.standing != .ready { return .waits("\(node.name) is \(node.standing.rawValue)") }
        }
        // A server says a moment after the change which settings wait for its restart.
        if let changed = state.postgresParameters?.updatedAt, (0..<BastionNode.settingsSettle).contains(wallTime - changed) {
            return .soon("the settings were changed a moment ago")
        }
        return state.synchronous.isSettled ? nil : .soon("the synchronous set is changing")
    }
}
