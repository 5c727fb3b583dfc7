import ClusterModel
import FailoverCore
import RaftCore

/// What a leader does beyond consensus: policy, membership, placement.
extension BastionNode {
    mutating func lead() {
        guard isReadyLeader, let ledger, foundCluster() else { return }
        progressMembership()
        handOverOnStall()
        guard mayDecide else { return }
        let context = policyContext(state, ledger)
        decisions.record(policy.evaluate(context))
        if decisions.enforceLatest(effects: &effects) { reportSchedule.requestBroadcast(hasNewOrders: true) }
        if let ballot = decisions.latest.pledgeBallot { askForPledges(ballot, fetch: decisions.latest.fetch) }
        if let command = decisions.latest.command {
            carry(command, context)
        } else if let command = decisions.aligner.command(state: state, reports: reports.byNode, now: now) {
            proposeBlockingPolicy(command, rules: ["SE13"])
        } else if !proposeAuthority(), !carryOutPlans() {
            considerPlacement()
        }
        append(decisions.policyRefusalRecord(context: context, state: state, now: now, wallTime: wallTime))
        // As a policy command, so that it is not proposed again before it is applied.
        if !proposals.hasPendingPolicyCommand, let record = SuspensionEvents.record(context: context, wallTime: wallTime) {
            proposeBlockingPolicy(.appendDecision(record), rules: record.rules)
        }
        append(stateMarks.compare(reports: reports.byNode, identity: identity, state: state, wallTime: wallTime, effects: &effects))
    }

    mutating func append(_ record: DecisionRecord?) {
        if let record { propose(.appendDecision(record)) }
    }

    private func policyContext(_ state: ClusterState, _ ledger: LeaseLedger) -> PolicyContext {
        var context = PolicyContext(
            state: state, reports: reports.byNode, ledger: ledger, now: now, leader: identity.name,
            nextIndex: raft.lastIndex.next.rawValue, reportMaxAge: policy.settings.reportMaxAge)
        (context.startedAt, context.wallTime) = (startedAt, wallTime)
        return context
    }

    private mutating func carry(_ command: ClusterCommand, _ context: PolicyContext) {
        proposeBlockingPolicy(command, rules: decisions.latest.rules, evidence: context.evidence(decisions.latest.candidates))
        decisions.logCommand(command, state: state, term: raft.term, effects: &effects)
    }

    /// One command of the policy at a time: the next decision sees its result.
    private var mayDecide: Bool { !isRestingAfterPause && !proposals.hasPendingPolicyCommand }

    private var isRestingAfterPause: Bool {
        let report: NodeReport? = state.primary.flatMap { reports[$0.node]?.report }
        return !stalls.allowsPolicy(at: now, primary: report, isPromoting: state.primary?.phase == .assigned)
    }

    /// LE8: a release is a fact once the guard has told it. The appointment that waited for it follows it at once, so that one flush writes
    /// both; behind anything else in the log it would be refused.
    mutating func appoint(behind release: ClusterCommand) {
        guard !isRestingAfterPause, let ledger else { return }
        var next = state
        let entry = ClusterEntry(actor: DecisionRecord.policy, proposedTerm: raft.term.rawValue, wallTime: wallTime, command: release)
        guard next.apply(entry, term: raft.term.rawValue, index: raft.lastIndex.rawValue) == .applied else { return }
        let context = policyContext(next, ledger)
        var ahead = policy
        let found = ahead.evaluate(context)
        guard let command = found.command, case .assignPrimary = command else { return }
        policy = ahead
        decisions.record(found)
        carry(command, context)
    }

    /// - Returns: Whether the leader may go on.
    private mutating func foundCluster() -> Bool {
        let step: ClusterFounder.Step? = ClusterFounder.nextStep(state: state, identity: identity, settings: policy.settings)
        guard let step else { return state.cluster != nil }
        guard !proposals.hasPendingPolicyCommand else { return step.isUpdate }
        proposeBlockingPolicy(step.command, rules: step.rules)
        return false
    }

    private mutating func askForPledges(_ ballot: FencingToken, fetch: WALFetch?) {
        for node in state.dataNodes where node.memberID != identity.memberID {
            send(.pledgeRequest(term: raft.term.rawValue, ballot: ballot, fetch: fetch), to: node.memberID)
        }
        if identity.kind == .data { agent.received(pledgeRequest: ballot, fetch: fetch) }
    }

    /// RA23: the cluster gets its authority from whoever leads it when it needs one.
    ///
    /// - Returns: Whether one was proposed.
    private mutating func proposeAuthority() -> Bool {
        guard let offer = offeredAuthority, state.authority?.certificate == offer.replaces, !proposals.hasPendingPolicyCommand
        else { return false }
        proposeBlockingPolicy(state.requiresProof ? .setAuthority(offer) : .raiseFeatures(to: FeatureLevel.proof), rules: ["RA23"])
        return proposals.hasPendingPolicyCommand
    }

    // MARK: Membership

    private mutating func progressMembership() {
        progressAdds()
        progressRemovals()
        if membershipChanges.reconcile(state: state, raft: &raft) { handOver(to: nil) }
        MembershipChangeQueue.promoteLearner(state: state, raft: &raft, effects: &effects)
    }

    mutating func progressAdds() { carryOut(membershipChanges.advanceAdd(state: state, raft: &raft, now: now)) }

    mutating func progressRemovals() { carryOut(membershipChanges.advanceRemoval(state: state, raft: &raft, now: now)) }

    private mutating func carryOut(_ step: MembershipChangeQueue.Step?) {
        switch step {
        case .requireTimedLease: policy.requireTimedLease()
        case .register(let add):
            membershipChanges.recordAddProposal(at: propose(.registerNode(add.record), rules: ["RA9"], actor: add.actor, trace: add.trace))
        case .unregisterPredecessor(let old, let add):
            if state.operation?.from == old.name {
                cancelWaitingFailover(because: "restarted because \(old.name) rejoins", actor: add.actor, trace: add.trace)
            }
            let command: ClusterCommand = .removeNode(name: old.name, memberID: old.memberID)
            membershipChanges.recordAddProposal(at: propose(command, rules: ["RA10"], actor: add.actor, trace: add.trace))
        case .added(let add):
            log(.info, "membership.added", "node \(add.record.name) is added as a learner", ["request_id": add.trace.rawValue])
            answer(id: add.id, .success(ClusterReply(summary: "peer added", leader: identity.name)))
        case .unregister(let removal):
            let command: ClusterCommand = .removeNode(name: removal.record.name, memberID: removal.record.memberID)
            membershipChanges.recordRemovalProposal(at: propose(command, rules: ["RA11"], actor: removal.actor, trace: removal.trace))
        case .leaveLeadership(let removal):
            handOver(to: nil)
            refuse(
                removal.id,
                BastionError(.notLeader, "Raft leadership moves away from \"\(removal.record.name)\" first", hint: "repeat the request"))
        case .answer(let id, let result): answer(id: id, result)
        case nil: break
        }
    }

    // MARK: Placement

    /// RA18, ST9: a leader whose own disk needs more than 1 s for a write hands over.
    private mutating func handOverOnStall() {
        guard stalls.isDiskStalled(at: now), raft.isDiskBehindVoter, !raft.isTransferring,
            leadership.mayTransfer(cooldown: .seconds(2), now: now)
        else { return }
        leadership.recordTransferAttempt(now: now)
        if handOver(to: nil) {
            log(.warning, "raft.disk_stall", "transferring Raft leadership: a write has waited for more than 1 s", ["rule": "RA18"])
        }
    }

    /// RA17: the leader should reach the primary, and should share neither its node nor its site.
    private mutating func considerPlacement() {
        guard let primary = state.primary?.memberID, !raft.isTransferring, !membershipChanges.hasPendingAdds else { return }
        if let target = leaseRelay.betterLeader(primary: primary, raft: raft, now: now),
            leadership.mayTransfer(cooldown: .seconds(5), now: now)
        {
            leadership.recordTransferAttempt(now: now)
            if handOver(to: target) {
                log(.warning, "raft.placement", "transferring Raft leadership: only another member reaches the primary", ["rule": "RA17"])
            }
        } else if let target = leadership.successorAwayFromPrimary(state: state, raft: raft, reports: reports.byNode, now: now) {
            leadership.recordTransferAttempt(now: now)
            if handOver(to: target) {
                let place: String = primary == identity.memberID ? "on this node" : "in this site"
                log(.info, "raft.placement", "transferring Raft leadership: the primary runs \(place)", ["rule": "RA17"])
            }
        }
    }
}
