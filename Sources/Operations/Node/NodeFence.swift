import ClusterModel

/// `node.fence`: a node may not be writable until `node.unfence`, and that is proven.
package enum NodeFenceOperation: CatalogueOperation {
    package static let definition = OperationDefinition(
        name: "node.fence", summary: "fence a node, and verify that it accepts no writes",
        discussion: """
            Fencing the primary releases its lease and stops its server. If automatic failover is on, a replica that provably has all \
            commits is promoted. A fenced node follows as a replica, is never promoted, and stays fenced across restarts until `node \
            unfence`.
            """,
        parameters: [.theNode(example: "node1")],
        risk: .disruptive, scope: .leader, checks: ["node.has_data", "no_unlogged_data*"],
        errorCodes: [.preconditionFailed, .notFound, .locked, .noLeader, .timeout],
        examples: ["pgbastion node fence node1 --yes"])

    package static func perform(_ input: OneNode, in context: OperationContext) async throws(BastionError) -> NodeFenceOutput {
        let reply = try await context.submit(.fence(node: input.node))
        var output = NodeFenceOutput(
            node: input.node, fenced: !context.dryRun || reply.alreadySo, method: nil, alreadySo: reply.alreadySo, summary: reply.summary,
            plan: reply.plan)
        guard let limit = context.waitLimit, !context.dryRun else { return output }
        output.method = await ViewWatch.first(of: context.gateway, limit: limit) { $0.node(named: input.node)?.fenceMethod }
        guard let method = output.method else {
            throw BastionError(
                .timeout, "it is not proven within \(DurationValue(limit)) that \"\(input.node)\" is not writable",
                detail: "The fence stays; no node is promoted until it is verified.", hint: "see `pgbastion node show \(input.node)`")
        }
        output.summary = "\(input.node) is fenced (\(method.replacing("_", with: " ")))"
        return output
    }
}

/// `node.unfence`: lifts the fence of a node that follows the primary again.
package enum NodeUnfenceOperation: CatalogueOperation {
    package static let definition = OperationDefinition(
        name: "node.unfence", summary: "lift the fence of a node that follows the primary again",
        discussion: "A fenced node that was the last primary can be unfenced at once if no other node was promoted since.",
        parameters: [.theNode(example: "node1")],
        risk: .reversible, scope: .leader, checks: ["node.follows_primary"],
        errorCodes: [.preconditionFailed, .notFound, .noLeader], examples: ["pgbastion node unfence node1"])

    package static func perform(_ input: OneNode, in context: OperationContext) async throws(BastionError) -> NodeFenceOutput {
        let reply = try await context.submit(.unfence(node: input.node))
        let output = NodeFenceOutput(
            node: input.node, fenced: context.dryRun && !reply.alreadySo, method: nil, alreadySo: reply.alreadySo, summary: reply.summary,
            plan: reply.plan)
        guard !context.dryRun else { return output }
        _ = await ViewWatch.first(of: context.gateway, limit: .seconds(5)) { $0.node(named: input.node)?.standing != "fenced" ? true : nil }
        return output
    }
}

/// What `node.fence` and `node.unfence` answer.
package struct NodeFenceOutput: OperationOutput {
    package var node: NodeName
    package var fenced: Bool
    /// `guard_confirmation` or `lease_end`; null while it is not proven.
    @Nullable package var method: String?
    package var alreadySo: Bool
    package var summary: String
    @Nullable package var plan: OperationPlan?
    package var text: String { plan?.text ?? summary }
    package var names: [String] { [node.rawValue] }
}
