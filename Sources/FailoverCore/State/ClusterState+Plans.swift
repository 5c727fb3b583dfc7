import ClusterModel

/// What becomes of a planned change.
package enum PlanNote: Sendable, Codable, Hashable {
    /// Refused for now; it is tried again.
    case refused(String)
    case ended(PlannedChange.Status, String)
}

/// Planned changes: kept by every member, carried out by the leader.
extension ClusterState {
    /// The next first.
    package var openPlans: [PlannedChange] { plans?.open ?? [] }

    /// Why a scheduled operation no longer does what it was scheduled for; nil if it still does.
    ///
    /// A switchover was meant to replace the primary of that time, and the restart of a replica was not meant to interrupt writes.
    package func reasonObsolete(_ plan: PlannedChange) -> String? {
        guard let current = primary?.node, let original = finished.first(where: { $0.finishedAt ?? 0 > plan.createdAt })?.from,
            original != current
        else { return nil }
        if case .switchover = plan.action { return "the primary changed from \(original) to \(current) after this was scheduled" }
        return plan.action.node == current ? "\(current) became the primary after its restart was scheduled" : nil
    }

    /// Why an unattended operation must wait: a pause or a run's lock means that an operator is working on the cluster.
    package func reasonDeferred(_ plan: PlannedChange) -> String? {
        guard !plan.beginsAtOnce else { return nil }
        if let paused, plan.runID == nil || paused.byRun != plan.runID { return "the cluster is paused by \(paused.by)" }
        let affected: Set<NodeName> =
            switch plan.action {
            case .restart(let node), .restartPending(let node?): [node]
            case .switchover(let target, _, _): Set([target, primary?.node].compactMap { $0 })
            case .restartPending(nil): Set(nodes.keys)
            }
        return conflictingLocks(plan.runID.map { RunClaim(runID: $0, fencing: nil) }, target: affected).first?.sentence
    }

    mutating func addPlan(_ plan: PlannedChange, at time: Int64) throws(Rejection) {
        guard openPlans.count < Caps.openPlans else { throw Rejection("plan.room", "\(Caps.openPlans) changes are planned already") }
        guard plans?.contains(where: { $0.id == plan.id }) != true else { throw Rejection("CS4", "\(plan.id) is planned already") }
        var added = plan
        (added.createdAt, added.status, added.message, added.endedAt) = (time, .waiting, "", nil)
        plans = keepingNewest((plans ?? []) + [added])
    }

    mutating func notePlan(_ id: String, _ note: PlanNote, at time: Int64) throws(Rejection) {
        guard let i = plans?.firstIndex(where: { $0.id == id }), plans?[i].status == .waiting else {
            throw Rejection("plan.open", "\(id) is not planned any more")
        }
        switch note {
        case .refused(let reason): plans?[i].message = reason
        case .ended(let status, let message):
            plans?[i].status = status == .waiting ? .failed : status
            plans?[i].message = message
            plans?[i].endedAt = time
        }
    }

    /// A restored cluster begins nothing that the former one had planned.
    mutating func endPlans(at time: Int64, message: String) {
        for i in (plans ?? []).indices where plans?[i].status == .waiting {
            plans?[i].status = .cancelled
            plans?[i].message = message
            plans?[i].endedAt = time
        }
    }

    private func keepingNewest(_ all: [PlannedChange]) -> [PlannedChange] {
        var kept = all
        while kept.count > Caps.plans, let oldest = kept.firstIndex(where: { $0.status != .waiting }) { kept.remove(at: oldest) }
        return kept
    }
}
