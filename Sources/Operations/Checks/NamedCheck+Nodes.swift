import ClusterModel

extension ParameterDefinition {
    /// A required argument of a check.
    static func ofCheck(_ name: String, _ kind: Kind = .nodeName) -> ParameterDefinition {
        ParameterDefinition(name: name, kind: kind, help: "the \(name) that is judged", isRequired: true)
    }
}

/// Checks of one node.
extension NamedCheck {
    static let nodes = [
        NamedCheck("node.exists", "the node is a member", [.ofCheck("node")]) { asked in
            let node = try asked.node()
            return ConditionResult(.pass, path: node.path, "\(node.name) is a member")
        },
        NamedCheck("node.healthy", "the node is healthy", [.ofCheck("node")]) { asked in
            let node = try asked.node()
            if node.isTrue("healthy"), node.isFalse("reachable") {
                return node.fail("reachable", "node \(node.name) does not answer", expected: "be true")
            }
            let state = node.string("state") ?? "unknown"
            return try node.must(
                "healthy", be: true, "\(node.name) is healthy", or: "node \(node.name) is not healthy: \(state)")
        },
        NamedCheck("node.can_restart", "the node's readiness check allows a restart", [.ofCheck("node")]) { asked in
            let node = try asked.node()
            return node.result(
                "assessment.restart_obstacle", objection: try asked.facts(of: node).restartObjection,
                "no problem prevents restarting \(node.name)", expected: "be absent")
        },
        NamedCheck("node.is_replica", "the node is a replica", [.ofCheck("node")]) { asked in
            let node = try asked.node()
            let role = node.string("role") ?? "unknown"
            return node.judge(
                "role", role == "replica", "\(node.name) is a replica", or: "\(node.name) is \(role), not a replica",
                expected: "be replica")
        },
        NamedCheck("node.not_primary", "the node is not the primary", [.ofCheck("node")]) { asked in
            let name = asked.text("node")
            if asked.state.string("primary.name") == name || asked.state.node(name)?.string("role") == "primary" {
                return asked.state.fail("primary.name", "node \(name) is the primary", expected: "not be \(name)")
            }
            return asked.state.pass("primary.name", "\(try asked.node().name) is not the primary")
        },
        NamedCheck("node.unused", "no member has the name or the address", [.ofCheck("name"), .ofCheck("address", .address)]) {
            isUnused($0)
        },
        NamedCheck("peer.reachable", "the daemon at the address answers and has no other cluster", [.ofCheck("address", .address)]) {
            try isReachable($0)
        },
        NamedCheck("peer.version", "the daemon at the address has a compatible version", [.ofCheck("address", .address)]) { asked in
            let address = asked.text("address")
            guard let text = probed(asked)?.string("version") else {
                return ConditionResult(.pass, "the version of \(address) is unknown until the operation runs")
            }
            guard let theirs = SemanticVersion(text), let ours = SemanticVersion(try asked.state.text("versions.max")) else {
                throw CheckEnd.unknown("versions.max")
            }
            return theirs.isNeighbour(of: ours)
                ? ConditionResult(.pass, actual: text, "\(address) has version \(text)")
                : ConditionResult(.fail, actual: text, expected: "be \(ours)", "\(address) has version \(text), the cluster \(ours)")
        },
        NamedCheck("membership.removal_safe", "without the node the other voters still are a majority", [.ofCheck("node")]) { asked in
            let node = try asked.node()
            guard node.string("raft.suffrage") == "voter" else { return ConditionResult(.pass, "\(node.name) has no vote") }
            return asked.state.result(
                "raft.voters_reachable", objection: asked.changeChecks.quorumObjection(without: try asked.facts(of: node)),
                "the other voters are a majority that answers", expected: "be a majority without \(node.name)")
        },
        NamedCheck("disk.room_for_clone", "the node has disk space for a clone", [.ofCheck("node")]) { asked in
            let node = try asked.node()
            let free = try node.size("data_free_bytes")
            let source = asked.state.node(asked.state.string("primary.name")) ?? node
            let data = try (source.find("data_bytes") == nil ? node : source).size("data_bytes").bytes
            // The old data stays aside until the new data streams: the clone needs its whole size beside it.
            let needed = SizeValue(bytes: data + data / 10)
            let said = "\(free.plainText) are free on \(node.name)"
            return node.judge(
                "data_free_bytes", free.bytes >= needed.bytes, said, or: "\(said), a clone needs \(needed.plainText)",
                expected: "be >= \(needed.bytes)")
        },
    ]

    /// Two addresses may name the same place: where one has no port, it is taken for that of the other.
    private static func isSame(_ a: String, _ b: String) -> Bool {
        guard let x = HostAndPort(a, defaultPort: 8300), let y = HostAndPort(b, defaultPort: x.port) else { return a == b }
        return HostAndPort(a, defaultPort: y.port) == y
    }

    private static func isUnused(_ asked: CheckSubject) -> ConditionResult {
        let (name, address) = (asked.text("name"), asked.text("address"))
        for node in asked.members {
            if node.name == name {
                return ConditionResult(.fail, path: node.path, actual: name, expected: "not be present", "a member is called \(name)")
            }
            // On loopback, as in a sandbox, every node has the same host.
            guard let known = node.string("address"), !known.hasPrefix("127.") || address.contains(":") else { continue }
            if known == address || (isSame(known, address) && !address.hasPrefix("127.")) {
                return node.fail("address", "member \(node.name) has the address \(address)", expected: "not be \(address)")
            }
        }
        return ConditionResult(.pass, "no member is called \(name) or has the address \(address)")
    }

    /// What a probe of the address said, when one was made; else the operation that is about to speak to it finds out.
    private static func probed(_ asked: CheckSubject) -> StatePlace? {
        let address = asked.text("address")
        return asked.state.list("local.members")?.first { member in member.string("address").map { isSame($0, address) } ?? false }
    }

    private static func isReachable(_ asked: CheckSubject) throws -> ConditionResult {
        let address = asked.text("address")
        guard let member = probed(asked) else { return ConditionResult(.pass, "\(address) is not contacted until the operation runs") }
        guard member.isTrue("reachable") else {
            return member.fail("reachable", "nothing answers at \(address)", actual: "false", expected: "be true")
        }
        if let other = member.string("cluster_id"), let own = asked.state.string("cluster.id"), other != own {
            return member.fail("cluster_id", "the node at \(address) belongs to cluster \(other)", expected: "be \(own)")
        }
        return ConditionResult(.pass, "\(address) answers")
    }
}
