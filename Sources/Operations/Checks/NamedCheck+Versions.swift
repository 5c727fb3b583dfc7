import ClusterModel

/// Checks of versions.
extension NamedCheck {
    static let versions = [
        NamedCheck("upgrade.version_skew", "the versions of the nodes are at most one minor apart") { asked in
            let known = versions(asked)
            let said = asked.nodes.map { "\($0.name) \($0.string("version") ?? "unknown")" }.joined(separator: ", ")
            guard let oldest = known.first, let newest = known.last else { throw CheckEnd.unknown("nodes[*].version") }
            guard oldest.isNeighbour(of: newest) else {
                return asked.state.fail("nodes[*].version", "the nodes have \(said)", expected: "be one minor version apart at most")
            }
            guard known.count == asked.nodes.count else { throw CheckEnd.unknown("nodes[*].version") }
            return asked.state.pass("nodes[*].version", said)
        },
        NamedCheck("upgrade.ready", "the cluster can be upgraded to the version", [.ofCheck("to", .text)]) { asked in
            let target = try version(asked)
            let directives = CheckSubject.known {
                let open = try asked.state.whole("directives.pending")
                return asked.state.judge(
                    "directives.pending", open == 0, "no directive is pending", or: "\(open) directives are pending", expected: "be 0")
            }
            let invalid = (asked.state.find("config.invalid_nodes")?.elements ?? []).compactMap(\.string).joined(separator: ", ")
            let configuration = asked.state.judge(
                "config.invalid_nodes", invalid.isEmpty, "every configuration is valid", or: "the configuration of \(invalid) is not valid",
                expected: "be empty")
            return asked.all(
                [CheckSubject.known { try hasStep(to: target, asked) }, directives, asked.ask("cluster.has_quorum"), configuration],
                "the cluster can be upgraded to \(target)")
        },
        NamedCheck("downgrade.ready", "the node can be downgraded to the version", [.ofCheck("node"), .ofCheck("to", .text)]) { asked in
            let (node, target) = (try asked.node(), try version(asked))
            guard let present = SemanticVersion(try node.text("version")) else { throw CheckEnd.unknown(node.path(of: "version")) }
            guard target.isNeighbour(of: present), target <= present else {
                return node.fail(
                    "version", "\(present) to \(target) is not one minor version back: the node needs rejoin-node",
                    expected: "be one minor version above \(target)")
            }
            if let range = ReleaseTable.release("\(target)")?.stateSchema, let written = node.find("schema_version")?.integer,
                !(Int64(range.readMin)...Int64(range.readMax) ~= written)
            {
                return node.fail(
                    "schema_version", "\(target) cannot read state schema \(written): the node needs rejoin-node",
                    expected: "be <= \(range.readMax)")
            }
            if let supported = ReleaseTable.release("\(target)")?.featureLevel,
                let committed = asked.state.find("versions.feature_level")?.integer, committed > supported
            {
                return asked.state.fail(
                    "versions.feature_level", "the cluster is at feature level \(committed), which \(target) does not support",
                    expected: "be <= \(supported)")
            }
            return node.pass("version", "\(node.name) can be downgraded to \(target)")
        },
        NamedCheck("versions.all", "every node has the version", [.ofCheck("to", .text)]) { asked in
            let (wanted, path) = (asked.text("to"), "nodes[*].version")
            let others = asked.nodes.filter { $0.string("version") != wanted }
            guard !asked.nodes.isEmpty else { throw CheckEnd.unknown("nodes") }
            guard !others.isEmpty else { return asked.state.pass(path, "every node has \(wanted)", actual: wanted) }
            if others.allSatisfy({ $0.find("version") == nil }) { throw CheckEnd.unknown(others[0].path(of: "version")) }
            let names = others.map { "\($0.name) \($0.string("version") ?? "unknown")" }.joined(separator: ", ")
            return asked.state.fail(path, "not every node has \(wanted): \(names)", actual: names, expected: "be \(wanted)")
        },
    ]

    /// Those that are known, the oldest first.
    private static func versions(_ asked: CheckSubject) -> [SemanticVersion] {
        asked.nodes.compactMap { $0.string("version").flatMap { SemanticVersion($0) } }.sorted()
    }

    private static func version(_ asked: CheckSubject) throws(CheckEnd) -> SemanticVersion {
        let text = asked.text("to")
        guard let version = SemanticVersion(text) else {
            throw CheckEnd(result: ConditionResult(.fail, actual: text, "\"\(VisibleText.line(text))\" is not a version"))
        }
        return version
    }

    /// Every node gets there with one step, and none of them backwards.
    private static func hasStep(to target: SemanticVersion, _ asked: CheckSubject) throws -> ConditionResult {
        let versions = versions(asked)
        guard let oldest = versions.first, let newest = versions.last else { throw CheckEnd.unknown("nodes[*].version") }
        if target.major != newest.major || target.minor > oldest.minor + 1 {
            return asked.state.fail(
                "versions.min", "\(oldest) to \(target) is more than one minor version", actual: "\(oldest)",
                expected: "be one minor version from \(target)")
        }
        if target < newest {
            return asked.state.fail(
                "versions.max", "\(target) is older than \(newest): use the runbook rollback-node", actual: "\(newest)",
                expected: "be <= \(target)")
        }
        guard versions.count == asked.nodes.count else { throw CheckEnd.unknown("nodes[*].version") }
        return asked.state.pass("versions.min", "\(target) is one step away")
    }
}
