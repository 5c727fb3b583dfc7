import ClusterModel

/// What holds replay up on a server that is to become the primary: its promotion waits for the last record.
actor ReplayUnblocker: ServerComponent {
    let server: LocalServer
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer) { self.server = server }

    /// Ends the sessions that the startup process waits for, which by default may take 30 s and need not end at all, and lets a
    /// paused replay go on.
    ///
    /// Limit: 2 s; the agent repeats it as long as the promotion takes. So no failure is reported from here.
    /// - Parameter resumes: false leaves a pause to whoever asked for it: who paused the replay of a replica wants it to stand still.
    func freeReplay(resumes: Bool) async {
        let deadline = Deadline.after(.seconds(2))
        while !deadline.isOver {
            do {
                let state = try await session.run(ReplayUnblocker.replayState, within: .seconds(1)).last?.rows.first
                let isPaused = resumes && state?[0] == "t"
                guard let state, isPaused || state[1] != nil else { return }
                if isPaused { _ = try await session.run("SELECT pg_wal_replay_resume()", within: .seconds(1)) }
                if let kind = state[1] {
                    let blockers = kind == "Lock" ? ReplayUnblocker.endLockHolders : ReplayUnblocker.endOldestSnapshots
                    _ = try await session.run(blockers, within: .seconds(1))
                    await pause(.milliseconds(10))
                    // It sleeps for up to 1 s between two looks at a conflict; any signal ends the sleep.
                    _ = try await session.run("SELECT pg_reload_conf()", within: .seconds(1))
                }
            } catch {
                return  // Recovery may have ended between two statements.
            }
            await pause(.milliseconds(50))
        }
    }

    /// Limit: 1 s; the agent asks again as long as the promotion takes. So no failure is reported from here.
    func awaitPromotion() async {
        let deadline = Deadline.after(.seconds(1))
        while !deadline.isOver {
            do {
                if try await session.run("SELECT pg_is_in_recovery()", within: .milliseconds(500)).first?.value == "f" { return }
                await pause(.milliseconds(3))
            } catch {
                await pause(.milliseconds(50))
            }
        }
    }

    /// Whether replay is paused, and what kind of session it waits for; nil: for none.
    ///
    /// - Source: PostgreSQL manual, "Wait Events": `RecoveryConflictSnapshot`, `RecoveryConflictTablespace`, `BufferPin`, and the
    ///   locks.
    private static let replayState = """
        SELECT CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() END,
          (SELECT wait_event_type FROM pg_stat_activity WHERE backend_type = 'startup'
            AND (wait_event_type IN ('Lock', 'BufferPin') OR wait_event LIKE 'RecoveryConflict%'))
        """

    private static let endLockHolders = """
        SELECT pg_terminate_backend(h.pid) FROM pg_locks w JOIN pg_locks h ON h.granted AND h.pid <> w.pid
          AND (h.locktype, h.database, h.relation) IS NOT DISTINCT FROM (w.locktype, w.database, w.relation)
        WHERE NOT w.granted AND w.pid = (SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup')
        """

    /// PostgreSQL does not say which snapshot is in the way: the oldest first. Short statements end by themselves.
    private static let endOldestSnapshots = """
        WITH s AS (SELECT pid, age(backend_xmin) AS age FROM pg_stat_activity
          WHERE backend_type = 'client backend' AND pid <> pg_backend_pid() AND backend_xmin IS NOT NULL
            AND xact_start < clock_timestamp() - interval '100 ms')
        SELECT pg_terminate_backend(pid) FROM s WHERE age = (SELECT max(age) FROM s)
        """
}
