import ClusterModel
import FailoverCore
import SimulationKit
import Testing

/// Planned changes on whole clusters: at their time, once, whoever leads then.
@Suite struct PlannedChangeTests {
    private func cluster(_ seed: Int) -> Simulation {
        let sim = Simulation(SimPlan(seed: UInt64(seed), nodes: 3), isTold: true)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        return sim
    }

    private func plan(
        _ action: PlannedChange.Action, in delay: Int64?, _ sim: Simulation, run: String? = nil
    ) -> Result<ClusterReply, BastionError>? {
        var answer: Result<ClusterReply, BastionError>?
        let at = delay.map { 1_700_000_000_000 + (sim.now + $0) / 1_000_000 }
        sim.leader?.daemon.request(.plan(action, at: at, zoneMinutes: 0), run: run) { answer = $0 }
        _ = sim.run(atMost: seconds(5)) { answer != nil }
        return answer
    }

    private func last(_ sim: Simulation) -> PlannedChange? { sim.checks.newestState.plans?.last }

    private func ends(_ sim: Simulation, within limit: Int64) -> PlannedChange.Status? {
        let hasEnded = sim.run(atMost: limit) { last(sim)?.status != .waiting }
        #expect(hasEnded, "\(last(sim)?.message ?? ""): \(sim.complaint ?? "")\n\(sim.story.last(30).joined(separator: "\n"))")
        return last(sim)?.status
    }

    private func expectWhole(_ sim: Simulation) {
        #expect(sim.run(atMost: seconds(60)) { sim.complaint == nil }, "\(sim.complaint ?? "")")
        if let primary = sim.primary { sim.judgeCommits(on: primary) }
        #expect(sim.checks.violation == nil, "\(sim.checks.violation.map { "\($0)" } ?? "")")
    }

    @Test(arguments: Seeds.upTo(8))
    func `a planned switchover begins at its time and is carried out once, although the leader is lost around it`(seed: Int) throws {
        let sim = cluster(seed)
        let old = try #require(sim.primary)
        let target = try #require(sim.machines.first { $0.name != old.name && $0.name != sim.leader?.name })
        let before = sim.checks.newestState.lastToken
        let answer = plan(.switchover(to: target.name, maxLagBytes: nil, maxTransactionSeconds: nil), in: seconds(8), sim)
        #expect(try #require(answer).get().operationID == last(sim)?.id)
        // Somewhere from before its time until it is under way.
        sim.run(for: seconds(6) + milliseconds(Double(seed) * 300))
        if seed < 4 { #expect(sim.checks.newestState.lastToken == before && sim.checks.newestState.operation == nil, "it began too early") }
        if let leader = sim.leader, leader.name != old.name, leader.name != target.name {
            leader.crash()
            sim.run(for: seconds(4))
            leader.boot()
        }
        #expect(ends(sim, within: seconds(60)) == .done)
        #expect(sim.checks.newestState.lastToken == before.next && sim.checks.newestState.primary?.node == target.name)
        expectWhole(sim)
    }

    @Test(arguments: Seeds.upTo(6))
    func `servers whose settings wait are restarted one after the other, the primary's by a switchover (D58)`(seed: Int) throws {
        let sim = cluster(seed)
        let old = try #require(sim.primary)
        for machine in sim.machines { machine.postgres.awaitsRestart = true }
        sim.run(for: seconds(2))
        let pids = sim.machines.map(\.postgres.processID)
        _ = try #require(plan(.restartPending(node: nil), in: nil, sim)).get()
        #expect(ends(sim, within: seconds(120)) == .done, "\(last(sim)?.message ?? "")")
        #expect(sim.machines.allSatisfy { !$0.postgres.awaitsRestart })
        for (machine, pid) in zip(sim.machines, pids) { #expect(machine.postgres.processID != pid, "\(machine.name)") }
        #expect(sim.primary?.name != old.name, "the primary was restarted in place although another one was ready")
        let restarts = sim.checks.newestState.directives.filter { $0.type == .restart }
        #expect(restarts.count == 2 && !restarts.contains { $0.targetNode == old.name })
        // Now there is nothing left to do.
        #expect(try #require(plan(.restartPending(node: nil), in: nil, sim)).get().alreadySo)
        expectWhole(sim)
    }

    @Test func `SE13 a rolling restart promotes no replica that is known to differ`() throws {
        let sim = cluster(1)
        let primary = try #require(sim.primary)
        for machine in sim.machines { machine.postgres.awaitsRestart = true }
        for machine in sim.machines where machine !== primary { machine.postgres.difference = "the collation differs" }
        sim.run(for: seconds(2))
        _ = try #require(plan(.restartPending(node: nil), in: nil, sim)).get()
        #expect(ends(sim, within: seconds(120)) == .done, "\(last(sim)?.message ?? "")")
        #expect(sim.primary === primary && !primary.postgres.awaitsRestart)
    }

    @Test func `what is refused at its time is tried for five minutes and then recorded`() throws {
        let sim = cluster(3)
        let old = try #require(sim.primary)
        let target = try #require(sim.machines.first { $0.name != old.name })
        target.postgres.freeze()
        _ = try #require(plan(.switchover(to: target.name, maxLagBytes: nil, maxTransactionSeconds: nil), in: seconds(1), sim)).get()
        #expect(sim.run(atMost: seconds(20)) { last(sim)?.message.isEmpty == false })
        #expect(last(sim)?.status == .waiting)
        #expect(ends(sim, within: seconds(320)) == .refused)
        #expect(last(sim)?.message.contains("abandoned after 5 min") == true && sim.primary?.name == old.name)
        target.postgres.thaw()
        expectWhole(sim)
    }

    @Test func `after a change of primary, only the scheduled operations that still fit are carried out`() throws {
        let sim = cluster(2)
        let replicas = sim.machines.map(\.name).filter { $0 != sim.primary?.name }
        let actions: [PlannedChange.Action] = [
            .switchover(to: nil, maxLagBytes: nil, maxTransactionSeconds: nil), .restart(node: replicas[0]), .restart(node: replicas[1]),
        ]
        for action in actions { _ = try #require(plan(action, in: seconds(20), sim)).get() }
        sim.operators?.ask(.switchover(to: replicas[0], maxLagBytes: nil, maxTransactionSeconds: nil))
        #expect(ends(sim, within: seconds(60)) == .done)
        #expect(sim.checks.newestState.plans?.map(\.status) == [.refused, .refused, .done])
        #expect(sim.primary?.name == replicas[0])
    }

    @Test func `a scheduled switchover waits while the cluster is paused`() throws {
        let sim = cluster(2)
        let old = sim.primary?.name
        _ = try #require(plan(.switchover(to: nil, maxLagBytes: nil, maxTransactionSeconds: nil), in: seconds(3), sim)).get()
        sim.operators?.ask(.pause(forSeconds: nil, reason: ""))
        sim.run(for: seconds(15))
        #expect(last(sim)?.message.contains("paused") == true && sim.primary?.name == old)
        sim.operators?.ask(.resume)
        #expect(ends(sim, within: seconds(60)) == .done)
    }

    @Test func `what no leader could begin within five minutes of its time is given up`() throws {
        let sim = cluster(5)
        _ = try #require(plan(.switchover(to: nil, maxLagBytes: nil, maxTransactionSeconds: nil), in: seconds(5), sim)).get()
        let lost = sim.machines.filter { $0.name != sim.primary?.name }
        for machine in lost { machine.crash() }
        sim.run(for: seconds(320))
        #expect(last(sim)?.status == .waiting)
        for machine in lost { machine.boot() }
        #expect(ends(sim, within: seconds(60)) == .refused)
        #expect(last(sim)?.message.contains("could not be started") == true)
        expectWhole(sim)
    }

    @Test func `a plan of a runbook is not kept from its servers by the lock of that run`() throws {
        let sim = cluster(6)
        for machine in sim.machines { machine.postgres.awaitsRestart = true }
        sim.run(for: seconds(2))
        var answers = 0
        let lock = RunLock(runID: "run-1", runbook: "change-setting", node: nil, holder: "ann", at: 0)
        sim.operators?.ask(.acquireLock(lock)) { _ in answers += 1 }
        #expect(sim.run(atMost: seconds(5)) { answers == 1 })
        guard case .failure(let error)? = plan(.restartPending(node: nil), in: nil, sim) else {
            Issue.record("a stranger restarts servers that a run has locked")
            return
        }
        #expect(error.code == .locked)
        _ = try #require(plan(.restartPending(node: nil), in: nil, sim, run: "run-1")).get()
        #expect(ends(sim, within: seconds(120)) == .done, "\(last(sim)?.message ?? "")")
    }

    @Test func `a plan that is taken back does not begin, and neither does one of the past`() throws {
        let sim = cluster(4)
        let before = sim.checks.newestState.lastToken
        let action = PlannedChange.Action.switchover(to: nil, maxLagBytes: nil, maxTransactionSeconds: nil)
        let planned = try #require(plan(action, in: seconds(5), sim)).get()
        let id = try #require(planned.operationID)
        var answer: Result<ClusterReply, BastionError>?
        sim.operators?.ask(.cancelPlan(id: id)) { answer = $0 }
        #expect(sim.run(atMost: seconds(3)) { answer != nil })
        sim.run(for: seconds(15))
        #expect(last(sim)?.status == .cancelled && sim.checks.newestState.lastToken == before)
        guard case .failure(let error)? = plan(action, in: -seconds(5), sim) else {
            Issue.record("a time that is over was taken")
            return
        }
        #expect(error.checks.first?.id == "plan.time")
    }
}
