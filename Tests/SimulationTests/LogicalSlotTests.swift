import ClusterModel
import FailoverCore
import NodeCore
import SimulationKit
import Testing

/// AG26 in whole clusters: a logical slot is there after a change of the primary.
@Suite struct LogicalSlotTests {
    private func cluster(_ seed: Int) throws -> Simulation {
        let sim = Simulation(SimPlan(seed: UInt64(seed), nodes: 3), isTold: true)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        try #require(sim.primary).postgres.makeSlot("cdc")
        sim.run(for: seconds(3))
        // RA17: while leadership is handed over every request is refused.
        #expect(sim.run(atMost: seconds(10)) { sim.leader.map { $0 !== sim.primary } ?? false })
        return sim
    }

    private func hasReadyCopies(_ sim: Simulation) -> Bool {
        sim.machines.allSatisfy { ($0 === sim.primary ? $0.postgres.slots : $0.postgres.readySlots) == ["cdc"] } && sim.complaint == nil
    }

    @Test(arguments: Seeds.upTo(6))
    func `a switchover takes along a slot that was made a moment before, and says so`(seed: Int) throws {
        let sim = try cluster(seed)
        let old = try #require(sim.primary)
        let request = ClusterRequest.switchover(to: nil, maxLagBytes: nil, maxTransactionSeconds: nil)
        let leader = try #require(sim.leader)
        let rehearsal = try rehearse(request, on: leader).get()
        let plan = try #require(rehearsal.plan)
        #expect(
            plan.steps.contains { $0.hasPrefix("bring logical slot cdc to") }
                && plan.steps.last == "the consumer of logical slot cdc continues")
        sim.operators?.ask(request)
        let moved = sim.run(atMost: seconds(60)) { sim.primary.map { $0.name != old.name && $0.postgres.isWritable } ?? false }
        #expect(moved, "\(sim.story.last(40).joined(separator: "\n"))")
        #expect(sim.primary?.postgres.slots == ["cdc"])
        #expect(sim.run(atMost: seconds(60)) { sim.complaint == nil }, "\(sim.complaint ?? "")")
    }

    @Test(arguments: Seeds.upTo(6))
    func `after half a minute every replica has it, and a lost machine takes nothing away`(seed: Int) throws {
        let sim = try cluster(seed)
        let hasCopies = sim.run(atMost: seconds(120)) { hasReadyCopies(sim) }
        #expect(hasCopies, "\(sim.story.last(40).joined(separator: "\n"))")
        for _ in 0..<3 {
            let old = try #require(sim.primary)
            old.crash()
            let moved = sim.run(atMost: seconds(30)) { sim.primary.map { $0.name != old.name && $0.postgres.isWritable } ?? false }
            #expect(moved, "\(sim.story.last(40).joined(separator: "\n"))")
            #expect(sim.primary?.postgres.slots == ["cdc"])
            old.boot()
            let isWhole = sim.run(atMost: seconds(120)) { hasReadyCopies(sim) }
            #expect(isWhole, "\(sim.complaint ?? "")\n\(sim.story.last(40).joined(separator: "\n"))")
        }
        #expect(sim.checks.violation == nil, "\(sim.checks.violation.map { "\($0)" } ?? "")")
    }

    /// Ways to lose a primary so that its latest report, if the Raft leader has any, lacks its end of WAL.
    enum Loss: CaseIterable { case reboot, rebootBeforeReport, withAllDaemons }

    @Test(arguments: Loss.allCases, 1...3)
    func `the WAL gap passes a primary that was far ahead of its replicas`(loss: Loss, seed: Int) throws {
        let sim = try cluster(seed)
        try #require(sim.run(atMost: seconds(120)) { hasReadyCopies(sim) && sim.leaderState?.synchronous.isSettled == true })
        let old = try #require(sim.primary)
        let replicas = sim.machines.filter { $0 !== old }
        for replica in replicas { replica.postgres.streamStalledUntil = sim.now + seconds(3) }
        old.postgres.writeWAL(bytes: 600 << 20)
        if loss != .rebootBeforeReport { sim.run(for: milliseconds(2900)) }
        let end = old.postgres.endOfWAL
        old.crash()
        if loss == .withAllDaemons { for replica in replicas { replica.daemon.kill() } } else { old.boot() }
        try #require(sim.run(atMost: seconds(30)) { sim.primary.map { $0 !== old } == true && sim.leaderState?.operation == nil })
        #expect(try #require(sim.primary).postgres.endOfWAL > end)
        #expect(sim.checks.violation == nil)
    }
}
