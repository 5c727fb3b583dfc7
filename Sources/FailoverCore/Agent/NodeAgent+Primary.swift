import ClusterModel

/// AG6 and AG7: the node that is appointed, before and after its promotion.
extension NodeAgent {
    /// AG6: start as standby if stopped, then promote under the lease.
    mutating func promote(_ c: AgentContext) -> [AgentStep] {
        guard let primary = c.state.primary else { return [] }
        if c.facts?.dataDirectory != .present { return fail(primary.token, "D52: the data directory is empty") }
        if let job = c.facts?.unfinishedJob, !job.isComplete {
            return fail(primary.token, "D48: a \(job) of the data directory was interrupted")
        }
        guard c.guardStatus?.postmasterPID != nil else {
            // It was promoted and ended before that was recorded: it is restarted in place once it is (DE1).
            if memory.promotion.report?.token == primary.token { return [.watchClosely] }
            guard UnloggedRestart.isAdoption(primary: primary, memory: memory, c) else {
                return startAsStandby(settings(upstream: nil, c), c)
            }
            guard c.holdsLease, c.isStopped, memory.retryAt == nil else { return [.watchClosely] }
            guard memory.stopped != nil else { return [.act(.inspectStopped), .watchClosely] }
            return [.order(.resume(token: primary.token, incarnation: primary.guardIncarnation))] + startInPlace(primary, c)
        }
        guard let server = c.server else { return [.watchClosely] }
        guard server.isInRecovery else {
            if let steps = leaveGap(primary, server, c) { return steps }
            return [reportPromotion(primary, server, c), .watchClosely].compactMap { $0 }
        }
        // It may have been chosen while it was stopped and its settings were unknown.
        if c.guardStatus?.state != .primary, let objection: String = memory.delayed.objection(node: c.me, state: c.state) {
            return fail(primary.token, objection)
        }
        if server.timeline.next != primary.timeline, !memory.promotion.hasReservedTimeline(token: primary.token) {
            guard memory.retryAt == nil else { return [.watchClosely] }
            memory.promotion.noteTimelineReserved(token: primary.token)
            return [.act(.reserveTimeline(primary.timeline)), .watchClosely]  // AG9
        }
        // SE8: it begins under names that nobody has. A replica that has pledged shows them already.
        let wanted = settings(upstream: nil, c)
        guard memory.applied?.synchronousStandbyNames == wanted.synchronousStandbyNames else {
            return memory.retryAt == nil ? [.act(.applySettings(wanted)), .watchClosely] : [.watchClosely]
        }
        if let step = dropUnreadyCopies(c) { return [step, .watchClosely] }
        if c.guardStatus?.state != .primary, case .refused(let why) = c.promotion { return fail(primary.token, why) }
        if c.holdsLease, c.guardStatus?.state == .armed {
            // SE8: until a reload has reached every server process, the first commits would wait for nobody.
            guard wanted.synchronousStandbyNames.isEmpty || memory.placeholder.isEffective(now: c.now) else { return [.watchClosely] }
            return c.promotion == .granted ? [.order(.promote(token: primary.token)), .watchClosely] : [.watchClosely]
        }
        guard c.holdsLease, c.guardStatus?.state == .primary, memory.retryAt == nil else { return [.watchClosely] }
        return finishPromotion(primary, c)
    }

    /// The server was told. Nobody else changes anything here now, so it is asked for its role alone, and not for everything it knows.
    private mutating func finishPromotion(_ primary: PrimaryRecord, _ c: AgentContext) -> [AgentStep] {
        var steps: [AgentStep] = []
        if memory.promotion.takeFreeReplay(token: primary.token) || memory.freeReplayAt.map({ c.now.raw >= $0.raw }) ?? true {
            steps.append(freeReplay(resumes: true, c))
        }
        if memory.backgroundJob == nil { steps.append(.act(.awaitPromotion)) }
        return steps
    }

    /// A promotion waits until everything is replayed, and replay for sessions that read what it removes: they end, as long as it
    /// takes. So does a new stream that commits wait for.
    mutating func freeReplay(resumes: Bool, _ c: AgentContext) -> AgentStep {
        memory.freeReplayAt = c.now.advanced(by: .milliseconds(500))
        return .act(.freeReplay(resumes: resumes))
    }

    /// D32: the new timeline and its fork point, seen in the running server.
    private mutating func reportPromotion(_ primary: PrimaryRecord, _ server: ServerFacts, _ c: AgentContext) -> AgentStep? {
        guard c.guardStatus?.state == .primary, c.holdsLease, server.timeline == primary.timeline,
            let fork = server.history.last?.switchPoint ?? (isFirstTimeline(server) ? .zero : nil)
        else { return nil }
        memory.promotion.record(report: PromotionReport(token: primary.token, timeline: server.timeline, forkLSN: fork))
        return nil
    }

    /// Adopted on timeline 1, which has no history (AG5).
    private func isFirstTimeline(_ server: ServerFacts) -> Bool { server.timeline.rawValue == 1 }

    mutating func fail(_ token: FencingToken, _ reason: String) -> [AgentStep] {
        memory.failedToken = token
        memory.failure = reason
        return [.order(.fence(token: token, reason: reason))]
    }

    /// AG7: serving; keep settings, roles, slots and synchronous names as the state wants them.
    mutating func serve(_ c: AgentContext) -> AgentDecision {
        guard let primary = c.state.primary else { return AgentDecision(.withoutPrimary) }
        if let operation = c.state.operation, operation.from == c.me, operation.fromToken == primary.token,
            operation.kind.stopsPrimary, c.leaderReport != nil, let steps = switchover(operation, c)
        {
            return AgentDecision(.primary, steps)
        }
        return c.guardStatus?.postmasterPID != nil ? AgentDecision(.primary, keepServing(primary, c)) : afterStop(primary, c)
    }

    private mutating func keepServing(_ primary: PrimaryRecord, _ c: AgentContext) -> [AgentStep] {
        guard c.holdsLease, let server = c.server, !server.isInRecovery else {
            return memory.wasJustStarted(now: c.now) ? [.watchClosely] : []
        }
        // First of all: commits wait for the names under which they are acknowledged.
        if let step = keepSynchronous(server, c) { return [step] }
        if memory.promotion.needsRoles(token: primary.token, hasProblems: server.roleProblems != nil, now: c.now) {
            guard memory.retryAt == nil else { return [] }
            memory.promotion.noteRolesEnsured(token: primary.token, now: c.now)
            return [.act(.ensureRoles)]
        }
        return background(primary, server, c)
    }

    /// The server ended under the lease: look at its files, then wait for the leader's decision (DE1).
    private mutating func afterStop(_ primary: PrimaryRecord, _ c: AgentContext) -> AgentDecision {
        guard c.isStopped, memory.retryAt == nil else { return AgentDecision(.stoppedPrimary, [.watchClosely]) }
        if case .restartInPlace(primary.token) = c.order, c.holdsLease, memory.mayServeAgain(token: primary.token, in: c.state) {
            return AgentDecision(.starting, startInPlace(primary, c))
        }
        let inspects: Bool = memory.stopped == nil && !c.expectsRestartInPlace
        return AgentDecision(.stoppedPrimary, inspects ? [.act(.inspectStopped), .watchClosely] : [.watchClosely])
    }

    private mutating func startInPlace(_ primary: PrimaryRecord, _ c: AgentContext) -> [AgentStep] {
        let wanted = settings(upstream: nil, c)
        guard memory.applied == wanted, memory.preparedStart == .inPlace else { return [.act(.prepareInPlaceStart(wanted))] }
        return memory.mayAskForStart(c.now) ? [.startInPlace(primary.token), .watchClosely] : [.watchClosely]
    }

    /// D37: a switchover or demotion on the old primary; nil: nothing special in this phase.
    private mutating func switchover(_ operation: OperationRecord, _ c: AgentContext) -> [AgentStep]? {
        switch operation.phase {
        case .checkpoint:
            let id = "\(operation.id)-checkpoint-\(operation.fromToken)"
            let isDue: Bool = memory.directives.needsCheckpoint(id: id, c) && memory.backgroundJob == nil
            guard isDue, !isAwaitingSlots(operation, c) else { return nil }
            memory.directives.beginCheckpoint(id: id, now: c.now)
            return [.act(.checkpoint)]
        case .stop:
            if c.guardStatus?.postmasterPID != nil {
                guard c.guardStatus?.state == .primary else { return [.watchClosely] }
                return [.order(.stop(budgetMilliseconds: 3000)), .watchClosely]
            }
            guard c.isStopped, memory.stopped == nil, memory.retryAt == nil else { return [.watchClosely] }
            return [.act(.inspectStopped), .watchClosely]
        default: return nil
        }
    }

    // MARK: Upkeep

    /// The synchronous names, and SE9: when the rule in force is settled.
    private mutating func keepSynchronous(_ server: ServerFacts, _ c: AgentContext) -> AgentStep? {
        let wanted = settings(upstream: nil, c)
        let synchronous = c.state.synchronous
        if memory.applied?.upstream != nil || memory.applied != wanted
            || server.synchronousStandbyNames != wanted.synchronousStandbyNames
        {
            guard memory.retryAt == nil else { return nil }
            let turnsWaitingOn = server.synchronousStandbyNames.isEmpty && !wanted.synchronousStandbyNames.isEmpty
            memory.settlement.namesChanged()
            return .act(turnsWaitingOn ? .proveSynchronousWait(wanted) : .applySettings(wanted))
        }
        guard let cluster = c.state.cluster?.id else { return nil }
        memory.settlement.observe(server: server, synchronous: synchronous, cluster: cluster, readAt: c.facts?.begunAt ?? c.now, now: c.now)
        return nil
    }

    private mutating func background(_ primary: PrimaryRecord, _ server: ServerFacts, _ c: AgentContext) -> [AgentStep] {
        guard memory.backgroundJob == nil, memory.retryAt == nil else { return [] }
        if c.isBehindRequestedWAL(server) { return [.act(.leaveGap)] }
        if let confirmed = memory.slots.takeConfirmed() { return [.act(.advanceSlots(confirmed))] }
        if let step = slots(c) ?? moveSlots(primary, server, c) ?? keepConsumerSlots(server, c) { return [step] }
        if memory.promotion.takeCheckpoint(token: primary.token) {
            // A rewind needs a checkpoint on the new timeline (AG19); nobody waits for it (D34).
            return [.act(.checkpoint)]
        }
        return c.facts?.unfinishedJob != nil ? [.act(.finishRejoin)] : []
    }

    /// AG20: a physical slot for every other data node. A replica tagged `nostream` neither gets nor keeps any.
    mutating func slots(_ c: AgentContext) -> AgentStep? {
        // AG27: a replica that keeps the old version would only retain WAL.
        let others: [NodeName] = c.state.dataNodes.map(\.name).filter { $0 != c.me && c.state.postgresUpgrade?.retains(node: $0) != true }
        let keepsSlots: Bool = c.isAppointed || !c.state.isTaggedNostream(c.me)
        let keep: [String] = others.filter { keepsSlots && !c.state.isTaggedNostream($0) }.map(\.slotName)
        let action = memory.physicalSlots.ensure(keep: keep, ofMembers: others.map(\.slotName), present: c.server?.slots ?? [], now: c.now)
        return action.map { .act($0) }
    }
}
