import ClusterModel

/// The questions that the `hba` commands put to the nodes.
struct AccessQueries {
    /// Limit: a node waits 10 s for its own server.
    private static let limit: Duration = .seconds(15)

    let context: OperationContext
    let view: ClusterView

    init(in context: OperationContext) async {
        self.context = context
        view = await context.gateway.view()
    }

    var dataNodes: [NodeName] { view.nodes.filter { $0.kind == .data }.map(\.name) }

    func ask(_ node: NodeName, _ question: AccessQuestion) async throws(BastionError) -> AccessAnswer {
        let request: NodeRequest = .inspect(.access(question))
        guard case .inspected(.access(let answer)) = try await context.ask(node, request) else { throw NodeReply.mismatch(request) }
        return answer
    }

    func clusterRules() async throws(BastionError) -> AccessRulesRecord? {
        guard case .cluster(let rules, _) = try await ask(view.node, .cluster) else { throw mismatch(.cluster) }
        return rules
    }

    func mismatch(_ question: AccessQuestion) -> BastionError { NodeReply.mismatch(.inspect(.access(question))) }

    /// - Returns: The comparison of each data node that answered, and the error of each other one.
    func compare(with text: AccessText?, asksServer: Bool) async -> [NodeName: Result<RuleComparison, BastionError>] {
        let question: AccessQuestion = .compare(text, asksServer: asksServer)
        var results: [NodeName: Result<RuleComparison, BastionError>] = [:]
        for (node, answer) in await context.askAll(dataNodes, .inspect(.access(question)), limit: asksServer ? Self.limit : .seconds(5)) {
            results[node] = answer.flatMap { reply in
                if case .inspected(.access(.comparison(let comparison))) = reply {
                    .success(comparison)
                } else {
                    .failure(mismatch(question))
                }
            }
        }
        return results
    }

    /// Waits for the data nodes, if the caller waits.
    ///
    /// - Returns: A warning for each that has not applied the change.
    func awaitNodes(version: UInt64) async -> [String] {
        guard context.waitLimit != nil else { return [] }
        let request: NodeRequest = .inspect(.access(.apply(version: version)))
        return await context.askAll(dataNodes, request, limit: AccessQueries.limit).compactMap { node, answer in
            if case .failure(let error) = answer { "\(node) has not applied the change yet: \(error.message)" } else { nil }
        }
    }
}

/// How one node's rules differ from others.
package struct RuleDifference: Codable, Sendable, Hashable {
    package var node: NodeName
    /// `pg_hba.conf` or `pg_ident.conf`.
    package var file: String
    /// Each begins with `-` if only the older side has it, with `+` if only the newer side has it, or with a space.
    package var lines: [String]

    /// One for each file that differs.
    static func between(_ old: RuleLines, _ new: RuleLines, on node: NodeName) -> [RuleDifference] {
        [("pg_hba.conf", old.hba, new.hba), ("pg_ident.conf", old.ident, new.ident)].filter { $0.1 != $0.2 }.map { file, old, new in
            RuleDifference(node: node, file: file, lines: merged(old, new))
        }
    }

    /// With one unchanged line around each change, because the order of rules matters.
    private static func merged(_ old: [String], _ new: [String]) -> [String] {
        var removed: Set<Int> = []
        var inserted: Set<Int> = []
        for change in new.difference(from: old) {
            switch change {
            case .remove(let offset, _, _): removed.insert(offset)
            case .insert(let offset, _, _): inserted.insert(offset)
            }
        }
        var lines: [String] = []
        var next: Int = 0
        for index in 0...old.count {
            guard !removed.contains(index) else {
                lines.append("- " + old[index])
                continue
            }
            while inserted.contains(next) {
                lines.append("+ " + new[next])
                next += 1
            }
            if index < old.count { lines.append("  " + old[index]) }
            next += 1
        }
        return lines.indices.filter { index in lines[max(0, index - 1)...min(lines.count - 1, index + 1)].contains { !$0.hasPrefix(" ") } }
            .map { lines[$0] }
    }

    /// Nodes with the same difference share one paragraph.
    static func text(of differences: [RuleDifference]) -> [String] {
        differences.enumerated().flatMap { index, difference -> [String] in
            func isSame(_ other: RuleDifference) -> Bool { other.file == difference.file && other.lines == difference.lines }
            guard !differences[..<index].contains(where: isSame) else { return [] }
            let nodes: String = differences.filter(isSame).map(\.node.rawValue).joined(separator: ", ")
            return ["\(difference.file) on \(nodes):"] + difference.lines.map(VisibleText.line)
        }
    }
}
