import ClusterModel

/// AG3, AG4, AG8, AG10, AG11: nodes that follow somebody, or nobody yet.
extension NodeAgent {
    /// AG8: another node is the primary and serves.
    mutating func follow(_ primary: PrimaryRecord, _ c: AgentContext) -> AgentDecision {
        // SE3: also a pledge that is asked for but not durable yet.
        guard primary.token >= max(c.pledgedBallot, memory.pledge.wantedBallot), let upstream = c.state.endpoint(of: primary.node) else {
            return AgentDecision(.pledged)
        }
        var wanted = settings(upstream: c.usesArchiveOnly ? nil : streamSource(under: primary.node, primary.timeline, c), c)
        if c.usesArchiveOnly { (wanted.usesArchive, wanted.carriesSlots) = (true, false) }
        if c.guardStatus?.postmasterPID != nil {
            if c.server?.isInRecovery == false { return AgentDecision(.writable) }
            let situation: Situation = .following(source: "\(wanted.upstream?.node ?? primary.node)", missingWAL: missingWAL(primary, c))
            return AgentDecision(situation, followRunning(wanted, primary, missingWAL: situation.missingWAL, c))
        }
        guard mayStart(c) else { return AgentDecision(.paused) }
        guard c.isStopped, memory.retryAt == nil else { return AgentDecision(.starting) }
        guard c.facts?.dataDirectory == .present else { return clone(upstream, reason: "the data directory is empty", c) }
        if let why = memory.watch.copyReason { return clone(upstream, reason: why, cause: why, c) }
        if let job = c.facts?.unfinishedJob {
            // D48: what ended well only waits for its first start; whatever was interrupted is never started.
            // One whose source was replaced meanwhile, and that did not fit any more when it ran, begins again.
            guard job.isComplete else { return clone(upstream, reason: "D48: the last \(job) did not finish", c) }
            guard memory.completedJobDiverged else { return AgentDecision(.starting, startAsStandby(wanted, c)) }
            return clone(upstream, reason: "the last clone or rewind has diverged from the present primary", c)
        }
        guard let stopped = memory.stopped else { return AgentDecision(.starting, [.act(.inspectStopped)]) }
        // The facts may be older than the files.
        if let foreign = foreignData(stopped.control.systemIdentifier, c) { return AgentDecision(foreign) }
        if ranWithoutToken(stopped, c) {
            // Same timeline, other records: positions prove nothing, and `pg_rewind` sees no fork.
            let why: String = "AG1: it was writable on timeline \(stopped.end.timeline) without the fencing token"
            return clone(upstream, reason: why, cause: why, c)
        }
        let newestEnd = c.report(of: primary.node)?.facts?.server?.flushLSN
        switch c.lineage?.verdict(on: stopped.end, newestEnd: newestEnd) ?? .fits {
        case .fits: return AgentDecision(.starting, startAsStandby(wanted, c))
        case .diverged(let why):
            if primaryMayHaveMovedOn(stopped, primary, c) { return AgentDecision(.starting, [.watchClosely]) }
            if let objection = DivergedData(stopped: stopped, c).objection(memory: memory) { return AgentDecision(.failed(objection)) }
            return rejoin(upstream, stopped, primary, cause: why, c)
        }
    }

    /// SE8: replicas stream from the appointed node while it is promoted, so that they are there when it serves. It confirms nothing to
    /// anybody before that, so it can still be given up without a trace. nil: this one has to wait until it serves.
    mutating func followAppointed(_ primary: PrimaryRecord, _ c: AgentContext) -> [AgentStep]? {
        guard let operation = c.state.operation, operation.kind == .failover || operation.kind == .switchover, c.state.barrier == nil,
            primary.token >= max(c.pledgedBallot, memory.pledge.wantedBallot), let upstream = c.state.endpoint(of: primary.node),
            let appointed = c.report(of: primary.node), appointed.memberID == primary.memberID,
            let server = c.server, server.isInRecovery, let proof = c.state.certificates.last(where: { $0.newToken == primary.token }),
            server.end <= proof.chosen, !c.usesArchiveOnly
        else { return nil }
        memory.pledge.receiverMayRun()
        let wanted = settings(upstream: upstream, c)
        guard memory.applied != wanted, memory.retryAt == nil else { return [] }
        return [.act(.applySettings(wanted))]
    }

    /// D42 on equal timelines: the primary's end is known from its reports, which lag behind what it already sent.
    /// Only an end that it has not reached some reports later is a divergence.
    private func primaryMayHaveMovedOn(_ stopped: StoppedServer, _ primary: PrimaryRecord, _ c: AgentContext) -> Bool {
        guard stopped.end.timeline == primary.timeline, let at = memory.stoppedAt else { return false }
        return c.now.since(at) < .seconds(5)
    }

    /// AG12: while paused nothing is started by itself; what an operation or directive asks for is.
    private func mayStart(_ c: AgentContext) -> Bool {
        guard c.state.paused != nil else { return true }
        return c.state.operation?.from == c.me || isSwitchoverTarget(c) || memory.directives.running != nil
    }

    private mutating func followRunning(
        _ wanted: ManagedSettings, _ primary: PrimaryRecord, missingWAL: String?, _ c: AgentContext
    ) -> [AgentStep] {
        guard let server = c.server else { return [] }
        memory.pledge.receiverMayRun()
        let streams = server.receiver?.status == "streaming"
        if memory.applied != wanted || (!streams && !isInForce(wanted, server, c)) {
            return memory.retryAt == nil ? [.act(.applySettings(wanted)), .watchClosely] : []
        }
        if streams, c.facts?.unfinishedJob != nil, memory.backgroundJob == nil { return [.act(.finishRejoin)] }
        if !streams, hasDiverged(server, primary, c) {
            (memory.completedJobDiverged, memory.hasReplayedDivergedWAL) = (c.facts?.unfinishedJob != nil, true)
            return [.order(.stop(budgetMilliseconds: 3000))]
        }
        if let restart = restartForBlockedTimeline(server: server, context: c) { return restart }
        if c.usesArchiveOnly { return followArchive(server: server, primary: primary, c) }
        if !streams, c.state.paused == nil, let why = missingWAL, memory.watch.mayCopy(c.now) {
            if c.restoresWAL, memory.watch.asksArchive(c.now) { return [.watchClosely] }
            memory.watch.needsCopy(why)
            return [.order(.stop(budgetMilliseconds: 3000)), .watchClosely]
        }
        if memory.reconnection.isDue(server: server, primary: c.report(of: primary.node)) { return [.order(.reload), .watchClosely] }
        if ReplayDemand.isDue(memory: memory, c) { return [freeReplay(resumes: false, c), .watchClosely] }
        if streams, memory.slots.copies != nil, memory.slots.isStopping(c.now) { return [.watchClosely] }
        if streams, restartsForSlots(primary, c) { return [.order(.stop(budgetMilliseconds: 3000)), .watchClosely] }
        if streams, memory.backgroundJob == nil,
            let step = slots(c) ?? advanceReplicaSlots(following: primary.node, c) ?? carrySlots(primary, c)
        {
            return [step]
        }
        return streams && !c.isAwaited ? [] : [.watchClosely]
    }

    /// The line that includes our settings may be gone: configuration management wrote the operator's file anew.
    func isInForce(_ wanted: ManagedSettings, _ server: ServerFacts, _ c: AgentContext) -> Bool {
        guard let since = memory.notStreamingSince, c.now.since(since) >= .seconds(2) else { return true }
        return server.primaryConninfoHost == wanted.upstream?.host && server.primaryConninfoPort == wanted.upstream?.port
    }

    /// D42: a running replica whose data cannot follow is stopped and rewound.
    private func hasDiverged(_ server: ServerFacts, _ primary: PrimaryRecord, _ c: AgentContext) -> Bool {
        guard let since = memory.notStreamingSince, c.now.since(since) >= .seconds(2), c.state.paused == nil else {
            return false
        }
        guard server.timeline != primary.timeline, c.lineage?.continuationAwaited(by: server) == nil else { return false }
        if server.applyDelay != nil, memory.delayed.hasPendingWAL(now: c.now) { return false }
        if case .diverged = c.lineage?.verdict(on: server.end, newestEnd: nil) { return true }
        return false
    }

    /// AG19: rewind if its preconditions hold, else a fresh clone.
    ///
    /// `pg_rewind` does nothing on equal timelines, but the recovery of an unclean target before it writes a record that the
    /// primary does not have.
    private mutating func rejoin(
        _ upstream: PostgresEndpoint, _ stopped: StoppedServer, _ primary: PrimaryRecord, cause: String, _ c: AgentContext
    ) -> AgentDecision {
        let data: DivergedData = DivergedData(stopped: stopped, c)
        if data.awaitsOtherCopy(memory: memory) { return AgentDecision(.copying(cause: cause), [.watchClosely]) }
        if let obstacle = data.obstacleToRewind(primary: primary, memory: memory) {
            let reason: String = "\(cause), and it cannot be rewound: \(obstacle)"
            return clone(upstream, reason: reason, cause: reason, keeping: data.retention, c)
        }
        guard hasCheckpoint(primary, c) else { return AgentDecision(.awaitingCheckpoint(of: primary.node, cause: cause), [.watchClosely]) }
        let action: PostgresAction = .rewind(source: upstream, keepsWAL: data.mayHoldAcknowledgedCommits)
        return AgentDecision(.copying(cause: cause), memory.copies.isOver(for: upstream, c.now) ? [.act(action)] : [])
    }

    private mutating func clone(
        _ primary: PostgresEndpoint, reason: String, cause: String? = nil, keeping seconds: UInt64? = nil, _ c: AgentContext
    ) -> AgentDecision {
        memory.cloneReason = reason
        let copying: Situation = .copying(cause: cause)
        guard !awaitsLocalCloneSource(under: primary.node, context: c) else { return AgentDecision(copying, [.watchClosely]) }
        let source = cloneSource(under: primary.node, c) ?? primary
        let action: PostgresAction = .clone(source: source, slot: c.ownSlot, keepOldSeconds: seconds)
        return AgentDecision(copying, memory.copies.isOver(for: source, c.now) ? [.act(action)] : [])
    }

    /// AG14: a start is always as standby.
    mutating func startAsStandby(_ wanted: ManagedSettings, _ c: AgentContext) -> [AgentStep] {
        guard c.isStopped, memory.retryAt == nil else { return [] }
        guard memory.applied == wanted, memory.preparedStart == .standby else {
            return [.act(.prepareStandby(wanted)), .watchClosely]
        }
        if let step = copySlots(wanted, c) { return [step, .watchClosely] }
        return memory.mayAskForStart(c.now) ? [.startStandby, .watchClosely] : [.watchClosely]
    }

    /// AG4, AG5, AG10: no primary serves.
    mutating func withoutPrimary(_ c: AgentContext) -> [AgentStep] {
        guard c.isStopped, memory.retryAt == nil else { return [] }
        if c.state.lastToken == .never {
            guard c.mayInitialise, c.state.cluster != nil else { return [] }
            guard c.facts?.dataDirectory == .present else { return [.act(.initialize)] }
            if memory.stopped == nil, (c.facts?.control?.state ?? .shutDown) == .shutDown { return [.act(.inspectStopped), .watchClosely] }
            // AG28: with unlogged data it waits for its lease, and then starts in place.
            return memory.stopped?.unloggedFiles == nil ? startAsStandby(settings(upstream: nil, c), c) : [.watchClosely]
        }
        guard c.facts?.dataDirectory == .present, c.state.paused == nil else { return [] }
        if let job = c.facts?.unfinishedJob {
            // D48: a base backup has the WAL that makes it consistent. Once it runs, it pledges, and an operator can promote it.
            let isSelfContained: Bool = job == .cloneComplete && c.facts?.needsArchive != true && !servedSinceItsJob(c)
            return isSelfContained ? startAsStandby(settings(upstream: nil, c), c) : []
        }
        guard let stopped = memory.stopped else { return [.act(.inspectStopped)] }
        // D43: a former primary stays stopped and answers pledges from its files.
        guard stopped.wasStandby else { return [] }
        return startAsStandby(settings(upstream: nil, c), c)
    }

    /// A REWIND or BASEBACKUP directive for this node (E16).
    mutating func reinitialize(_ c: AgentContext) -> AgentDecision? {
        let mine = c.state.directives.first {
            $0.targetNode == c.me && $0.isOpen && ($0.type == .rewind || $0.type == .basebackup)
        }
        guard let directive = mine, c.leaderReport != nil, let origin = reinitializationOrigin(directive, c) else { return nil }
        guard !memory.directives.hasResult(id: directive.id) else { return nil }
        let copying: Situation = .copying(cause: nil)
        if memory.directives.running != directive.id {
            guard memory.backgroundJob == nil else { return AgentDecision(copying) }
            memory.directives.beginReinitialization(id: directive.id)
        }
        let keptOldData: Bool =
            memory.directives.failures.copyError != nil && c.facts?.dataDirectory == .present && c.facts?.unfinishedJob == nil
        if let error: String = reinitializationError(c) {
            let message: String =
                keptOldData
                ? "\(memory.directives.failures.copyError ?? error); the node keeps its data: correct the cause, then repeat the command"
                : "\(error); the node keeps trying: correct the cause, then see `pgbastion status`"
            memory.directives.report(id: directive.id, error: message)
            return nil
        }
        if memory.directives.hasReinitialized, !(keptOldData && memory.directives.failures.isCopyErrorTransient) {
            // After a copy that was refused, the old data stream again.
            let isFollowing: Bool = c.server?.receiver?.status == "streaming" || c.isReplayingArchive
            if isFollowing { memory.directives.report(id: directive.id, error: memory.directives.failures.copyError) }
            return nil
        }
        if c.guardStatus?.postmasterPID != nil {
            return AgentDecision(.stopping, [.order(.stop(budgetMilliseconds: 3000)), .watchClosely])
        }
        guard c.isStopped, memory.retryAt == nil else { return AgentDecision(copying) }
        var byRewind = false
        if DivergedData.needsInspection(before: directive, memory: memory, c) {
            guard let stopped = memory.stopped else { return AgentDecision(copying, [.act(.inspectStopped)]) }
            byRewind = directive.type == .rewind && origin.timeline.map { stopped.end.timeline != $0 } == true
            if byRewind, let primary = c.state.primary {
                if !hasCheckpoint(primary, c) { return AgentDecision(.awaitingCheckpoint(of: primary.node, cause: nil), [.watchClosely]) }
                let version = c.report(of: origin.endpoint.node)?.facts?.server?.versionNumber ?? 0
                byRewind = origin.endpoint.node == primary.node || PostgresVersion(number: version).replicaCanBeRewindSource
            }
        }
        memory.directives.noteCopyStarted(refusals: c.facts?.refusal?.count ?? 0)
        memory.cloneReason = "requested by `pgbastion node reinit`"
        // AG29: a runbook may have asked for this, without anybody looking at the data.
        let retention: UInt64? = memory.stopped.flatMap { DivergedData(stopped: $0, c).retention }
        guard !byRewind else { return AgentDecision(copying, [.act(.rewind(source: origin.endpoint, keepsWAL: retention != nil))]) }
        let keepOld = directive.params["keep_old_seconds"].flatMap { UInt64($0) } ?? retention
        let isChosen = directive.params["from"] == nil && c.state.primary?.node == origin.endpoint.node
        let source = isChosen ? cloneSource(under: origin.endpoint.node, c) ?? origin.endpoint : origin.endpoint
        return AgentDecision(copying, [.act(.clone(source: source, slot: origin.slot, keepOldSeconds: keepOld))])
    }

    private func reinitializationError(_ c: AgentContext) -> String? {
        if let error: String = memory.directives.failures.persistentError ?? DivergedData.finalError(memory: memory, c) { return error }
        guard memory.directives.hasReinitialized, c.guardStatus?.postmasterPID == nil, let refusal: StartRefusal = c.facts?.refusal,
            refusal.count >= memory.directives.earlierRefusals + 2
        else { return nil }
        return "PostgreSQL does not start: \(refusal.reason)"
    }

    /// Where a directive's data come from; `timeline` is the primary's, nil in a cluster without one, where nothing is rewound.
    private func reinitializationOrigin(
        _ directive: DirectiveRecord, _ c: AgentContext
    ) -> (endpoint: PostgresEndpoint, slot: String?, timeline: TimelineID?)? {
        if let standby = c.state.standby, standby.endedBy == nil {
            return cloneOrigin(standby, c).map { ($0.endpoint, $0.slot, nil) }
        }
        return c.reinitializationOrigin(of: directive)
    }
}
