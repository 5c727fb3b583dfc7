import ClusterModel
import FailoverCore
import RaftCore

/// Failover, switchover and reinitialization as operators ask for them: the checks before anything changes.
extension BastionNode {
    mutating func failover(_ to: NodeName?, _ loss: UInt64?, _ id: UInt64, _ m: RequestMetadata) {
        if let refusal = standbyRefusal { return refuse(id, refusal) }
        guard let primary = state.primary else { return firstFailover(to, id, m) }
        guard isGranted(reviewFailover(to, primary, loss, m), id) else { return }
        cancelWaitingFailover(because: "replaced by an order of \(m.actor)", actor: m.actor, trace: m.requestID)
        if loss == .max, let node = to.flatMap({ state.nodes[$0] }), let dataID = unverifiedData(of: node, primary) {
            propose(
                .setStanding(
                    node: node.name, memberID: node.memberID, from: node.standing, to: .ready, dataID: dataID,
                    reason: "its data was accepted by \(m.actor)"), rules: ["SE5"], actor: m.actor, trace: m.requestID)
        }
        var record = OperationRecord(
            id: "op-\(raft.lastIndex.next)", kind: .failover, phase: .pledge, from: primary.node, to: to,
            fromToken: primary.token, ballot: state.lastToken.next, isAutomatic: false, allowDataLossBytes: loss)
        record.detail = "asked for by \(m.actor)" + (m.reason.map { ": \($0)" } ?? "")
        record.lsn = state.lastKnownEnd(of: record, reports, lostAt: now)
        start(record, "failover initiated", id, m)
        // Nothing is decided between the two entries.
        if raft.lastIndex > raft.appliedIndex { policyIndex = raft.lastIndex }
    }

    mutating func cancelWaitingFailover(because message: String, actor: String, trace: RequestID) {
        guard let waiting = state.operation, isWaitingForProof(waiting) else { return }
        propose(.cancelOperation(id: waiting.id, phase: waiting.phase, message: message), rules: ["D40"], actor: actor, trace: trace)
    }

    /// Data of this cluster on a node that was added again or restored. It becomes ready by streaming from a primary; when there is
    /// none, only an operator can accept it.
    private func unverifiedData(of node: NodeRecord, _ primary: PrimaryRecord) -> DataID? {
        guard !answers(primary), let report = fresh(node.name), report.position != nil, let facts = report.facts,
            facts.systemIdentifier == state.systemIdentifier
        else { return nil }
        return node.standing == .joining || (node.standing == .ready && node.dataID != facts.dataID) ? facts.dataID : nil
    }

    private func reviewFailover(_ to: NodeName?, _ primary: PrimaryRecord, _ loss: UInt64?, _ m: RequestMetadata) -> ChangeReview {
        var review = ChangeReview(m)
        review.ask("no_operation_in_progress", mayStartOperation(.failover) ? nil : operationInProgress)
        let target = to ?? likelySuccessor(primary)
        if let to {
            let objection = objection(to: to, primary, acceptsUnverifiedData: loss == .max)
            review.ask(["node.is_replica", "node.healthy"], objection)
            review.ask("loss_within_limit", objection == nil ? lossObjection(to, primary, allowed: loss) : nil)
        } else {
            // Without a primary to lose the cluster goes on looking for one.
            review.ask("node.is_replica", target != nil || !answers(primary), or: "no replica can be promoted", "see `pgbastion status`")
        }
        let next = target?.rawValue ?? "the best replica"
        review.target = target
        review.steps = ["fence \(primary.node) and prove it", "promote \(next)", "send writes to \(next)"]
        if let target, let old = reports[primary.node]?.report.facts?.server, let new = reports[target]?.report {
            let lost = SlotForecast.fates(of: old, on: new, under: primary.token).filter { $0.state != .ready }
            review.steps += lost.map { "note: logical slot \($0.slot) is not ready on \(target): its consumer may have to begin anew" }
        }
        if answers(primary) { review.steps.append("note: \(primary.node) serves; `pgbastion switchover` moves without cutting sessions") }
        return review
    }

    /// Whom a failover without a target will most likely take: who has the most, before those who would have to be waited for.
    private func likelySuccessor(_ primary: PrimaryRecord) -> NodeName? {
        let possible = state.dataNodes.filter { objection(to: $0.name, primary) == nil }
        let ready = possible.filter { node in
            CandidateForecast.objections(
                to: node, state, report: reports[node.name]?.report, isFresh: true, primaryAnswers: answers(primary)
            ).isEmpty
        }
        return mostAdvanced(ready.isEmpty ? possible : ready)
    }

    /// By what it received, then as `CandidateSelection` does.
    func mostAdvanced(_ nodes: [NodeRecord]) -> NodeName? {
        func position(_ node: NodeRecord) -> WALPosition {
            reports[node.name]?.report.position ?? WALPosition(timeline: TimelineID(0), lsn: .zero)
        }
        return nodes.max { a, b in
            guard position(a) == position(b) else { return position(a) < position(b) }
            // A node that streams from another replica comes last.
            let follows = (a.tags.replicatefrom != nil ? 1 : 0, b.tags.replicatefrom != nil ? 1 : 0)
            return (a.tags.priority, follows.1, b.name) < (b.tags.priority, follows.0, a.name)
        }?.name
    }

    /// Its server runs as the primary now.
    func answers(_ primary: PrimaryRecord) -> Bool {
        primary.phase == .serving && fresh(primary.node)?.facts?.server?.isInRecovery == false
    }

    /// An automatic failover that has appointed nobody yet: a person who knows more may take its place.
    func isWaitingForProof(_ operation: OperationRecord) -> Bool {
        operation.kind == .failover && operation.isAutomatic && operation.phase == .pledge
    }

    /// Why `node` cannot be the target; nil when nothing is known against it.
    func objection(to node: NodeName, _ primary: PrimaryRecord, acceptsUnverifiedData: Bool = false) -> BastionError? {
        guard let record = state.nodes[node] else { return notFound(node) }
        guard record.kind == .data, node != primary.node || primary.phase == .ended else {
            return .refusal("node.is_replica", "node \"\(node)\" is not a replica", nil)
        }
        guard !state.isBarred(record) else {
            return .refusal(
                "node.healthy", "node \"\(node)\" is tagged nofailover", "allow it with `pgbastion node tag \(node) nofailover=false`")
        }
        guard record.standing == .ready || (acceptsUnverifiedData && unverifiedData(of: record, primary) != nil), !record.drained else {
            return .refusal(
                "node.healthy", "node \"\(node)\" is not a candidate (\(record.standing.rawValue))", "see `pgbastion status`")
        }
        // What others report reaches a follower through the leader, so it is older there.
        let limit = policy.settings.reportMaxAge + (raft.role == .leader ? .zero : .seconds(1))
        guard let timed = reports[node], now.since(timed.at) <= limit, timed.report.guardStatus != nil else {
            return .refusal("node.healthy", "node \"\(node)\" does not report", "see `pgbastion status`")
        }
        if let unfit = timed.report.unfitToLead {
            return .refusal("node.healthy", "node \"\(node)\" refuses to lead: \(unfit)", "see `pgbastion doctor`")
        }
        if timed.report.facts?.refusesSessions == true {
            return .refusal(
                "node.healthy", "the postmaster of node \"\(node)\" was stopped by a signal", "let it go on there: kill -CONT PID")
        }
        return nil
    }

    mutating func switchover(
        _ to: NodeName?, _ maxLag: UInt64?, _ maxTransaction: Double?, _ id: UInt64, _ m: RequestMetadata
    ) {
        if let refusal = standbyRefusal { return refuse(id, refusal) }
        guard let primary = state.primary, primary.phase == .serving else {
            return refuse(
                id, .refusal("one_primary", "no primary serves now", "see `pgbastion status`; a failover may be what is needed"))
        }
        let target = to ?? bestTarget(primary)
        var review = ChangeReview(m)
        review.ask("no_operation_in_progress", mayStartOperation(.switchover) ? nil : operationInProgress)
        if let target {
            let objection = objection(to: target, primary)
            review.ask(["node.is_replica", "node.healthy"], objection)
            if objection == nil { ask(&review, target, primary, maxLag, maxTransaction) }
        } else {
            review.ask("node.is_replica", false, or: "no replica can take over", "see `pgbastion status`")
        }
        guard isGranted(review, id), let target else { return }
        var record = OperationRecord(
            id: "op-\(raft.lastIndex.next)", kind: .switchover, phase: .checkpoint, from: primary.node, to: target,
            fromToken: primary.token, ballot: state.lastToken.next, isAutomatic: false)
        record.detail = primary.node.rawValue
        start(record, "switchover initiated", id, m)
    }

    private func bestTarget(_ primary: PrimaryRecord) -> NodeName? {
        mostAdvanced(
            state.dataNodes.filter { node in
                node.name != primary.node && node.standing == .ready && !node.tags.nofailover && !node.drained
                    && fresh(node.name)?.isStreaming == true && fresh(node.name)?.unfitToLead == nil
            })
    }

    /// What must hold between a primary and its replica before a switchover begins.
    private func ask(
        _ review: inout ChangeReview, _ target: NodeName, _ primary: PrimaryRecord, _ maxLag: UInt64?, _ maxTransaction: Double?
    ) {
        review.target = target
        guard let server = fresh(primary.node)?.facts?.server, let report = reports[target]?.report else {
            return review.ask("node.healthy", false, or: "the primary \"\(primary.node)\" does not report", "see `pgbastion status`")
        }
        let limit = SizeValue(bytes: maxLag ?? policy.settings.switchoverMaxLagBytes)
        review.ask("replica.caught_up", lagObjection(target, report, server.flushLSN ?? .zero, limit))
        review.ask("replay_running", report.facts?.server?.isReplayPaused != true, or: "replay is paused on \"\(target)\"")
        let (longest, allowed) = (server.longestTransactionSeconds ?? 0, maxTransaction ?? 15)
        let old = "a transaction has run for \(DecimalText.age(longest)), the limit is \(DurationValue(.seconds(allowed)))"
        review.ask(
            "no_long_transaction",
            longest <= allowed
                ? nil : .refusal("no_long_transaction", old, "wait for it, allow it with --max-transaction", overridable: true))
        let backup = "a base backup is running on the primary"
        review.ask(
            "no_base_backup",
            server.isBaseBackupRunning ? .refusal("no_base_backup", backup, "wait for it; the change would end it", overridable: true) : nil
        )
        if let job = state.openJob(on: target) ?? state.openJob(on: primary.node) { review.ask("no_operation_in_progress", busy(job)) }
        if state.hold != nil {
            review.ask("no_operation_in_progress", false, or: "a restart hold is active", "wait for the daemon to come back")
        }
        let slots = SlotForecast.fates(of: server, on: report, under: primary.token)
        review.ask("replica.has_logical_slots", slotObjection(slots, target))
        let missing = slots.filter { $0.state != .ready && $0.state != .impossible }.map(\.slot)
        review.steps =
            missing.map { "bring logical slot \($0) to \(target), which may restart its server" } + [
                "checkpoint on \(primary.node)", "hold new transactions", "stop \(primary.node)",
                "confirm that \(target) has the last record", "promote \(target)", "release the held transactions",
                "re-attach \(primary.node) as a replica",
            ] + slots.map { "the consumer of logical slot \($0.slot) \($0.state == .impossible ? "must begin anew" : "goes on")" }
    }

    /// AG26: what cannot be carried to the new primary is gone for its consumer.
    private func slotObjection(_ slots: [SlotForecast.Fate], _ target: NodeName) -> BastionError? {
        let lost = slots.filter { $0.state == .impossible }
        guard let first = lost.first else { return nil }
        let names = lost.map { "\"\($0.slot)\"" }.joined(separator: ", ")
        return .refusal(
            "replica.has_logical_slots", "logical slot \(names) cannot be carried to \"\(target)\": \(first.reason ?? "not known why")",
            "see `pgbastion replication slots`", overridable: true)
    }

    private func lagObjection(_ target: NodeName, _ report: NodeReport, _ end: LSN, _ limit: SizeValue) -> BastionError? {
        guard report.isStreaming else {
            return .refusal(
                "replica.caught_up", "replica \"\(target)\" is not streaming", "wait with `pgbastion wait streaming,node=\(target)`")
        }
        let lag = SizeValue(bytes: end - (report.facts?.server?.replayedLSN ?? .zero))
        guard lag.bytes > limit.bytes else { return nil }
        return .refusal(
            "replica.caught_up", "replica \"\(target)\" is \(lag) behind, the limit is \(limit)",
            "wait with `pgbastion wait 'lag<=\(limit.bytes),node=\(target)'`, allow it with --max-lag", overridable: true)
    }

    func mayStartOperation(_ kind: OperationRecord.Kind) -> Bool {
        guard let running = state.operation else { return true }
        guard kind == .failover, running.phase != .settle else { return running.phase == .settle }
        return isWaitingForProof(running) || (running.kind == .switchover && running.phase != .promote)
    }

    mutating func start(_ record: OperationRecord, _ summary: String, _ id: UInt64, _ m: RequestMetadata) {
        propose(
            .startOperation(record), rules: ["D36"], actor: m.actor, requestID: m.idempotencyKey, trace: m.requestID,
            reply: .init(id: id, success: ClusterReply(operationID: record.id, summary: summary, leader: identity.name)))
    }

    mutating func reinitialize(
        _ node: NodeName, _ from: NodeName?, _ method: ReinitializeMethod, _ keepOld: UInt64?, _ id: UInt64, _ m: RequestMetadata
    ) {
        guard let record = state.nodes[node] else { return refuse(id, notFound(node)) }
        if let from, state.nodes[from] == nil { return refuse(id, notFound(from)) }
        var review = ChangeReview(m)
        review.ask(
            "node.not_primary", record.kind == .data && !isPrimaryNode(node), or: "node \"\(node)\" is the primary",
            "run `pgbastion switchover` first")
        review.ask("node.healthy", state.primary?.phase == .serving || state.isStandby, or: "no primary serves as a source")
        review.ask("no_operation_in_progress", state.openJob(on: node).map(busy))
        let source = from ?? state.primary.map { state.cloneSource(for: node, under: $0.node, fresh) }
        review.steps = [
            "take \(node) out of routing and stop its server",
            "replace its data by method \(method.rawValue) from \(source?.rawValue ?? "the other cluster")",
            "start it and wait until it streams",
            "keep the old data for \(DurationValue(.seconds(keepOld ?? 7 * 86_400)))",
        ]
        guard isGranted(review, id) else { return }
        var params: [String: String] = [:]
        params["from"] = from?.rawValue
        params["keep_old_seconds"] = keepOld.map { "\($0)" }
        let directive = DirectiveRecord(
            id: "op-\(raft.lastIndex.next)", type: method == .rewind ? .rewind : .basebackup, targetNode: node,
            params: params, token: state.primary?.token ?? .never,
            createdAt: wallTime, ttlMilliseconds: 12 * 3600 * 1000, term: raft.term.rawValue, requestID: m.requestID)
        propose(
            .publishDirective(directive), actor: m.actor, requestID: m.idempotencyKey, trace: m.requestID,
            reply: .init(id: id, success: ClusterReply(operationID: directive.id, summary: "reinitialization started")))
    }
}
