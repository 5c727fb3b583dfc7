import ClusterModel

/// Checks of the primary and of replication.
extension NamedCheck {
    private static let maxLag = ParameterDefinition(name: "max_lag", kind: .size, help: "maximum replication lag", defaultText: "10MiB")
    private static let maxAge = ParameterDefinition(
        name: "max_age", kind: .duration, help: "the lag was measured within this time", defaultText: "10s")

    static let roles = [
        NamedCheck("primary.writable", "the primary accepts writes") { asked in
            let name = asked.state.string("primary.name").map { " \($0)" } ?? ""
            return try asked.state.must("primary.accepting_writes", be: true, or: "the primary\(name) does not accept writes")
        },
        NamedCheck("primary.unreachable", "the primary is known and cannot be reached") { asked in
            let primary = try asked.primary()
            let state = primary.string("state") ?? "unreachable"
            let isSilent = primary.isFalse("healthy") && asked.state.isFalse("primary.accepting_writes")
            return primary.judge(
                "reachable", primary.isFalse("reachable") || isSilent || ["stopped", "failed", "unreachable", "fenced"].contains(state),
                "the primary \(primary.name) is \(state)", or: "the primary \(primary.name) can be reached: use switchover",
                expected: "be false")
        },
        NamedCheck(
            "no_long_transaction", "no transaction on the primary runs longer than 15 s",
            [ParameterDefinition(name: "max", kind: .duration, help: "the longest time allowed", defaultText: "15s")]
        ) { asked in
            let (primary, limit) = (try asked.primary(), try asked.seconds("max"))
            let field = "longest_transaction_seconds"
            // Connections are counted by the same question: without a transaction there is no longest one.
            if primary.find(field) == nil, primary.find("connections") != nil { return primary.pass(field, "no transaction runs") }
            let longest = try primary.seconds(field)
            return primary.result(
                field, objection: try asked.facts(of: primary).transactionObjection(limitSeconds: limit),
                "the longest transaction has run for \(longest)s", expected: "be <= \(limit)")
        },
        NamedCheck("no_base_backup", "no base backup runs on the primary") { asked in
            let primary = try asked.primary()
            _ = try primary.flag("base_backup_running")
            return primary.result(
                "base_backup_running", objection: try asked.facts(of: primary).baseBackupObjection, "no base backup runs",
                expected: "be false")
        },
        NamedCheck(
            "replica.caught_up", "the replica streams and its lag, measured recently, is small", [.ofCheck("node"), maxLag, maxAge]
        ) { asked in try isCaughtUp(try asked.node(), asked) },
        NamedCheck("replicas.caught_up", "every replica streams with a small lag", [maxLag, maxAge]) { asked in
            // Whatever role a server has that is down or being cloned: it is a replica that is not there yet.
            let primary = asked.state.string("primary.name")
            let replicas = asked.dataNodes.filter { $0.name != primary }
            guard !replicas.isEmpty else {
                return asked.state.fail("nodes[role=replica]", "there is no replica", expected: "be present")
            }
            return asked.all(
                replicas.map { node in CheckSubject.known { try isCaughtUp(node, asked) } }, "\(replicas.count) replicas are caught up")
        },
        NamedCheck("replay_running", "replay is not paused on a replica", [.ofCheck("node")]) { asked in
            let node = try asked.node()
            _ = try node.flag("replay_paused")
            return node.result(
                "replay_paused", objection: try asked.facts(of: node).replayObjection, "replay runs on \(node.name)", expected: "be false")
        },
        NamedCheck(
            "replica.has_logical_slots", "the replica has all of the primary's logical slots",
            [.ofCheck("node")]
        ) { asked in
            let (node, primary) = (try asked.node(), try asked.primary())
            let ready = Set(try node.places("slots").filter { $0.isTrue("ready") }.map(\.name))
            let slots = try primary.places("slots").filter { $0.string("kind") == "logical" && $0.isTrue("ready") }.map(\.name)
            let missing = slots.filter { !ready.contains($0) }
            return node.judge(
                "slots", missing.isEmpty, "\(node.name) has all of them (\(slots.count))",
                or: "\(node.name) does not have logical slot \(missing.joined(separator: ", ")) yet", expected: "have them ready")
        },
        NamedCheck("replica.can_take_over", "the replica's readiness check allows a promotion", [.ofCheck("node")]) {
            asked in
            let node = try asked.node()
            return node.result(
                "assessment.takeover_obstacle", objection: try asked.facts(of: node).takeoverObjection,
                "no problem prevents promoting \(node.name)", expected: "be absent")
        },
        NamedCheck(
            "replicas.can_take_over", "no replica has a problem that prevents a promotion, and enough are failover candidates",
            [ParameterDefinition(name: "min", kind: .integer, help: "the required number of candidates", defaultText: "1")]
        ) { try canTakeOver($0) },
        NamedCheck(
            "standby.ready", "the cluster of the context follows this one closely",
            [ParameterDefinition(name: "context", kind: .name, help: "context of that cluster", isRequired: true), maxLag]
        ) { try isStandbyReady($0) },
    ]

    private static func canTakeOver(_ asked: CheckSubject) throws -> ConditionResult {
        let (primary, wanted) = (try asked.primary(), try asked.whole("min"))
        let replicas: [StatePlace] = asked.dataNodes.filter { $0.name != primary.name && !$0.isTrue("tags.nofailover") }
        let checks: ChangeChecks = asked.changeChecks
        let count: Int = try replicas.map { try asked.facts(of: $0) }.count { (node: ClusterFacts.Node) -> Bool in
            checks.objection(toPromoting: node.name) == nil
                && !checks.facts.sitePolicy.needsOperator(toEnter: node.site, primarySite: primary.string("site"))
        }
        let said: String = "\(count) replica\(count == 1 ? "" : "s") can take over"
        let results: [ConditionResult] = replicas.map { asked.ask("replica.can_take_over", [("node", .string($0.name))]) }
        let enough: ConditionResult = ConditionResult(count >= wanted ? .pass : .fail, "\(said), fewer than \(wanted)")
        return asked.all(results + [enough], said)
    }

    private static func isCaughtUp(_ node: StatePlace, _ asked: CheckSubject) throws -> ConditionResult {
        let (limit, oldest) = (try asked.size("max_lag"), try asked.seconds("max_age"))
        if node.isTrue("tags.nostream"), node.isFalse("streaming") {
            return try node.must("healthy", be: true, "\(node.name) replays the WAL archive", or: "\(node.name) is not healthy")
        }
        // The primary that a whole cluster follows may be gone: what counts is that its last position was reached.
        let isFollower = asked.state.isTrue("standby.active") && node.find("lag_bytes") != nil
        var facts = try asked.facts(of: node)
        facts.isStreaming = try isFollower || node.flag("streaming")
        let objection = facts.lagObjection(limit: limit)
        guard facts.isStreaming else { return node.result("streaming", objection: objection, "", expected: "be true") }
        let lag = try node.size("lag_bytes")
        if let age = node.find("lag_age_seconds") == nil ? nil : try node.seconds("lag_age_seconds"), age > oldest {
            let path = node.path(of: "lag_bytes")
            throw CheckEnd(
                result: ConditionResult(.unknown, path: path, actual: "\(lag.bytes)", "the lag of \(node.name) was measured \(age)s ago"))
        }
        let expected = "be <= \(limit.plainText)"
        return node.judge(
            "lag_bytes", objection == nil, "\(node.name) is \(lag.plainText) behind",
            or: "`\(node.path(of: "lag_bytes"))` is \(lag.bytes) (\(lag.plainText)), must \(expected)", expected: expected)
    }

    private static func isStandbyReady(_ asked: CheckSubject) throws -> ConditionResult {
        let (context, limit) = (asked.text("context"), try asked.size("max_lag"))
        guard let document = asked.contexts[context] else {
            return ConditionResult(.unknown, "the state of context \(VisibleText.line(context)) is not known")
        }
        let (cluster, other) = ("the cluster of context \(context)", StatePlace(document))
        guard other.isTrue("standby.active") else {
            return other.fail("standby.active", "\(cluster) is not a standby cluster", actual: "false", expected: "be true")
        }
        let followed = try other.text("standby.upstream_system_identifier")
        let own = try asked.state.text("primary.system_identifier")
        guard own == followed else {
            return other.fail("standby.upstream_system_identifier", "\(cluster) follows another database", expected: "be \(own)")
        }
        let lag = try other.size("standby.lag_bytes")
        return other.judge(
            "standby.lag_bytes", lag.bytes <= limit.bytes, "\(cluster) is \(lag.plainText) behind",
            or: "\(cluster) is \(lag.plainText) behind, the limit is \(limit.plainText)", expected: "be <= \(limit.plainText)")
    }
}
