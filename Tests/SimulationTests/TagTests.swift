import ClusterModel
import FailoverCore
import SimulationKit
import Testing

/// Nodes that differ: some may not take over, some follow another replica, and commits do not wait for all of them.
@Suite struct TagTests {
    @Test(arguments: Seeds.upTo(3))
    func `the node that may takes over from a lost primary, and the replica behind it follows (AG25, SE5)`(seed: UInt64) throws {
        var plan = SimPlan(seed: seed, nodes: 4)
        plan.tags = (0..<4).map { _ in NodeTagValues() }
        plan.tags[1].nofailover = true
        plan.tags[3].replicatefrom = "node3"
        let sim = Simulation(plan)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        #expect(sim.primary?.name.rawValue == "node1")
        let upstream = { sim.machines[3].postgres.upstreamName }
        #expect(sim.run(atMost: seconds(20)) { upstream() == "node3" })
        #expect(sim.run(atMost: seconds(20)) { sim.leaderState?.synchronous.current?.members.map(\.node.rawValue) == ["node3"] })
        sim.machines[0].crash()
        #expect(sim.run(atMost: seconds(20)) { sim.primary?.name.rawValue == "node3" })
        #expect(sim.run(atMost: seconds(20)) { upstream() == "node3" })
        sim.machines[0].boot()
        #expect(sim.run(atMost: seconds(60)) { sim.complaint == nil }, "\(sim.complaint ?? "")")
        // The leader may be handing over, and answers nobody then.
        for _ in 0..<5 where sim.primary?.name.rawValue != "node1" {
            sim.operators?.ask(.switchover(to: sim.machines[0].name, maxLagBytes: nil, maxTransactionSeconds: nil))
            _ = sim.run(atMost: seconds(5)) { sim.primary?.name.rawValue == "node1" }
        }
        #expect(sim.primary?.name.rawValue == "node1", "\(sim.complaint ?? "")")
        #expect(sim.run(atMost: seconds(20)) { upstream() == "node3" }, "\(upstream() ?? "nobody"), \(sim.complaint ?? "")")
        #expect(sim.checks.violation == nil)
    }
}
