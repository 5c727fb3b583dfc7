import ClusterModel

/// `raft.transfer`: another node leads; the primary stays where it is (GD6).
package enum RaftTransferOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName?
        package init(node: NodeName?) { self.node = node }
    }

    package struct Output: OperationOutput {
        @Nullable package var from: NodeName?
        @Nullable package var to: NodeName?
        package var term: UInt64
        package var alreadySo: Bool
        package var summary: String
        package var vipMoved: Bool
        @Nullable package var plan: OperationPlan?
        package var text: String { plan?.text ?? summary }
        package var names: [String] { to.map { [$0.rawValue] } ?? [] }
        package var warnings: [String] {
            vipMoved ? ["the virtual IP address moves with the Raft leader; clients must reconnect"] : []
        }
    }

    package static let definition = OperationDefinition(
        name: "raft.transfer", summary: "transfer Raft leadership to another voter",
        discussion: "Without NODE the best caught-up voter is taken. The primary stays where it is.",
        parameters: [
            ParameterDefinition(
                name: "node", kind: .nodeName, help: "the new Raft leader", position: 0, example: "node2")
        ],
        risk: .disruptive, scope: .leader, checks: ["peer.caught_up", "peer.is_voter"],
        errorCodes: [.preconditionFailed, .notLeader, .noLeader, .notFound, .timeout],
        examples: ["pgbastion raft transfer", "pgbastion raft transfer node2 --yes"], aliases: ["transfer"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let before = await ElectionWait.view(of: context.gateway)
        let old = before.raft.leader
        let reply = try await context.submit(.transferLeadership(to: input.node))
        if reply.alreadySo, reply.plan == nil {
            return Output(
                from: old, to: reply.leader ?? input.node, term: before.raft.term, alreadySo: true,
                summary: reply.summary, vipMoved: false, plan: nil)
        }
        guard let limit = context.waitLimit, !context.dryRun else {
            return Output(
                from: old, to: input.node, term: before.raft.term, alreadySo: reply.alreadySo, summary: reply.summary,
                vipMoved: false, plan: reply.plan)
        }
        let moved = await ViewWatch.first(of: context.gateway, limit: limit) { view -> ClusterView? in
            guard let leader = view.raft.leader, leader != old || view.raft.term > before.raft.term else { return nil }
            return input.node == nil || input.node == leader ? view : nil
        }
        guard let moved, let leader = moved.raft.leader else {
            throw BastionError(
                .timeout, "Raft leadership did not move within \(DurationValue(limit))",
                hint: "see `pgbastion raft status`")
        }
        return Output(
            from: old, to: leader, term: moved.raft.term, alreadySo: false,
            summary: "\(leader) is the Raft leader (term \(moved.raft.term)); the primary is unchanged",
            vipMoved: addressMoves(before, to: leader, moved), plan: nil)
    }

    /// GD6: with `vip.follows: leader` the address goes with the lead, though the new leader may not have it yet.
    private static func addressMoves(_ before: ClusterView, to leader: NodeName, _ after: ClusterView) -> Bool {
        guard let owner = before.vipOwner, owner != leader else { return false }
        return before.virtualAddress?.follows == .leader || owner != after.vipOwner
    }
}
