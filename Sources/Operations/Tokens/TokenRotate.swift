import ClusterModel

/// `token.rotate`: a new value for a named token; the old one is refused from then on.
package enum TokenRotateOperation: CatalogueOperation {
    package static let definition = OperationDefinition(
        name: "token.rotate", summary: "rotate the value of a named API token",
        discussion: "The old value is refused at once, on every node. The new one is printed once.",
        parameters: [TokenName.parameter],
        risk: .disruptive, scope: .leader, isIdempotent: false, errorCodes: [.notFound, .noLeader, .invalidRequest],
        examples: ["pgbastion token rotate deploy --yes"])

    package static func perform(_ input: TokenName, in context: OperationContext) async throws(BastionError) -> TokenOutput {
        let minted = try await TokenOutput.mint(in: context)
        let reply = try await context.submit(.rotateToken(name: input.name, digest: minted.digest))
        if let plan = reply.plan { return await TokenOutput(plan: plan, name: input.name, role: input.role(in: context)) }
        return await TokenOutput.shown(input.name, minted, reply, in: context)
    }
}
