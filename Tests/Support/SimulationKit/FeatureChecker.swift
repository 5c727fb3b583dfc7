import ClusterModel
import FailoverCore

/// The rules of witnesses, feature levels and scheduled operations, checked on every new cluster state.
final class FeatureChecker {
    private var endedPlans: [String: PlannedChange.Status] = [:]

    func applied(_ state: ClusterState, _ sim: Simulation) {
        let synchronous = state.synchronous
        let witnesses = state.sortedNodes.filter { $0.kind == .witness }.map(\.name)
        if witnesses.contains(where: { name in
            state.primary?.node == name || synchronous.current?.members.contains { $0.node == name } == true
        }) {
            sim.violate("SE5", "a witness is the primary or a synchronous replica")
        }
        for machine in sim.machines where state.nodes[machine.name]?.memberID == machine.memberID {
            guard machine.programLevel < state.featureLevel else { continue }
            sim.violate("RA20", "the cluster is at feature level \(state.featureLevel), and \(machine.name) at \(machine.programLevel)")
        }
        if !state.nodes.isEmpty, state.featureLevel < FeatureLevel.floor {
            sim.violate("RA20", "a node was registered at feature level \(state.featureLevel)")
        }
        if state.featureLevel > sim.plan.programLevels.first ?? .max { sim.mark("feature level raised") }
        sim.archive?.applied(state)
        for plan in state.plans ?? [] { check(plan, sim) }
    }

    private func check(_ plan: PlannedChange, _ sim: Simulation) {
        if let ended = endedPlans[plan.id] {
            if plan.status != ended { sim.violate("schedule", "\(plan.id) was \(ended.rawValue), and is \(plan.status.rawValue) now") }
            return
        }
        guard plan.status != .waiting else { return }
        endedPlans[plan.id] = plan.status
        guard plan.status == .done else { return }
        sim.mark("scheduled operation done")
        if sim.wallTime < plan.at, sim.machines.allSatisfy({ $0.wallClockStep == 0 }) {
            sim.violate("schedule", "\(plan.id) was done before its time")
        }
    }
}
