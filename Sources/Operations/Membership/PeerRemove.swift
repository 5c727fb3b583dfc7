import ClusterModel

/// `peer.remove`: a node leaves the cluster for good.
package enum PeerRemoveOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var name: NodeName
        package var force: Bool?
        package init(name: NodeName, force: Bool? = nil) {
            self.name = name
            self.force = force
        }
    }

    package struct Output: OperationOutput {
        package var name: NodeName
        package var voters: Int
        package var droppedSlots: [String]
        package var alreadySo: Bool
        package var summary: String
        @Nullable package var operationID: String?
        @Nullable package var plan: OperationPlan?
        package var text: String { plan?.text ?? summary }
        package var names: [String] { [name.rawValue] }
    }

    package static let definition = OperationDefinition(
        name: "peer.remove", summary: "remove a node from the cluster",
        discussion: """
            If the node is the Raft leader, leadership is transferred first. Its replication slots are dropped, and it comes back \
            only through `pgbastion node reset` and `pgbastion peer add`. It still knows the cluster's secrets until \
            `pgbastion secrets rotate`.
            """,
        parameters: [
            ParameterDefinition(
                name: "name", kind: .nodeName, help: "name of the node", isRequired: true, position: 0, example: "node3"
            ),
            ParameterDefinition(
                name: "force", kind: .flag, help: "remove it even if it is the primary or quorum would be lost",
                raisesRiskTo: .destructive),
        ],
        risk: .disruptive, scope: .leader,
        checks: ["node.not_primary*", "membership.removal_safe*", "synchronous.replicas_left*", "no_unlogged_data*"],
        errorCodes: [.preconditionFailed, .onlyVoter, .notFound, .noLeader, .timeout],
        examples: ["pgbastion peer remove node3 --yes"], aliases: ["remove-node"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let before = await context.gateway.view()
        let force = input.force ?? false
        var output = Output(
            name: input.name, voters: before.peers.count { $0.suffrage == .voter }, droppedSlots: [], alreadySo: false,
            summary: "", operationID: nil, plan: nil)
        let mayMovePrimary = force || context.overrides.contains("node.not_primary")
        if mayMovePrimary, !context.dryRun, before.primary?.name == input.name, before.primary?.phase == "serving", context.waitLimit != nil
        {
            // RemoveNode refuses the primary in every case: somebody else has to be it first.
            let reply = try await context.detached.submit(.failover(to: nil, allowDataLossBytes: nil))
            _ = try await RoleChangeOutput.outcome(of: reply, from: input.name, to: nil, in: context)
        }
        let reply = try await context.submit(.removePeer(name: input.name, force: force))
        output.alreadySo = reply.alreadySo
        output.summary = reply.summary
        output.operationID = reply.operationID
        output.plan = reply.plan
        if !context.dryRun { output.droppedSlots = memberSlots(of: input.name, in: before) }
        guard let limit = context.waitLimit, !reply.alreadySo, !context.dryRun else { return output }
        let left = await ViewWatch.first(of: context.gateway, limit: limit) { view in
            view.peer(named: input.name) == nil ? view.peers.count { $0.suffrage == .voter } : nil
        }
        guard let left else {
            throw BastionError(
                .timeout, "\"\(input.name)\" is still a member after \(DurationValue(limit))",
                hint: "see `pgbastion peer list`", operationID: reply.operationID)
        }
        output.voters = left
        output.summary = "\(input.name) was removed; \(left) voters are left. To lock it out, run `pgbastion secrets rotate`"
        return output
    }

    /// Slots that exist for the node on others; the leader orders them dropped.
    private static func memberSlots(of name: NodeName, in view: ClusterView) -> [String] {
        Set(view.nodes.filter { $0.name != name }.flatMap(\.slots).filter { $0.name == name.slotName }.map(\.name))
            .sorted()
    }
}
