import AccessRules
import ClusterModel

/// What the commands that change the access rules answer.
package struct HBAChangeOutput: OperationOutput {
    package var alreadySo: Bool
    package var summary: String
    package var version: UInt64
    /// From each node's rules before the change to the new ones.
    package var differences: [RuleDifference] = []
    package var warnings: [String] = []
    @Nullable package var plan: OperationPlan?

    package var text: String { (RuleDifference.text(of: differences) + [plan?.text ?? summary]).joined(separator: "\n") }

    init(reply: ClusterReply, version: UInt64) {
        alreadySo = reply.alreadySo
        summary = reply.summary
        self.version = version
        plan = reply.plan
    }
}

/// `hba.set`: replaces the access rules on every node.
package enum HBASetOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var file: String?
        package var identFile: String?
        package var rules: String?
        package var ident: String?
        package var expectedVersion: Int?
    }

    private static let text: ParameterLimits = ParameterLimits(longest: AccessText.maximumBytes)

    package static let definition: OperationDefinition = OperationDefinition(
        name: "hba.set", summary: "replace pg_hba.conf, and optionally pg_ident.conf, on every node",
        discussion: """
            The rules are checked by pgbastion and by every running PostgreSQL before they are replicated. Each node then writes them \
            below pgbastion's block, keeps a copy of what it replaces, including hand edits, and reloads. Open sessions are not affected. \
            A dry run shows the differences, and leaves out PostgreSQL's check. Needs an `admin` token.
            """,
        parameters: [
            ParameterDefinition(
                name: "file", kind: .text, help: "the new pg_hba.conf, on this machine; - is standard input", example: "pg_hba.conf"),
            ParameterDefinition(name: "ident_file", kind: .text, help: "the new pg_ident.conf, on this machine", example: "pg_ident.conf"),
            ParameterDefinition(
                name: "rules", kind: .text, help: "the text of pg_hba.conf, for the API and runbooks",
                example: "host all all all scram-sha-256", limits: text),
            ParameterDefinition(
                name: "ident", kind: .text, help: "the text of pg_ident.conf", example: "staff alice postgres", limits: text),
            ParameterDefinition(
                name: "expected_version", kind: .integer, help: "refuse if the rules have another version", example: "3",
                limits: ParameterLimits(minimum: 0)),
        ],
        risk: .disruptive, scope: .leader, checks: ["hba.version"],
        errorCodes: [.invalidRequest, .invalidData, .preconditionFailed, .unavailable, .noLeader, .locked],
        examples: [
            "pgbastion hba set --file pg_hba.conf --dry-run", "pgbastion hba set --file pg_hba.conf --ident-file pg_ident.conf --yes",
        ])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> HBAChangeOutput {
        guard input.file == nil, input.identFile == nil, let rules = input.rules else {
            throw BastionError(.invalidRequest, "field \"rules\" must contain the text", hint: "only the command line reads files")
        }
        let text: AccessText = AccessText(hba: operatorText(of: rules), ident: input.ident.map(operatorText))
        let request: ClusterRequest = .setAccessRules(text, expectedVersion: input.expectedVersion.map { UInt64(clamping: $0) })
        let queries: AccessQueries = await AccessQueries(in: context)
        let version: UInt64 = try await queries.clusterRules()?.version ?? 0
        // No server's files are touched for a change that the leader would refuse.
        let rehearsal: ClusterReply = try await context.rehearsing.submit(request)
        var output: HBAChangeOutput = HBAChangeOutput(reply: rehearsal, version: version)
        try await check(text, queries: queries, into: &output)
        guard !context.dryRun else { return output }
        let reply: ClusterReply = try await context.submit(request)
        output.plan = nil
        output.version = version + 1
        output.summary = "\(reply.summary) (version \(output.version))"
        output.warnings += await queries.awaitNodes(version: output.version)
        return output
    }

    /// The file may be a copy of a node's, or the output of `hba show`.
    private static func operatorText(of text: String) -> String {
        let own: String = ManagedBlock.operatorText(of: text)
        return own.hasPrefix(HBAShowOperation.headingPrefix) ? String(own.drop { $0 != "\n" }.dropFirst()) : own
    }

    /// Each node parses the text itself: the PostgreSQL version and the included files are its own.
    private static func check(_ text: AccessText, queries: AccessQueries, into output: inout HBAChangeOutput) async throws(BastionError) {
        var checked: RuleLines?
        for (node, result) in await queries.compare(with: text, asksServer: !queries.context.dryRun).sorted(by: { $0.key < $1.key }) {
            switch result {
            case .failure(let error) where error.code == .invalidConfiguration:
                throw BastionError(.invalidData, error.message, detail: "Found on \(node). Nothing was changed.", hint: error.hint)
            case .failure(let error): output.warnings.append("\(node) could not check the rules: \(error.message)")
            case .success(let comparison):
                guard let wanted = comparison.wanted else { continue }
                if checked == nil { output.warnings += comparison.proxyEffects?.sentences ?? [] }
                checked = wanted
                if !comparison.isManaged {
                    output.warnings.append("\(node) keeps its own files: postgresql.manage_hba is false")
                } else if let present = comparison.present {
                    output.differences += RuleDifference.between(present, wanted, on: node)
                }
            }
        }
        guard let checked else {
            throw BastionError(
                .unavailable, "no node with PostgreSQL could check the rules", detail: output.warnings.joined(separator: "\n"))
        }
        guard !checked.hba.isEmpty else {
            throw BastionError(
                .invalidData, "the new pg_hba.conf has no rules", detail: "Nothing was changed.",
                hint: "to refuse every client, write `host all all all reject`")
        }
    }
}

extension ProxyEffects {
    var sentences: [String] {
        refusals.map { "the proxies refuse the clients of \(VisibleText.line($0))" }
            + passThrough.map { "TLS passes through the proxies, and sessions cannot move, for all addresses of \(VisibleText.line($0))" }
    }
}

/// `hba.unset`: gives the access rules back to each node.
package enum HBAUnsetOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {}

    package static let definition: OperationDefinition = OperationDefinition(
        name: "hba.unset", summary: "stop replicating the access rules",
        discussion: """
            No file changes. Nodes that join later keep their own files, or take those in the clone. The proxies keep applying each \
            server's rules, and differences between nodes are still reported. Needs an `admin` token.
            """,
        risk: .disruptive, scope: .leader, errorCodes: [.preconditionFailed, .noLeader, .locked],
        examples: ["pgbastion hba unset --yes"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> HBAChangeOutput {
        let version: UInt64 = try await AccessQueries(in: context).clusterRules()?.version ?? 0
        let reply: ClusterReply = try await context.submit(.setAccessRules(nil, expectedVersion: nil))
        return HBAChangeOutput(reply: reply, version: reply.alreadySo || context.dryRun ? version : version + 1)
    }
}
