import ClusterModel

/// How one node converges (docs/protocol.md#rejoin): from what is, and what the cluster state asks for, to the next step.
///
/// One job runs at a time (AG15); orders to the guard are idempotent and may be repeated. What the agent remembers is
/// about its own jobs only and is not needed for safety.
package struct NodeAgent: Sendable {
    var memory = AgentMemory()

    package init() {}

    /// The next steps; evaluated on every change and every 250 ms. The first matching row wins.
    package mutating func evaluate(_ c: AgentContext) -> [AgentStep] {
        guard c.guardStatus != nil, c.facts != nil, c.record?.kind == .data || c.state.cluster == nil else { return [] }
        memory.observe(c)
        var steps = obeyOrders(c)
        if memory.mustLookAgain(c) { steps.append(.order(.status)) }
        if let fence = fenceStranger(c) { return steps + [fence] }
        // LE13: a suspended server answers no job. It waits for its lease, unless its token has ended.
        if c.guardStatus?.isSuspended == true { return steps + (giveUpIfEnded(c) ?? []) }
        if let recovery = recoverFirst(c) { return steps + recovery }
        if let strange = handleStranger(c) { return steps + strange }
        steps += upgradeBackgroundSteps(c)
        if let upgrading = upgradeSteps(c) { return steps + upgrading }
        if let waiting = awaitAcceptance(c) { return steps + waiting }
        steps += pledgeSteps(c)
        if memory.job == .inspectStopped { steps += giveUpIfEnded(c) ?? [] }
        if memory.job != nil || memory.pledgeJob != nil { return steps }
        if steps.contains(where: { if case .act = $0 { true } else { false } }) { return steps }
        // D48: a start that was asked for may still be on its way to the guard; no job may change the files meanwhile.
        if memory.isStarting(c) { return steps + [.watchClosely] }
        steps += convergence(c)
        return steps
    }

    /// Restored data are not inspected, pledged, started or promoted before their archive recovery is complete. nil: there are none.
    private mutating func recoverFirst(_ c: AgentContext) -> [AgentStep]? {
        if memory.isRecovering { return giveUpIfEnded(c) ?? [] }
        guard let request = RecoveryRule.request(c), memory.job == nil, memory.pledgeJob == nil, !memory.isStarting(c) else { return nil }
        // A server that an operator started is handled like any other.
        guard c.guardStatus?.stranger == nil || c.facts?.pendingRecovery == .running else { return nil }
        if let steps = giveUpIfEnded(c) ?? reinitialize(c) { return steps }
        // AG12: during maintenance the operator's restore may still be running.
        guard c.state.paused == nil || c.state.barrier != nil else { return [] }
        if c.isAppointed, !c.isFencedForPrimary, let token = c.state.primary?.token {
            return fail(token, "SE1: its data directory was restored from a backup")
        }
        guard c.isStopped || c.facts?.pendingRecovery == .running, memory.mayRecover(request, c.now) else { return [] }
        return [.act(.recover(request))]
    }

    /// AG2, D60: data of another cluster are neither started nor replaced.
    mutating func isForeign(_ found: UInt64, _ c: AgentContext) -> Bool {
        guard let expected = c.state.systemIdentifier, found != expected else { return false }
        memory.state = "failed"
        memory.failure = "D60: the data directory has system identifier \(found), the cluster has \(expected)"
        return true
    }

    /// What may start or stop the server or change its data: the first that applies.
    private mutating func convergence(_ c: AgentContext) -> [AgentStep] {
        if let found = c.facts?.systemIdentifier, isForeign(found, c) {
            return c.guardStatus?.postmasterPID != nil ? [.order(.stop(budgetMilliseconds: 3000))] : []  // AG2
        }
        if let steps = endStuckStart(c) { return steps }
        if let steps = reinitialize(c) { return steps }
        if let steps = restart(c) { return steps }
        if let steps = giveUpIfEnded(c) { return steps }
        if let steps = confirmDemotion(c) { return steps }
        if needsLargerSettings(c) { return [.order(.stop(budgetMilliseconds: 3000)), .watchClosely] }
        if c.isAppointed { return c.state.primary?.phase == .assigned ? promote(c) : serve(c) }
        if let primary = c.state.primary, primary.node != c.me {
            if primary.phase == .serving { return follow(primary, c) }
            if primary.phase == .assigned, let steps = followAppointed(primary, c) { return steps }
        }
        if let standby = c.state.standby, standby.endedBy == nil { return followUpstream(standby, c) }
        return withoutPrimary(c)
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
            primary.phase == .ended || c.isFencedForPrimary
        else { return nil }
        return giveUp(c)
    }

    /// LE10: the token of this node has ended; stop what runs under it, then say so.
    private mutating func giveUp(_ c: AgentContext) -> [AgentStep]? {
        guard let primary = c.state.primary, let status = c.guardStatus,
            status.incarnation == primary.guardIncarnation, primary.released == nil
        else { return nil }
        memory.state = "stopped"
        if status.state == .fenced, status.token == primary.token {
            let clean = memory.stopped?.isCleanShutdown == true
            let evidence = ReleaseEvidence(manner: clean ? .cleanStop : .fenced, endOfWAL: memory.stopped?.end)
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

    package mutating func received(pledgeRequest ballot: FencingToken) {
        memory.pledge.request(ballot: ballot)
    }

    /// What the leader is told; never in the log.
    package func report(_ c: AgentContext, version: String) -> NodeReport {
        var r = NodeReport(node: c.me, memberID: c.memberID, version: version)
        r.guardStatus = c.guardStatus
        r.facts = c.facts
        if c.guardStatus?.postmasterPID == nil { r.facts?.server = nil }
        r.stopped = c.isStopped && RecoveryRule.request(c) == nil ? memory.stopped : nil
        r.agentState = displayState(c)
        r.pledgedBallot = c.pledgedBallot
        r.promoted = memory.promotion.report
        r.failedToken = memory.failedToken
        r.failure = memory.failure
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
        r.job.obstacle = obstacle(c) ?? c.facts?.unarchivedWAL ?? unfit ?? memory.slots.consumers.warning(now: c.now)
        r.job.waitsFor = NodeWait.text(agent: self, context: c)
        r.upstreamEnd = c.state.isStandby && !c.state.hasDiverged(data: c.facts?.dataID) ? memory.upstreamEnd : nil
        (r.upstream, r.upstreamError) = (memory.upstream.answer, memory.upstream.error)
        r.acknowledgesWhenServing = true
        r.isReplayingArchive = c.isReplayingArchive ? true : nil
        r.slotCopies = c.usesArchiveOnly ? nil : memory.slots.copies
        r.awaitsPromotionHook = c.isAppointed && c.state.primary?.phase == .assigned && c.promotion == .awaited ? true : nil
        r.slotsUnder = memory.slots.lookedUnder
        r.upgrade = memory.upgrade.report
        return r
    }

    /// - Returns: What was tried since the last report and failed.
    package mutating func progressed(_ progress: JobProgress) -> [String] {
        let known = progress.startedAt == memory.progress.startedAt ? memory.progress.failedMethods?.count ?? 0 : 0
        memory.progress = progress
        return Array((progress.failedMethods ?? []).dropFirst(known))
    }

    private func displayState(_ c: AgentContext) -> String {
        if let job = memory.job {
            if case .clone = job { return "cloning" }
            if case .rewind = job { return "rewinding" }
            if memory.isRecovering || (job == .initialize && memory.progress.kind == "restore") { return "cloning" }
        }
        guard let status = c.guardStatus else { return "failed" }
        if status.state == .fencing || (status.state == .fenced && status.postmasterPID == nil) { return "fenced" }
        guard status.postmasterPID != nil else { return memory.state == "failed" ? "failed" : "stopped" }
        if status.isSuspended { return "suspended" }
        guard let server = c.server else { return "starting" }
        if !server.isInRecovery || c.isReplayingArchive { return "running" }
        return server.receiver?.status == "streaming" ? "streaming" : "catching_up"
    }
}
