import ClusterModel
import FailoverCore
import NodeCore
import SimulationKit
import Testing

/// An operator removes a node in the first moment after a failover.
@Suite struct RemovalAfterFailoverTests {
    /// The leader's machine is lost, and another one leads since this moment.
    private func failover(_ seed: Int) throws -> (sim: Simulation, lost: SimMachine, leader: SimMachine) {
        let sim = Simulation(SimPlan(seed: UInt64(seed)), isTold: true)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        let isPlaced = sim.run(atMost: seconds(30)) { sim.leader != nil && sim.leader?.name != sim.primary?.name && sim.complaint == nil }
        #expect(isPlaced)
        let lost = try #require(sim.leader)
        lost.crash()
        #expect(sim.run(atMost: seconds(10)) { sim.leader != nil })
        return (sim, lost, try #require(sim.leader))
    }

    private func remove(_ machine: SimMachine, _ sim: Simulation) throws -> Result<ClusterReply, BastionError> {
        var answer: Result<ClusterReply, BastionError>?
        sim.operators?.ask(.removePeer(name: machine.name, force: false)) { answer = $0 }
        _ = sim.run(atMost: seconds(5)) { answer != nil }
        return try #require(answer, "\(sim.story.last(20).joined(separator: "\n"))")
    }

    @Test(arguments: Seeds.upTo(8))
    func `the dead one goes, and the others serve on`(seed: Int) throws {
        let (sim, lost, _) = try failover(seed)
        lost.isWanted = false
        let begin = sim.now
        #expect(try remove(lost, sim).get().summary == "peer removed")
        #expect(sim.now - begin < seconds(1), "nothing has to be waited for")
        #expect(sim.run(atMost: seconds(60)) { sim.complaint == nil }, "\(sim.complaint ?? "")")
        #expect(sim.leaderState?.nodes.count == 2)
        #expect(sim.checks.violation == nil)
    }

    @Test(arguments: Seeds.upTo(8))
    func `one that the majority needs stays, and the dead one can still go`(seed: Int) throws {
        let (sim, lost, leader) = try failover(seed)
        let needed = try #require(sim.machines.first { $0.name != lost.name && $0.name != leader.name })
        let error = try #require(refusal(try remove(needed, sim)))
        #expect(error.checks.contains { $0.id == "membership.removal_safe" }, "\(error)")
        #expect(sim.leaderState?.nodes.count == 3)
        lost.isWanted = false
        #expect(try remove(lost, sim).get().summary == "peer removed")
        #expect(sim.run(atMost: seconds(60)) { sim.complaint == nil }, "\(sim.complaint ?? "")")
        #expect(sim.checks.violation == nil)
    }
}
