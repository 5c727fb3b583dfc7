import ClusterModel
import FailoverCore
import NodeCore
import SimulationKit
import Testing

/// A primary that dies before its synchronous set is settled is replaced, unless it has acknowledged commits alone (SE2, SE8, SE9).
@Suite struct UnsettledSetTests {
    @Test(arguments: Seeds.upTo(12))
    func `a primary lost while waiting is turned on is replaced only with a proof (D19)`(seed: Int) throws {
        let sim = Simulation(SimPlan(seed: UInt64(seed), nodes: seed % 3 == 0 ? 5 : 3), isTold: true)
        let begun = sim.run(atMost: seconds(60)) {
            sim.leaderState?.synchronous.modeUntilSettled == .off && sim.operators?.isComplete == true
        }
        // With five nodes the first set may be settled before the last node is a member.
        guard begun else { return #expect(sim.complaint == nil, "\(sim.complaint ?? "")") }
        sim.run(for: milliseconds(Double(seed) * 60))
        let dead = try #require(sim.primary)
        dead.crash()
        // Longer than a failover takes, and too short for the operator to accept a loss.
        sim.run(for: seconds(8))
        dead.boot()
        #expect(sim.run(atMost: seconds(60)) { sim.complaint == nil }, "\(sim.complaint ?? "")")
        #expect(sim.checks.newestState.certificates.map(\.provenZero) == [true])
        #expect(sim.checks.violation == nil, "\(sim.checks.violation.map { "\($0)" } ?? "")")
    }

    @Test(arguments: Seeds.upTo(12))
    func `in mode off it is replaced also when the first promotion is given up and the leader changes (SE6, SE10)`(seed: Int) throws {
        var plan = SimPlan(seed: UInt64(seed))
        plan.settings.policy.synchronousMode = .off
        let sim = Simulation(plan, isTold: true)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        let dead = try #require(sim.primary)
        dead.crash()
        let isAppointed = sim.run(atMost: seconds(20)) { sim.checks.newestState.primary.map { $0.node != dead.name } ?? false }
        #expect(isAppointed, "\(sim.story.last(40).joined(separator: "\n"))")
        let next = try #require(sim.machine(sim.checks.newestState.primary?.node))
        // Without it nobody leads; every lease and every memory of the lost primary ends meanwhile.
        next.daemon.process.freeze()
        sim.run(for: seconds(15))
        next.daemon.process.thaw()
        let serves = sim.run(atMost: seconds(20)) { sim.primary.map { $0.name != dead.name && $0.postgres.isWritable } ?? false }
        #expect(serves, "\(sim.complaint ?? "")\n\(sim.story.last(40).joined(separator: "\n"))")
        dead.boot()
        #expect(sim.run(atMost: seconds(60)) { sim.complaint == nil }, "\(sim.complaint ?? "")")
        #expect(sim.checks.violation == nil, "\(sim.checks.violation.map { "\($0)" } ?? "")")
    }

    @Test(arguments: Seeds.upTo(24))
    func `a primary lost right after a switchover is replaced although its set is not settled (SE8)`(seed: Int) throws {
        let sim = cluster(seed)
        let old = try #require(sim.primary)
        sim.operators?.ask(.switchover(to: nil, maxLagBytes: nil, maxTransactionSeconds: nil))
        let moved = sim.run(atMost: seconds(10)) { sim.primary.map { $0.name != old.name && $0.postgres.isWritable } ?? false }
        #expect(moved, "\(sim.story.last(30).joined(separator: "\n"))")
        // From the first commits to about when the set is settled.
        sim.run(for: milliseconds(Double(seed) * 70))
        try expectReplaced(sim)
    }

    @Test(arguments: Seeds.upTo(8))
    func `a second primary lost right after the first is replaced although its set is not settled (SE8)`(seed: Int) throws {
        let sim = cluster(seed, nodes: 5)
        let first = try #require(sim.primary)
        first.crash()
        let moved = sim.run(atMost: seconds(20)) { sim.primary.map { $0.name != first.name && $0.postgres.isWritable } ?? false }
        #expect(moved, "\(sim.story.last(30).joined(separator: "\n"))")
        sim.run(for: milliseconds(Double(seed) * 100))
        let second = try #require(sim.primary)
        let fork = try #require(sim.checks.newestState.timelines.last?.forkLSN)
        let survivors = sim.machines.filter { $0.name != first.name && $0.name != second.name }
        guard survivors.allSatisfy({ $0.postgres.endOfWAL < fork }) else { return try expectReplaced(sim) }
        // SE4: only the two lost machines have the WAL before the fork, which may hold acknowledged commits.
        second.crash()
        #expect(!sim.run(atMost: seconds(20)) { survivors.contains { $0.postgres.isWritable } })
        second.boot()
        #expect(sim.run(atMost: seconds(60)) { sim.primary?.postgres.isWritable == true })
        if let primary = sim.primary { sim.judgeCommits(on: primary) }
        #expect(sim.checks.violation == nil)
    }

    private func cluster(_ seed: Int, nodes: Int? = nil) -> Simulation {
        let sim = Simulation(SimPlan(seed: UInt64(seed), nodes: nodes ?? (seed % 3 == 0 ? 5 : 3)), isTold: true)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        return sim
    }

    /// The primary's machine dies, another server serves, and nothing that was promised is lost.
    private func expectReplaced(_ sim: Simulation) throws {
        let dead = try #require(sim.primary)
        let token = sim.checks.newestState.lastToken
        dead.crash()
        let serves = sim.run(atMost: seconds(20)) {
            guard let primary = sim.primary, let state = sim.leaderState, state.lastToken > token else { return false }
            return primary.name != dead.name && primary.postgres.isWritable
        }
        #expect(serves, "\(sim.complaint ?? "")\n\(sim.story.last(40).joined(separator: "\n"))")
        dead.boot()
        for machine in sim.machines where !machine.isUp { machine.boot() }
        let isWell = sim.run(atMost: seconds(60)) { sim.complaint == nil }
        #expect(isWell, "\(sim.complaint ?? "")\n\(sim.story.last(40).joined(separator: "\n"))")
        if let primary = sim.primary { sim.judgeCommits(on: primary) }
        #expect(sim.checks.violation == nil, "\(sim.checks.violation.map { "\($0)" } ?? "")")
    }
}
