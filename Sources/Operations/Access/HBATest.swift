import AccessRules
import ClusterModel

/// `hba.test`: which rule decides a login.
package enum HBATestOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var user: String
        package var address: String
        package var database: String?
        package var noTls: Bool?
        package var replication: Bool?
        package var hostName: String?
        package var node: NodeName?
    }

    package struct Output: OperationOutput {
        package var node: NodeName
        package var admitted: Bool
        /// How the client must authenticate.
        @Nullable package var method: String?
        /// PostgreSQL's error.
        @Nullable package var refusal: String?
        @Nullable package var rule: String?
        /// `FILE:LINE` on that node.
        @Nullable package var place: String?
        package var warnings: [String]

        package var exitStatus: Int32 { admitted ? 0 : 2 }
        package var text: String {
            let verdict: String = method.map { "admitted on \(node) with method \($0)" } ?? "refused on \(node): \(refusal ?? "")"
            return ([verdict] + (rule.map { ["\(place ?? ""): \($0)"] } ?? [])).map(VisibleText.line).joined(separator: "\n")
        }
    }

    private static let name: ParameterLimits = ParameterLimits(longest: 255, allowsEmpty: false)

    package static let definition: OperationDefinition = OperationDefinition(
        name: "hba.test", summary: "show whether the access rules admit a client, and by which rule",
        discussion: """
            Decides as the primary's proxy does, by the rules in force there. No connection is made, and no password is checked. \
            Exits 2 if the client is refused.
            """,
        parameters: [
            ParameterDefinition(name: "user", kind: .text, help: "the role", isRequired: true, example: "shop", limits: name),
            ParameterDefinition(
                name: "address", kind: .text, help: "the client's IP address", isRequired: true, example: "10.0.9.50",
                limits: ParameterLimits(longest: 64, form: "^10\\.0\\.[1-9]\\.[1-9]$")),
            ParameterDefinition(
                name: "database", kind: .text, help: "the database; default is the role's name", example: "shop", limits: name),
            ParameterDefinition(name: "no_tls", kind: .flag, help: "the client does not use TLS"),
            ParameterDefinition(name: "replication", kind: .flag, help: "a physical replication connection"),
            ParameterDefinition(name: "host_name", kind: .text, help: "the name of the address, for rules that need it", example: "app1"),
            ParameterDefinition(name: "node", kind: .nodeName, help: "use the rules of this node", example: "node2"),
        ],
        errorCodes: [.invalidRequest, .notFound, .unavailable, .preconditionFailed],
        examples: [
            "pgbastion hba test --user shop --database shop --address 10.0.9.50",
            "pgbastion hba test --user barman --address 10.0.5.7 --replication --no-tls",
        ])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        guard IPHost(input.address) != nil else {
            throw BastionError(.invalidRequest, "\"\(input.address)\" is not an IP address", hint: "example: --address 10.0.9.50")
        }
        guard input.replication != true || input.database == nil else {
            throw BastionError(
                .invalidRequest, "physical replication has no database", hint: "test logical replication without --replication")
        }
        let queries: AccessQueries = await AccessQueries(in: context)
        let node: NodeName = input.node ?? queries.view.primary?.name ?? queries.dataNodes.first ?? queries.view.node
        let question: AccessQuestion = .test(
            LoginQuestion(
                address: input.address, hostName: input.hostName, user: input.user,
                database: input.replication == true ? nil : input.database ?? input.user, usesTLS: input.noTls != true))
        guard case .test(let answer) = try await queries.ask(node, question) else { throw queries.mismatch(question) }
        var warnings: [String] = answer.proxyNotes ?? []
        if input.noTls != true, !answer.serverOffersTLS { warnings.append("\(node) does not offer TLS: this is for a client without it") }
        return Output(
            node: node, admitted: answer.method != nil, method: answer.method, refusal: answer.refusal, rule: answer.rule,
            place: answer.place, warnings: warnings)
    }
}

/// `hba.refusals`: whom the proxies have refused.
package enum HBARefusalsOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {}

    package struct Output: OperationOutput {
        package struct Row: Codable, Sendable {
            package var address: String
            package var user: String
            package var database: String
            /// false: a proxy of 1.2.0 has let it through.
            package var refused: Bool
            package var count: Int
            package var lastAt: String
            package var proxies: [NodeName]
            package var reason: String
        }

        package var refusals: [Row]
        package var unreachable: [NodeName]

        package var warnings: [String] { unreachable.map { "\($0) does not answer" } }
        package var names: [String] { Set(refusals.map(\.address)).sorted() }
        package var text: String { table(isWide: false) }
        package var wideText: String { table(isWide: true) }

        private func table(isWide: Bool) -> String {
            guard !refusals.isEmpty else { return "no client was refused since the daemons started" }
            var table: TextTable = TextTable()
            table.add(["ADDRESS", "USER", "DATABASE", "OUTCOME", "COUNT", "LAST"] + (isWide ? ["PROXIES", "REASON"] : []))
            for row in refusals {
                let more: [String] = isWide ? [row.proxies.map(\.rawValue).joined(separator: ","), row.reason] : []
                table.add(
                    [row.address, row.user, row.database, row.refused ? "refused" : "would refuse", "\(row.count)", row.lastAt] + more)
            }
            return table.text
        }
    }

    package static let definition: OperationDefinition = OperationDefinition(
        name: "hba.refusals", summary: "list the clients that the proxies refused",
        discussion: "Each node remembers its 512 most recent ones since its daemon started. `-o wide` adds the reason.",
        examples: ["pgbastion hba refusals", "pgbastion hba refusals -o wide"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        var rows: [[String]: Output.Row] = [:]
        var unreachable: [NodeName] = []
        for (node, answer) in await context.askAll(await context.gateway.view().memberNames, .inspect(.access(.refusals))) {
            guard case .success(.inspected(.access(.refusals(let counts)))) = answer else {
                unreachable.append(node)
                continue
            }
            for found in counts {
                let key: [String] = [found.address, found.user, found.database, found.reason, "\(found.isEnforced)"]
                let known: Output.Row? = rows[key]
                rows[key] = Output.Row(
                    address: found.address, user: found.user, database: found.database, refused: found.isEnforced,
                    count: (known?.count ?? 0) &+ found.count, lastAt: max(known?.lastAt ?? "", found.lastAt),
                    proxies: Set((known?.proxies ?? []) + [node]).sorted(), reason: found.reason)
            }
        }
        return Output(refusals: rows.values.sorted { ($1.lastAt, $0.reason) < ($0.lastAt, $1.reason) }, unreachable: unreachable)
    }
}
