import ClusterModel
import FailoverCore
import NodeCore
import Operations
import RaftCore
import Runbooks
import SimulationKit
import Testing

/// A runbook's plan, made from the exported state document, judges a change as the Raft leader does.
@Suite struct PlanAgreementTests {
    /// Only the leader has the positions for this check.
    private static let leaderOnly = "loss_within_limit"

    private func changes(of node: NodeName) -> [(request: ClusterRequest, call: OperationInvocation)] {
        func call(_ operation: String, _ argument: String?) -> OperationInvocation {
            OperationInvocation(operation, .record(argument.map { [($0, .string(node.rawValue))] } ?? []))
        }
        return [
            (.switchover(to: node, maxLagBytes: nil, maxTransactionSeconds: nil), call("switchover", "to")),
            (.switchover(to: nil, maxLagBytes: nil, maxTransactionSeconds: nil), call("switchover", nil)),
            (.failover(to: node, allowDataLossBytes: nil), call("failover", "to")),
            (.failover(to: nil, allowDataLossBytes: nil), call("failover", nil)),
            (.drain(node: node, timeoutSeconds: nil), call("node.drain", "node")), (.fence(node: node), call("node.fence", "node")),
            (.restart(node: node), call("node.restart", "node")),
            (.reinitialize(node: node, from: nil, method: .auto), call("node.reinit", "node")),
            (.removePeer(name: node, force: false), call("peer.remove", "name")),
        ]
    }

    private func disturb(_ sim: Simulation, using generator: inout SeededGenerator) throws {
        let machine = try #require(sim.machines.randomElement(using: &generator))
        var tags = NodeTagValues()
        tags.nofailover = Bool.random(using: &generator)
        let requests: [ClusterRequest] =
            changes(of: machine.name).dropLast().map(\.request) + [
                .undrain(node: machine.name), .unfence(node: machine.name), .tag(node: machine.name, set: tags, removed: []),
            ]
        switch Int.random(in: 0..<6, using: &generator) {
        case 0: machine.crash()
        case 1, 2: for machine in sim.machines where !machine.isUp { machine.boot() }
        default: sim.leader?.daemon.request(try #require(requests.randomElement(using: &generator))) { _ in }
        }
        // Short waits end in the middle of an operation.
        sim.run(for: milliseconds(Double.random(in: 5...(Bool.random(using: &generator) ? 200 : 6000), using: &generator)))
    }

    @Test(arguments: Seeds.upTo(12))
    func `the plan and the leader fail the same checks`(seed: Int) throws {
        let sim = Simulation(SimPlan(seed: UInt64(seed), nodes: seed.isMultiple(of: 3) ? 5 : 3), isTold: true)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        var generator = SeededGenerator(seed: UInt64(seed))
        var verdicts: Set<[String]> = []
        for round in 0..<40 {
            try disturb(sim, using: &generator)
            guard let leader = sim.leader else { continue }
            for (request, call) in sim.machines.flatMap({ changes(of: $0.name) }) {
                var answer: Result<ClusterReply, BastionError>?
                leader.daemon.request(request, rehearses: true) { answer = $0 }
                // A new leader defers its answer until it has heard from the others.
                guard let answer, let node = leader.daemon.node else { continue }
                let view = node.view(now: leader.stamp, wallTime: 0)
                let document = view.stateDocument
                guard view.raft.hasQuorum, !OperationEffect.of(call.operation).isSatisfied(document, call) else { continue }
                let planned = SimulatedOperation.of(call.operation).review(call, on: document).refusal?.checks.map(\.id) ?? []
                let actual = refusal(answer).map { $0.checks.isEmpty ? [$0.code.rawValue] : $0.checks.map(\.id) } ?? []
                #expect(
                    planned == actual.filter { $0 != Self.leaderOnly },
                    "\(request) in round \(round): \(refusal(answer)?.message ?? "granted")")
                verdicts.insert(planned)
            }
        }
        #expect(verdicts.contains([]) && verdicts.count >= 4, "the states were too alike: \(verdicts)")
    }
}
