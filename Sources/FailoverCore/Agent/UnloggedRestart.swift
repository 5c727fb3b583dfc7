import ClusterModel

/// AG28 on the primary's node: stops the server when the quorum is leaving, and takes the fencing token up again after a clean stop.
enum UnloggedRestart {
    /// Limit: what PostgreSQL gets for its last checkpoint before the guard ends its sessions.
    private static let stopBudgetMilliseconds: Int64 = 20_000
    /// Limit: after so many, the stop no longer counts as clean.
    private static let maximumFailedInspections: Int = 10

    /// While this holds, a fenced guard is no reason to release the token.
    static func keepsToken(memory: AgentMemory, _ c: AgentContext) -> Bool {
        guard let record = UnloggedStop.record(in: c.state), c.state.primary?.memberID == c.memberID else { return false }
        // Safety: a release may still be on its way, and proves that nothing runs under the token any more (LE10).
        return memory.failedToken != record.token && memory.releasedToken != record.token
    }

    /// nil: the ordinary rows apply. They start the server in place once the guard has the lease.
    static func steps(memory: inout AgentMemory, _ c: AgentContext) -> [AgentStep]? {
        guard let record = UnloggedStop.record(in: c.state), let primary = c.state.primary, primary.memberID == c.memberID else {
            return nil
        }
        if memory.releasedToken == record.token { memory.failedToken = record.token }
        if c.isStopped, memory.failedInspections >= maximumFailedInspections {
            (memory.failedToken, memory.failure) = (record.token, "AG28: the files of its stopped server cannot be read")
        }
        guard memory.failedToken != record.token else { return nil }
        if let pid = c.guardStatus?.postmasterPID {
            let isOrdered: Bool = record.params["pid"] == "\(pid)" && c.holdsLease && c.leaderReport != nil
            return isOrdered ? [.order(.stop(budgetMilliseconds: stopBudgetMilliseconds)), .watchClosely] : nil
        }
        guard !c.holdsLease else { return nil }
        guard c.isStopped, memory.retryAt == nil else { return [] }
        guard let stopped = memory.stopped else { return [.act(.inspectStopped), .watchClosely] }
        if let objection = objection(to: stopped, primary: primary, c) {
            (memory.failedToken, memory.failure) = (primary.token, "AG28: \(objection)")
            return nil
        }
        return c.leaderReport == nil ? [] : [.order(.resume(token: primary.token, incarnation: primary.guardIncarnation)), .watchClosely]
    }

    /// Safety: the timeline continues without pledges, so the files must be the ones that this token's server left.
    private static func objection(to stopped: StoppedServer, primary: PrimaryRecord, _ c: AgentContext) -> String? {
        guard stopped.unloggedFiles != nil else { return "its server did not shut down cleanly as a primary with unlogged data" }
        guard stopped.end.timeline == primary.timeline, stopped.control.systemIdentifier == c.state.systemIdentifier,
            c.facts?.dataID == c.state.synchronous.current?.primary.dataID
        else { return "its data directory was replaced" }
        let reported: [KnownPosition] = c.leaderReport?.items.compactMap { KnownPosition(report: $0.report) } ?? []
        let reached: WALPosition? = (reported + c.knownPositions.values).map(\.position).filter { $0.timeline == primary.timeline }.max()
        guard let reached, reached > stopped.end else { return nil }
        return "its WAL ends at \(stopped.end.lsn), and had reached \(reached.lsn)"
    }

    /// AG5: the first primary was assigned the timeline on which its data was shut down.
    static func isAdoption(primary: PrimaryRecord, memory: AgentMemory, _ c: AgentContext) -> Bool {
        guard primary.basis == .never, let control = memory.stopped?.control ?? c.facts?.control else { return false }
        let mayHaveData: Bool = memory.stopped.map { $0.unloggedFiles != nil } ?? true
        return mayHaveData && control.state == .shutDown && control.timeline == primary.timeline
    }
}
