import ClusterModel
import FailoverCore
import RaftCore

/// Failover, switchover and reinitialization as operators ask for them: the checks before anything changes.
extension BastionNode {
    mutating func failover(_ to: NodeName?, _ loss: UInt64?, _ id: UInt64, _ m: RequestMetadata) {
        var review = ChangeReview(m)
        changeChecks.reviewFailover(&review, target: to, acceptsUnverifiedData: loss == .max)
        guard let primary = state.primary else {
            if let refusal = review.refusal { return refuse(id, refusal) }
            return firstFailover(to, id, m)
        }
        completeFailoverReview(&review, to, primary, loss)
        guard isGranted(review, id) else { return }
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
        record.lsn = state.lastKnownEnd(of: record, reports.byNode, lostAt: now)
        start(record, "failover initiated", id, m)
        // Nothing is decided between the two entries.
        if raft.lastIndex > raft.appliedIndex { proposals.blockPolicy(until: raft.lastIndex) }
    }

    mutating func cancelWaitingFailover(because message: String, actor: String, trace: RequestID) {
        guard let waiting = state.operation, waiting.facts.isWaitingForProof else { return }
        propose(.cancelOperation(id: waiting.id, phase: waiting.phase, message: message), rules: ["D40"], actor: actor, trace: trace)
    }

    /// Data of this cluster on a node that was added again or restored. It becomes ready by streaming from a primary; when there is
    /// none, only an operator can accept it.
    func unverifiedData(of node: NodeRecord, _ primary: PrimaryRecord) -> DataID? {
        guard !answers(primary), let report = fresh(node.name), report.position != nil, let facts = report.facts,
            facts.systemIdentifier == state.systemIdentifier
        else { return nil }
        return node.standing == .joining || (node.standing == .ready && node.dataID != facts.dataID) ? facts.dataID : nil
    }

    private func completeFailoverReview(_ review: inout ChangeReview, _ to: NodeName?, _ primary: PrimaryRecord, _ loss: UInt64?) {
        let target = to ?? likelySuccessor(primary)
        if let to {
            let isCandidate = changeChecks.objection(toPromoting: to, acceptsUnverifiedData: loss == .max) == nil
            review.ask("loss_within_limit", isCandidate ? lossObjection(to, primary, allowed: loss) : nil)
        }
        let next = target?.rawValue ?? "the best replica"
        review.target = target
        review.steps = ["fence \(primary.node) and prove it", "promote \(next)", "send writes to \(next)"]
        if let target, let old = reports[primary.node]?.report.facts?.server, let new = reports[target]?.report {
            let lost = SlotForecast.fates(of: old, on: new, under: primary.token).filter { $0.state != .ready }
            review.steps += lost.map { "note: logical slot \($0.slot) is not ready on \(target): its consumer may have to begin anew" }
        }
        if answers(primary) { review.steps.append("note: \(primary.node) serves; `pgbastion switchover` is lossless and shorter") }
    }

    /// Whom a failover without a target will most likely take: who has the most, before those who would have to be waited for.
    private func likelySuccessor(_ primary: PrimaryRecord) -> NodeName? {
        let checks = changeChecks
        let possible = state.dataNodes.filter { checks.objection(toPromoting: $0.name) == nil }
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

    mutating func switchover(
        _ to: NodeName?, _ maxLag: UInt64?, _ maxTransaction: Double?, _ id: UInt64, _ m: RequestMetadata
    ) {
        let checks = changeChecks
        let target = to ?? mostAdvanced(checks.switchoverCandidates.compactMap { state.nodes[$0.name] })
        var review = ChangeReview(m)
        checks.reviewSwitchover(&review, target: target, maxLagBytes: maxLag, maxTransactionSeconds: maxTransaction)
        if let target = review.target, let primary = state.primary { review.steps = switchoverSteps(from: primary.node, to: target) }
        guard isGranted(review, id), let target, let primary = state.primary else { return }
        var record = OperationRecord(
            id: "op-\(raft.lastIndex.next)", kind: .switchover, phase: .checkpoint, from: primary.node, to: target,
            fromToken: primary.token, ballot: state.lastToken.next, isAutomatic: false)
        record.detail = primary.node.rawValue
        start(record, "switchover initiated", id, m)
    }

    private func switchoverSteps(from primary: NodeName, to target: NodeName) -> [String] {
        let slots = factCollector.slotFates(on: target)
        let missing = slots.filter { $0.state != .ready && $0.state != .impossible }.map(\.slot)
        return missing.map { "bring logical slot \($0) to \(target), which may restart its server" } + [
            "checkpoint on \(primary)", "hold new transactions", "stop \(primary)", "confirm that \(target) has the last record",
            "promote \(target)", "release the held transactions", "re-attach \(primary) as a replica",
        ] + slots.map { "the consumer of logical slot \($0.slot) \($0.state == .impossible ? "must begin anew" : "goes on")" }
            + readinessNotes(from: primary, to: target)
    }

    private func readinessNotes(from primary: NodeName, to target: NodeName) -> [String] {
        let current: ClusterView = view(now: now, wallTime: wallTime)
        let differences: [SettingsComparison.Difference] = current.nodes.filter { $0.name == target }.flatMap(current.settingsDifferences)
        let obstacle: String? = current.nodes.first { $0.name == primary }?.readiness?.restartObstacle
        return differences.filter(\.changesBehavior).map { "note: \($0.text)" }
            + (obstacle.map { ["note: PostgreSQL on \(primary) will not start again: \($0)"] } ?? [])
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
        changeChecks.reviewReinitialization(&review, node: factCollector.facts(of: record))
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
