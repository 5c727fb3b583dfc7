import ClusterModel
import FailoverCore
import RaftCore

/// Admits operators' requests, has a `RequestPlanner` decide, and carries the decision out.
extension BastionNode {
    mutating func arrived(_ arrived: ArrivedRequest) {
        if isReadyLeader, MembershipPlanner.isTooEarly(for: arrived, observed: observed), requests.deferIfPossible(arrived) { return }
        guard arrived.metadata.rehearses else { return handle(arrived.request, id: arrived.id, arrived.metadata, arrived.peer) }
        let result: Result<ClusterReply, BastionError> = rehearse(arrived.request, id: arrived.id, arrived.metadata, arrived.peer)
        effects.append(.reply(id: arrived.id, result))
    }

    /// Those whose time has come, and all when this node does not lead any more.
    mutating func takeUpEarlyRequests() {
        guard requests.hasDeferred else { return }
        evaluation.recordChange()
        for request in requests.removeDeferred() { arrived(request) }
    }

    mutating func handle(_ request: ClusterRequest, id: UInt64, _ m: RequestMetadata, _ peer: PeerIdentity?) {
        review = ChangeReview(m)
        if case .snapshot = request {
            if let error = takeSnapshot() { return effects.append(.reply(id: id, .failure(error))) }
            effects.append(.reply(id: id, .success(ClusterReply(summary: "snapshot written at index \(raft.appliedIndex)"))))
            return
        }
        if case .takeHold(let seconds) = request {
            if let locked = RunPlanner.lockRefusal(of: request, metadata: m, state: state) { return refuse(id, locked) }
            return takeHold(seconds: seconds, id: id, metadata: m)
        }
        guard raft.role == .leader || isRehearsal else {
            return refuse(id, ProposalRefusal.notLeader(leader: raft.leader).asError(leader: leaderName))
        }
        guard isReadyLeader || raft.role != .leader, state.cluster != nil else {
            return refuse(id, BastionError(.busy, "the Raft leader is not ready yet", hint: "try again in a second"))
        }
        log(.info, "request.received", "request received", ["request_id": m.requestID.rawValue, "request": request.name, "actor": m.actor])
        requests.record(request, id: id, metadata: m)
        let locked: BastionError? = RunPlanner.lockRefusal(of: request, metadata: m, state: state)
        if let objection = locked ?? PausePlanner.restoredRefusal(of: request, state: state) { return refuse(id, objection) }
        if let objection = PostgresUpgradePlanner.refusal(of: request, observed: observed) { return refuse(id, objection) }
        if let decision = decide(request, metadata: m, peer: peer) { carryOut(decision, id: id, metadata: m) }
    }

    /// - Returns: nil for the requests that any node answers itself.
    private mutating func decide(_ request: ClusterRequest, metadata m: RequestMetadata, peer: PeerIdentity?) -> RequestDecision? {
        switch request {
        case .addPeer(let name, let host, let port, let learnerOnly):
            return MembershipPlanner(observed: observed, metadata: m).add(
                name, host: host, port: port, learnerOnly: learnerOnly, peer: peer, review: &review)
        case .promotePeer(let name): return MembershipPlanner(observed: observed, metadata: m).promote(name, review: &review)
        case .removePeer(let name, let force):
            return MembershipPlanner(observed: observed, metadata: m).remove(name, force: force, isRehearsal: isRehearsal, review: &review)
        case .transferLeadership(let to):
            return MembershipPlanner(observed: observed, metadata: m).transferLeadership(to: to, review: &review)
        case .failover(let to, let loss):
            return FailoverPlanner(observed: observed, metadata: m).failover(to: to, allowedLoss: loss, review: &review)
        case .switchover(let to, let lag, let transaction):
            return SwitchoverPlanner(observed: observed, metadata: m).switchover(
                to: to, maxLag: lag, maxTransaction: transaction, review: &review)
        case .pause(let seconds, let reason):
            return PausePlanner(observed: observed, metadata: m).pause(seconds: seconds, reason: reason, review: &review)
        case .resume: return PausePlanner(observed: observed, metadata: m).resume(review: &review)
        case .acceptPrimary(let node, let dead):
            return PausePlanner(observed: observed, metadata: m).acceptPrimary(node, assumeDead: dead, review: &review)
        case .promoteStandby(let lag): return StandbyPlanner(observed: observed, metadata: m).promote(maxLag: lag, review: &review)
        case .demoteToStandby(let upstream): return DemotionPlanner(observed: observed, metadata: m).demote(to: upstream, review: &review)
        case .recordBackup, .claimBackup, .acquireLock, .beatLock, .releaseLock, .recordRun, .appendJournal, .digestMark:
            return RunPlanner(observed: observed, metadata: m).record(request)
        case .reinitialize(let node, let from, let method, let keepOld):
            return ReinitializationPlanner(observed: observed, metadata: m).reinitialize(
                node, from: from, method: method, keepOld: keepOld, review: &review)
        case .patchPostgresParameters(let version, let set, let unset):
            return SettingsPlanner(observed: observed, metadata: m).patchParameters(
                version: version, set: set, unset: unset, review: &review)
        case .finalizeUpgrade: return SettingsPlanner(observed: observed, metadata: m).finalizeUpgrade(review: &review)
        case .upgradePostgres(let request):
            return PostgresUpgradePlanner(observed: observed, metadata: m).decide(request: request, review: &review)
        case .setAccessRules(let text, let version):
            return AccessPlanner(observed: observed, metadata: m).setRules(text, expectedVersion: version, review: &review)
        case .rotateSecrets(let step):
            return AccessPlanner(observed: observed, metadata: m).rotate(step, offer: offeredSecrets, review: &review)
        case .tag(let node, let set, let removed):
            return TagPlanner(observed: observed, metadata: m).tag(node, set: set, removed: removed, review: &review)
        case .createToken, .rotateToken, .revokeToken: return TokenPlanner(observed: observed, metadata: m).change(request, review: &review)
        case .plan(let action, let at, let zone):
            let node: BastionNode = self
            return SchedulePlanner(observed: observed, metadata: m).schedule(
                action, at: at, zoneMinutes: zone, judge: node.judge, review: &review)
        case .cancelPlan(let plan): return SchedulePlanner(observed: observed, metadata: m).cancel(plan, review: &review)
        case .drain(let node, let timeout):
            return NodePlanner(observed: observed, metadata: m).drain(node, timeout: timeout, review: &review)
        case .undrain(let node): return NodePlanner(observed: observed, metadata: m).undrain(node, review: &review)
        case .fence(let node): return NodePlanner(observed: observed, metadata: m).fence(node, review: &review)
        case .unfence(let node): return NodePlanner(observed: observed, metadata: m).unfence(node, review: &review)
        case .restart(let node): return NodePlanner(observed: observed, metadata: m).restart(node, review: &review)
        case .releaseHold(let node): return NodePlanner(observed: observed, metadata: m).releaseHold(node, review: &review)
        case .cancelOperation(let id): return CancellationPlanner(observed: observed, metadata: m).cancel(operation: id, review: &review)
        case .cancelDirective(let id): return CancellationPlanner(observed: observed, metadata: m).cancel(directive: id, review: &review)
        case .snapshot, .takeHold: return nil
        }
    }

    private mutating func carryOut(_ decision: RequestDecision, id: UInt64, metadata m: RequestMetadata) {
        // Q10: a repeated request proposes nothing.
        let first: ApplyResult? = m.idempotencyKey.flatMap { olderKeys.firstResult(of: $0, state: state) }
        switch decision {
        case .refuse(let error): refuse(id, error)
        case .reply(let reply): answer(id: id, .success(reply))
        case .propose(let command, let rules, let reply, let rejectionMeansAlreadySo):
            let pending: PendingProposal.Reply = .init(id: id, success: reply, rejectionMeansAlreadySo: rejectionMeansAlreadySo)
            if let first { return answer(id: id, ProposalTracker.answer(to: pending, result: first)) }
            propose(command, rules: rules, actor: m.actor, requestID: m.idempotencyKey, trace: m.requestID, reply: pending)
        case .failOver(let primary, let to, let loss):
            if first == nil { cancelWaitingFailover(because: "replaced by a request of \(m.actor)", actor: m.actor, trace: m.requestID) }
            let acceptance: ClusterCommand? = FailoverPlanner(observed: observed, metadata: m).dataAcceptance(
                from: primary, to: to, allowedLoss: loss)
            if first == nil, let acceptance { propose(acceptance, rules: ["SE5"], actor: m.actor, trace: m.requestID) }
            let start: RequestDecision = FailoverPlanner(observed: observed, metadata: m).startFailover(
                from: primary, to: to, allowedLoss: loss)
            carryOut(start, id: id, metadata: m)
            // Nothing is decided between the two entries.
            if raft.lastIndex > raft.appliedIndex { proposals.blockPolicy(until: raft.lastIndex) }
        case .addPeer(let record, let old):
            if let refusal = membershipChanges.refusalOfAdd(appliedIndex: raft.appliedIndex) { return refuse(id, refusal) }
            membershipChanges.enqueue(PendingAdd(id: id, record: record, trace: m.requestID, actor: m.actor, replaces: old, since: now))
            progressAdds()
        case .promotePeer(let node): promote(node.name, server: ServerID(rawValue: node.memberID.rawValue), id: id, metadata: m)
        case .removePeer(let node):
            membershipChanges.enqueue(PendingRemoval(id: id, record: node, trace: m.requestID, actor: m.actor, since: now))
            progressRemovals()
        case .transferLeadership(let node):
            // Before the transfer: a leader that transfers proposes nothing.
            recordChange("raft.transfer", "Raft leadership is to move to \(node?.name.rawValue ?? "the best voter")", m, node: node?.name)
            handOver(to: node.map { ServerID(rawValue: $0.memberID.rawValue) }, reply: id)
        }
    }

    private mutating func promote(_ name: NodeName, server: ServerID, id: UInt64, metadata m: RequestMetadata) {
        switch raft.changeMembership(.addVoter(server)) {
        case .success:
            recordChange("node.voter", "\(name) becomes a voter", m, node: name)
            effects.append(.reply(id: id, .success(ClusterReply(summary: "\"\(name)\" becomes a voter"))))
        case .failure(.alreadySo):
            effects.append(.reply(id: id, .success(ClusterReply(alreadySo: true, summary: "\"\(name)\" is a voter"))))
        case .failure(let refusal): refuse(id, .refusal("peer.caught_up", "cannot promote \"\(name)\": \(refusal)", nil))
        }
    }

    mutating func cancelWaitingFailover(because message: String, actor: String, trace: RequestID) {
        guard let waiting = state.operation, waiting.facts.isWaitingForProof else { return }
        propose(.cancelOperation(id: waiting.id, phase: waiting.phase, message: message), rules: ["D40"], actor: actor, trace: trace)
    }

    /// Something an operator did that changes no replicated state by itself: leadership, a learner's vote.
    private mutating func recordChange(_ kind: String, _ text: String, _ metadata: RequestMetadata, node: NodeName?) {
        var record = DecisionRecord(at: wallTime, kind: kind, rules: [], text: text)
        record.actor = metadata.actor
        record.requestID = metadata.requestID
        record.reason = metadata.reason
        record.node = node
        propose(.appendDecision(record))
    }

    // MARK: Answers

    mutating func answer(id: UInt64, _ result: Result<ClusterReply, BastionError>) {
        if case .failure(let error) = result, let request = requests.remove(id: id), isReadyLeader, state.cluster != nil {
            append(decisions.refusalRecord(of: request, error: error, now: now, wallTime: wallTime))
        }
        effects.append(.reply(id: id, result))
    }

    mutating func refuse(_ id: UInt64, _ error: BastionError) { answer(id: id, .failure(error)) }

    // MARK: Dry runs

    /// `--dry-run`: the change happens to a copy of this node, which is thrown away. So the checks are those of the change itself and
    /// of the state, and nothing can be proposed.
    ///
    /// A follower answers as well, from what the leader told it: for a client that forbids forwarding.
    private func rehearse(_ request: ClusterRequest, id: UInt64, _ m: RequestMetadata, _ peer: PeerIdentity?) -> Result<
        ClusterReply, BastionError
    > {
        var copy = self
        copy.isRehearsal = true
        copy.effects = []
        copy.handle(request, id: id, m, peer)
        return copy.review.rehearsalResult(of: id, effects: copy.effects, leader: copy.leaderName)
    }

    func judge(_ request: ClusterRequest, metadata: RequestMetadata) -> SchedulePlanner.Verdict {
        switch rehearse(request, id: 0, metadata, nil) {
        case .success(let reply): SchedulePlanner.Verdict(steps: reply.plan?.steps ?? [], target: reply.target)
        case .failure(let error): SchedulePlanner.Verdict(refusal: error)
        }
    }
}

extension ChangeReview {
    /// What the copy answered; a change that it only began is granted.
    fileprivate func rehearsalResult(of id: UInt64, effects: [NodeEffect], leader: NodeName?) -> Result<ClusterReply, BastionError> {
        var reply = ClusterReply(summary: "", leader: leader)
        for case .reply(id, let answer) in effects {
            switch answer {
            case .success(let done): reply = done
            // A follower that got as far as what only a leader can do.
            case .failure(let error): guard error.code == .notLeader else { return .failure(error) }
            }
        }
        // There is no operation to follow.
        reply.operationID = nil
        let steps = reply.alreadySo ? ["nothing to do"] : self.steps
        reply.plan = OperationPlan(checks: [PlanCheck("cluster.has_quorum", true, or: "")] + checks, steps: steps)
        reply.target = target
        return .success(reply)
    }
}
