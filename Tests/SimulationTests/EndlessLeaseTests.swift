import ClusterModel
import NodeCore
import SimulationKit
import Testing

@Suite struct EndlessLeaseTests {
    @Test func `LE12: the only data node shows that it holds the lease, before and after the lease loses its end`() throws {
        let sim = Simulation(SimPlan(seed: 1, nodes: 1))
        #expect(sim.bringUp())
        let only = sim.machines[0]
        func leaseSeconds() throws -> Double {
            try #require(only.daemon.node?.view(now: only.stamp, wallTime: 0).primary).localLeaseSeconds
        }
        #expect(try leaseSeconds() > 0)
        sim.run(for: seconds(40))
        #expect(try leaseSeconds() == .infinity)
    }
}
