import ClusterModel

/// Checks of the whole cluster.
extension NamedCheck {
    static let cluster = [
        NamedCheck("cluster.has_quorum", "the cluster has quorum and a Raft leader", refusal: .noLeader) { asked in
            let state = asked.state
            guard try state.flag("raft.has_quorum") else {
                let voters = [state.find("raft.voters_reachable"), state.find("raft.voters")].compactMap { $0?.integer }
                let said = voters.count == 2 ? ": \(voters[0]) of \(voters[1]) voters answer" : ""
                return state.fail("raft.has_quorum", "the cluster has no quorum\(said)", expected: "be true")
            }
            guard let leader = state.string("raft.leader") else {
                return state.fail("raft.leader", "the cluster has no Raft leader", expected: "be present")
            }
            return state.pass("raft.leader", "\(leader) leads")
        },
        NamedCheck("cluster.healthy", "quorum, one primary that serves, every node healthy, every replica streaming") { asked in
            let follows = asked.state.isTrue("standby.active")
            // A witness counts: who goes on to the next node while one is away may stop the cluster.
            let nodes = asked.members.map { asked.ask("node.healthy", [("node", .string($0.name))]) }
            let primary = asked.state.string("primary.name")
            let streams = asked.dataNodes.filter { $0.name != primary && !$0.isTrue("tags.nostream") }.map { node in
                CheckSubject.known { try node.must("streaming", be: true, or: "replica \(node.name) does not stream") }
            }
            let digests = asked.ask("digest.agrees")
            return asked.all(
                [asked.ask("cluster.has_quorum"), asked.ask(follows ? "cluster.no_split_brain" : "one_primary")] + nodes + streams
                    + (digests.status == .fail ? [digests] : []),
                "the cluster is healthy")
        },
        NamedCheck("cluster.no_split_brain", "no two servers accept writes") { asked in
            try asked.state.must("split_brain", be: false, "one writer at most", or: "two writable servers were detected")
        },
        NamedCheck("not_paused", "automatic failover is on") { asked in
            let since = asked.state.string("paused.since") ?? "-"
            let reason = VisibleText.line(asked.state.string("paused.reason") ?? "")
            return try asked.state.must("paused.active", be: false, or: "automatic failover is paused since \(since): \(reason)")
        },
        NamedCheck("no_operation_in_progress", "no operation runs", refusal: .locked) { asked in
            guard let first = try asked.state.places("operations.active").first else {
                return asked.state.pass("operations.active", "no operation is in progress")
            }
            let id = first.string("id") ?? "-"
            return asked.state.fail(
                "operations.active", "operation \"\(id)\" (\(first.name)) is in progress", actual: id, expected: "be empty")
        },
        NamedCheck("one_primary", "exactly one server is the primary and accepts writes") { try hasOnePrimary($0) },
        NamedCheck("digest.agrees", "nodes that applied the same entries have the same state") { asked in
            let agreement = try asked.state.text("raft.digest_agreement")
            if agreement == "unknown" { throw CheckEnd.unknown("raft.digest_agreement") }
            return asked.state.judge(
                "raft.digest_agreement", agreement == "agree", "the nodes' states agree", or: "the nodes' states differ",
                expected: "be agree")
        },
        NamedCheck("synchronous.not_degraded", "commits wait for as many replicas as configured") { asked in
            if let problem = asked.state.string("synchronous.problem") {
                return asked.state.fail("synchronous.problem", problem, expected: "be absent")
            }
            let mode = asked.state.string("synchronous.mode") ?? "-"
            let required: Int64 = asked.state.find("synchronous.required")?.integer ?? 0
            let isLocal: Bool = required >= asked.state.find("synchronous.wanted")?.integer ?? 1 && asked.state.find("site_policy") != nil
            let fewer: String = isLocal ? "commits do not wait for another site" : "commits wait for fewer replicas than configured"
            let shortage: String = required > 0 ? fewer : "commits do not wait for a replica"
            return try asked.state.must(
                "synchronous.degraded", be: false, mode == "off" ? "synchronous replication is off" : nil,
                or: "synchronous replication (\(mode)) is degraded: \(shortage)")
        },
        NamedCheck(
            "raft.failures_tolerated", "one more voter can fail without loss of quorum",
            [ParameterDefinition(name: "min", kind: .integer, help: "the required fault tolerance, in voters", defaultText: "1")]
        ) { asked in
            if asked.state.find("raft.voters")?.integer == 0 { throw CheckEnd.unknown("raft.voters") }
            let (present, wanted) = (try asked.state.whole("raft.failures_tolerated"), try asked.whole("min"))
            return asked.state.judge(
                "raft.failures_tolerated", present >= wanted, "\(present) voter\(present == 1 ? "" : "s") can fail",
                or: "fault tolerance is \(present), below the required \(wanted)", expected: "be >= \(wanted)")
        },
    ]

    private static func hasOnePrimary(_ asked: CheckSubject) throws -> ConditionResult {
        let state = asked.state
        if state.isTrue("standby.active"), state.find("primary.name") == nil {
            throw CheckEnd(result: ConditionResult(.unknown, path: "primary.name", "the primary is in the cluster that this one follows"))
        }
        let writable = asked.nodes.filter { node in
            node.string("role") == "primary" && !node.isTrue("fenced")
                && ["running", "starting"].contains(node.string("state"))
        }
        if writable.count > 1 {
            let names = writable.map(\.name).joined(separator: ", ")
            return state.fail("nodes[role=primary]", "writable servers: \(names)", actual: names, expected: "be one")
        }
        let split = asked.ask("cluster.no_split_brain")
        guard split.status == .pass else { return split }
        guard let name = state.string("primary.name") else {
            return state.fail("primary.name", "there is no primary", expected: "be present")
        }
        let verified = CheckSubject.known { try state.must("primary.verified", be: true, or: "the primary \(name) is not verified") }
        return asked.all([verified, asked.ask("primary.writable")], "\(name) is the primary")
    }
}
