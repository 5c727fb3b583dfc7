import ClusterModel

/// `node.restart-hold`: nobody is promoted for a while, although the primary's node may be away.
package enum NodeRestartHoldOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName
        package var `for`: DurationValue?
        package init(node: NodeName, for duration: DurationValue? = nil) {
            self.node = node
            self.for = duration
        }
    }

    package static let definition = OperationDefinition(
        name: "node.restart-hold", summary: "suppress failover during a restart of the primary's node",
        discussion: """
            For work on the network or the daemon of the primary's node. A real failure of that node causes a failover only after the \
            hold ends. If the node is still isolated 10 s before the end, its PostgreSQL is stopped. Stopping the daemon with systemd \
            takes a hold automatically.
            """,
        parameters: [
            ParameterDefinition(
                name: "node", kind: .nodeName, help: "the primary's node", isRequired: true, position: 0, example: "node1"),
            ParameterDefinition(
                name: "for", kind: .duration, help: "how long, at most 10m", defaultText: "60s", example: "5m",
                limits: ParameterLimits(shortest: .seconds(1), latest: .seconds(600))),
        ],
        risk: .reversible, scope: .leader, checks: ["node.is_primary", "no_operation_in_progress"],
        errorCodes: [.preconditionFailed, .notFound, .locked, .noLeader, .unavailable, .timeout],
        examples: ["pgbastion node restart-hold node1 --for 5m"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> NodeHoldOutput {
        let view = await ElectionWait.view(of: context.gateway)
        let duration = input.for ?? NodeRestartOperation.defaultHold
        var output = NodeHoldOutput(node: input.node, active: true, until: nil, alreadySo: false, summary: "", plan: nil)
        _ = try view.requireNode(input.node)
        let check = PlanCheck(
            "node.is_primary", view.primary?.name == input.node && view.primary?.phase == "serving",
            or: "node \"\(input.node)\" does not serve as the primary")
        if context.dryRun {
            output.active = view.hold?.node == input.node
            output.until = view.hold?.until
            output.plan = try OperationPlan(
                operation: "restart hold", checks: [view.check("cluster.has_quorum"), view.check("no_operation_in_progress"), check],
                steps: ["suppress failover for \(duration), even if \(input.node) is unreachable"])
            return output
        }
        guard view.raft.leader != nil else {
            throw BastionError(.noLeader, "the cluster has no Raft leader", hint: "wait with `pgbastion wait leader`")
        }
        let reply = try await context.ask(input.node, .takeHold(seconds: duration.seconds), limit: .seconds(8))
        guard case .changed(let changed) = reply else { throw NodeReply.mismatch(.takeHold(seconds: duration.seconds)) }
        output.alreadySo = changed.alreadySo
        output.summary = changed.summary
        output.until = await ViewWatch.first(of: context.gateway, limit: .seconds(3)) { $0.hold?.until }
        if let until = output.until { output.summary += ", until \(until)" }
        return output
    }
}

/// `node.restart-release`: ends a restart hold before its time.
package enum NodeRestartReleaseOperation: CatalogueOperation {
    package static let definition = OperationDefinition(
        name: "node.restart-release", summary: "release a restart hold early",
        parameters: [
            ParameterDefinition(
                name: "node", kind: .nodeName, help: "the primary's node", isRequired: true, position: 0, example: "node1")
        ],
        risk: .reversible, scope: .leader, errorCodes: [.notFound, .noLeader, .timeout],
        examples: ["pgbastion node restart-release node1"])

    package static func perform(_ input: OneNode, in context: OperationContext) async throws(BastionError) -> NodeHoldOutput {
        let reply = try await context.submit(.releaseHold(node: input.node))
        let isActive = context.dryRun && !reply.alreadySo
        let until = context.dryRun ? await context.gateway.view().hold?.until : nil
        var output = NodeHoldOutput(
            node: input.node, active: isActive, until: isActive ? until : nil, alreadySo: false, summary: "", plan: reply.plan)
        output.alreadySo = reply.alreadySo
        output.summary = reply.summary
        guard !reply.alreadySo, !context.dryRun, let limit = context.waitLimit else { return output }
        // LE12: the guard is lowered first.
        let isOver = await ViewWatch.first(of: context.gateway, limit: min(limit, .seconds(30))) { $0.hold == nil ? true : nil }
        guard isOver != nil else {
            throw BastionError(
                .timeout, "the restart hold on \"\(input.node)\" has not ended yet", detail: "The guard there has to confirm it (LE12).",
                hint: "see `pgbastion status`")
        }
        output.summary = "no restart hold is in force"
        return output
    }
}

/// What `node.restart-hold` and `node.restart-release` answer.
package struct NodeHoldOutput: OperationOutput {
    package var node: NodeName
    package var active: Bool
    @Nullable package var until: String?
    package var alreadySo: Bool
    package var summary: String
    @Nullable package var plan: OperationPlan?
    package var text: String { plan?.text ?? summary }
    package var names: [String] { [node.rawValue] }
}
