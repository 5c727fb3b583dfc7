import ClusterModel

/// `upgrade.finalize`: ends the rollback window of an upgrade.
package enum UpgradeFinalizeOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {}

    package struct Output: OperationOutput {
        package var alreadySo: Bool
        package var summary: String
        @Nullable package var plan: OperationPlan?
        package var text: String { plan?.text ?? summary }
    }

    package static let definition: OperationDefinition = OperationDefinition(
        name: "upgrade.finalize", summary: "enable the features of the installed version, and end the rollback window",
        discussion: """
            After a rolling upgrade the cluster writes only what the previous version can read, so that any node can be rolled back. \
            This raises the feature level once every member runs the new version. It restarts nothing, and cannot be undone.
            """,
        risk: .destructive, scope: .leader, checks: ["members.upgraded"], errorCodes: [.preconditionFailed, .noLeader, .locked],
        examples: ["pgbastion upgrade finalize --dry-run", "pgbastion upgrade finalize --confirm main"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let reply: ClusterReply = try await context.submit(.finalizeUpgrade)
        return Output(alreadySo: reply.alreadySo, summary: reply.summary, plan: reply.plan)
    }
}
