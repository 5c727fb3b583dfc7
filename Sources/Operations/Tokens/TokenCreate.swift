import ClusterModel

/// `token.create`: a named bearer token with a role; its value is shown once.
package enum TokenCreateOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var name: String
        package var role: TokenRole
        package init(name: String, role: TokenRole) {
            self.name = name
            self.role = role
        }
    }

    package static let definition = OperationDefinition(
        name: "token.create", summary: "create a named API token",
        discussion: """
            The value is printed once; the cluster stores only a digest. `read` permits reads, `operate` \
            everything that is not destructive, and `admin` everything. Managing API tokens needs an admin token or the Unix socket.
            """,
        parameters: [
            ParameterDefinition(
                name: "name", kind: .name, help: "name of the token, seen in logs", isRequired: true, position: 0,
                example: "deploy"),
            ParameterDefinition(
                name: "role", kind: .choice, help: "what it may do", isRequired: true,
                choices: TokenRole.allCases.map(\.rawValue), example: "operate"),
        ],
        risk: .reversible, scope: .leader, checks: ["token.unused"],
        errorCodes: [.preconditionFailed, .noLeader, .invalidRequest], examples: ["pgbastion token create deploy --role operate"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> TokenOutput {
        let minted = try await TokenOutput.mint(in: context)
        let reply = try await context.submit(.createToken(name: input.name, role: input.role, digest: minted.digest))
        if let plan = reply.plan { return TokenOutput(plan: plan, name: input.name, role: input.role) }
        return await TokenOutput.shown(input.name, minted, reply, in: context)
    }
}
