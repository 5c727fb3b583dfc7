import ClusterModel
import FailoverCore
import NodeCore
import Operations
import SimulationKit
import Testing

/// CH18: whole clusters with default settings ride out disturbances.
@Suite struct DisturbanceTests {
    @Test(
        arguments: [
            (.allLinks, 2), (.allLinks, 8), (.allLinks, 30), (.primaryLink, 2), (.primaryDisk, 8), (.allDisks, 8), (.allDisks, 20),
            (.allProcesses, 10), (.allServers, 10), (.allMachines, 10), (.otherMachines, 27),
        ] as [(SimDisturbance.Kind, Double)])
    func `the primary keeps running, and its synchronous replicas`(kind: SimDisturbance.Kind, length: Double) throws {
        let sim = Simulation(SimPlan(seed: 1))
        try #require(sim.bringUp())
        let postmaster = sim.primary?.postgres.processID
        for _ in 0..<3 { SimDisturbance(kind: kind, duration: seconds(length)).run(in: sim) }
        #expect(sim.checks.violation == nil && sim.complaint == nil)
        #expect(sim.leaderState?.lastToken == FencingToken(1) && sim.primary?.postgres.processID == postmaster)
    }

    @Test func `LE13: a suspension is shown while it lasts, and recorded once afterwards`() throws {
        let sim = Simulation(SimPlan(seed: 2))
        try #require(sim.bringUp())
        let primary = try #require(sim.primary)
        for machine in sim.machines { sim.network.isolate(machine.index) }
        sim.run(for: seconds(8))
        let view = try #require(primary.daemon.look { $0.view(now: primary.stamp, wallTime: 0) })
        #expect(view.node(named: primary.name)?.state == "suspended" && view.primary?.leaseRemainingSeconds == 0)
        #expect(view.health.reasons.contains("PostgreSQL is suspended until its lease is renewed"))
        sim.network.healAll()
        #expect(sim.run(atMost: seconds(2)) { primary.postgres.isWritable })
        sim.run(for: seconds(40))
        #expect(sim.leaderState?.decisions.count { $0.kind == "primary.resumed" } == 1)
    }

    @Test func `LE15: a primary that is cut off alone is replaced, and killed when it learns of that`() throws {
        let sim = Simulation(SimPlan(seed: 3))
        try #require(sim.bringUp())
        let old = try #require(sim.primary)
        sim.network.isolate(old.index)
        #expect(sim.run(atMost: seconds(6)) { sim.primary != nil && sim.primary !== old })
        #expect(old.postgres.isSuspended)
        sim.network.healAll()
        #expect(sim.run(atMost: seconds(30)) { sim.complaint == nil })
        #expect(sim.checks.violation == nil && old.postgres.isStreaming)
    }
}
