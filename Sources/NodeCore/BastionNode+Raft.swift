import ClusterModel
import FailoverCore
import RaftCore

/// Consensus inside the node: effects of Raft, applying entries, leadership.
extension BastionNode {
    /// This node leads and has applied an entry of its own term (RA5): only then may it grant, confirm and decide.
    package var isReadyLeader: Bool { raft.role == .leader && raft.hasCommittedInTerm && appliedTerm == raft.term }

    mutating func drainRaft() {
        // Limit: each round makes progress; the bound only guards against a defect.
        for _ in 0..<10_000 {
            noteRole()
            let ready = raft.ready()
            if ready.isEmpty { return }
            if let batch = ready.persist {
                stalls.recordWrite(number: batch.number, now: now)
                effects.append(.persist(batch))
            }
            for message in ready.messages { sendRaft(message) }
            if let snapshot = ready.installedSnapshot { install(snapshot) }
            for entry in ready.committed { apply(entry) }
            for read in ready.reads { finish(read) }
            if isRemoved { return }
        }
        effects.append(.halt(.internal, "the consensus core did not come to rest in 10,000 rounds"))
    }

    private mutating func sendRaft(_ message: RaftMessage) {
        let isBulk: Bool
        switch message.body {
        case .append(let append): isBulk = !append.entries.isEmpty
        case .snapshot: isBulk = true
        default: isBulk = false
        }
        effects.append(
            .send(to: MemberID(rawValue: message.to.rawValue), .raft(message), lane: isBulk ? .bulk : .urgent))
    }

    private mutating func noteRole() {
        let change: LeadershipTracker.LeaderChange = leadership.observe(leader: raft.leader)
        if change != .unchanged {
            evaluation.recordChange()
            // A new leader is asked at once and told everything at once.
            leaseRenewer.retrySoon(now: now)
            reportSchedule.requestReport()
            if change == .replaced { effects.append(.measured(.leaderChanged)) }
        }
        let leads = raft.role == .leader
        if leads { leadership.recordContact(now: now) }
        guard leads != leadership.isLeading || (leads && ledger?.term != raft.term.rawValue) else { return }
        evaluation.recordChange()
        proposals.unblockPolicy()
        if leads {
            ledger = LeaseLedger(term: raft.term.rawValue, becameLeaderAt: now)
            policy = FailoverPolicy(settings: policy.settings)
            leadership.beginLeading(now: now)
            address?.beginLeading(raft: raft, now: now)
            decisions.beginLeading()
            log(.info, "raft.became_leader", "became leader", ["term": "\(raft.term)"])
        } else {
            leadership.endLeading()
            ledger = nil
            decisions.endLeading()
            address?.endLeading()
            failPending()
            // Only a leader compares.
            if stateMarks.recordComparison(isMismatch: false) { effects.append(.measured(.digestMismatch(false))) }
            log(.warning, "raft.lost_leader", "lost leader", ["term": "\(raft.term)"])
        }
    }

    mutating func restore(from snapshot: Snapshot) throws {
        let content: SnapshotContent = try StateCodec.decode(SnapshotContent.self, snapshot.data)
        (state, olderKeys, appliedTerm) = (content.state, content.olderKeys, snapshot.term)
    }

    private mutating func install(_ snapshot: Snapshot) {
        evaluation.recordChange()
        do {
            try restore(from: snapshot)
            appliedMembership.restore(from: snapshot)
            snapshots.resetCounters()
            // Among what it says may be whom to let in.
            publisher.invalidatePeers()
            log(.info, "raft.snapshot_installed", "installed a snapshot", ["index": "\(snapshot.index)"])
        } catch {
            effects.append(.halt(.internal, "snapshot \(snapshot.index) cannot be read: \(error)"))
        }
    }

    private mutating func apply(_ entry: LogEntry) {
        if entry.kind != .command || entry.term != appliedTerm { evaluation.recordChange() }
        appliedTerm = entry.term
        snapshots.recordEntry(byteCount: entry.payload.count)
        switch entry.kind {
        case .empty: break
        case .membership: membershipCommitted(entry)
        case .command:
            do {
                apply(try StateCodec.decode(ClusterEntry.self, entry.payload), of: entry)
            } catch {
                effects.append(.halt(.internal, "entry \(entry.index) cannot be read by this version: \(error)"))  // RA20
            }
        }
        if entry.index == replay.target || !replay.contains(entry) { tellMembership() }
        for id in reads.removeReady(appliedIndex: raft.appliedIndex) { effects.append(.readConfirmed(id: id, true)) }
        proposals.unblockPolicy(appliedThrough: entry.index)
        if StateMarkTracker.isPeriodicMark(entry.index) { effects.append(.digest(state, index: entry.index.rawValue)) }
        // The shell reads whom to let in when it is told the members, and the state was an old one until now.
        if entry.index == replay.target { publisher.invalidatePeers() }
        prepareSnapshotIfDue(at: entry.index)
    }

    private mutating func apply(_ command: ClusterEntry, of entry: LogEntry) {
        if !command.command.isOnlyKept { evaluation.recordChange() }
        let whole: ClusterState? = invariants.isEnabled ? state : nil
        // Not the whole state: all of it that the entry changes would be copied.
        var before = ClusterState()
        (before.operation, before.directives) = (state.operation, state.directives)
        let oldestKey: IdempotencyRecord? = state.idempotency.first
        let result: ApplyResult = state.apply(command, term: entry.term.rawValue, index: entry.index.rawValue)
        olderKeys.keep(oldest: oldestKey, ifDroppedFrom: state)
        if let whole, let broken = state.brokenInvariant(after: whole) {
            effects.append(.halt(.internal, "broken invariant at entry \(raft.appliedIndex): \(broken)"))
        }
        let isNew = !replay.contains(entry)
        if isNew { CommandEvents.log(command, result: result, before: before, state: state, identity: identity, effects: &effects) }
        if let latency = proposals.stopTimer(for: entry.index, now: now), raft.role == .leader, entry.term == raft.term {
            effects.append(.measured(.applied(latency)))
        }
        if result == .applied {
            if isNew { CommandEvents.measure(command.command, before: before, state: state, effects: &effects) }
            noteApplied(command, at: entry.index)
        }
        answerProposal(at: entry.index, term: entry.term, result)
    }

    /// What a command means for this node beyond the state.
    private mutating func noteApplied(_ entry: ClusterEntry, at index: LogIndex) {
        switch entry.command {
        case .assignPrimary(let assignment):
            // LE8: only what this leader assigned in this term; entries of earlier terms are applied after a start as well.
            if raft.role == .leader, entry.proposedTerm == raft.term.rawValue { ledger?.assigned(assignment.token) }
        case .settleLeaseWait(let milliseconds):
            if raft.role == .leader { ledger?.settled(milliseconds: milliseconds) }
        // The shell asks again whom to let in when it is told the members.
        case .raiseFeatures, .finalizeUpgrade, .beginRotation: publisher.invalidatePeers()
        case .digestMark(let id):
            effects.append(.digest(state, index: index.rawValue))
            if stateMarks.removeAwaitedArchive(id: id) { handOutState(id, at: index) }
        default: break
        }
        proposals.unblockPolicy(appliedThrough: raft.appliedIndex)
    }

    private mutating func membershipCommitted(_ entry: LogEntry) {
        do {
            let membership = try Membership(decoding: entry.payload)
            appliedMembership.apply(membership, at: entry.index)
        } catch {
            effects.append(.halt(.internal, "membership entry \(entry.index) cannot be read: \(error)"))
        }
    }

    /// A member is registered an entry later than it is admitted: who the voters are is told when they have names.
    private mutating func tellMembership() {
        guard let names = appliedMembership.takeAnnouncement(state: state) else { return }
        log(.info, "membership.changed", "the voters are \(names.joined(separator: ", "))", ["index": "\(appliedMembership.index)"])
    }

    /// - Parameter index: Of the entry that was applied last.
    mutating func handOutState(_ id: String, at index: LogIndex) {
        effects.append(
            .archive(
                ArchivedSnapshot(
                    id: id, state: state, index: index.rawValue, term: appliedTerm.rawValue,
                    configIndex: appliedMembership.index.rawValue, members: appliedMembership.archivedMembers(state: state))))
    }

    /// ST6: due every 4,096 entries or 8 MiB. A large state takes long to encode, which consensus does not wait for.
    ///
    /// - Parameter index: Of the entry that was applied last. `raft.appliedIndex` is ahead of it until all that was committed together
    ///   is applied.
    private mutating func prepareSnapshotIfDue(at index: LogIndex) {
        guard snapshots.beginEncodingIfDue() else { return }
        effects.append(.encodeState(SnapshotContent(state: state, olderKeys: olderKeys), index: index.rawValue))
    }

    /// Nothing happens when a newer snapshot was installed meanwhile.
    mutating func stateEncoded(_ data: [UInt8]?, at index: LogIndex) {
        snapshots.finishEncoding()
        guard let data else { return log(.error, "raft.snapshot_failed", "could not encode the state") }
        guard let snapshot = raft.compact(through: index, data: data) else { return }
        effects.append(.saveSnapshot(snapshot, compactBefore: raft.firstIndex))
    }

    /// When asked for: at once.
    mutating func takeSnapshot() -> BastionError? {
        guard raft.appliedIndex > .zero else { return nil }
        do {
            let data = try StateCodec.encode(SnapshotContent(state: state, olderKeys: olderKeys))
            guard let snapshot = raft.compact(through: raft.appliedIndex, data: data) else { return nil }
            snapshots.resetCounters()
            effects.append(.saveSnapshot(snapshot, compactBefore: raft.firstIndex))
            return nil
        } catch {
            log(.error, "raft.snapshot_failed", "could not encode the state: \(error)")
            return BastionError(.internal, "could not write a snapshot", detail: "\(error)")
        }
    }

    private mutating func finish(_ read: ReadResult) {
        switch reads.resolve(read, appliedIndex: raft.appliedIndex) {
        case .answered(let id, let isConfirmed): effects.append(.readConfirmed(id: id, isConfirmed))
        case .awaitingApply: break
        case .untracked:
            if address?.finishRound(context: read.context, confirmed: read.index != nil) == true { return }
            finishLease(context: read.context, confirmed: read.index != nil)
        }
    }

    // MARK: Proposals

    /// Proposes a command of this leader; the answer comes with `PendingProposal.reply` or not at all.
    @discardableResult
    mutating func propose(
        _ command: ClusterCommand, rules: [String] = [], evidence: DecisionEvidence? = nil, actor: String = DecisionRecord.policy,
        requestID: RequestID? = nil, trace: RequestID? = nil, reason: String? = nil, reply: PendingProposal.Reply? = nil
    ) -> LogIndex? {
        let raisesLevel: Bool = if case .finalizeUpgrade(let level) = command { level > FeatureLevel.floor } else { false }
        // RA20: an older member would halt on the entry.
        if let refusal = UpgradeReadiness.refusal(requiring: command.requiredLevel, committed: state.featureLevel)
            ?? (raisesLevel ? membershipChanges.refusalOfLevelRaise : nil)
        {
            if let reply { refuse(reply.id, refusal) }
            return nil
        }
        let origin: RequestMetadata? = requests.metadata(for: trace)
        let requested = ClusterEntry(
            requestID: requestID, trace: trace, actor: actor, proposedTerm: raft.term.rawValue, wallTime: wallTime,
            rules: rules, evidence: evidence, reason: reason ?? origin?.reason, run: origin?.claim, command: command)
        let entry = state.admittingPastLocks(requested)
        if isRehearsal { return applyAtOnce(entry, reply) }
        do {
            switch raft.propose(try StateCodec.encode(entry)) {
            case .success(let receipt):
                proposals.startTimer(for: receipt.index, now: now)
                if raisesLevel { membershipChanges.recordLevelRaise(at: receipt.index) }
                if let reply { proposals.register(reply, at: receipt.index, term: receipt.term) }
                return receipt.index
            case .failure(let refusal):
                if let reply { refuse(reply.id, refusal.asError(leader: leaderName)) }
                return nil
            }
        } catch {
            effects.append(.halt(.internal, "a command cannot be encoded: \(error)"))
            return nil
        }
    }

    /// Proposes a command that the policy must see applied before it decides again.
    mutating func proposeBlockingPolicy(_ command: ClusterCommand, rules: [String] = [], evidence: DecisionEvidence? = nil) {
        if let at = propose(command, rules: rules, evidence: evidence, reason: command.restartReason) { proposals.blockPolicy(until: at) }
    }

    /// In the copy that a rehearsal is: what the state would refuse is refused there as well.
    private mutating func applyAtOnce(_ entry: ClusterEntry, _ reply: PendingProposal.Reply?) -> LogIndex {
        let index = raft.lastIndex.next
        let result = state.apply(entry, term: raft.term.rawValue, index: index.rawValue)
        if let reply { proposals.register(reply, at: index, term: raft.term) }
        answerProposal(at: index, term: raft.term, result)
        return index
    }

    private mutating func answerProposal(at index: LogIndex, term: Term, _ result: ApplyResult) {
        if let resolved = proposals.resolve(at: index, term: term, result: result) { answer(id: resolved.id, resolved.answer) }
    }

    private mutating func failPending() {
        let lost = BastionError(
            .unavailable, "this node is no longer the Raft leader; the outcome of the request is not known",
            hint: "check `pgbastion status`, then retry")
        for id in proposals.removeAll() { refuse(id, lost) }
        for id in membershipChanges.removeAll() { refuse(id, lost) }
    }
}
