import ClusterModel

/// One CONDITION of `wait`: `healthy,node=node2`, `lag<=10MiB`. Where there is a named check for it, that one decides.
package struct WaitCondition: Sendable, Hashable {
    enum Test: Sendable, Hashable {
        case leader, quorum, healthy, streaming, paused, resumed
        case primary(NodeName?)
        case role(NodeRole)
        case version(String)
        /// nil: as far as the named check allows.
        case lag(SizeValue?)
        /// A value of the state document.
        case path(ValuePath, String)
    }

    let text: String
    let test: Test
    let node: NodeName?

    package struct Verdict: Sendable, Hashable {
        package var met: Bool
        package var actual: String
    }

    /// Throws `invalid_request` with the conditions there are.
    package init(_ text: String) throws(BastionError) {
        var parts = text.split(separator: ",", omittingEmptySubsequences: false)
        var node: NodeName?
        if parts.count > 1, let last = parts.last, last.hasPrefix("node=") {
            guard let name = NodeName(String(last.dropFirst(5))) else {
                throw BastionError(
                    .invalidRequest, "condition \"\(text)\": \"\(last.dropFirst(5))\" is not a node name")
            }
            node = name
            parts.removeLast()
        }
        // A selector of a path may have commas of its own.
        guard let test = WaitCondition.test(parts.joined(separator: ",")) else {
            throw BastionError(
                .invalidRequest, "condition \"\(text.prefix(200))\" is not known",
                hint: "known: leader, quorum, healthy, primary, primary=NODE, caught-up, streaming, role=ROLE, "
                    + "version=V, lag<=SIZE, paused, resumed, each with ,node=NODE, and PATH=VALUE of `pgbastion state export`")
        }
        self.text = text
        self.test = test
        self.node = node
    }

    private static func test(_ text: String) -> Test? {
        switch text {
        case "leader": return .leader
        case "quorum": return .quorum
        case "healthy": return .healthy
        case "caught-up": return .lag(nil)
        case "streaming": return .streaming
        case "paused": return .paused
        case "resumed": return .resumed
        case "primary": return .primary(nil)
        default: break
        }
        if text.hasPrefix("primary=") { return NodeName(String(text.dropFirst(8))).map { .primary($0) } }
        if text.hasPrefix("role=") { return NodeRole(rawValue: String(text.dropFirst(5))).map { .role($0) } }
        if text.hasPrefix("version="), text.count > 8 { return .version(String(text.dropFirst(8))) }
        if text.hasPrefix("lag<=") { return SizeValue(text.dropFirst(5)).map { .lag($0) } }
        return path(text)
    }

    private static let stateRoots: Set<String> = [
        "format", "format_version", "captured_at", "source", "seen_by", "cluster", "raft", "paused", "restart_hold", "primary",
        "synchronous", "nodes", "vip", "split_brain", "directives", "operations", "lock", "backup", "versions", "config", "standby",
        "local",
    ]

    /// `nodes[name=node2].state=streaming`: the last `=` outside of brackets parts path and value.
    private static func path(_ text: String) -> Test? {
        let start = text.lastIndex(of: "]") ?? text.startIndex
        guard let mark = text[start...].firstIndex(of: "="), let path = ValuePath(String(text[..<mark]), syntax: .state),
            stateRoots.contains(path.root ?? "")
        else { return nil }
        let value = text[text.index(after: mark)...]
        return value.isEmpty ? nil : .path(path, String(value))
    }

    /// Unknown never passes.
    package func evaluate(_ view: ClusterView) -> Verdict {
        switch test {
        case .leader:
            let isRight = node.map { view.raft.leader == $0 } ?? (view.raft.leader != nil)
            return Verdict(met: isRight, actual: view.raft.leader.map { "leader \($0)" } ?? "no Raft leader")
        case .quorum: return ask("cluster.has_quorum", view)
        case .primary(let name):
            let wanted = name ?? node
            let met = view.primary.map { $0.phase == "serving" && (wanted == nil || wanted == $0.name) } ?? false
            return Verdict(met: met, actual: view.primary.map { "primary \($0.name) (\($0.phase))" } ?? "no primary")
        case .paused: return Verdict(met: view.paused != nil, actual: view.paused == nil ? "not paused" : "paused")
        case .resumed: return Verdict(met: view.paused == nil, actual: view.paused == nil ? "not paused" : "paused")
        case .healthy where node != nil: return ask("node.healthy", view)
        case .healthy:
            let findings = StatusOutput.findings(view)
            return Verdict(met: findings.isEmpty, actual: findings.isEmpty ? "healthy" : findings.joined(separator: "; "))
        case .role(let role): return every(view.nodes, view) { ($0.role == role, $0.role.rawValue) }
        case .version(let version): return every(view.nodes, view) { ($0.version == version, $0.version.orDash) }
        case .streaming: return every(replicas(view), view) { ($0.streaming == true, $0.state) }
        case .lag(let limit):
            let arguments = limit.map { [("max_lag", JSONValue.number("\($0.bytes)"))] } ?? []
            return ask(node == nil ? "replicas.caught_up" : "replica.caught_up", view, arguments)
        case .path(let path, let value): return evaluate(path, value, view)
        }
    }

    private func evaluate(_ path: ValuePath, _ wanted: String, _ view: ClusterView) -> Verdict {
        var document = view.stateDocument
        if let node, let nodes = document["nodes"] {
            document.setMember("nodes", .array((nodes.elements ?? []).filter { $0["name"]?.string == node.rawValue }))
        }
        let values = path.values(in: document)
        let met = !values.isEmpty && values.allSatisfy { $0 != .null && StateText.plainText($0) == wanted }
        let actual = values.isEmpty ? "path not present in the state" : values.map(StateText.plainText).joined(separator: ", ")
        return Verdict(met: met, actual: actual)
    }

    private func ask(_ id: String, _ view: ClusterView, _ arguments: [(String, JSONValue)] = []) -> Verdict {
        let node = node.map { [("node", JSONValue.string($0.rawValue))] } ?? []
        let result = NamedCheck.named(id)?.judge(view.stateDocument, .record(arguments + node))
        return Verdict(met: result?.status == .pass, actual: result?.message ?? "there is no check \(id)")
    }

    private func replicas(_ view: ClusterView) -> [NodeView] {
        guard node == nil else { return view.nodes }
        return view.nodes.filter { $0.kind == .data && ($0.role == .replica || $0.role == .unknown) && $0.isReplayingArchive != true }
    }

    /// Over no node at all a condition does not hold.
    private func every(_ nodes: [NodeView], _ view: ClusterView, _ judge: (NodeView) -> (Bool, String)) -> Verdict {
        let judged = nodes.filter { node == nil || $0.name == node }.map { (name: $0.name, verdict: judge($0)) }
        guard !judged.isEmpty else {
            return Verdict(met: false, actual: node.map { "node \($0) is not known" } ?? "no such node")
        }
        return Verdict(
            met: judged.allSatisfy(\.verdict.0),
            actual: judged.map { "\($0.name): \($0.verdict.1)" }.joined(separator: ", "))
    }
}
