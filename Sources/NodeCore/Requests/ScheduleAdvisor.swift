import ClusterModel
import FailoverCore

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

/// Decides how a scheduled operation continues. Its steps are found by their request IDs, so a later leader begins nothing twice.
struct ScheduleAdvisor {
    enum Action {
        case wait
        case recordRefusal(String)
        case end(PlannedChange.Status, String)
        /// `isLate`: the time for the first step is over.
        case attempt(ClusterRequest, isLate: Bool)
    }

    private static let settingsSettle: Int64 = 5000

    let observed: ClusterObservation

    private var state: ClusterState { observed.state }

    func action(for plan: PlannedChange, after steps: [PlanStep]) -> Action {
        if let last = steps.last {
            if last.isOpen { return .wait }
            guard last.succeeded else { return .end(.failed, last.message) }
            guard case .restartPending = plan.action else { return .end(.done, last.message) }
        }
        if steps.isEmpty, let reason = state.reasonObsolete(plan) { return .end(.refused, reason) }
        let isLate: Bool = steps.isEmpty && observed.wallTime - plan.at > PlannedChange.patienceMilliseconds
        if isLate, plan.message.isEmpty { return .end(.refused, "abandoned: it could not be started within 5 min") }
        switch nextStep(of: plan, after: steps) {
        case .nothing(let why): return .end(.done, steps.isEmpty ? why : summary(steps))
        case .waits(let why): return postpone(plan, after: steps, because: why)
        case .soon(let why): return postpone(plan, after: steps, because: why, isRecorded: false)
        case .request(let request):
            return state.reasonDeferred(plan).map { postpone(plan, after: steps, because: $0) } ?? .attempt(request, isLate: isLate)
        }
    }

    /// The first refusal is recorded, and one that lasts for 5 min ends the plan.
    func postpone(_ plan: PlannedChange, after steps: [PlanStep], because why: String, isRecorded: Bool = true) -> Action {
        let since: Int64 = steps.last?.endedAt ?? plan.at
        if observed.wallTime - since > PlannedChange.patienceMilliseconds {
            let done: String = steps.isEmpty ? "" : "; \(summary(steps))"
            return .end(steps.isEmpty ? .refused : .failed, "abandoned after 5 min: \(why)\(done)")
        }
        return isRecorded && plan.message.isEmpty && steps.isEmpty ? .recordRefusal(why) : .wait
    }

    private func summary(_ steps: [PlanStep]) -> String {
        let names = steps.compactMap(\.node).map(\.rawValue)
        return "restarted: " + names.joined(separator: ", ")
    }

    func nextStep(of plan: PlannedChange, after steps: [PlanStep]) -> PlannedStep {
        switch plan.action {
        case .switchover(let to, let lag, let transaction):
            return .request(.switchover(to: to, maxLagBytes: lag, maxTransactionSeconds: transaction))
        case .restart(let node):
            return orderObjection(to: node).map(PlannedStep.waits) ?? .request(.restart(node: node))
        case .restartPending(let node?):
            if let obstacle = obstacle(after: steps.last) { return obstacle }
            guard steps.isEmpty else { return .nothing("it was restarted") }
            guard let server = observed.fresh(node)?.facts?.server else { return .waits("\(node) does not answer") }
            guard !observed.pendingRestart(server, isPrimary: observed.isPrimaryNode(node)).isEmpty else {
                return .nothing("no setting of \(node) has a pending restart")
            }
            return orderObjection(to: node).map(PlannedStep.waits) ?? .request(.restart(node: node))
        case .restartPending(nil): return nextOfAll(after: steps)
        }
    }

    private func nextOfAll(after steps: [PlanStep]) -> PlannedStep {
        if let obstacle = obstacle(after: steps.last) { return obstacle }
        let servers = restartOrder
        guard let next = RestartOrder.next(servers, lowered: observed.loweredSettings) else {
            return .nothing("no setting has a pending restart")
        }
        switch next {
        case .restart(let node): return restart(node: node, servers: servers, after: steps)
        case .switchover:
            // AG28: a restart in place keeps what a switchover would empty.
            if let primary = state.primary, UnloggedStop.relations(state: state, primary: observed.fresh(primary.node)) != nil {
                return restart(node: primary.node, servers: servers, after: steps)
            }
            let fit = servers.filter { $0.pendingAsPrimary?.isEmpty == true }.compactMap { state.nodes[$0.name] }
            return .request(.switchover(to: observed.preferredSuccessor(among: fit), maxLagBytes: nil, maxTransactionSeconds: nil))
        }
    }

    private func restart(node: NodeName, servers: [RestartOrder.Server], after steps: [PlanStep]) -> PlannedStep {
        // Twice at most: raised as a replica, and lowered after the primary.
        guard steps.count(where: { $0.node == node }) < 2 else {
            let pending = servers.first { $0.name == node }?.pending.joined(separator: ", ") ?? ""
            return .waits("\(node) was restarted, and \(pending) still waits for it")
        }
        return .request(.restart(node: node))
    }

    private var restartOrder: [RestartOrder.Server] {
        state.dataNodes.compactMap { node in
            guard let report = observed.fresh(node.name), let server = report.facts?.server else { return nil }
            let isPrimary = observed.isPrimaryNode(node.name)
            let mayLead =
                !isPrimary && report.isStreaming && state.primary != nil && observed.changeChecks.objection(toPromoting: node.name) == nil
                && observed.factCollector.facts(of: node).takeoverObjection == nil && !state.sitePlacement.needsOperator(for: node)
            return RestartOrder.Server(
                name: node.name, isPrimary: isPrimary, pending: observed.pendingRestart(server, isPrimary: isPrimary),
                pendingAsPrimary: mayLead ? observed.pendingRestart(server, isPrimary: true) : nil)
        }
    }

    /// D58, for a primary that would have more than a replica.
    private func orderObjection(to node: NodeName) -> String? {
        guard observed.isPrimaryNode(node) else { return nil }
        let first = RestartOrder.mustPrecede(restartOrder)
        return first.isEmpty ? nil : "\(first.map(\.rawValue).joined(separator: ", ")) must be restarted before the primary (D58)"
    }

    /// The servers are restarted one at a time: the next one when everybody is back.
    private func obstacle(after last: PlanStep?) -> PlannedStep? {
        if let running = state.operation { return .waits("operation \(running.id) is in progress") }
        for node in state.dataNodes where node.standing != .fenced {
            guard let report = observed.fresh(node.name), let server = report.facts?.server else {
                return .waits("\(node.name) does not answer")
            }
            if let old = last?.oldPID, last?.node == node.name, report.guardStatus?.postmasterPID.map({ "\($0)" }) == old {
                return .soon("nothing is known yet of the new server of \(node.name)")
            }
            if server.isInRecovery, !report.isFollowing { return .waits("\(node.name) does not stream") }
            if node.standing != .ready { return .waits("\(node.name) is \(node.standing.rawValue)") }
        }
        // A server says a moment after the change which settings wait for its restart.
        if let changed = state.postgresParameters?.updatedAt, (0..<Self.settingsSettle).contains(observed.wallTime - changed) {
            return .soon("the settings were changed a moment ago")
        }
        return state.synchronous.isSettled ? nil : .soon("the synchronous set is changing")
    }
}

extension PlannedChange {
    func steps(in state: ClusterState) -> [PlanStep] {
        func isOurs(_ id: RequestID?) -> Bool { id?.rawValue.hasPrefix(stepPrefix) == true }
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

    /// A step is carried out as if whoever planned it had asked now.
    func metadata(step: Int) -> RequestMetadata {
        RequestMetadata(
            requestID: RequestID("\(stepPrefix)\(step)") ?? requestID, actor: "\(by) (\(id))", reason: reason,
            overrides: overrides, runID: runID)
    }
}
