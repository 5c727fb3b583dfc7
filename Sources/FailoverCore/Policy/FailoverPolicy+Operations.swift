import ClusterModel

/// How a running failover or switchover goes on. Every phase has a deadline and a way out.
extension FailoverPolicy {
    mutating func drive(_ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        switch operation.phase {
        case .pledge:
            switch operation.kind {
            case .bootstrap: appointBootstrap(operation, c, &d)
            case .standbyPromote where c.state.isStandby: promoteStandby(operation, c, &d)
            case .standbyPromote, .standbyDemote, .failover, .switchover: pledge(operation, c, &d)
            }
        case .checkpoint: checkpoint(operation, c, &d)
        case .hold: holdSessions(operation, c, &d)
        case .stop where operation.kind == .standbyDemote: demote(operation, c, &d)
        case .stop: stopAndReceive(operation, c, &d)
        case .undo: undo(operation, c, &d)
        case .promote: watchPromotion(operation, c, &d)
        case .settle: settle(operation, c, &d)
        }
    }

    // MARK: failover

    private mutating func appointBootstrap(_ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        guard let name = operation.to, let node = c.state.nodes[name], let report = c.fresh(name),
            let guardStatus = report.guardStatus, let timeline = report.position?.timeline,
            let basis = basis(for: node, c)
        else { return }
        guard c.state.barrier == nil || node.mayBeAccepted else {
            memory.explanation = "D15: \"\(name)\" was accepted and is \(node.standing.rawValue): \(node.standingReason)"
            return
        }
        // An adopted primary keeps the timeline it is on (AG5, D68). Of a restored cluster only the data knows the last timeline.
        let isAdopted = guardStatus.state == .primary && report.facts?.server?.isInRecovery == false
        let isFirst: Bool = basis == .never && timeline == c.state.lastTimeline
        let keeps = isAdopted ? c.state.barrier != nil || isFirst : isFirst && report.stopped?.unloggedFiles != nil
        let known = max(c.state.lastTimeline, timeline)
        let last = c.state.barrier == nil ? c.state.lastTimeline : TimelineID(known.rawValue + ClusterState.restoredTimelineGap)
        let parent = keeps ? (report.facts?.server?.history ?? report.stopped?.history)?.last?.timeline ?? TimelineID(0) : timeline
        let primary = AckRule.Member(node: name, dataID: report.facts?.dataID)
        let assignment = Assignment(
            token: operation.ballot, node: name, memberID: node.memberID, guardIncarnation: guardStatus.incarnation,
            timeline: keeps ? timeline : max(last.next, c.nextTimeline), parent: parent, basis: basis,
            rule: AckRule(token: operation.ballot, primary: primary, members: [], required: 0),
            mode: c.state.barrier == nil ? .off : SynchronousFloor(state: c.state, primary: name).firstMode,
            dropsOlderRules: true, certificate: nil, operationID: operation.id)
        d.propose(.assignPrimary(assignment), ["LE8", "AG5"])
    }

    private mutating func pledge(_ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        if isStoppingLivePrimary(operation, c) {
            memory.explanation = "SE6: the old primary \"\(operation.from?.rawValue ?? "")\" is being stopped"
            return
        }
        askForPledges(operation, c, &d)
        let asked: CandidateSelection.Question = question(operation, c)
        let selection = CandidateSelection(asked)
        let candidate = selection.candidates.first
        memory.provenSince = candidate?.isLossless == true ? memory.provenSince ?? c.now : nil
        guard let candidate, isTimeToDecide(candidate, operation, c) else {
            explain(selection, operation, c, &d)
            return
        }
        if memory.fetch.begin(selection: selection, question: asked, now: c.now) { d.pledgeBallot = operation.ballot }
        if let fetch: WALFetch = memory.fetch.awaited(pledges: memory.pledges, c) {
            d.fetch = fetch
            memory.explanation = "SE19: \"\(fetch.node)\" fetches the last WAL from \"\(fetch.source)\", which replays more slowly"
            return
        }
        guard let basis = basis(for: candidate.node, c) else {
            memory.explanation = "LE8: \"\(candidate.node.name)\" waits until the lease of token \(operation.fromToken) has provably ended"
            return
        }
        d.notChosen = selection.notChosen(besides: candidate)
        assign(candidate, basis, operation, c, &d)
    }

    /// SE6: a live primary that an operator replaces is stopped first, so that every replica gets its last record and the
    /// node that was asked for is not behind another one.
    private func isStoppingLivePrimary(_ operation: OperationRecord, _ c: PolicyContext) -> Bool {
        guard !operation.isAutomatic, memory.pledgesAskedAt == nil, memory.timeInPhase(c.now) < .milliseconds(1500),
            let status = c.fresh(operation.from)?.guardStatus
        else { return false }
        return status.token == operation.fromToken && status.postmasterPID != nil
    }

    private mutating func askForPledges(_ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        let isDue = memory.pledgesAskedAt.map { c.now.since($0) >= .milliseconds(300) } ?? true
        let missing = c.state.dataNodes.contains { memory.pledges[$0.name] == nil }
        // Without proof everybody is asked again every second: positions and reachability change.
        let retry = memory.pledgesAskedAt.map { c.now.since($0) >= settings.pledgeRetry } ?? true
        guard (isDue && missing) || retry else { return }
        memory.pledgesAskedAt = c.now
        d.pledgeBallot = operation.ballot
    }

    private func question(_ operation: OperationRecord, _ c: PolicyContext) -> CandidateSelection.Question {
        let oldServer = operation.from.flatMap { c.reports[$0]?.report.facts?.server }
        // A primary that is replaced alive has gone on since the failover began.
        let last = c.state.lastKnownEnd(of: operation, c.reports, lostAt: memory.phaseSince ?? c.now)
        let known = [operation.lsn, last].compactMap { $0 }.max()
        var reports: [NodeName: NodeReport] = [:]
        for node in c.state.dataNodes { reports[node.name] = c.fresh(node.name) }
        var question = CandidateSelection.Question(
            state: c.state, pledges: memory.pledges, excluded: memory.excluded, reports: reports, leader: c.leader,
            settings: settings, lastPrimaryLSN: known ?? (oldServer?.isInRecovery == false ? oldServer?.flushLSN : nil),
            lastPrimaryReportIsRecent: known != nil, suspects: suspects(operation, c))
        question.replaced = replaced(operation, c)
        return question
    }

    /// Who asks for a failover wants another primary. The old one is taken again only when for long nobody else could be.
    private func replaced(_ operation: OperationRecord, _ c: PolicyContext) -> NodeName? {
        guard !operation.isAutomatic, !operation.toIsFixed, operation.phases.map(\.name) == [OperationRecord.Phase.pledge.rawValue],
            memory.timeInPhase(c.now) < settings.fixedTargetTimeout, let from = operation.from, hasAlternative(to: from, c)
        else { return nil }
        return from
    }

    /// DE3, DE4: whose disk failed a moment ago, and whom this failover replaces because its server or disk hangs.
    private func suspects(_ operation: OperationRecord, _ c: PolicyContext) -> Set<NodeName> {
        var found = memory.failedDisks(c.now, within: settings.diskSuspicion)
        if let from = operation.from, c.state.wasStartedForFault(operation) { found.insert(from) }
        return found
    }

    /// SE6: decide when the best possible outcome is known.
    private func isTimeToDecide(
        _ candidate: CandidateSelection.Candidate, _ operation: OperationRecord, _ c: PolicyContext
    ) -> Bool {
        let silentButAlive = c.state.dataNodes.filter { memory.pledges[$0.name] == nil && c.fresh($0.name) != nil }
        if silentButAlive.isEmpty { return true }
        if candidate.isLossless {
            // A stopped server answers first, from its files; the replicas that run are worth more and need a moment longer.
            let isBetterToCome = silentButAlive.contains { c.fresh($0.name)?.facts?.server?.isInRecovery == true }
            let waits = candidate.pledge.isStopped && isBetterToCome && !operation.toIsFixed
            return memory.provenSince.map { c.now.since($0) >= (waits ? settings.pledgeWaitForReplicas : settings.pledgeGrace) } ?? false
        }
        let first = memory.pledgeArrivals.values.map(\.raw).min()
        return first.map { c.now.raw - $0 >= settings.pledgeWaitWithoutProof.inNanoseconds } ?? false
    }

    /// LE8: why nobody else can be writable any more; nil: not yet proven.
    func basis(for node: NodeRecord, _ c: PolicyContext) -> AssignmentBasis? {
        guard let last = c.state.primary else {
            if c.state.barrier?.accepted == node.name { return .attested }
            return c.state.lastToken == .never ? .never : c.state.isDemoted ? .released : nil
        }
        if last.released != nil { return .released }
        if last.node == node.name, last.memberID == node.memberID, let status = c.fresh(node.name)?.guardStatus,
            status.hasOutlivedServer(leaseMode: c.state.leases.mode), status.incarnation != last.guardIncarnation
        {
            return .sameNode
        }
        return c.ledger.hasExpired(last.token, state: c.state, now: c.now) ? .expired : nil
    }

    private func assign(
        _ candidate: CandidateSelection.Candidate, _ basis: AssignmentBasis, _ operation: OperationRecord,
        _ c: PolicyContext, _ d: inout PolicyDecision
    ) {
        let node = candidate.node
        guard let incarnation = c.fresh(node.name)?.guardStatus?.incarnation else { return }
        let mode = c.state.synchronous.mode
        let primary: AckRule.Member = AckRule.Member(node: node.name, dataID: candidate.pledge.dataID)
        let rule: AckRule = FirstRule(token: operation.ballot, primary: primary, position: candidate.pledge.position, context: c)
            .afterFailover(pledges: memory.pledges)
        let certificate = LossCertificate(
            operationID: operation.id, oldToken: operation.fromToken, newToken: operation.ballot, mode: c.state.synchronous.promisedMode,
            rules: c.state.synchronous.rules,
            answers: memory.pledges.values.sorted { $0.node < $1.node }.map { .init(node: $0.node, position: $0.position) },
            silent: c.state.dataNodes.map(\.name).filter { memory.pledges[$0] == nil },
            lastKnownPrimaryLSN: FormerPrimaryPosition.highestReported(state: c.state, reports: c.reports, pledges: memory.pledges),
            chosen: candidate.pledge.position, provenZero: candidate.isLossless,
            bytesMax: candidate.missingBytes)
        let assignment = Assignment(
            token: operation.ballot, node: node.name, memberID: node.memberID, guardIncarnation: incarnation,
            timeline: c.nextTimeline, parent: candidate.pledge.position.timeline, basis: basis, rule: rule,
            mode: mode, dropsOlderRules: !candidate.isLossless, certificate: certificate,
            operationID: operation.id)
        d.propose(.assignPrimary(assignment), ["LE8", "SE4", "SE6", "SE8"])
    }

    private mutating func explain(
        _ selection: CandidateSelection, _ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision
    ) {
        let lost = selection.rejected.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
        memory.explanation = (selection.proof.missing + lost).joined(separator: "; ")
        d.notChosen = selection.rejected.sorted { $0.key < $1.key }.map { (node: $0.key, reason: $0.value) }
        let waited = memory.timeInPhase(c.now)
        // SE10 prefers other nodes; when none can be promoted, those that failed once are tried again.
        if waited >= settings.retryExcluded { memory.excluded = [] }
        if operation.toIsFixed, waited >= settings.fixedTargetTimeout, selection.candidates.isEmpty {
            d.propose(
                .finishOperation(id: operation.id, result: .failed, message: memory.explanation), ["SE5", "SE6"])
        }
    }

    // MARK: promotion

    private mutating func watchPromotion(_ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        guard let primary = c.state.primary else { return }
        func giveUp(_ reason: String) {
            memory.excluded.insert(primary.node)
            d.propose(.abandonAssignment(token: primary.token, reason: reason), ["SE10", "D33"])
        }
        if primary.phase == .ended { return giveUp("\"\(primary.node)\" released its lease") }
        let waited = memory.timeInPhase(c.now)
        guard let report = c.fresh(primary.node) else {
            if waited >= settings.leaseTimeout { giveUp("\"\(primary.node)\" does not report") }
            return
        }
        if let promoted = report.promoted, promoted.token == primary.token {
            guard promoted.timeline == primary.timeline else {
                return giveUp("D32: it runs on timeline \(promoted.timeline), assigned was \(primary.timeline)")
            }
            d.propose(
                .recordPromotion(token: primary.token, timeline: promoted.timeline, forkLSN: promoted.forkLSN),
                ["D32", "D12"])
            return
        }
        if report.failedToken == primary.token { return giveUp(report.failure ?? "its agent reported a failure") }
        if let incarnation = report.guardStatus?.incarnation, incarnation != primary.guardIncarnation {
            return giveUp("LE5: its guard was restarted")
        }
        let replayed = report.facts?.server?.replayedLSN
        if memory.progressAt == nil || replayed != memory.progressLSN {
            memory.progressAt = c.now
            memory.progressLSN = replayed
        }
        if report.isStoppingOrRecovering { noteProgress(of: "recovery on \"\(primary.node)\"", c) }
        if report.awaitsPromotionHook == true {
            memory.progressAt = c.now
            memory.explanation = "waiting for the hook before_promotion on \"\(primary.node)\""
        }
        let starting = report.facts?.server == nil
        let limit = starting ? settings.primaryStartTimeout : settings.promoteTimeout
        if let at = memory.progressAt, c.now.since(at) >= limit {
            giveUp("no progress for \(limit.inMilliseconds / 1000) s")
        }
    }

    /// The text has no numbers, because each new explanation may be recorded. The node's report has them.
    mutating func noteProgress(of work: String, _ c: PolicyContext) {
        memory.progressAt = c.now
        memory.explanation = "waiting for \(work), which is making progress"
    }

    private func settle(_ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        guard let primary = c.state.primary, primary.phase == .serving else { return }
        let waited = memory.timeInPhase(c.now)
        let others = c.state.dataNodes.filter { $0.name != primary.node && c.fresh($0.name) != nil && $0.standing == .ready }
        let late = others.filter { memory.lostSince[$0.name] != nil && !followsIndirectly($0, primary, c) }.map(\.name)
        let known = c.fresh(primary.node)?.facts?.server != nil
        // SE18: one that has much to replay is not waited for, if another one streams.
        let isComplete: Bool = late.isEmpty || (late.count < others.count && !late.contains { ReplayForecast.isBrief(on: c.fresh($0)) })
        guard (isComplete && known && waited >= .milliseconds(300)) || waited >= settings.settleTimeout else { return }
        let note: String = late.isEmpty ? "" : "; not yet streaming: \(late.map(\.rawValue).joined(separator: ", "))"
        d.propose(
            .finishOperation(
                id: operation.id, result: .succeeded,
                message: "\(primary.node) is the primary (timeline \(primary.timeline))\(note)\(operation.endedSenders(c))"), ["SE10"])
    }

    // MARK: switchover

    /// The detail of phase `undo`, by which a new leader knows it too.
    private static let uncleanShutdown: String = "D37: the primary did not shut down cleanly"

    private mutating func checkpoint(_ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        let directive = "\(operation.id)-checkpoint-\(operation.fromToken)"
        // AG26: the checkpoint is no evidence of the slots, because one may have been created or lost its copy since.
        let awaited = memory.switchoverSlots.firstMissingSlot(of: operation, context: c)
        guard awaited == nil, let result = c.fresh(operation.from)?.directiveResults[directive] else {
            if let awaited { memory.explanation = "AG26: \"\(operation.to?.rawValue ?? "")\" gets logical slot \"\(awaited.slot)\" first" }
            let isOrdered: Bool = awaited == nil && c.state.directives.contains { $0.id == directive && $0.isOpen }
            if isOrdered, c.fresh(operation.from)?.facts?.progress != nil { noteProgress(of: "the primary's checkpoint", c) }
            if memory.timeWithoutProgress(c.now) >= settings.checkpointTimeout {
                let slow = awaited.map { "the target did not get logical slot \"\($0.slot)\"" + ($0.reason.map { " (\($0))" } ?? "") }
                finish(operation, .failed, "\(slow ?? "the checkpoint made no progress for 60 s"); nothing was changed", c, &d)
            }
            return
        }
        if let error = result {
            return finish(operation, .failed, "the checkpoint failed: \(error); nothing was changed", c, &d)
        }
        guard operation.kind != .standbyDemote else {
            return advance(operation, .stop, "\(operation.from?.rawValue ?? "") shuts down", &d)
        }
        memory.progressAt = c.now
        guard memory.catchUp.hasCaughtUp(target: operation.to, c) else {
            memory.explanation = "SW7: the primary serves until \"\(operation.to?.rawValue ?? "")\" has replayed its WAL"
            if memory.catchUp.timeWithoutGain(now: c.now) >= settings.checkpointTimeout {
                finish(operation, .failed, "the target does not catch up with the primary's WAL; nothing was changed", c, &d)
            }
            return
        }
        if drain(operation, c).isPrepared { advance(operation, .hold, "new sessions wait", &d) } else { drain(operation, c).release(&d) }
    }

    private mutating func holdSessions(_ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        switch memory.catchUp.judgeHold(target: operation.to, c) {
        case .ready: if let detail = drain(operation, c).stopDetail(primary: operation.from) { advance(operation, .stop, detail, &d) }
        case .behind: break
        case .failed: finish(operation, .failed, "the target fell behind in replay while transactions ended; the primary goes on", c, &d)
        }
    }

    private mutating func stopAndReceive(_ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        if c.fresh(operation.from)?.guardStatus?.checkpointBytes != nil { noteProgress(of: "the primary's shutdown", c) }
        let waited = memory.timeWithoutProgress(c.now)
        guard let report = c.fresh(operation.from), let status = report.guardStatus, status.postmasterPID == nil,
            status.allProcessesGone, let stopped = report.stopped
        else {
            if waited >= settings.stopTimeout { advance(operation, .undo, "the primary did not stop in time", &d) }
            return
        }
        guard stopped.isCleanShutdown else {
            return advance(operation, .undo, Self.uncleanShutdown, &d)
        }
        guard let target = c.fresh(operation.to), let position = target.position,
            position.timeline == stopped.end.timeline, position.lsn >= stopped.end.lsn
        else {
            if waited >= settings.stopTimeout + settings.receiveTimeout {
                advance(operation, .undo, "the target did not receive \(stopped.end.lsn) in time", &d)
            }
            return
        }
        guard c.state.primary?.released != nil else {
            if let slot = memory.switchoverSlots.firstMissingSlot(of: stopped, on: target) {
                return advance(operation, .undo, "the target lacks logical slot \"\(slot)\"; repeat the switchover to copy it", &d)
            }
            if let from = operation.from { d.orders[from] = .fence(operation.fromToken, reason: "SW: released") }
            return
        }
        assignSwitchover(operation, stopped, target, position, c, &d)
    }

    private func assignSwitchover(
        _ operation: OperationRecord, _ stopped: StoppedServer, _ target: NodeReport, _ position: WALPosition,
        _ c: PolicyContext, _ d: inout PolicyDecision
    ) {
        guard let to = operation.to, let node = c.state.nodes[to], let status = target.guardStatus else { return }
        let mode = c.state.synchronous.mode
        let primary: AckRule.Member = AckRule.Member(node: to, dataID: target.facts?.dataID)
        let rule: AckRule = FirstRule(token: operation.ballot, primary: primary, position: position, context: c)
            .afterSwitchover(from: operation.from)
        // SW5: the old primary's own answer gives the bound.
        let certificate = LossCertificate(
            operationID: operation.id, oldToken: operation.fromToken, newToken: operation.ballot, mode: mode,
            rules: c.state.synchronous.rules, answers: [.init(node: to, position: position)], silent: [],
            lastKnownPrimaryLSN: stopped.end.lsn, chosen: position, provenZero: true, bytesMax: 0)
        let assignment = Assignment(
            token: operation.ballot, node: to, memberID: node.memberID, guardIncarnation: status.incarnation,
            timeline: c.nextTimeline, parent: position.timeline, basis: .released, rule: rule, mode: mode,
            dropsOlderRules: false, certificate: certificate, operationID: operation.id)
        d.propose(.assignPrimary(assignment), ["SW5", "D37", "LE8"])
    }

    /// SW2: the old primary is started again in place, under its lease.
    private mutating func undo(_ operation: OperationRecord, _ c: PolicyContext, _ d: inout PolicyDecision) {
        guard let from = operation.from else { return }
        let report: NodeReport? = c.fresh(from)
        if report?.guardStatus?.lastExit?.cause == .fenced { memory.wasShutdownForced = true }
        if let stopped: StoppedServer = report?.stopped { memory.wasShutdownForced = !stopped.isCleanShutdown }
        if report?.guardStatus?.state == .primary, report?.facts?.server?.isInRecovery == false {
            guard memory.wasShutdownForced || operation.detail == Self.uncleanShutdown else {
                return finish(operation, .undone, operation.detail, c, &d)
            }
            let outcome: String = "\"\(from)\" is the primary again after a forced stop and crash recovery, which empties unlogged tables"
            return finish(operation, .failed, "\(operation.detail); \(outcome); see PostgreSQL's log there", c, &d)
        }
        if report?.isStoppingOrRecovering == true { noteProgress(of: "the restart of \"\(from)\"", c) }
        let released = c.state.primary?.phase == .ended
        if released || memory.timeWithoutProgress(c.now) >= settings.primaryStartTimeout {
            return advance(operation, .pledge, "the old primary could not be started again", &d)
        }
        d.orders[from] = .restartInPlace(operation.fromToken)
    }
}
