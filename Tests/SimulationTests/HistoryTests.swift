import ClusterModel
import FailoverCore
import NodeCore
import SimulationKit
import Testing

/// What the nodes of a whole cluster remember of an outage.
@Suite struct HistoryTests {
    private func cluster(_ seed: Int) -> Simulation {
        let sim = Simulation(SimPlan(seed: UInt64(seed), nodes: 3), isTold: true)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        #expect(sim.run(atMost: seconds(30)) { sim.leader != nil && sim.leader?.name != sim.primary?.name && sim.complaint == nil })
        return sim
    }

    private func memory(_ machine: SimMachine) throws -> ClusterMemory {
        let query = MemoryQuery(milliseconds: 60_000)
        return try #require(machine.daemon.node?.memory(query, now: machine.stamp, wallTime: machine.stamp.raw / 1_000_000))
    }

    /// From a moment before the fault until another server takes writes.
    private func outage(_ sim: Simulation, from begin: Int64, old: SimMachine) -> Int64 {
        let isOver = sim.run(atMost: seconds(20)) { sim.primary.map { $0.name != old.name && $0.postgres.isWritable } ?? false }
        #expect(isOver, "\(sim.story.last(30).joined(separator: "\n"))")
        return (sim.now - begin) / 1_000_000
    }

    @Test(arguments: Seeds.upTo(6)) func `the loss of the primary's machine is one gap, as long as it was`(seed: Int) throws {
        let sim = cluster(seed)
        let old = try #require(sim.primary)
        let before = try sim.machines.map { try memory($0).gaps.count }
        old.crash()
        let length = outage(sim, from: sim.now, old: old)
        sim.run(for: seconds(4))
        for machine in sim.machines where machine !== old {
            let memory = try memory(machine)
            let new = memory.gaps.dropFirst(before[machine.index])
            #expect(new.map(\.cause) == [.failover] && !memory.isInGap, "\(machine.name): \(new)")
            // It counts from the last report, which came at most a second before.
            #expect(abs((new.first?.milliseconds ?? 0) - length) <= 1_500, "\(machine.name): \(new), it was \(length) ms")
            let gone = memory.series.columns.first { $0.node == old.name }
            #expect(memory.series.points.last?.primary == sim.primary?.name && gone != nil)
        }
        old.boot()
        #expect(sim.run(atMost: seconds(60)) { sim.complaint == nil }, "\(sim.complaint ?? "")")
    }

    @Test(arguments: Seeds.upTo(6)) func `a switchover is one short gap on every node`(seed: Int) throws {
        let sim = cluster(seed)
        let old = try #require(sim.primary)
        let before = try sim.machines.map { try memory($0).gaps.count }
        let begin = sim.now
        sim.operators?.ask(.switchover(to: nil, maxLagBytes: nil, maxTransactionSeconds: nil))
        let length = outage(sim, from: begin, old: old)
        sim.run(for: seconds(3))
        for machine in sim.machines {
            let new = try memory(machine).gaps.dropFirst(before[machine.index])
            #expect(
                new.map(\.cause) == [.switchover] && (1...length + 100).contains(new.first?.milliseconds ?? 0), "\(machine.name): \(new)")
        }
    }

    @Test(arguments: Seeds.upTo(4)) func `while nothing happens there is no gap`(seed: Int) throws {
        let sim = cluster(seed)
        let before = try sim.machines.map { try memory($0).gaps }
        sim.run(for: seconds(30))
        #expect(try sim.machines.map { try memory($0).gaps } == before)
    }
}
