import ClusterModel

/// A RESTART directive: the server of this node is stopped and started again (`node restart`).
///
/// Which server is meant stands in the directive, so that a daemon that comes back in between does not restart it twice. Starting
/// it again is the ordinary row: a replica follows, a primary is restarted in place under its lease when the leader says so.
extension NodeAgent {
    /// nil: nothing is left to do here but what the ordinary rows do.
    mutating func restart(_ c: AgentContext) -> [AgentStep]? {
        let mine = c.state.directives.first { $0.targetNode == c.me && $0.isOpen && $0.type == .restart && !UnloggedStop.isRecord($0) }
        guard let directive = mine, c.leaderReport != nil, memory.directives.mayRestart(id: directive.id) else { return nil }
        guard directive.token == c.state.primary?.token ?? .never else {
            memory.directives.report(id: directive.id, error: "D36: another node was promoted meanwhile")
            return nil
        }
        if let pid = c.guardStatus?.postmasterPID, directive.params["pid"] == "\(pid)" { return stopForRestart(directive, c) }
        if memory.directives.running != directive.id {
            guard memory.backgroundJob == nil else { return nil }
            memory.directives.begin(id: directive.id)
        }
        if c.guardStatus?.lastExit?.cause == .fenced, directive.params["pid"] != nil {
            // A stop that is forced after the shutdown checkpoint, for a frozen replica's sake, does no harm.
            memory.directives.noteStop(id: directive.id, wasForced: memory.stopped?.isCleanShutdown != true)
        }
        if c.guardStatus?.postmasterPID == nil, let error: String = memory.directives.failures.persistentError {
            memory.directives.finish(id: directive.id, error: "PostgreSQL does not start: \(error)")
            return nil
        }
        // Once may be chance; twice for a reason of its own needs somebody.
        if c.guardStatus?.postmasterPID == nil, let refusal = c.facts?.refusal, refusal.count >= 2 {
            memory.directives.finish(id: directive.id, error: "PostgreSQL does not start: \(refusal.reason)")
            return nil
        }
        if let server = c.server, server.isInRecovery || c.holdsLease {
            memory.directives.finishRestart(
                id: directive.id, now: c.now, forcedStopError: Self.forcedStopMessage(isReplica: server.isInRecovery))
        }
        return nil
    }

    private static func forcedStopMessage(isReplica: Bool) -> String {
        "PostgreSQL runs again, but its fast shutdown made no progress and the stop was forced"
            + (isReplica ? "" : "; crash recovery has emptied unlogged tables") + "; see PostgreSQL's log on that node"
    }

    private mutating func stopForRestart(_ directive: DirectiveRecord, _ c: AgentContext) -> [AgentStep]? {
        guard memory.backgroundJob == nil else { return [.watchClosely] }
        // DE12: a checkpoint needs a new session, which may get no answer at all.
        if c.holdsLease, !c.refusesLogins, memory.directives.takeCheckpointBeforeRestart(id: directive.id) {
            return [.act(.checkpoint), .watchClosely]
        }
        memory.directives.beginStop(id: directive.id, now: c.now)
        return [.order(.stop(budgetMilliseconds: 5000)), .watchClosely]
    }
}
