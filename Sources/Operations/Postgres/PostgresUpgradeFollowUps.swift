import ClusterModel

/// `postgres.upgrade-status`: where the last major upgrade stands.
package enum PostgresUpgradeStatusOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {}

    package static let definition: OperationDefinition = OperationDefinition(
        name: "postgres.upgrade-status", summary: "show the last major upgrade of PostgreSQL, and what is left to do",
        examples: ["pgbastion postgres upgrade-status"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> PostgresUpgradeOutput {
        let view: ClusterView = await context.gateway.view()
        var output: PostgresUpgradeOutput = await PostgresUpgradeOutput.withRepairs(of: view.postgresUpgrade, in: context)
        // While it runs, a hint says what it waits for.
        for hint in view.hints ?? [] where view.postgresUpgrade?.isRunning == true {
            let condition: String = hint.condition.map { "\($0), " } ?? ""
            let risk: String = hint.mayLoseData ? " (acknowledged commits may be lost)" : ""
            output.summary += "; " + VisibleText.line(hint.problem)
            output.next += hint.steps.map { "\(condition)run `\($0.command)` on \($0.node)\(risk)" }
        }
        return output
    }
}

/// `postgres.upgrade-rollback`: back to the old major version.
package enum PostgresUpgradeRollbackOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var discardWrites: Bool?
    }

    package static let definition: OperationDefinition = OperationDefinition(
        name: "postgres.upgrade-rollback", summary: "return to the old major version of PostgreSQL",
        discussion: """
            Before the promotion, every node gets its old data directory back and nothing is lost. Afterward, the replica that kept \
            the old version becomes the primary, and the other nodes are cloned from it. Their data stays in quarantine for 7 days.
            """,
        parameters: [
            ParameterDefinition(name: "discard_writes", kind: .flag, help: "accept the loss of every write since the upgrade")
        ],
        risk: .destructive, scope: .leader, checks: ["upgrade.open", "upgrade.way_back", "upgrade.no_new_writes"],
        errorCodes: [.preconditionFailed, .noLeader, .locked, .timeout],
        examples: ["pgbastion postgres upgrade-rollback --discard-writes --confirm main"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> PostgresUpgradeOutput {
        let reply: ClusterReply = try await context.submit(.upgradePostgres(.rollBack(discardsWrites: input.discardWrites == true)))
        return try await PostgresUpgradeOutput.outcome(of: reply, in: context) { $0.phase == .rolledBack }
    }
}

/// `postgres.upgrade-finalize`: ends the rollback window of a major upgrade.
package enum PostgresUpgradeFinalizeOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {}

    package static let definition: OperationDefinition = OperationDefinition(
        name: "postgres.upgrade-finalize", summary: "make a major upgrade of PostgreSQL final; no rollback afterward",
        discussion: """
            The upgraded nodes delete their old data directories. The replica that kept the old version moves its data to quarantine \
            and is cloned, which goes on after this command has returned.
            """,
        risk: .destructive, scope: .leader, checks: ["upgrade.open", "one_primary"], errorCodes: [.preconditionFailed, .noLeader, .locked],
        examples: ["pgbastion postgres upgrade-finalize --confirm main"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> PostgresUpgradeOutput {
        var reply: ClusterReply = try await context.submit(.upgradePostgres(.finalize))
        reply.operationID = await context.gateway.view().postgresUpgrade?.id
        return try await PostgresUpgradeOutput.outcome(of: reply, in: context) { $0.phase == .finalized }
    }
}
