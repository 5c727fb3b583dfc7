import ClusterModel

/// `node.restart`: a node's PostgreSQL, or its daemon, ends and starts again.
package enum NodeRestartOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName?
        package var postgres: Bool?
        package var daemon: Bool?
        package var hold: DurationValue?
        package var pending: Bool?
        package var at: String?
        package init(node: NodeName?, postgres: Bool? = nil, daemon: Bool? = nil, hold: DurationValue? = nil) {
            self.node = node
            self.postgres = postgres
            self.daemon = daemon
            self.hold = hold
        }
    }

    package struct Output: OperationOutput {
        /// null: every node whose settings wait for a restart.
        @Nullable package var node: NodeName?
        /// `postgres` or `daemon`
        package var part: String
        /// false while it is only under way.
        package var restarted: Bool
        /// The restart hold of the daemon on the primary's node; 0 where none is needed.
        package var holdSeconds: Double
        /// For how long PostgreSQL did not answer; null while unknown.
        @Nullable package var downtimeSeconds: Double?
        @Nullable package var operationID: String?
        package var alreadySo: Bool
        package var summary: String
        @Nullable package var plan: OperationPlan?
        /// Set when the restart begins later (`at`) or takes several steps (`pending`).
        @Nullable package var planned: PlanRow? = nil
        package var text: String { plan?.text ?? summary }
        package var names: [String] { node.map { [$0.rawValue] } ?? [] }
    }

    package static let defaultHold = DurationValue(.seconds(60))

    package static let definition = OperationDefinition(
        name: "node.restart", summary: "restart a node's PostgreSQL or its daemon",
        discussion: """
            PostgreSQL is restarted with a checkpoint and a fast shutdown, which applies pending settings. The primary restarts in place \
            and keeps its lease; there is no failover unless it fails to start. When the primary's daemon is restarted, a restart hold \
            suppresses failover and PostgreSQL keeps running.

            `pending` performs a rolling restart of the servers that have pending settings, one at a time. The primary is last, and is \
            switched over to an updated replica, which is faster than a restart in place. A setting that must not be lower on a replica, \
            such as max_connections, is lowered on the primary first.
            """,
        parameters: [
            ParameterDefinition(
                name: "node", kind: .nodeName, help: "the node; needed unless `pending` is given", position: 0, example: "node2"),
            ParameterDefinition(name: "postgres", kind: .flag, help: "restart PostgreSQL (the default)"),
            ParameterDefinition(name: "daemon", kind: .flag, help: "restart pgbastion"),
            ParameterDefinition(
                name: "hold", kind: .duration, help: "with --daemon on the primary's node: suppress failover this long",
                defaultText: "60s", limits: ParameterLimits(shortest: .seconds(1), latest: .seconds(600))),
            ParameterDefinition(
                name: "pending", kind: .flag, help: "only servers with a pending restart; without a node, a rolling restart"),
            .beginsAt,
        ],
        risk: .disruptive, scope: .leader, checks: ["no_operation_in_progress", "node.healthy", "node.can_restart*", "settings.order"],
        isIdempotent: false,
        errorCodes: [.preconditionFailed, .locked, .notFound, .noLeader, .unavailable, .timeout, .failed, .invalidRequest],
        examples: [
            "pgbastion node restart node2 --yes", "pgbastion node restart --pending --yes",
            "pgbastion node restart node1 --at +2h --yes", "pgbastion node restart node1 --daemon --hold 2m --yes",
        ])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let isDaemon = input.daemon == true
        guard !isDaemon || input.postgres != true else {
            throw BastionError(.invalidRequest, "\"postgres\" and \"daemon\" cannot be combined", hint: "restart one after the other")
        }
        guard isDaemon || input.hold == nil else {
            throw BastionError(
                .invalidRequest, "\"hold\" needs \"daemon\"", hint: "PostgreSQL is restarted under its lease, without a hold")
        }
        guard !isDaemon || (input.pending != true && input.at == nil) else {
            throw BastionError(.invalidRequest, "\"daemon\" excludes \"pending\" and \"at\"", hint: "they are about PostgreSQL")
        }
        let view = await ElectionWait.view(of: context.gateway)
        if input.pending == true || input.at != nil { return try await plan(input, view, in: context) }
        guard let node = input.node else {
            throw BastionError(.invalidRequest, "field \"node\" is missing", hint: "name a node, or give \"pending\"")
        }
        let isPrimary = view.primary?.name == node && view.primary?.phase == "serving"
        var output = Output(
            node: node, part: isDaemon ? "daemon" : "postgres", restarted: false,
            holdSeconds: isDaemon && isPrimary ? (input.hold ?? defaultHold).seconds : 0, downtimeSeconds: nil, operationID: nil,
            alreadySo: false, summary: "", plan: nil)
        if isDaemon, context.dryRun {
            output.plan = try daemonPlan(node, output.holdSeconds, view)
        } else if isDaemon {
            try await restartDaemon(node, input.hold, view, &output, in: context)
        } else {
            try refuseWrongOrder(node, view)
            try await restartServer(node, &output, in: context)
        }
        return output
    }

    /// Later, or step by step: the leader carries it out, whoever that is then.
    private static func plan(_ input: Input, _ view: ClusterView, in context: OperationContext) async throws(BastionError) -> Output {
        let time: PlannedTime? = if let at = input.at { try PlannedTime(at, now: view.capturedAt) } else { nil }
        let action: PlannedChange.Action
        if input.pending == true {
            action = .restartPending(node: input.node)
        } else if let node = input.node {
            action = .restart(node: node)
        } else {
            throw BastionError(.invalidRequest, "field \"node\" is missing", hint: "name a node, or give \"pending\"")
        }
        let reply = try await context.submit(.plan(action, at: time?.milliseconds, zoneMinutes: time?.zoneMinutes ?? 0))
        var output = Output(
            node: input.node, part: "postgres", restarted: false, holdSeconds: 0, downtimeSeconds: nil, operationID: reply.operationID,
            alreadySo: reply.alreadySo, summary: reply.summary, plan: reply.plan)
        guard reply.plan == nil, let id = reply.operationID else { return output }
        if let time {
            let now = await context.gateway.view()
            output.summary = PlanFollower.summary(reply, time, now: now.capturedAt)
            output.planned = now.planRows.first { $0.id == id }
        } else if let ended = try await PlanFollower.outcome(of: id, in: context) {
            (output.restarted, output.summary, output.planned) = (true, ended.message, ended)
        }
        return output
    }

    /// A primary that has more than its replicas stops their replay, and then nobody can take over.
    private static func refuseWrongOrder(_ node: NodeName, _ view: ClusterView) throws(BastionError) {
        let check = view.checkSettingsOrder(node)
        guard !check.ok else { return }
        let first = view.pendingRestarts.first { $0.node == node && $0.restartAfter != nil }?.restartAfter?.prefix { $0 != "," }
        throw BastionError(
            check.code, "restart refused: \(check.message)", detail: "check \(check.id): \(check.message). Nothing was changed.",
            hint: "restart the replicas first: `pgbastion node restart \(first ?? "REPLICA") --yes`",
            checks: [FailedCheck(id: check.id)])
    }

    private static func restartServer(
        _ node: NodeName, _ output: inout Output, in context: OperationContext
    ) async throws(BastionError) {
        let reply = try await context.submit(.restart(node: node))
        output.operationID = reply.operationID
        output.summary = reply.summary
        output.plan = reply.plan
        output.plan?.checks.append(PlanCheck("settings.order", true, or: ""))
        guard !context.dryRun, let id = reply.operationID, let finished = try await OperationFollower.outcome(of: id, in: context) else {
            return
        }
        output.restarted = true
        output.downtimeSeconds = finished.outageSeconds
        let outage = finished.outageSeconds.map { "; it did not answer for \(DecimalText.oneDigit($0)) s" } ?? ""
        output.summary = "PostgreSQL on \(node) was restarted\(outage)"
    }

    private static func restartDaemon(
        _ node: NodeName, _ hold: DurationValue?, _ view: ClusterView, _ output: inout Output, in context: OperationContext
    ) async throws(BastionError) {
        _ = try view.requireNode(node)
        let idle = view.check("no_operation_in_progress")
        guard idle.ok else {
            throw BastionError(.locked, idle.message, checks: [FailedCheck(id: idle.id)], operationID: view.operation?.id)
        }
        let life = try await context.ask(node, .incarnation)
        _ = try await context.ask(node, .restartDaemon(holdSeconds: hold?.seconds))
        output.summary = "the daemon of \(node) restarts; wait with `pgbastion wait healthy,node=\(node)`"
        // The daemon that answers this cannot wait for its own end.
        guard let limit = context.waitLimit, node != view.node else { return }
        let clock = ContinuousClock()
        let deadline = clock.now.advanced(by: limit)
        while clock.now < deadline {
            do { try await clock.sleep(for: .milliseconds(200)) } catch { return }
            do throws(BastionError) {
                guard try await context.ask(node, .incarnation, limit: .seconds(1)) != life else { continue }
                output.restarted = true
                output.summary = "the daemon of \(node) was restarted; PostgreSQL kept running"
                return
            } catch {
                continue  // It is away just now.
            }
        }
        throw BastionError(
            .timeout, "the daemon of \"\(node)\" did not come back within \(DurationValue(limit))",
            hint: "check `systemctl status pgbastion` on \(node)")
    }

    private static func daemonPlan(_ name: NodeName, _ hold: Double, _ view: ClusterView) throws(BastionError) -> OperationPlan {
        let node = try view.requireNode(name)
        return try OperationPlan(
            operation: "restart",
            checks: [
                view.check("cluster.has_quorum"), view.check("no_operation_in_progress"),
                PlanCheck("node.healthy", node.state != "unreachable", or: "node \"\(name)\" does not report"),
            ],
            steps: (hold > 0 ? ["take a restart hold of \(DecimalText.age(hold)) to suppress failover"] : [])
                + ["stop the daemon of \(name); its supervisor starts it again", "PostgreSQL on \(name) keeps running"])
    }
}
