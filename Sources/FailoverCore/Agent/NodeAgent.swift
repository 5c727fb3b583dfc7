import ClusterModel

/// How one node converges (docs/protocol.md#rejoin): from what is, and what the cluster state asks for, to the next step.
///
/// One job runs at a time (AG15); orders to the guard are idempotent and may be repeated. What the agent remembers is
/// about its own jobs only and is not needed for safety.
package struct NodeAgent: Sendable {
    var memory = AgentMemory()

    package init() {}

    /// The next steps; evaluated on every change and every 250 ms. The first matching row wins.
    package mutating func evaluate(_ c: AgentContext) -> AgentDecision {
        guard c.guardStatus != nil, c.facts != nil, c.record?.kind == .data || c.state.cluster == nil else {
            return AgentDecision(.undecided)
        }
        memory.observe(c)
        var steps = obeyOrders(c)
        if memory.mustLookAgain(c) { steps.append(.order(.status)) }
        if let fence = fenceStranger(c) { return AgentDecision(.writable, steps + [fence]) }
        // LE13: a suspended server answers no job. It waits for its lease, unless its token has ended.
        if c.guardStatus?.isSuspended == true { return AgentDecision(.undecided, steps + (giveUpIfEnded(c) ?? [])) }
        if let recovery = recoverFirst(c) { return recovery.after(steps) }
        if let strange = handleStranger(c) { return strange.after(steps) }
        steps += upgradeBackgroundSteps(c)
        if let upgrading = upgradeSteps(c) { return AgentDecision(.upgrading, steps + upgrading) }
        if let waiting = awaitAcceptance(c) { return waiting.after(steps) }
        steps += pledgeSteps(c)
        if memory.job == .inspectStopped { steps += giveUpIfEnded(c) ?? [] }
        if memory.job != nil || memory.pledgeJob != nil { return AgentDecision(.undecided, steps) }
        if steps.contains(where: { if case .act = $0 { true } else { false } }) { return AgentDecision(.undecided, steps) }
        // D48: a start that was asked for may still be on its way to the guard; no job may change the files meanwhile.
        if memory.isStarting(c) { return AgentDecision(.starting, steps + [.watchClosely]) }
        return convergence(c).after(steps)
    }

    /// Restored data are not inspected, pledged, started or promoted before their archive recovery is complete. nil: there are none.
    private mutating func recoverFirst(_ c: AgentContext) -> AgentDecision? {
        if memory.isRecovering { return AgentDecision(.recovering, giveUpIfEnded(c) ?? []) }
        guard let request = RecoveryRule.request(c), memory.job == nil, memory.pledgeJob == nil, !memory.isStarting(c) else { return nil }
        // A server that an operator started is handled like any other.
        guard c.guardStatus?.stranger == nil || c.facts?.pendingRecovery == .running else { return nil }
        if let steps = giveUpIfEnded(c) { return AgentDecision(.recovering, steps) }
        if let decision = reinitialize(c) { return decision }
        // AG12: during maintenance the operator's restore may still be running.
        guard c.state.paused == nil || c.state.barrier != nil else { return AgentDecision(.paused) }
        if c.isAppointed, !c.isFencedForPrimary, let token = c.state.primary?.token {
            return AgentDecision(.recovering, fail(token, "SE1: its data directory was restored from a backup"))
        }
        let isDue: Bool = (c.isStopped || c.facts?.pendingRecovery == .running) && memory.mayRecover(request, c.now)
        return AgentDecision(.recovering, isDue ? [.act(.recover(request))] : [])
    }

    /// AG2, D60: data of another cluster are neither started nor replaced. nil: they are this cluster's.
    func foreignData(_ found: UInt64, _ c: AgentContext) -> Situation? {
        guard let expected = c.state.systemIdentifier, found != expected else { return nil }
        return .failed("D60: the data directory has system identifier \(found), the cluster has \(expected)")
    }

    /// What may start or stop the server or change its data: the first that applies.
    private mutating func convergence(_ c: AgentContext) -> AgentDecision {
        if let found = c.facts?.systemIdentifier, let foreign = foreignData(found, c) {
            return AgentDecision(foreign, c.guardStatus?.postmasterPID != nil ? [.order(.stop(budgetMilliseconds: 3000))] : [])  // AG2
        }
        if let steps = endStuckStart(c) { return AgentDecision(.stopping, steps) }
        if let decision = reinitialize(c) { return decision }
        if let steps = UnloggedRestart.steps(memory: &memory, c) { return AgentDecision(.stoppedPrimary, steps) }
        if let steps = restart(c) { return AgentDecision(.stopping, steps) }
        if let steps = giveUpIfEnded(c) ?? confirmDemotion(c) { return AgentDecision(.withoutPrimary, steps) }
        if needsLargerSettings(c), !c.wouldLoseStream {
            return AgentDecision(.stopping, [.order(.stop(budgetMilliseconds: 3000)), .watchClosely])
        }
        if c.isAppointed { return c.state.primary?.phase == .assigned ? AgentDecision(.promoting, promote(c)) : serve(c) }
        if let primary = c.state.primary, primary.node != c.me {
            if primary.phase == .serving { return follow(primary, c) }
            if primary.phase == .assigned, let steps = followAppointed(primary, c) { return AgentDecision(.withoutPrimary, steps) }
        }
        if let standby = c.state.standby, standby.endedBy == nil { return followUpstream(standby, c) }
        return AgentDecision(.withoutPrimary, withoutPrimary(c))
    }

    // MARK: Orders that need no job

    private mutating func obeyOrders(_ c: AgentContext) -> [AgentStep] {
        switch c.order {
        case .lower(let token, let lowering):
            guard c.guardStatus?.token == token, c.guardStatus?.lowered.contains(lowering) == false else { return [] }
            return [.order(.lower(lowering))]
        case .fence(let token, let reason):
            guard c.guardStatus?.token == token, c.guardStatus?.state != .fenced else { return [] }
            return [.order(.fence(token: token, reason: reason))]
        case .restartInPlace, nil: return []
        }
    }

    /// AG1: writable, but not under the current token.
    private func fenceStranger(_ c: AgentContext) -> AgentStep? {
        guard let status = c.guardStatus, status.mayBeWritable, status.postmasterPID != nil, status.state == .primary
        else { return nil }
        // Adopted while no token had been given; meanwhile another node was appointed.
        guard let token = status.token else {
            guard c.state.lastToken > .never, !c.isAppointed, !c.state.mayRunUnleased(c.me) else { return nil }
            return .order(.fence(token: c.state.lastToken, reason: "AG1: token \(c.state.lastToken) belongs to another node"))
        }
        // A guard of the former cluster keeps the lease it has until that ends, or its node is accepted (D68).
        guard c.state.primary?.token != token, c.state.lastToken > token, !c.state.mayRunUnleased(c.me) else { return nil }
        return .order(.fence(token: token, reason: "AG1: token \(token) is not current"))
    }

    /// LE10: the next primary may wait for this, so a look at the files of the stopped server does not hold it up.
    mutating func giveUpIfEnded(_ c: AgentContext) -> [AgentStep]? {
        guard let primary = c.state.primary, primary.node == c.me, primary.memberID == c.memberID,
            primary.phase == .ended || (c.isFencedForPrimary && !UnloggedRestart.keepsToken(memory: memory, c))
        else { return nil }
        return giveUp(c)
    }

    /// LE10: the token of this node has ended; stop what runs under it, then say so.
    private mutating func giveUp(_ c: AgentContext) -> [AgentStep]? {
        guard let primary = c.state.primary, let status = c.guardStatus,
            status.incarnation == primary.guardIncarnation, primary.released == nil
        else { return nil }
        if status.state == .fenced, status.token == primary.token {
            let clean = memory.stopped?.isCleanShutdown == true
            let evidence = ReleaseEvidence(manner: clean ? .cleanStop : .fenced, endOfWAL: memory.stopped?.end)
            memory.releasedToken = primary.token
            return [.release(primary.token, status.incarnation, evidence), .watchClosely]
        }
        // A planned stop that waits for its checkpoint is cut short as well.
        let needsStop: Bool = status.state == .primary || status.state == .armed || status.checkpointBytes != nil
        if status.postmasterPID != nil, status.token == primary.token, needsStop {
            if status.isSuspended {
                return [.order(.fence(token: primary.token, reason: "LE15: token \(primary.token) has ended")), .watchClosely]
            }
            if c.facts?.ignoresStop == true {
                return [.order(.fence(token: primary.token, reason: "DE3: its server is hung")), .watchClosely]
            }
            return [.order(.stop(budgetMilliseconds: GuardCore.urgentBudget.inMilliseconds)), .watchClosely]  // SE6
        }
        if c.isStopped {
            return [.order(.fence(token: primary.token, reason: "LE10: token \(primary.token) has ended")), .watchClosely]
        }
        return [.watchClosely]
    }

    // MARK: Jobs

    /// A job ended; its outcome decides what the next evaluation does.
    package mutating func finished(_ action: PostgresAction, _ outcome: PostgresOutcome, now: ClockStamp) {
        memory.finish(action, outcome, now: now)
    }

    /// Why the clone that `evaluate` asked for is needed.
    package var cloneReason: String? { memory.cloneReason }

    /// The shell began this job.
    package mutating func started(_ action: PostgresAction, now: ClockStamp) { memory.start(action, now: now) }

    package mutating func received(pledgeRequest ballot: FencingToken, fetch: WALFetch? = nil) {
        memory.pledge.request(ballot: ballot, fetch: fetch)
    }

    /// What the leader is told; never in the log. `situation` is that of the last evaluation.
    package func report(_ c: AgentContext, situation: Situation, version: String) -> NodeReport {
        var r = NodeReport(node: c.me, memberID: c.memberID, version: version)
        r.guardStatus = c.guardStatus
        r.facts = c.facts
        if c.guardStatus?.postmasterPID == nil { r.facts?.server = nil }
        r.stopped = c.isStopped && RecoveryRule.request(c) == nil ? memory.stopped : nil
        r.agentState = displayState(situation, c).rawValue
        (r.pledgedBallot, r.promoted) = (c.pledgedBallot, memory.promotion.report)
        (r.failedToken, r.failure) = (memory.failedToken, situation.cause ?? memory.failure)
        r.settledGeneration = memory.settlement.settledGeneration
        r.parametersVersion = parametersVersion(c)
        r.directiveResults = memory.directives.results
        r.outages = memory.directives.outages.isEmpty ? nil : memory.directives.outages
        r.runningDirective = memory.directives.running
        r.job = memory.progress
        r.job.recovered = c.facts?.recovered
        r.unfitToLead = c.unfitToLead ?? memory.delayed.objection(node: c.me, state: c.state)
        // The delay of a replica that is tagged nofailover surprises nobody.
        let unfit: String? = c.record?.tags.nofailover == true ? c.unfitToLead : r.unfitToLead
        r.job.obstacle = obstacle(situation, c) ?? c.facts?.unarchivedWAL ?? unfit ?? memory.slots.consumers.warning(now: c.now)
        r.job.waitsFor = NodeWait(situation: situation, memory: memory, c: c).text
        r.upstreamEnd = c.state.isStandby && !c.state.hasDiverged(data: c.facts?.dataID) ? memory.upstreamEnd : nil
        (r.upstream, r.upstreamError) = (memory.upstream.answer, memory.upstream.error)
        r.acknowledgesWhenServing = true
        r.isReplayingArchive = c.isReplayingArchive ? true : nil
        r.slotCopies = c.usesArchiveOnly ? nil : memory.slots.copies
        r.awaitsPromotionHook = c.isAppointed && c.state.primary?.phase == .assigned && c.promotion == .awaited ? true : nil
        (r.slotsUnder, r.upgrade) = (memory.slots.lookedUnder, memory.upgrade.report)
        r.replayBytesPerSecond = memory.replay.bytesPerSecond
        r.isSecondWriter = c.isSecondWriter ? true : nil
        return r
    }

    /// - Returns: What was tried since the last report and failed.
    package mutating func progressed(_ progress: JobProgress) -> [String] {
        let known = progress.startedAt == memory.progress.startedAt ? memory.progress.failedMethods?.count ?? 0 : 0
        memory.progress = progress
        return Array((progress.failedMethods ?? []).dropFirst(known))
    }

    private func displayState(_ situation: Situation, _ c: AgentContext) -> AgentState {
        if let job = memory.job {
            if case .clone = job { return .cloning }
            if case .rewind = job { return .rewinding }
            if memory.isRecovering || (job == .initialize && memory.progress.kind == "restore") { return .cloning }
        }
        guard let status = c.guardStatus else { return .failed }
        if status.state == .fencing || (status.state == .fenced && status.postmasterPID == nil) { return .fenced }
        if status.postmasterPID == nil { return if case .failed = situation { .failed } else { .stopped } }
        if status.isSuspended { return .suspended }
        guard let server = c.server else { return .starting }
        if !server.isInRecovery || c.isReplayingArchive { return .running }
        return server.receiver?.status == "streaming" ? .streaming : .catchingUp
    }
}
