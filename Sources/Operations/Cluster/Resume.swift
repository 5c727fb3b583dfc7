import ClusterModel

/// `resume`: automatic failover is on again; after a restore, with the primary that counts.
package enum ResumeOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var acceptPrimary: NodeName?
        package var assumeDead: [NodeName]?
        package var preferNewest: Bool?
        package var allowUnknownLoss: Bool?
        package init(acceptPrimary: NodeName? = nil, assumeDead: [NodeName]? = nil) {
            self.acceptPrimary = acceptPrimary
            self.assumeDead = assumeDead
        }
    }

    package static let definition = OperationDefinition(
        name: "resume", summary: "enable automatic failover again",
        discussion: """
            A restored or recovered cluster stays paused until its primary is known: the node that runs a writable PostgreSQL of this \
            cluster, or the one named with --accept-primary. With that option, the other former nodes are assumed down; if they return, \
            they must be reset and added again.
            """,
        parameters: [
            ParameterDefinition(
                name: "accept_primary", kind: .nodeName, help: "after a restore: the node to promote", example: "node1",
                raisesRiskTo: .disruptive),
            ParameterDefinition(
                name: "assume_dead", kind: .textList, help: "with --accept-primary: former nodes that are assumed down",
                example: "node2"),
            ParameterDefinition(
                name: "prefer_newest", kind: .flag, help: "with --accept-primary: promote another member instead if it has newer data"),
            ParameterDefinition(
                name: "allow_unknown_loss", kind: .flag, help: "with --accept-primary: even if another member has newer data (destructive)",
                raisesRiskTo: .destructive),
        ],
        risk: .reversible, scope: .leader, checks: ["one_primary", "not_most_recent*", "no_unlogged_data*"],
        errorCodes: [.noLeader, .preconditionFailed, .notFound],
        examples: ["pgbastion resume", "pgbastion resume --accept-primary node1"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> PauseOutput {
        if let primary = input.acceptPrimary {
            var context: OperationContext = context
            if input.allowUnknownLoss == true { context.metadata.overrides.append("not_most_recent") }
            return try await accept(primary, input: input, in: context)
        }
        guard input.assumeDead == nil, input.preferNewest != true, input.allowUnknownLoss != true else {
            let option = input.assumeDead != nil ? "assume_dead" : input.preferNewest == true ? "prefer_newest" : "allow_unknown_loss"
            throw BastionError(.invalidRequest, "\(option) needs accept_primary", hint: "`pgbastion resume --accept-primary NODE`")
        }
        return try await PauseOutput.change(.resume, active: false, in: context)
    }

    /// Limit: how long daemons that have just started get to elect a Raft leader and report their WAL positions.
    private static let startupTimeout: Duration = .seconds(15)
    /// Limit: how long the promotion is awaited. It includes one lease of the former cluster.
    private static let promotionTimeout: Duration = .seconds(45)

    private static func accept(
        _ named: NodeName, input: Input, in context: OperationContext
    ) async throws(BastionError) -> PauseOutput {
        let deadline = ContinuousClock.now + (context.waitLimit ?? .zero)
        // After the timeout the Raft leader decides with the reports that it has.
        _ = await ViewWatch.first(of: context.gateway, limit: min(deadline - .now, startupTimeout)) { view in
            hasReports(toAccept: named, in: view) ? view : nil
        }
        let node = input.preferNewest == true ? newest(in: await context.gateway.view(), preferring: named) : named
        var output = try await PauseOutput.change(.acceptPrimary(node, assumeDead: input.assumeDead ?? []), active: false, in: context)
        guard !context.dryRun, !output.alreadySo, context.waitLimit != nil else { return output }
        let serving = await ViewWatch.first(of: context.gateway, limit: min(deadline - .now, promotionTimeout)) { view in
            view.primary?.phase == "serving" ? view : nil
        }
        output.summary += serving == nil ? "; it does not accept writes yet: see `pgbastion status`" : " and accepts writes"
        if let upgrade = await context.gateway.view().postgresUpgrade, upgrade.mode == nil, !upgrade.isClosed, upgrade.retained == nil {
            output.summary += "; no replica keeps the old version, so the upgrade cannot be rolled back"
        }
        return output
    }

    /// The Raft leader compares the nodes' data, and after a manual `pg_upgrade` it chooses the replica that keeps the old version.
    /// It cannot consider a node that has not reported yet.
    package static func hasReports(toAccept node: NodeName, in view: ClusterView) -> Bool {
        let members = view.nodes.filter { $0.kind == .data && view.peer(named: $0.name) != nil }
        guard view.raft.leader != nil, !members.isEmpty else { return false }
        guard view.barrier == nil else { return members.allSatisfy { $0.lsn != nil } }
        let silent = members.filter { $0.systemIdentifier == nil || $0.state == "unreachable" }.map(\.name)
        // Only the node's own report shows whether it was upgraded.
        return view.manuallyUpgradedNode == nil ? !silent.contains(node) : silent.isEmpty
    }

    /// A server that is writable already, else the one with the most WAL. The Raft leader checks the choice as any other.
    private static func newest(in view: ClusterView, preferring named: NodeName) -> NodeName {
        guard let barrier = view.barrier, var best = view.nodes.first(where: { $0.name == named }) else { return named }
        func position(_ node: NodeView) -> (UInt32, UInt64) { (node.timeline?.rawValue ?? 0, node.lsn?.rawValue ?? 0) }
        for node in view.nodes where position(node) > position(best) { best = node }
        return barrier.verified.first ?? best.name
    }
}
