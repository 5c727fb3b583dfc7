import ClusterModel

/// `switchover`: a planned change of the primary, without loss.
package enum SwitchoverOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName?
        package var to: NodeName?
        package var site: String?
        package var maxLag: SizeValue?
        package var maxTransaction: DurationValue?
        package var at: String?
        package init(to: NodeName?, maxLag: SizeValue? = nil, maxTransaction: DurationValue? = nil) {
            self.to = to
            self.maxLag = maxLag
            self.maxTransaction = maxTransaction
        }
    }

    package static let definition = OperationDefinition(
        name: "switchover", summary: "make a replica the primary, without data loss",
        discussion: """
            Runs a checkpoint, holds new transactions, stops the primary, and promotes the target once it has all WAL. The old primary \
            becomes a replica. Without a target, the best candidate is chosen. Works while paused. With `at` it is scheduled; if a check \
            fails at that time, it is retried for 5 minutes. A dry run and the result count the sessions that move and end, by reason.
            """,
        parameters: [
            ParameterDefinition(
                name: "node", kind: .nodeName, help: "the new primary", position: 0, example: "node2"),
            ParameterDefinition(name: "to", kind: .nodeName, help: "the new primary", example: "node2"),
            RoleChangeOutput.siteParameter,
            ParameterDefinition(
                name: "max_lag", kind: .size, help: "refuse when the target is further behind", defaultText: "10MiB"),
            ParameterDefinition(
                name: "max_transaction", kind: .duration, help: "refuse when a transaction has run longer",
                defaultText: "15s"),
            .beginsAt,
        ],
        risk: .disruptive, scope: .leader,
        checks: [
            "node.is_replica", "node.healthy", "replica.caught_up*", "no_long_transaction*", "no_base_backup*",
            "replay_running", "replica.has_logical_slots*", "replica.can_take_over*", "no_unlogged_data",
        ],
        isIdempotent: false,
        errorCodes: [.preconditionFailed, .noLeader, .locked, .notFound, .timeout, .failed, .incomplete, .invalidRequest],
        examples: [
            "pgbastion switchover node2 --yes", "pgbastion switchover --to node2 --max-lag 1MiB --yes",
            "pgbastion switchover node2 --at +2h --yes",
        ])

    package static func perform(
        _ input: Input, in context: OperationContext
    ) async throws(BastionError) -> RoleChangeOutput {
        let view = await context.gateway.view()
        let target = try RoleChangeOutput.target(node: input.node, to: input.to, site: input.site, in: view)
        let request = ClusterRequest.switchover(
            to: target, maxLagBytes: input.maxLag?.bytes, maxTransactionSeconds: input.maxTransaction?.seconds)
        let old = view.primary?.name
        if let unchanged = RoleChangeOutput(site: input.site, target: target, primary: old) { return unchanged }
        if let at = input.at {
            let action = PlannedChange.Action.switchover(
                to: target, maxLagBytes: input.maxLag?.bytes, maxTransactionSeconds: input.maxTransaction?.seconds)
            return try await plan(action, PlannedTime(at, now: view.capturedAt), from: old, to: target, in: context)
        }
        let reply: ClusterReply = try await context.submit(request)
        var output: RoleChangeOutput
        do throws(BastionError) {
            output = try await RoleChangeOutput.outcome(of: reply, from: old, to: target, in: context)
            try output.checkPrimary(requested: target, by: definition)
        } catch {
            throw await addingSessions(to: error, of: reply.operationID, in: context)
        }
        guard output.finished || (output.plan != nil && !output.alreadySo) else { return output }
        let question: SessionTally.Question =
            output.finished ? .result(switchoverID: output.operationID ?? "") : .forecast(target: output.to)
        let sessions = await SessionAccount(asking: question, in: context)
        output.sessions = sessions
        output.plan?.steps += sessions.lines(for: .forecast)
        return output
    }

    /// A switchover that has failed may have ended sessions too.
    private static func addingSessions(to error: BastionError, of id: String?, in context: OperationContext) async -> BastionError {
        guard let id, error.code != .timeout else { return error }
        let lines: [String] = await SessionAccount(asking: .result(switchoverID: id), in: context).lines(for: .failure)
        var told: BastionError = error
        if !lines.isEmpty { told.detail = ([error.detail].compactMap { $0 } + lines).joined(separator: "\n") }
        return told
    }

    /// Whoever is the best replica then: a target that nobody named is not chosen before.
    private static func plan(
        _ action: PlannedChange.Action, _ time: PlannedTime, from old: NodeName?, to target: NodeName?, in context: OperationContext
    ) async throws(BastionError) -> RoleChangeOutput {
        let reply = try await context.submit(.plan(action, at: time.milliseconds, zoneMinutes: time.zoneMinutes))
        var output = RoleChangeOutput(reply, from: old, to: target)
        let view = await context.gateway.view()
        output.summary = PlanFollower.summary(reply, time, now: view.capturedAt)
        output.planned = view.planRows.first { $0.id == reply.operationID }
        return output
    }
}
