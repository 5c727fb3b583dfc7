import ClusterModel
import FailoverCore

/// Plans a switchover.
struct SwitchoverPlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    func switchover(to: NodeName?, maxLag: UInt64?, maxTransaction: Double?, review: inout ChangeReview) -> RequestDecision? {
        let checks = observed.changeChecks
        let target = to ?? observed.mostAdvanced(checks.switchoverCandidates.compactMap { state.nodes[$0.name] })
        checks.reviewSwitchover(&review, target: target, maxLagBytes: maxLag, maxTransactionSeconds: maxTransaction)
        if let target = review.target, let primary = state.primary { review.steps = switchoverSteps(from: primary.node, to: target) }
        if let refusal = review.refusal { return .refuse(refusal) }
        guard let target, let primary = state.primary else { return nil }
        var record = OperationRecord(
            id: nextOperationID, kind: .switchover, phase: .checkpoint, from: primary.node, to: target,
            fromToken: primary.token, ballot: state.lastToken.next, isAutomatic: false)
        record.detail = primary.node.rawValue
        return start(record, summary: "switchover initiated")
    }

    private func switchoverSteps(from primary: NodeName, to target: NodeName) -> [String] {
        let slots = observed.factCollector.slotFates(on: target)
        let missing = slots.filter { !$0.isReadyForSwitchover && $0.state != .impossible }.map(\.slot)
        return missing.map { "bring logical slot \($0) to \(target), which may restart its server" } + [
            "checkpoint on \(primary)", "hold new transactions", "stop \(primary)", "confirm that \(target) has the last record",
            "promote \(target)", "release the held transactions", "re-attach \(primary) as a replica",
        ] + slots.map { "the consumer of logical slot \($0.slot) \($0.state == .impossible ? "must resynchronize" : "continues")" }
            + readinessNotes(from: primary, to: target) + accessNotes(from: primary, to: target)
    }

    private func accessNotes(from primary: NodeName, to target: NodeName) -> [String] {
        guard observed.nodesWithOtherAccessRules(than: primary).contains(target) else { return [] }
        return ["note: pg_hba.conf or pg_ident.conf on \(target) differs from \(primary); see `pgbastion hba diff`"]
    }

    private func readinessNotes(from primary: NodeName, to target: NodeName) -> [String] {
        guard let old = state.nodes[primary].map({ observed.readinessView(of: $0, at: observed.now) }) else { return [] }
        let new: NodeView? = state.nodes[target].map { observed.readinessView(of: $0, at: observed.now) }
        let differences: [SettingsComparison.Difference] = new.map { SettingsComparison.differences(of: $0, from: old) } ?? []
        let obstacle: String? = old.readiness?.restartObstacle
        return differences.filter(\.changesBehavior).map { "note: \($0.text)" }
            + (obstacle.map { ["note: PostgreSQL on \(primary) will not start again: \($0)"] } ?? [])
    }
}
