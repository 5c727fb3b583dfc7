import ClusterModel
import FailoverCore
import NodeCore
import RaftCore
import SimulationKit
import Testing

/// `--dry-run`: what the leader says of a change before it is made.
@Suite struct RehearsalTests {
    private func cluster(_ seed: Int, nodes: Int = 3) -> Simulation {
        let sim = Simulation(SimPlan(seed: UInt64(seed), nodes: nodes), isTold: true)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        return sim
    }

    @Test(arguments: Seeds.upTo(4))
    func `a rehearsed switchover names its target and its steps, and changes nothing`(seed: Int) throws {
        let sim = cluster(seed)
        let leader = try #require(sim.leader)
        let before = (sim.leaderState, leader.daemon.node?.raft.lastIndex)
        let reply = try rehearse(.switchover(to: nil, maxLagBytes: nil, maxTransactionSeconds: nil), on: leader).get()
        #expect(sim.leaderState == before.0 && leader.daemon.node?.raft.lastIndex == before.1)
        let target = try #require(reply.target)
        #expect(target != sim.primary?.name && reply.operationID == nil, "there is nothing to wait for")
        let plan = try #require(reply.plan)
        #expect(plan.steps.contains("promote \(target)"))
        #expect(plan.checks.allSatisfy { $0.ok }, "\(plan.checks)")
        #expect(
            plan.checks.map(\.id).starts(with: ["cluster.has_quorum", "no_operation_in_progress", "node.is_replica", "node.healthy"]))
    }

    @Test(arguments: Seeds.upTo(4))
    func `everything that speaks against a change is said at once`(seed: Int) throws {
        let sim = cluster(seed)
        let primary = try #require(sim.primary)
        // RA17: leadership moves away from the primary first, and must not go to the node that crashes.
        #expect(sim.run(atMost: seconds(10)) { sim.leader.map { $0 !== primary } ?? false })
        try #require(sim.machines.first { $0.name != primary.name && $0.name != sim.leader?.name }).crash()
        sim.run(for: seconds(3))
        let leader = try #require(sim.leader)
        var answer: Result<ClusterReply, BastionError>?
        leader.daemon.request(.removePeer(name: primary.name, force: false), rehearses: true) { answer = $0 }
        // A leader that has just begun waits for answers first.
        _ = sim.run(atMost: seconds(2)) { answer != nil }
        let error = try #require(answer.flatMap(refusal))
        #expect(error.checks.map(\.id) == ["node.not_primary", "membership.removal_safe"])
        #expect(error.detail?.contains("check membership.removal_safe: ") == true)
        let forced = try rehearse(.removePeer(name: primary.name, force: true), on: leader)
        #expect(refusal(forced) == nil, "that is what force is for")
    }

    /// Many moments of a troubled cluster: the leader judges the change as it judged its rehearsal a moment before.
    @Test(arguments: Seeds.upTo(8))
    func `what a rehearsal refuses is refused, with the same words; what it grants is begun`(seed: Int) throws {
        let sim = cluster(seed)
        var generator = SeededGenerator(seed: UInt64(seed))
        var refused = 0
        for round in 0..<40 {
            if let machine = sim.machines.randomElement(using: &generator) {
                switch round % 4 {
                case 0: machine.crash()
                case 2: sim.machines.filter { !$0.isUp }.forEach { $0.boot() }
                default: break
                }
            }
            sim.run(for: milliseconds(Double.random(in: 50...4000, using: &generator)))
            guard let leader = sim.leader, let target = sim.machines.randomElement(using: &generator)?.name else { continue }
            // RA17: a leader that hands over commits nothing, and asks for a retry.
            if leader.daemon.node?.raft.isTransferring == true { continue }
            let request = try #require(requests(target).randomElement(using: &generator))
            let rehearsal = try rehearse(request, on: leader)
            let story = "\(request) after \(round) rounds\n\(sim.story.last(20).joined(separator: "\n"))"
            var answer: Result<ClusterReply, BastionError>?
            leader.daemon.request(request) { answer = answer ?? $0 }
            if let objection = refusal(rehearsal) {
                refused += 1
                // What only the state refuses is heard when the entry is committed.
                _ = sim.run(atMost: seconds(2)) { answer != nil }
                let actual = answer.flatMap(refusal)
                #expect(actual?.message == objection.message || actual?.code == .unavailable || answer == nil, "\(story)")
            } else {
                #expect(answer.flatMap(refusal) == nil, "\(story)")
            }
        }
        #expect(refused > 0)
    }

    private func requests(_ node: NodeName) -> [ClusterRequest] {
        [
            .failover(to: nil, allowDataLossBytes: nil), .failover(to: node, allowDataLossBytes: nil),
            .switchover(to: node, maxLagBytes: nil, maxTransactionSeconds: nil),
            .switchover(to: nil, maxLagBytes: nil, maxTransactionSeconds: nil), .pause(forSeconds: nil, reason: "test"), .resume,
            .drain(node: node, timeoutSeconds: nil), .undrain(node: node), .restart(node: node),
            .reinitialize(node: node, from: nil, method: .auto), .cancelOperation(id: "op-1"),
        ]
    }
}

/// Answered at once, by the member that is asked.
func rehearse(_ request: ClusterRequest, on machine: SimMachine) throws -> Result<ClusterReply, BastionError> {
    var answer: Result<ClusterReply, BastionError>?
    machine.daemon.request(request, rehearses: true) { answer = $0 }
    return try #require(answer)
}

func refusal(_ result: Result<ClusterReply, BastionError>) -> BastionError? {
    if case .failure(let error) = result { error } else { nil }
}
