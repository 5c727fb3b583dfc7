import ClusterModel

/// `node.tag`: what part a node takes in the cluster, changed while it runs.
package enum NodeTagOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName
        package var tags: [String]?
        package var list: Bool?
    }

    package static let definition = OperationDefinition(
        name: "node.tag", summary: "set a node's tags for failover, cascading replication and load balancing",
        discussion: """
            TAG=VALUE sets a tag and overrides node.tags in the node's configuration file; TAG- reverts to the file. Tags: nofailover, \
            failover_priority, nosync, sync_priority, noloadbalance, clonefrom, replicatefrom, nostream. Without arguments, or with \
            --list, shows each tag and its source. Custom tags are set in the file only.
            """,
        parameters: [
            .theNode(example: "node3"),
            ParameterDefinition(
                name: "tags", kind: .textList, help: "TAG=VALUE or TAG-", position: 1, example: "nofailover=true",
                limits: ParameterLimits(longest: 100, form: "^(nosync|noloadbalance|clonefrom)(=true|=false|-)$")),
            ParameterDefinition(name: "list", kind: .flag, help: "show the tags and change nothing"),
        ],
        risk: .reversible, scope: .leader,
        checks: ["node.has_data", "replicatefrom.possible", "successor.left*", "synchronous.replicas_left*"],
        errorCodes: [.preconditionFailed, .notFound, .invalidRequest, .noLeader],
        examples: [
            "pgbastion node tag node3 nofailover=true sync_priority=50", "pgbastion node tag node3 nofailover-",
            "pgbastion node tag node3 --list",
        ])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> NodeTagOutput {
        let change = try TagChange(input.tags ?? [])
        guard !change.isEmpty, input.list != true else {
            guard change.isEmpty else { throw BastionError(.usage, "--list changes nothing", hint: "leave it out, or leave the tags out") }
            return NodeTagOutput(try await context.gateway.view().requireNode(input.node))
        }
        let reply = try await context.submit(.tag(node: input.node, set: change.values, removed: change.removed))
        guard !context.dryRun, !reply.alreadySo else { return NodeTagOutput(await context.gateway.view(), input.node, reply) }
        // The change is committed; this node may apply it a moment later.
        let node = await ViewWatch.first(of: context.gateway, limit: .seconds(5)) { view in
            change.isSo(view.node(named: input.node)?.tags?.ordered) ? view : nil
        }
        if let node { return NodeTagOutput(node, input.node, reply) }
        return NodeTagOutput(await context.gateway.view(), input.node, reply)
    }
}

/// `nofailover=true` and `nofailover-`, as they are given.
struct TagChange: Sendable {
    private(set) var values = NodeTagValues()
    private(set) var removed: [NodeTag] = []
    var isEmpty: Bool { values == NodeTagValues() && removed.isEmpty }

    init(_ texts: [String]) throws(BastionError) {
        for text in texts {
            guard let (name, value) = NodeTag.parts(of: text) else {
                throw BastionError(
                    .invalidRequest, "\"\(VisibleText.line(text))\" is neither TAG=VALUE nor TAG-", hint: "example: nofailover=true")
            }
            guard let tag = NodeTag(rawValue: name) else {
                let names = NodeTag.allCases.map(\.rawValue)
                throw BastionError(
                    .invalidRequest, "there is no tag \"\(VisibleText.line(name))\"", detail: "tags: \(names.joined(separator: ", "))",
                    hint: NameSuggestion.hint(for: name, among: names))
            }
            // Of two words about one tag the last counts.
            removed.removeAll { $0 == tag }
            guard values.set(tag, to: value) else {
                throw BastionError(.invalidRequest, "\(name) is \(tag.expected), not \"\(VisibleText.line(value ?? ""))\"")
            }
            if value == nil { removed.append(tag) }
        }
    }

    func isSo(_ ordered: NodeTagValues?) -> Bool {
        removed.allSatisfy { ordered?[$0] == nil } && NodeTag.allCases.allSatisfy { values[$0] == nil || values[$0] == ordered?[$0] }
    }
}

/// The tags of one node, each with who said it.
package struct NodeTagOutput: OperationOutput {
    package struct Tag: Codable, Sendable, Hashable {
        package enum Source: String, Codable, Sendable, CaseIterable { case command, file, standard = "default" }
        package var name: String
        /// As it would be written; empty for a node that streams from the primary.
        package var value: String
        package var source: Source
        /// What the node's file says, where a command says something else; null otherwise.
        @Nullable package var fileValue: String?

        /// `nofailover=true (file)`
        package var text: String {
            let instead = fileValue.map { ", not \($0.isEmpty ? "the primary" : $0) as its file says" } ?? ""
            return "\(name)=\(value) (\(source.rawValue)\(instead))"
        }

        init(_ tag: NodeTag, _ tags: NodeTagsView?) {
            let (ordered, file) = (tags?.ordered?[tag], tags?.file?[tag])
            name = tag.rawValue
            value = ordered ?? file ?? tag.usual
            source = ordered != nil ? .command : file != nil ? .file : .standard
            fileValue = ordered != nil && file != ordered ? file : nil
        }

        private init(custom name: String, value: String) {
            self.name = name
            self.value = value
            source = .file
            fileValue = nil
        }

        /// The built-in tags, then the custom ones.
        static func all(_ tags: NodeTagsView?) -> [Tag] {
            NodeTag.allCases.map { Tag($0, tags) }
                + (tags?.file?.custom ?? [:]).sorted { $0.key < $1.key }.map { Tag(custom: $0.key, value: $0.value) }
        }

        /// Those of which somebody said something.
        package static func said(_ tags: NodeTagsView?) -> [Tag] {
            all(tags).filter { $0.source != .standard }
        }
    }

    package var node: NodeName
    package var tags: [Tag]
    package var alreadySo: Bool
    package var summary: String
    package var notes: [String]
    @Nullable package var plan: OperationPlan?

    init(_ node: NodeView) {
        self.node = node.name
        tags = Tag.all(node.tags)
        (alreadySo, summary, plan) = (true, "", nil)
        notes = node.tags.map(NodeTagOutput.contradictions) ?? []
    }

    init(_ view: ClusterView, _ name: NodeName, _ reply: ClusterReply) {
        let node = view.node(named: name)
        self.node = name
        tags = Tag.all(node?.tags)
        (alreadySo, summary, plan) = (reply.alreadySo, reply.summary, reply.plan)
        notes = node?.tags.map(NodeTagOutput.contradictions) ?? []
    }

    /// A flag wins over a priority, whoever said it.
    private static func contradictions(_ tags: NodeTagsView) -> [String] {
        let values = (tags.file ?? NodeTagValues()).overlaid(by: tags.ordered)
        var notes: [String] = []
        if values.nofailover == true, values.failoverPriority ?? 0 > 0 {
            notes.append("failover_priority has no effect: nofailover is true")
        }
        if values.nosync == true, values.syncPriority ?? 0 > 0 { notes.append("sync_priority has no effect: nosync is true") }
        if values.nostream == true, values.replicatefrom?.isEmpty == false { notes.append("replicatefrom has no effect: nostream is true") }
        return notes
    }

    package var warnings: [String] { notes }
    package var names: [String] { tags.filter { $0.source != .standard }.map(\.name) }
    package var text: String {
        if let plan { return plan.text }
        var table = TextTable("TAG", "VALUE", "FROM")
        for tag in tags {
            table.add(tag.name, tag.value.isEmpty ? "-" : tag.value, tag.source.rawValue + (tag.fileValue.map { " (file: \($0))" } ?? ""))
        }
        return summary.isEmpty ? table.text : "\(summary)\n\(table.text)"
    }
}
