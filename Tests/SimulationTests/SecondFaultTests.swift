import ClusterModel
import FailoverCore
import NodeCore
import SimulationKit
import Testing

/// What comes right after a failover, or instead of one: promotions that nobody hears of, servers that recover for long, disks
/// that are silent once their server is stopped, one cut link.
@Suite struct SecondFaultTests {
    /// A complete cluster whose leader has moved away from the primary (RA17).
    private func cluster(_ seed: Int, nodes: Int = 3, _ change: (inout SimPlan) -> Void = { _ in }) -> Simulation {
        var plan = SimPlan(seed: UInt64(seed), nodes: nodes)
        change(&plan)
        let sim = Simulation(plan, isTold: true)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        let isPlaced = sim.run(atMost: seconds(30)) { sim.leader != nil && sim.leader?.name != sim.primary?.name && sim.complaint == nil }
        #expect(isPlaced, "the leader stays on the primary's node")
        return sim
    }

    /// The time until another server than `old` serves.
    private func timeToReplace(_ old: SimMachine, in sim: Simulation, limit: Int64 = seconds(20)) -> Int64? {
        let begin = sim.now
        let isReplaced = sim.run(atMost: limit) { sim.primary.map { $0.name != old.name && $0.postgres.isWritable } ?? false }
        #expect(isReplaced, "\(sim.complaint ?? "")\n\(sim.story.last(40).joined(separator: "\n"))")
        return isReplaced ? sim.now - begin : nil
    }

    private func expectWhole(_ sim: Simulation) {
        let isWell = sim.run(atMost: seconds(60)) { sim.complaint == nil }
        #expect(isWell, "\(sim.complaint ?? "")\n\(sim.story.last(40).joined(separator: "\n"))")
        if let primary = sim.primary { sim.judgeCommits(on: primary) }
        #expect(sim.checks.violation == nil, "\(sim.checks.violation.map { "\($0)" } ?? "")")
    }

    /// The nodes that were appointed after `token`.
    private func appointed(after token: FencingToken, _ sim: Simulation) -> [NodeName] {
        sim.checks.newestState.timelines.filter { $0.token > token }.map(\.node)
    }

    @Test(arguments: Seeds.upTo(12))
    func `when a promotion is given up, the nodes that remain find the next primary without the lost one (SE4, SE10)`(seed: Int) throws {
        let sim = cluster(seed)
        let old = try #require(sim.primary)
        old.crash()
        // Promoted, and frozen before anybody hears of it: its guard ends the server with the lease.
        let isPromoted = sim.run(atMost: seconds(20)) {
            guard let next = sim.checks.newestState.primary, next.phase == .assigned else { return false }
            return sim.machine(next.node)?.postgres.isWritable == true
        }
        let next = try #require(sim.machine(sim.checks.newestState.primary?.node))
        guard isPromoted else { return #expect(sim.primary?.name != old.name, "it was recorded at once") }
        next.daemon.process.freeze()
        sim.run(for: seconds(6))
        next.daemon.process.thaw()
        #expect(timeToReplace(old, in: sim) != nil)
        old.boot()
        expectWhole(sim)
    }

    @Test(arguments: Seeds.upTo(8))
    func `a primary whose guard died is replaced by a running replica, not by its own long recovery (SE6)`(seed: Int) throws {
        let sim = cluster(seed) {
            $0.recoveryTime = 15_000...20_000
            $0.answerTime = 300...1200
        }
        let old = try #require(sim.primary)
        let before = sim.checks.newestState.lastToken
        old.guardian.kill()
        let time = try #require(timeToReplace(old, in: sim))
        #expect(time <= seconds(6), "it took \(time / 1_000_000) ms")
        #expect(appointed(after: before, sim).contains(old.name) == false)
        expectWhole(sim)
    }

    @Test(arguments: Seeds.upTo(8))
    func `a primary that is left because its disk stalls is not appointed again on it (DE4)`(seed: Int) throws {
        let sim = cluster(seed)
        let old = try #require(sim.primary)
        let before = sim.checks.newestState.lastToken
        old.postgres.stall(for: seconds(30))
        #expect(timeToReplace(old, in: sim) != nil)
        sim.run(for: seconds(10))
        #expect(appointed(after: before, sim).contains(old.name) == false)
        expectWhole(sim)
    }

    @Test(arguments: Seeds.upTo(6), [(true, true), (true, false), (false, true)])
    func `a cut between the primary and the leader alone changes no primary (4_2)`(seed: Int, ways: (Bool, Bool)) throws {
        let sim = cluster(seed)
        let (primary, leader) = (try #require(sim.primary), try #require(sim.leader))
        let before = sim.checks.newestState.lastToken
        sim.network.set(primary.index, leader.index, isCut: ways.0)
        sim.network.set(leader.index, primary.index, isCut: ways.1)
        for _ in 0..<25 {
            sim.run(for: seconds(1))
            #expect(primary.postgres.isWritable)
        }
        #expect(sim.checks.newestState.lastToken == before, "\(sim.story.last(40).joined(separator: "\n"))")
        #expect(sim.leader?.name != leader.name, "the member that reaches both leads")
        #expect(primary.client.lastAcknowledgedAt > sim.now - seconds(1), "its own client writes")
        sim.network.healAll()
        expectWhole(sim)
    }

    @Test(arguments: Seeds.upTo(12))
    func `commits go on only in mode quorum when the only replica hangs right after a failover (SE7, D17, D20)`(seed: Int) throws {
        let isQuorum = seed % 3 != 0
        let sim = cluster(seed) { $0.settings.policy.synchronousMode = isQuorum ? .quorum : nil }
        let old = try #require(sim.primary)
        old.crash()
        #expect(timeToReplace(old, in: sim) != nil)
        let new = try #require(sim.primary)
        let other = try #require(sim.machines.first { $0.name != old.name && $0.name != new.name })
        // Before it follows, while it catches up, or a moment later.
        sim.run(for: milliseconds(Double(seed - 1) * 60))
        other.postgres.freeze()
        let begin = sim.now
        let goesOn = sim.run(atMost: seconds(20)) { new.client.lastAcknowledgedAt > begin + seconds(1) }
        #expect(goesOn == isQuorum, "\(sim.complaint ?? "")\n\(sim.story.last(40).joined(separator: "\n"))")
        #expect(sim.checks.newestState.synchronous.degraded == isQuorum)
        other.postgres.thaw()
        old.boot()
        expectWhole(sim)
    }

    @Test(arguments: Seeds.upTo(12))
    func `a server that hangs is replaced within 6 s, one that only pauses is not (DE3)`(seed: Int) throws {
        let sim = cluster(seed)
        let old = try #require(sim.primary)
        let before = sim.checks.newestState.lastToken
        old.postgres.freeze()
        sim.run(for: seconds(2))
        old.postgres.thaw()
        sim.run(for: seconds(5))
        #expect(sim.checks.newestState.lastToken == before)
        old.postgres.freeze()
        let time = try #require(timeToReplace(old, in: sim))
        #expect(time <= seconds(6), "it took \(time / 1_000_000) ms")
        expectWhole(sim)
    }

    // MARK: What operators can do

    @Test(arguments: Seeds.upTo(4))
    func `while paused a dead primary is replaced by whoever asks, and the view says so before (E12, D65)`(seed: Int) throws {
        let sim = cluster(seed)
        let old = try #require(sim.primary)
        sim.operators?.ask(.pause(forSeconds: nil, reason: "work"))
        let isPaused = sim.run(atMost: seconds(5)) { sim.leaderState?.paused != nil && sim.leaderState?.leases.waitMilliseconds == 30_000 }
        #expect(isPaused)
        old.crash()
        sim.run(for: seconds(10))
        #expect(sim.leaderState?.operation == nil)
        for machine in sim.machines where machine.isUp {
            let view = try #require(machine.daemon.node?.view(now: machine.stamp, wallTime: 0))
            for node in view.nodes where node.name != old.name {
                #expect(node.promotable, "\(node.name): \(node.promotableReasons)")
                let named = try rehearse(.failover(to: node.name, allowDataLossBytes: nil), on: machine).get()
                #expect(named.target == node.name)
            }
            let free = try rehearse(.failover(to: nil, allowDataLossBytes: nil), on: machine).get()
            #expect(free.target != nil && free.target != old.name && free.plan?.steps.isEmpty == false)
            let dead = try rehearse(.failover(to: old.name, allowDataLossBytes: nil), on: machine)
            #expect(refusal(dead)?.checks.first?.id == "node.is_replica")
        }
        sim.operators?.ask(.failover(to: nil, allowDataLossBytes: nil))
        #expect(timeToReplace(old, in: sim, limit: seconds(60)) != nil)
        sim.operators?.ask(.resume)
        old.boot()
        expectWhole(sim)
    }

    @Test(arguments: Seeds.upTo(4))
    func `a failover that waits for a proof gives way to a person who accepts the loss (SE6, SE8)`(seed: Int) throws {
        let sim = cluster(seed, nodes: 5)
        let old = try #require(sim.primary)
        let replica = try #require(sim.machines.first { $0.name != old.name && $0.name != sim.leader?.name })
        // What the replica confirmed the others have as well by then; nobody here knows that.
        replica.crash()
        sim.run(for: milliseconds(500))
        old.crash()
        sim.run(for: seconds(12))
        #expect(sim.leaderState?.operation == nil, "DE2: a suspended primary could still return")
        sim.run(for: seconds(60))
        let waiting = try #require(sim.leaderState?.operation)
        #expect(waiting.isAutomatic && waiting.phase == .pledge, "nobody can prove that nothing is lost")
        var answer: Result<ClusterReply, BastionError>?
        sim.operators?.ask(.failover(to: nil, allowDataLossBytes: .max)) { answer = $0 }
        #expect(timeToReplace(old, in: sim) != nil)
        if case .failure(let error) = answer { Issue.record("refused: \(error.message)") }
        #expect(sim.checks.newestState.finished.contains { $0.id == waiting.id && $0.result == .failed })
        for machine in [old, replica] { machine.boot() }
        expectWhole(sim)
    }

    @Test(arguments: Seeds.upTo(4))
    func `a failover of a live primary without a target ends with another one (SE6)`(seed: Int) throws {
        let sim = cluster(seed) { $0.answerTime = 300...1200 }
        let old = try #require(sim.primary)
        sim.operators?.ask(.failover(to: nil, allowDataLossBytes: nil))
        #expect(timeToReplace(old, in: sim) != nil)
        expectWhole(sim)
    }
}
