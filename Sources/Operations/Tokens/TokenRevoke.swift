import ClusterModel

/// `token.revoke`: a named token is refused from now on.
package enum TokenRevokeOperation: CatalogueOperation {
    package static let definition = OperationDefinition(
        name: "token.revoke", summary: "revoke a named API token",
        discussion: "Its value is refused at once, on every node.",
        parameters: [TokenName.parameter],
        risk: .disruptive, scope: .leader, isIdempotent: false, errorCodes: [.notFound, .noLeader, .invalidRequest],
        examples: ["pgbastion token revoke deploy --yes"])

    package static func perform(_ input: TokenName, in context: OperationContext) async throws(BastionError) -> TokenOutput {
        let known = await context.gateway.view().tokens.first { $0.name == input.name }
        let reply = try await context.submit(.revokeToken(name: input.name))
        if let plan = reply.plan { return TokenOutput(plan: plan, name: input.name, role: known?.role) }
        _ = await ViewWatch.first(of: context.gateway, limit: TokenOutput.ownViewLimit) { view in
            view.tokens.contains { $0.name == input.name } ? nil : view
        }
        return TokenOutput(name: input.name, role: known?.role, createdAt: known?.createdAt, summary: reply.summary)
    }
}
