import ClusterModel
import Operations

/// Who is the primary, and whether failover is automatic.
extension SimulatedOperation {
    static let roles = [
        SimulatedOperation(
            "switchover",
            checks: { review, leader, call in
                guard call.arguments.unknownReasonInside == nil else { return }
                guard case .node(let target) = call.destination(review: &review, leader: leader) else { return }
                leader.reviewSwitchover(
                    &review, target: target ?? leader.switchoverCandidates.min { $0.lagBytes < $1.lagBytes }?.name,
                    maxLagBytes: call.arguments["max_lag"].flatMap { SizeValue($0.plainText) }?.bytes,
                    maxTransactionSeconds: call.arguments["max_transaction"].flatMap { $0.decimal ?? DurationValue($0.plainText)?.seconds })
            }
        ) { state, call throws(BastionError) in
            let old = state.primary
            let target = try state.target(of: call)
            state.promote(target)
            state.followAll(target)
            if let old { state.follow(old, target) }
            state["split_brain"] = .bool(false)
            state.refreshSites()
            state.refreshMembership()
            return state.roleChange(from: old, to: target)
        },
        SimulatedOperation(
            "failover",
            checks: { review, leader, call in
                guard call.arguments.unknownReasonInside == nil else { return }
                let acceptsAnyLoss = call.flag("allow_unknown_loss")
                guard case .node(let target) = call.destination(review: &review, leader: leader) else { return }
                leader.reviewFailover(&review, target: target, acceptsUnverifiedData: acceptsAnyLoss)
            }
        ) { state, call throws(BastionError) in
            let old = state.primary
            let target = try state.target(of: call)
            state.promote(target)
            if let old, old != target { state.fenceNode(old) }
            state.followAll(target)
            state.refreshSites()
            state.refreshMembership()
            return state.roleChange(from: old, to: target)
        },
        SimulatedOperation("standby.promote") { state, _ throws(BastionError) in
            // Nobody is primary in a cluster that follows; when it waits for its promotion, all its nodes have the same.
            if state.primary == nil,
                let best = state.document["nodes"]?.elements?.first(where: { $0["healthy"]?.bool == true })
            {
                state["primary.name"] = best["name"] ?? .null
                state["primary.timeline"] = best["timeline"] ?? .null
                state["primary.lsn"] = best["lsn"] ?? .null
            }
            let old = state["primary.timeline"]
            if let name = state.primary { state.promote(name) }
            state["standby.active"] = .bool(false)
            state["standby.upstream_system_identifier"] = .null
            state["standby.lag_bytes"] = .null
            return .record([("from_timeline", old), ("new_timeline", state["primary.timeline"]), ("lsn", state["primary.lsn"])])
        },
    ]

    static let pauses = [
        SimulatedOperation("pause", requires: { _ in ["cluster.has_quorum"] }) { state, call in
            state["paused.active"] = .bool(true)
            state["paused.since"] = .string(state.capturedAt)
            state["paused.until"] = call.text("for").flatMap { DurationValue($0) }.map { state.time(after: $0.seconds) } ?? .null
            state["paused.reason"] = .string(call.text("reason") ?? "")
            state["paused.by"] = .string("operator")
            state["paused.by_run"] = call.runID.isEmpty ? .null : .string(call.runID)
            return .record([
                ("active", .bool(true)), ("since", state["paused.since"]), ("until", state["paused.until"]),
                ("reason", state["paused.reason"]), ("by", state["paused.by"]),
            ])
        },
        SimulatedOperation("resume") { state, call in
            state.clearPause()
            if let name = call.text("accept_primary") {
                // Whatever the others were: they have to be cloned or to follow.
                for other in state.nodeNames where other != name && state.field("role", of: other).string == "primary" {
                    state.setNode(other, [("role", .string("unknown"))])
                }
                state.promote(name, onSameTimeline: true)
                state.refreshMembership()
            }
            return .record([("active", .bool(false)), ("since", .null), ("until", .null), ("reason", .null), ("by", .null)])
        },
    ]
}

/// Where a switchover or failover is asked to move the primary.
private enum Destination {
    /// By name or by site; nil: the cluster chooses.
    case node(NodeName?)
    /// The site has the primary already, or is refused.
    case nowhere
}

extension OperationInvocation {
    fileprivate func destination(review: inout ChangeReview, leader: ChangeChecks) -> Destination {
        guard let site = text("site"), target == nil else { return .node(target.flatMap { NodeName($0) }) }
        do throws(BastionError) {
            let found: NodeName = try leader.target(inSite: site)
            return leader.facts.isPrimary(found) ? .nowhere : .node(found)
        } catch {
            review.ask("node.is_replica", error)
            return .nowhere
        }
    }
}

extension SimulatedState {
    private var changeChecks: ChangeChecks { ChangeChecks(facts: DocumentFacts(document: document).facts) }

    /// SE14, SE15: what follows from the primary's site.
    fileprivate mutating func refreshSites() {
        let facts: ClusterFacts = changeChecks.facts
        guard let site = facts.primarySite else { return }
        self["primary.site"] = .string(site)
        guard facts.synchronousMode != "off" else { return }
        let able = facts.nodes.filter { $0.isStreaming && $0.mayConfirm(under: facts.primary?.name) }
        let preferred = able.filter { facts.sitePolicy.prefersConfirmation(from: $0.site, primarySite: site) }.map(\.name)
        let members = (preferred + able.map(\.name).filter { !preferred.contains($0) }).prefix(max(preferred.count, facts.synchronousCount))
        self["synchronous.members"] = .array(members.map { .string($0.rawValue) })
        self["synchronous.required"] = .integer(min(members.count, facts.synchronousCount))
        let lacksRemote: Bool = facts.sitePolicy.synchronous == .remote && preferred.isEmpty
        self["synchronous.degraded"] = .bool(members.count < facts.synchronousCount || lacksRemote)
    }

    /// The node that a change of the primary goes to: the one named, else the first healthy replica of the best site.
    func target(of call: OperationInvocation) throws(BastionError) -> String {
        if let name = call.target {
            guard node(name) != nil else { throw BastionError(.notFound, "node \"\(name)\" is not known") }
            return name
        }
        let checks: ChangeChecks = changeChecks
        if let site = call.text("site") { return try checks.target(inSite: site).rawValue }
        let promotable = nodes.filter { $0["role"]?.string == "replica" && $0["promotable"]?.bool == true }.map { $0["name"]?.string }
        let candidate = checks.inBestSite(checks.facts.nodes.filter { promotable.contains($0.name.rawValue) }).first?.name.rawValue
        guard let candidate else { throw BastionError(.preconditionFailed, "no replica can be promoted") }
        return candidate
    }

    func roleChange(from old: String?, to target: String) -> JSONValue {
        let timeline = Int(self["primary.timeline"].integer ?? 1)
        return .record([
            ("operation_id", .string("op-simulated")), ("from", .optional(old)), ("to", .string(target)),
            ("old_timeline", .integer(timeline - 1)), ("new_timeline", .integer(timeline)), ("lsn", self["primary.lsn"]),
            ("lost_bytes_max", .integer(0)), ("finished", .bool(true)), ("summary", .string("\(target) is the primary")),
        ])
    }

    /// `name` is the one writable primary.
    mutating func promote(_ name: String, onSameTimeline: Bool = false) {
        let known = max(self["primary.timeline"].integer ?? 0, field("timeline", of: name).integer ?? 0)
        let timeline = JSONValue.integer(onSameTimeline ? max(1, known) : known + 1)
        setNode(
            name,
            [
                ("role", .string("primary")), ("state", .string("running")), ("healthy", .bool(true)), ("reachable", .bool(true)),
                ("fenced", .bool(false)), ("promotable", .bool(false)), ("promotable_reason", .null), ("streaming", .null),
                ("upstream", .null), ("sync", .string("none")), ("lag_bytes", .null), ("lag_seconds", .null), ("lag_measured_at", .null),
                ("lag_age_seconds", .null), ("timeline", timeline), ("replay_paused", .null), ("base_backup_running", .bool(false)),
                ("longest_transaction_seconds", .integer(0)),
            ])
        self["primary.name"] = .string(name)
        self["primary.verified"] = .bool(true)
        self["primary.accepting_writes"] = .bool(true)
        self["primary.since"] = .string(capturedAt)
        self["primary.timeline"] = timeline
        if self["primary.lsn"].isNull { self["primary.lsn"] = field("lsn", of: name) }
        if self["primary.system_identifier"].isNull { self["primary.system_identifier"] = field("system_identifier", of: name) }
        self["primary.lease_holder"] = .string(name)
        refreshSplitBrain()
    }

    private mutating func refreshSplitBrain() {
        self["split_brain"] = .bool(nodes.filter { $0["role"]?.string == "primary" && isWritable($0) }.count > 1)
    }

    private func isWritable(_ node: JSONValue) -> Bool { node["fenced"]?.bool != true && node["state"]?.string == "running" }

    /// `name` streams from `source` and lags by nothing.
    mutating func follow(_ name: String, _ source: String) {
        setNode(
            name,
            [
                ("role", .string("replica")), ("state", .string("streaming")), ("healthy", .bool(true)), ("reachable", .bool(true)),
                ("fenced", .bool(false)), ("promotable", .bool(true)), ("promotable_reason", .null), ("streaming", .bool(true)),
                ("upstream", .string(source)), ("sync", .string("quorum")), ("lag_bytes", .integer(0)), ("lag_seconds", .integer(0)),
                ("lag_measured_at", .string(capturedAt)), ("lag_age_seconds", .integer(0)), ("timeline", self["primary.timeline"]),
                ("lsn", self["primary.lsn"]), ("system_identifier", self["primary.system_identifier"]), ("replay_paused", .bool(false)),
                ("base_backup_running", .bool(false)), ("longest_transaction_seconds", .integer(0)),
            ])
        refreshSplitBrain()
    }

    /// Every other replica that runs streams from `source`.
    mutating func followAll(_ source: String) {
        for name in nodeNames where name != source && field("fenced", of: name).bool != true && field("reachable", of: name).bool == true {
            if field("role", of: name).string == "replica" { follow(name, source) }
        }
    }

    /// `name` may not be writable; its server stopped.
    mutating func fenceNode(_ name: String) {
        setNode(
            name,
            [
                ("state", .string("fenced")), ("fenced", .bool(true)), ("healthy", .bool(false)), ("role", .string("replica")),
                ("promotable", .bool(false)), ("promotable_reason", .string("fenced")), ("streaming", .bool(false)),
                ("sync", .string("none")),
                ("lag_bytes", .null), ("lag_seconds", .null), ("lag_measured_at", .null), ("lag_age_seconds", .null),
            ])
        if primary == name {
            self["primary.verified"] = .bool(false)
            self["primary.accepting_writes"] = .bool(false)
        }
        let writable = nodes.filter { $0["role"]?.string == "primary" && isWritable($0) }
        let wasSplit = self["split_brain"].bool == true
        self["split_brain"] = .bool(writable.count > 1)
        // The one that is left is the primary beyond doubt.
        if wasSplit, writable.count == 1, let left = writable.first?["name"]?.string, left == primary {
            self["primary.verified"] = .bool(true)
            self["primary.accepting_writes"] = .bool(true)
        }
    }
}
