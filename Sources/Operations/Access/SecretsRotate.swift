import ClusterModel

/// `secrets.rotate`: replaces everything that a removed node knows.
package enum SecretsRotateOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var prepare: Bool?
        package var apiToken: Bool?
    }

    package struct Output: OperationOutput {
        /// Counts the rotations of this cluster.
        package var generation: UInt64
        /// false: the old cluster secret and the old CA, or an old API token, are still accepted.
        package var finished: Bool
        package var summary: String
        /// What is left for the operator.
        package var next: [String]
        package var warnings: [String] = []
        @Nullable package var plan: OperationPlan?
        /// For clients, in PEM: the new CA, and those that were trusted before.
        package var authority: String?
        package var formerAuthorities: String?
        /// The new API token, and the SHA-256 of the old ones.
        package var apiToken: String?
        package var formerTokenDigests: [String]?

        package var exitStatus: Int32 { apiToken != nil && !finished ? ErrorCode.incomplete.exitStatus : 0 }
        package var text: String { plan?.text ?? ([summary] + next.map { "next  \($0)" }).joined(separator: "\n") }
    }

    package static let definition: OperationDefinition = OperationDefinition(
        name: "secrets.rotate", summary: "replace the cluster secret, the API token, the service roles' passwords and the CA",
        discussion: """
            Locks removed nodes out, without a failover and without interrupting replication. Every member must answer. If the command \
            is interrupted, the cluster works with both sets of secrets; run it again to finish. \
            The contexts on this machine get the new CA and the new token. Other \
            clients that verify certificates need the new CA: with `prepare` the command stops while both CAs are valid. Needs an \
            `admin` token.
            """,
        parameters: [
            ParameterDefinition(name: "prepare", kind: .flag, help: "stop before the old cluster secret and CA become invalid"),
            ParameterDefinition(name: "api_token", kind: .flag, help: "no effect: the API token is always replaced"),
        ],
        risk: .disruptive, scope: .leader,
        checks: ["members.reachable", "members.proven", "one_primary", "no_operation_in_progress"],
        isIdempotent: false, errorCodes: [.preconditionFailed, .incomplete, .noLeader, .locked],
        examples: [
            "pgbastion secrets rotate --dry-run", "pgbastion secrets rotate --prepare --yes", "pgbastion secrets rotate --yes",
        ])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let view: ClusterView = await context.gateway.view()
        let members: [NodeName] = view.memberNames
        let answers: Answers = await ask(.status, of: members, in: context)
        let latest: RotationStatus =
            answers.statuses.max { ($0.generation, $1.canResume ? 1 : 0) < ($1.generation, $0.canResume ? 1 : 0) }
            ?? RotationStatus()
        let retiring: [String] = Set(answers.statuses.flatMap(\.configuredDigests)).sorted()
        let begin: ClusterRequest = .rotateSecrets(.begin(generation: latest.generation + 1, retiring: retiring))
        var plan: OperationPlan? = try await context.rehearsing.submit(begin).plan
        guard answers.failures.isEmpty else {
            throw .refusal(
                "members.reachable", "every member must take part; \(answers.failures.joined(separator: "; "))",
                "start that node, or remove it with `pgbastion peer remove NODE`")
        }
        let replacesToken: Bool = input.prepare != true && answers.statuses.contains { $0.tokenDigest != nil }
        if replacesToken { try TokenReplacement.check(members: members, statuses: answers.statuses) }
        let generation: UInt64 = latest.generation + (latest.canResume ? 0 : 1)
        var output: Output = Output(generation: generation, finished: false, summary: "", next: [], plan: nil)
        output.warnings = caveats(view: view, usesCertificates: latest.usesCertificates)
        guard !context.dryRun else {
            plan?.checks.append(PlanCheck("members.reachable", true, or: ""))
            plan?.steps = steps(resumes: latest.canResume, finishes: input.prepare != true)
            if replacesToken { plan?.steps.append("replace the API token on every node; the old one is refused at once") }
            output.plan = plan
            return output
        }
        if !latest.canResume { _ = try await context.submit(begin) }
        let adopted: [RotationStatus] = try await require(.adopt(generation: generation, isFinished: false), of: members, in: context)
        output.authority = adopted.lazy.compactMap(\.newestAuthority).first
        output.formerAuthorities = answers.statuses.lazy.compactMap(\.trustedAuthorities).first
        let authority: String = "certificates/authority.crt from node.state_dir"
        guard input.prepare != true else {
            output.summary = "rotation \(generation) is prepared: the old cluster secret and the old CA are still accepted"
            output.next = ["give clients that verify certificates \(authority), which has both CAs", "run `pgbastion secrets rotate`"]
            return output
        }
        try await require(.terminateServiceSessions, of: members, in: context)
        _ = try await context.detached.submit(.rotateSecrets(.finish(generation: generation, confirmed: members)))
        // The rotation is committed: a node that fails now applies it when it returns.
        output.warnings += await ask(.adopt(generation: generation, isFinished: true), of: members, in: context).failures
        output.finished = true
        output.summary = "rotation \(generation) is finished: the old cluster secret, service passwords and CA are no longer accepted"
        output.next = ["give other clients that verify certificates \(authority)"]
        guard replacesToken else { return output }
        let replacement: TokenReplacement = TokenReplacement()
        let failures: [String] = await replacement.install(on: members, in: context)
        (output.apiToken, output.formerTokenDigests) = (replacement.token, Set(answers.statuses.compactMap(\.tokenDigest)).sorted())
        output.finished = failures.isEmpty
        output.warnings += failures.map { "the old API token still works on \($0)" }
        output.next.append(
            failures.isEmpty
                ? "give other clients the new API token: see docs/security.md, \"Rotating secrets\""
                : "run `pgbastion secrets rotate` again")
        return output
    }

    private static func steps(resumes: Bool, finishes: Bool) -> [String] {
        let first: [String] =
            resumes
            ? ["continue the unfinished rotation"]
            : ["generate a cluster secret and a CA, valid beside the old ones", "change the passwords of the service roles"]
        let second: [String] = [
            "terminate the service roles' sessions, except the members' replication",
            "stop accepting the old cluster secret and the old CA, and issue new node certificates",
            "note: clients that verify certificates need the new CA, and standby clusters need the new passwords",
        ]
        return first + ["wait until every member has the new secrets"] + (finishes ? second : [])
    }

    private static func caveats(view: ClusterView, usesCertificates: Bool) -> [String] {
        var caveats: [String] = []
        if view.standby != nil, view.primary == nil {
            caveats.append("a standby cluster's service passwords are not rotated: they are those of its upstream")
        }
        if usesCertificates {
            caveats.append("with raft.tls_enabled, members authenticate with your certificates: replace those yourself")
        }
        return caveats
    }

    private struct Answers {
        var statuses: [RotationStatus] = []
        var failures: [String] = []
    }

    private static func ask(_ question: RotationQuestion, of members: [NodeName], in context: OperationContext) async -> Answers {
        let request: NodeRequest = .inspect(.rotation(question))
        var answers: Answers = Answers()
        // A node waits up to 10 s for its own part.
        for (node, answer) in await context.askAll(members, request, limit: .seconds(question == .status ? 5 : 15)) {
            switch answer {
            case .success(.inspected(.rotation(let status))): answers.statuses.append(status)
            case .success: answers.failures.append("\(node): \(NodeReply.mismatch(request).message)")
            case .failure(let error): answers.failures.append("\(node): \(error.message)")
            }
        }
        return answers
    }

    @discardableResult
    private static func require(_ question: RotationQuestion, of members: [NodeName], in context: OperationContext)
        async throws(BastionError) -> [RotationStatus]
    {
        let answers: Answers = await ask(question, of: members, in: context)
        guard !answers.failures.isEmpty else { return answers.statuses }
        throw BastionError(
            .incomplete, "the rotation has begun, but could not be finished: \(answers.failures.joined(separator: "; "))",
            detail: "The cluster works, and still accepts the old cluster secret and the old CA.",
            hint: "run `pgbastion secrets rotate` again when every member is back")
    }
}
