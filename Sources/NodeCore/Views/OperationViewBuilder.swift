import ClusterModel
import FailoverCore

/// Describes operations and the outcomes of requests.
struct OperationViewBuilder {
    let state: ClusterState
    let wallTime: Int64
    /// What the policy waits for; empty unless this node leads.
    let explanation: String

    /// Q10: what became of a request whose sender did not hear the answer.
    func outcome(of id: RequestID, known: ApplyResult?) -> RequestOutcome? {
        let operation = operation(begunBy: id)
        switch known {
        case .rejected(let rule, let reason): return RequestOutcome(isApplied: false, message: "\(reason) (\(rule))", operation: operation)
        case .applied: return RequestOutcome(isApplied: true, message: operation?.message ?? "applied", operation: operation)
        case nil: return operation.map { RequestOutcome(isApplied: true, message: $0.message, operation: $0) }
        }
    }

    private func operation(begunBy id: RequestID) -> OperationView? {
        let all = state.finished + [state.operation].compactMap { $0 }
        if let found = all.last(where: { $0.idempotencyKey == id || $0.requestID == id }) { return operationView(found) }
        if state.postgresUpgrade?.requestID == id { return upgradeView }
        let directive = state.directives.last { $0.idempotencyKey == id || $0.requestID == id }
        return directive.flatMap(reinitializeView) ?? state.plans?.last { $0.requestID == id && $0.beginsAtOnce }.map(view)
    }

    private func view(_ plan: PlannedChange) -> OperationView {
        var view = OperationView(
            id: plan.id, kind: "restart", phase: plan.status.rawValue, startedAt: WallTime.text(milliseconds: plan.createdAt))
        view.result = plan.status == .waiting ? .running : plan.status == .done ? .succeeded : .failed
        view.message = plan.message
        view.finishedAt = plan.endedAt.map(WallTime.text)
        return view
    }

    /// Why the new primary may begin. The replicated text has to be the same on every version, so it is put into words here.
    private func inWords(_ detail: String, from: NodeName?) -> String {
        let old = from?.rawValue ?? "the old primary"
        let reasons: [(AssignmentBasis, String)] = [
            (.never, "the first primary"), (.released, "\(old) has stopped"), (.expired, "the lease of \(old) is over"),
            (.sameNode, "its old server has ended"), (.attested, "as an operator decided"),
        ]
        for (basis, words) in reasons where detail.hasSuffix(", basis \(basis.rawValue)") {
            return detail.replacing(", basis \(basis.rawValue)", with: ", \(words)")
        }
        return detail
    }

    func operationView(_ o: OperationRecord) -> OperationView {
        var v = OperationView(id: o.id, kind: o.kind.rawValue, phase: o.phase.rawValue, startedAt: WallTime.text(milliseconds: o.startedAt))
        let ends = o.phases.dropFirst().map(\.at) + [o.finishedAt ?? wallTime]
        v.phases = zip(o.phases, ends).map { phase, end in
            OperationView.Phase(
                name: phase.name, detail: inWords(phase.detail, from: o.from), elapsedSeconds: Double(max(0, end - phase.at)) / 1000)
        }
        v.from = o.from
        v.to = o.to
        v.isAutomatic = o.isAutomatic
        v.requestID = o.requestID?.rawValue
        v.finishedAt = o.finishedAt.map(WallTime.text)
        switch o.result {
        case nil: v.result = .running
        case .succeeded: v.result = .succeeded
        case .failed: v.result = .failed
        case .undone: v.result = .undone
        case .cancelled: v.result = .failed
        }
        let progress = !explanation.isEmpty ? explanation : inWords(o.detail, from: o.from)
        v.message = o.result == nil ? progress : o.message
        v.oldTimeline = o.oldTimeline
        v.newTimeline = o.newTimeline
        v.lsn = o.phase == .settle ? o.lsn : nil
        if let certificate = state.certificates.last(where: { $0.operationID == o.id }) {
            v.provenLossless = certificate.provenZero
            v.lostBytesMax = certificate.bytesMax
        }
        v.fenceMethod = state.primary?.basis.rawValue
        return v
    }

    /// AG27. As an operation, an upgrade has succeeded once the new version serves and ANALYZE has ended.
    var upgradeView: OperationView? {
        guard let upgrade = state.postgresUpgrade, let first = upgrade.history.first, let last = upgrade.history.last else { return nil }
        var view: OperationView = OperationView(
            id: upgrade.id, kind: "postgres.upgrade", phase: upgrade.phase.rawValue, startedAt: WallTime.text(milliseconds: first.at))
        let ends: [Int64] = upgrade.history.dropFirst().map(\.at) + [wallTime]
        view.phases = zip(upgrade.history, ends).filter { ![.upgraded, .finalized, .rolledBack].contains($0.0.phase) }.map { entry, end in
            OperationView.Phase(name: entry.phase.rawValue, detail: entry.detail, elapsedSeconds: Double(max(0, end - entry.at)) / 1000)
        }
        view.to = upgrade.primary
        view.requestID = upgrade.requestID?.rawValue
        view.result = upgrade.isRunning ? .running : upgrade.isRollingBack ? .undone : .succeeded
        view.finishedAt = upgrade.isRunning ? nil : WallTime.text(milliseconds: last.at)
        view.message = view.result == .succeeded ? "the cluster runs PostgreSQL \(upgrade.to)" : last.detail
        return view
    }

    func reinitializeView(_ d: DirectiveRecord) -> OperationView? {
        guard d.type == .basebackup || d.type == .rewind || d.type == .restart, d.params["operation_id"] == nil else { return nil }
        let isRestart = d.type == .restart
        var v = OperationView(
            id: d.id, kind: isRestart ? "restart" : "reinitialize", phase: d.status.rawValue,
            startedAt: WallTime.text(milliseconds: d.createdAt))
        v.to = d.targetNode
        let done = isRestart ? "restarted" : "reinitialized"
        v.message = d.error ?? "\(d.targetNode) is \(d.isOpen ? "being \(done)" : done)"
        v.outageSeconds = d.seconds
        v.finishedAt = d.completedAt.map(WallTime.text)
        v.requestID = d.requestID?.rawValue
        v.result = d.isOpen ? .running : d.status == .completed ? .succeeded : .failed
        return v
    }
}
