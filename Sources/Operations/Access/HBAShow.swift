import AccessRules
import ClusterModel

/// `hba.show`: the cluster's access rules, or those in force on one node.
package enum HBAShowOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName?
        package var ident: Bool?
    }

    package struct Output: OperationOutput {
        /// Where the rules are from; null: the cluster state.
        @Nullable package var node: NodeName?
        package var file: String
        /// null: the cluster has no such file.
        @Nullable package var rules: String?
        package var version: UInt64
        /// Always true from 1.3.0 on.
        package var enforced: Bool
        @Nullable package var updatedAt: String?
        @Nullable package var updatedBy: String?

        /// It can be edited and given to `hba set`, which drops the first line again.
        package var text: String {
            guard let rules else { return "the cluster has no \(file): each node keeps its own; see `pgbastion hba show --node NODE`" }
            let source: String = node.map { "in force on \($0)" } ?? "version \(version)"
            let heading: String = "\(HBAShowOperation.headingPrefix)\(file), \(source)"
            let lines: [Substring] = rules.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
            return
                ([heading]
                + lines.map { $0.split(separator: "\t", omittingEmptySubsequences: false).map { VisibleText.line(String($0)) } }
                .map { $0.joined(separator: "\t") }).joined(separator: "\n")
        }
    }

    static let headingPrefix: String = "# pgbastion hba show: "

    package static let definition: OperationDefinition = OperationDefinition(
        name: "hba.show", summary: "show the cluster's pg_hba.conf or pg_ident.conf",
        discussion: "Shows the operator's rules, without pgbastion's own block. Passwords in options are redacted.",
        parameters: [
            ParameterDefinition(name: "node", kind: .nodeName, help: "show the rules in force on this node instead", example: "node2"),
            ParameterDefinition(name: "ident", kind: .flag, help: "show pg_ident.conf"),
        ],
        errorCodes: [.notFound, .unavailable, .preconditionFailed], examples: ["pgbastion hba show", "pgbastion hba show --node node2"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let queries: AccessQueries = await AccessQueries(in: context)
        let record: AccessRulesRecord? = try await queries.clusterRules()
        var text: AccessText? = record?.text
        if let node = input.node {
            let question: AccessQuestion = .compare(nil, asksServer: false)
            guard case .comparison(let found) = try await queries.ask(node, question) else { throw queries.mismatch(question) }
            guard let lines = found.present else {
                throw BastionError(.unavailable, "\(node) has no rules in force", detail: found.problem)
            }
            text = lines.text
        }
        return Output(
            node: input.node, file: input.ident == true ? "pg_ident.conf" : "pg_hba.conf",
            rules: input.ident == true ? text?.ident : text?.hba,
            version: record?.version ?? 0, enforced: true,
            updatedAt: record.map { WallTime.text(milliseconds: $0.updatedAt) }, updatedBy: record?.updatedBy)
    }
}

/// `hba.diff`: where the rules in force differ from the cluster's.
package enum HBADiffOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {}

    package struct Output: OperationOutput {
        /// The node that the others are compared with; null: the cluster's rules.
        @Nullable package var reference: NodeName?
        package var differences: [RuleDifference]
        /// Rules that are not in force, each with its node.
        package var problems: [String]
        package var unreachable: [NodeName]

        package var warnings: [String] { unreachable.map { "\($0) does not answer" } }
        package var names: [String] { Set(differences.map(\.node.rawValue)).sorted() }
        package var exitStatus: Int32 { differences.isEmpty && problems.isEmpty ? 0 : 2 }
        package var text: String {
            let source: String = reference.map { "the rules of \($0)" } ?? "the cluster's rules"
            guard exitStatus != 0 else { return "every node that answers has \(source)" }
            let legend: [String] = differences.isEmpty ? [] : ["-: only in \(source); +: only on the node"]
            return (legend + RuleDifference.text(of: differences) + problems).joined(separator: "\n")
        }
    }

    package static let definition: OperationDefinition = OperationDefinition(
        name: "hba.diff", summary: "compare the access rules in force on every node",
        discussion: """
            Compares with the cluster's rules, or with the primary's if it has none. Comments, spacing and passwords do not count. \
            Exits 2 if a node differs.
            """,
        examples: ["pgbastion hba diff"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let queries: AccessQueries = await AccessQueries(in: context)
        let hasRules: Bool = try await queries.clusterRules()?.text != nil
        var output: Output = Output(reference: nil, differences: [], problems: [], unreachable: [])
        var found: [NodeName: RuleComparison] = [:]
        for (node, result) in await queries.compare(with: nil, asksServer: false).sorted(by: { $0.key < $1.key }) {
            if case .success(let comparison) = result { found[node] = comparison } else { output.unreachable.append(node) }
        }
        let candidates: [NodeName] = [queries.view.primary?.name].compactMap { $0 } + found.keys.sorted()
        if !hasRules { output.reference = candidates.first { found[$0]?.present != nil } }
        for (node, comparison) in found.sorted(by: { $0.key < $1.key }) {
            if let problem = comparison.problem { output.problems.append("\(node): \(problem)") }
            guard let present = comparison.present, let wanted = comparison.wanted ?? output.reference.flatMap({ found[$0]?.present })
            else {
                continue
            }
            output.differences += RuleDifference.between(wanted.withoutDuplicates, present.withoutDuplicates, on: node)
        }
        return output
    }
}
