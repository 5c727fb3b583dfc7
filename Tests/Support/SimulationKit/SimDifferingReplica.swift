import ClusterModel
import FailoverCore
import NodeCore

/// SE13: replicas that would not give the primary's answers get no reads, and no failover chooses them.
enum SimDifferingReplica {
    static func run(in sim: Simulation) {
        // A scheduled switchover can choose a replica before its next health check has found the difference.
        guard let primary = sim.primary, (sim.leaderState?.plans ?? []).open.isEmpty else { return }
        let differing = sim.machines.filter { $0 !== primary && $0.kind == .data && sim.random.chance(0.7) }
        guard !differing.isEmpty else { return }
        sim.mark("differing replica")
        for machine in differing { machine.postgres.difference = "the collation differs" }
        sim.run(for: seconds(4))
        let names = differing.map(\.name)
        for machine in sim.machines where machine.daemon.route.replicas.contains(where: { names.contains($0.node) }) {
            sim.violate("SE13", "the proxy of \(machine.name) sends reads to a replica that differs")
        }
        primary.crash()
        if sim.run(atMost: seconds(12), until: { differing.contains(where: \.postgres.isWritable) }) {
            sim.violate("SE13", "a replica that differs was promoted without an operator")
        }
        primary.boot()
        for machine in differing { machine.postgres.difference = nil }
        let limit = SimRun.recoveryLimit + 2 * milliseconds(sim.plan.recoveryTime?.upperBound ?? 0)
        guard sim.run(atMost: limit, until: { sim.complaint == nil }), let next = sim.primary else {
            return sim.violate("CH13", "after a replica differed: \(sim.complaint ?? "")")
        }
        sim.judgeCommits(on: next)
    }
}
