import ClusterModel

/// What keeps a node from following, and what is done about it.
extension NodeAgent {
    /// A server that is starting up and gets no further is stopped: what it was started with may be outdated, and it accepts no
    /// session that could tell it so. nil: there is none.
    mutating func endStuckStart(_ c: AgentContext) -> [AgentStep]? {
        guard c.state.paused == nil, !c.isAppointed, c.guardStatus?.state == .standby,
            let activity = memory.watch.stuckStart(c.now)
        else { return nil }
        memory.watch.endStart(activity, c.now)
        return [.order(.stop(budgetMilliseconds: 3000)), .watchClosely]
    }

    /// AG18: the restart of a replica that waits for the timeline of an abandoned promotion; nil if it needs none.
    func restartForBlockedTimeline(server: ServerFacts, context c: AgentContext) -> [AgentStep]? {
        guard c.state.paused == nil, server.receiver?.status != "streaming", !server.isReplayPaused,
            !memory.delayed.hasPendingWAL(now: c.now), let timeline = memory.blockedTimeline.timelineNeedingRestart(now: c.now)
        else { return nil }
        return [.stopForTimeline(timeline), .watchClosely]
    }

    /// Why a running replica can never stream again: the primary has removed the WAL that comes next.
    func missingWAL(_ primary: PrimaryRecord, _ c: AgentContext) -> String? {
        guard !memory.delayed.hasPendingWAL(now: c.now) else { return nil }
        guard let end = memory.watch.idlePosition(c.now), let upstream = c.report(of: primary.node)?.facts?.server,
            !upstream.isInRecovery, let oldest = upstream.oldestWAL, end < oldest
        else { return nil }
        return "its WAL ends at \(end), and \"\(primary.node)\" has removed WAL before \(oldest)"
    }

    /// `pg_rewind` reads the source's timeline from its control file, which shows the old one until the first checkpoint after the
    /// promotion (AG19, D44).
    func hasCheckpoint(_ primary: PrimaryRecord, _ c: AgentContext) -> Bool {
        guard let facts = c.report(of: primary.node)?.facts, let server = facts.server, let control = facts.control else { return false }
        return !server.isInRecovery && server.timeline == primary.timeline && control.timeline == server.timeline
    }

    /// One line for status and `doctor`; nil when nothing is in the way, or not for long.
    func obstacle(_ situation: Situation, _ c: AgentContext) -> String? {
        if let upgrade: String = upgradeObstacle(c) { return upgrade }
        if let error = memory.restoreError, c.facts?.dataDirectory != .present || c.facts?.pendingRecovery != nil { return error }
        if c.guardStatus?.postmasterPID == nil, let refusal = c.facts?.refusal { return "PostgreSQL does not start: \(refusal.reason)" }
        if let progress: String = progressText(c) { return progress }
        if c.holdsLease { return delayedCommits(c) }
        if case .copying(let cause?) = situation, memory.job == nil, let failure: String = memory.watch.failure {
            return "\(cause); \(failure)"
        }
        if let archive: String = archiveObstacle(missingWAL: situation.missingWAL, c) { return archive }
        if c.state.hasDiverged(data: c.facts?.dataID) {
            return "its data has diverged from the upstream cluster; replace it with `pgbastion node reinit \(c.me)`"
        }
        guard let since = memory.watch.since, c.now.since(since) >= FollowWatch.patience, memory.job == nil else { return nil }
        if c.server != nil, memory.delayed.hasPendingWAL(now: c.now) {
            let cause: String = memory.delayed.delay.map { "recovery_min_apply_delay = \($0)" } ?? "a pause or a recovery conflict"
            return "it streams again once the WAL in its pg_wal is replayed, which waits for \(cause)"
        }
        let reinit = "replace its data with `pgbastion node reinit \(c.me)`"
        if situation == .paused { return "it is not started while the cluster is paused" }
        if let activity = memory.watch.stuckStart(c.now) { return "its server makes no progress in startup (\(activity)); \(reinit)" }
        if let missing = situation.missingWAL { return "\(missing); \(reinit)" }
        if let why = situation.cause ?? memory.failure ?? memory.watch.failure { return why }
        guard c.guardStatus?.postmasterPID != nil else { return "its server is stopped; see the log of its daemon" }
        if let error = c.facts?.readiness?.replicationError { return "its server does not stream: \(error)" }
        return c.facts?.sqlError ?? "its server does not stream; see PostgreSQL's log there"
    }

    /// The recovery or checkpoint that clients or a command are waiting for.
    private func progressText(_ c: AgentContext) -> String? {
        if let bytes: UInt64 = c.guardStatus?.checkpointBytes { return "shutdown in progress, \(bytes >> 20) MiB written" }
        guard c.guardStatus?.postmasterPID != nil, let progress: ServerProgress = c.facts?.progress else { return nil }
        if progress.isRecovery {
            let activity: String = c.facts?.startup.map { $0.activity.isEmpty ? "" : " (\($0.activity))" } ?? ""
            return c.server == nil ? "recovery in progress\(activity), \(progress.bytes >> 20) MiB read and written" : nil
        }
        let mine: [DirectiveRecord] = c.state.directives.filter { $0.isOpen && $0.targetNode == c.me }
        let isAwaited: Bool = mine.contains { $0.type == .checkpoint || $0.type == .restart }
        return isAwaited ? "checkpoint in progress, \(progress.bytes >> 20) MiB written" : nil
    }

    /// Whether commits wait is told by the checkpointer, which reads no settings during a checkpoint at full speed.
    private func delayedCommits(_ c: AgentContext) -> String? {
        guard let waiting = c.server?.commitsWaiting, waiting > 0, memory.applied?.synchronousStandbyNames.isEmpty == true
        else { return nil }
        return "\(waiting) commits wait for unreachable replicas until the running checkpoint ends"
    }
}
