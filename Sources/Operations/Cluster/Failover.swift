import ClusterModel

/// `failover`: the old primary is fenced, then a replica is promoted.
package enum FailoverOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName?
        package var to: NodeName?
        package var site: String?
        package var allowDataLoss: SizeValue?
        package var allowUnknownLoss: Bool?
        package init(to: NodeName?, allowDataLoss: SizeValue? = nil) {
            self.to = to
            self.allowDataLoss = allowDataLoss
        }
    }

    package static let definition = OperationDefinition(
        name: "failover", summary: "fence the old primary and promote a replica",
        discussion: """
            Works while paused, with a dead or a live primary. The old primary is proven fenced before the promotion \
            starts. With a live primary, `switchover` is the better choice.
            """,
        parameters: [
            ParameterDefinition(
                name: "node", kind: .nodeName, help: "the new primary", position: 0, example: "node2"),
            ParameterDefinition(name: "to", kind: .nodeName, help: "the new primary", example: "node2"),
            RoleChangeOutput.siteParameter,
            ParameterDefinition(
                name: "allow_data_loss", kind: .size, help: "maximum amount of WAL that may be lost (destructive)",
                example: "1MiB", raisesRiskTo: .destructive),
            ParameterDefinition(
                name: "allow_unknown_loss", kind: .flag, help: "promote the named node even if the loss cannot be bounded (destructive)",
                raisesRiskTo: .destructive),
        ],
        risk: .disruptive, scope: .leader,
        checks: [
            "node.is_replica", "node.healthy", "replica.can_take_over*", "loss_within_limit", "no_unlogged_data*", "upstream.not_writable*",
        ],
        isIdempotent: false,
        errorCodes: [.preconditionFailed, .noLeader, .locked, .notFound, .timeout, .failed, .incomplete],
        examples: ["pgbastion failover node2 --yes", "pgbastion failover --to node2 --yes"])

    package static func perform(
        _ input: Input, in context: OperationContext
    ) async throws(BastionError) -> RoleChangeOutput {
        let view = await context.gateway.view()
        let target = try RoleChangeOutput.target(node: input.node, to: input.to, site: input.site, in: view)
        guard input.allowUnknownLoss != true || (target != nil && input.allowDataLoss == nil) else {
            throw BastionError(
                .usage, "--allow-unknown-loss needs a node, and excludes --allow-data-loss",
                hint: "`pgbastion status` names the node with the newest data")
        }
        let allowed = input.allowUnknownLoss == true ? UInt64.max : input.allowDataLoss?.bytes
        let request = ClusterRequest.failover(to: target, allowDataLossBytes: allowed)
        let old = view.primary?.name
        if view.primary?.phase == "serving", let unchanged = RoleChangeOutput(site: input.site, target: target, primary: old) {
            return unchanged
        }
        let output = try await RoleChangeOutput.outcome(of: try await context.submit(request), from: old, to: target, in: context)
        try output.checkPrimary(requested: target, by: definition)
        return output
    }
}
