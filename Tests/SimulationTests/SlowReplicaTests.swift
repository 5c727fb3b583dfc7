import ClusterModel
import FailoverCore
import SimulationKit
import Testing

/// SW7, SE18, SE19: clients do not wait for the 30 s that one replica needs to replay a batch job.
@Suite struct SlowReplicaTests {
    private static let seeds: [UInt64] = [1, 2, 3]

    private func lagging(seed: UInt64, nodes: Int = 3) throws -> (sim: Simulation, primary: SimMachine, slow: SimMachine) {
        var plan = SimPlan(seed: seed)
        (plan.nodes, plan.slowReplay) = (nodes, (1, 1 << 20))
        let sim = Simulation(plan, isTold: true)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        #expect(sim.run(atMost: seconds(30)) { sim.leader != nil && sim.leader?.name != sim.primary?.name && sim.complaint == nil })
        let primary = try #require(sim.primary)
        primary.postgres.writeWAL(bytes: 33 << 20)
        sim.run(for: seconds(3))
        return (sim, primary, sim.machines[1])
    }

    /// The longest time without an acknowledged commit in the next 45 s.
    private func downtime(_ sim: Simulation) -> Int64 {
        var (longest, last, count) = (Int64(0), sim.now, sim.checks.commits.acknowledgedCount)
        _ = sim.run(atMost: seconds(45)) {
            longest = max(longest, sim.now - last)
            if sim.checks.commits.acknowledgedCount > count { (last, count) = (sim.now, sim.checks.commits.acknowledgedCount) }
            return false
        }
        #expect(sim.checks.violation == nil, "\(sim.story.last(40).joined(separator: "\n"))")
        return longest
    }

    @Test(arguments: seeds, [1, 2]) func `a switchover to it or to the other replica`(seed: UInt64, target: Int) throws {
        let (sim, _, _) = try lagging(seed: seed)
        sim.operators?.ask(.switchover(to: sim.machines[target].name, maxLagBytes: 1 << 30, maxTransactionSeconds: nil))
        #expect(downtime(sim) <= seconds(3))
        #expect(sim.primary === sim.machines[target])
    }

    @Test(arguments: seeds) func `a crashed primary is restarted`(seed: UInt64) throws {
        let (sim, primary, _) = try lagging(seed: seed)
        sim.faults?.inject(.killPostmaster, primary)
        #expect(downtime(sim) <= seconds(3))
        #expect(sim.primary === primary)
    }

    @Test(arguments: seeds) func `a faster replica fetches the last WAL from it`(seed: UInt64) throws {
        let (sim, primary, slow) = try lagging(seed: seed, nodes: 4)
        for other in sim.machines where other !== slow { other.postgres.streamStalledUntil = sim.now + seconds(1) }
        sim.run(for: milliseconds(500))
        primary.crash()
        #expect(downtime(sim) <= seconds(7))
        #expect(sim.primary !== slow && sim.primary !== primary)
    }
}
