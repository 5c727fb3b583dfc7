import NodeCore
import SimulationKit
import Testing

/// What a cluster does while nothing happens but writes.
@Suite struct CalmTests {
    @Test(arguments: Seeds.upTo(3))
    func `a healthy cluster is calm, and its daemons are woken by little more than heartbeats`(seed: UInt64) {
        let sim = Simulation(SimPlan(seed: seed))
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        // A leader beside the primary hands over, and synchronous replication begins.
        sim.run(for: seconds(30))
        let before = sim.machines.map(\.daemon.stepCount)
        var calm = 0
        for _ in 0..<100 {
            sim.run(for: milliseconds(100))
            calm += sim.machines.filter { $0.daemon.node?.isCalm == true }.count
        }
        #expect(calm > 270, "\(calm) of 300 looks")
        for (machine, steps) in zip(sim.machines, before) {
            let each = Double(machine.daemon.stepCount - steps) / 10
            // Ten rounds a second, with two answers each on the leader; a lease of 3 s is renewed three times, which is another round when it
            // does not meet a heartbeat, and three more steps on the primary's node.
            #expect(each < (machine.daemon.node?.isReadyLeader == true ? 60 : 40), "\(machine.name): \(each) steps a second")
        }
        #expect(sim.checks.violation == nil)
    }
}
