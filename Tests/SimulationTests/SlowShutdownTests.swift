import ClusterModel
import FailoverCore
import SimulationKit
import Testing

/// SW1: what delays the primary's shutdown does not defeat a switchover, and stops writes for no longer than it must.
@Suite struct SlowShutdownTests {
    /// Returns when the target is writable.
    ///
    /// - Returns: The former primary, and for how long no server was writable.
    private func switchOver(sim: Simulation, freezesThird: Bool = false) throws -> (old: SimMachine, downtime: Int64) {
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        #expect(sim.run(atMost: seconds(30)) { sim.leader != nil && sim.leader?.name != sim.primary?.name && sim.complaint == nil })
        let old: SimMachine = try #require(sim.primary)
        let others: [SimMachine] = sim.machines.filter { $0.name != old.name }
        sim.operators?.ask(.switchover(to: others[0].name, maxLagBytes: nil, maxTransactionSeconds: nil))
        #expect(sim.run(atMost: seconds(10)) { !old.postgres.isWritable })
        if freezesThird { others[1].postgres.freeze() }
        let stoppedAt: Int64 = sim.now
        let hasMoved: Bool = sim.run(atMost: seconds(20)) { others[0].postgres.isWritable }
        #expect(hasMoved && sim.checks.violation == nil, "\(sim.story.last(40).joined(separator: "\n"))")
        return (old, sim.now - stoppedAt)
    }

    @Test(arguments: Seeds.upTo(3))
    func `backends that need 8 s to exit are waited for`(seed: UInt64) throws {
        var plan: SimPlan = SimPlan(seed: seed)
        plan.backendExitTime = 8000...8000
        let sim: Simulation = Simulation(plan, isTold: true)
        let (old, downtime): (SimMachine, Int64) = try switchOver(sim: sim)
        #expect(downtime <= milliseconds(8000 + 1500))
        #expect(old.guardian.core?.status.endedSenders == nil)
    }

    @Test(arguments: Seeds.upTo(3), [false, true])
    func `a consumer that never confirms is disconnected and named, and so is a frozen replica`(seed: UInt64, isFrozen: Bool) throws {
        var plan: SimPlan = SimPlan(seed: seed)
        plan.hasStuckConsumer = true
        let sim: Simulation = Simulation(plan, isTold: true)
        let (old, downtime): (SimMachine, Int64) = try switchOver(sim: sim, freezesThird: isFrozen)
        #expect(downtime <= milliseconds(500 + 1500))
        let names: [String] = old.guardian.core?.status.endedSenders ?? []
        #expect(names.first == "\"capture\" (slot stuck)")
        #expect(names.count == (isFrozen ? 2 : 1))
    }
}
