import ClusterModel
import FailoverCore
import NodeCore
import SimulationKit
import Testing

/// Programs of the operator in whole clusters: who is told what, and what a refusal before a promotion does.
@Suite struct HookTests {
    private func cluster(_ seed: Int, _ change: (inout SimPlan) -> Void = { _ in }) -> Simulation {
        var plan = SimPlan(seed: UInt64(seed), nodes: 3)
        change(&plan)
        let sim = Simulation(plan, isTold: true)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        return sim
    }

    private func told(_ machine: SimMachine, since count: Int) -> [String] {
        machine.daemon.hooks.dropFirst(count).filter { $0.action != .onReload }.map { "\($0.action.rawValue) \($0.role.rawValue)" }
    }

    @Test(arguments: Seeds.upTo(6))
    func `a switchover is told on both nodes, once`(seed: Int) throws {
        let sim = cluster(seed)
        let old = try #require(sim.primary)
        let target = try #require(sim.machines.first { $0.name != old.name })
        let counts = sim.machines.map(\.daemon.hooks.count)
        sim.operators?.ask(.switchover(to: target.name, maxLagBytes: nil, maxTransactionSeconds: nil))
        #expect(sim.run(atMost: seconds(30)) { sim.primary?.name == target.name && sim.complaint == nil }, "\(sim.complaint ?? "")")
        sim.run(for: seconds(2))
        #expect(told(old, since: counts[old.index]) == ["on_stop primary", "on_role_change replica"])
        #expect(told(target, since: counts[target.index]) == ["on_role_change primary"])
        let other = try #require(sim.machines.first { $0.name != old.name && $0.name != target.name })
        #expect(told(other, since: counts[other.index]).isEmpty)
    }

    @Test(arguments: Seeds.upTo(6))
    func `a node whose program refuses is not promoted, and another one is (SE10)`(seed: Int) throws {
        let sim = cluster(seed) {
            $0.settings.policy.asksBeforePromotion = true
            $0.refusing = [1]
        }
        let (old, refusing) = (try #require(sim.primary), sim.machines[1])
        guard old.name != refusing.name else { return }
        sim.operators?.ask(.switchover(to: refusing.name, maxLagBytes: nil, maxTransactionSeconds: nil))
        let isDecided = sim.run(atMost: seconds(40)) {
            sim.checks.newestState.operation == nil && sim.checks.newestState.lastToken > FencingToken(1) && sim.complaint == nil
        }
        #expect(isDecided, "\(sim.complaint ?? "")\n\(sim.story.last(40).joined(separator: "\n"))")
        #expect(sim.primary?.name != refusing.name)
        #expect(refusing.daemon.hooks.contains { $0.action == .beforePromotion })
        #expect(!refusing.daemon.hooks.contains { $0.role == .primary })
        if let primary = sim.primary { sim.judgeCommits(on: primary) }
        #expect(sim.checks.violation == nil, "\(sim.checks.violation.map { "\($0)" } ?? "")")
    }
}
