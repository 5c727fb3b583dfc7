import ClusterModel

/// The statements that answer a `CommitQuestion`.
enum CommitQuery {
    /// The session must not set `client_min_messages` itself.
    static let preparation: String = """
        PREPARE pgbastion_positions AS
        SELECT pg_current_wal_flush_lsn(), current_setting('synchronous_standby_names'), array_to_string(ARRAY(
          SELECT flush_lsn FROM pg_stat_get_wal_senders() WHERE sync_state IN ('sync', 'quorum') ORDER BY flush_lsn DESC NULLS LAST), ',')
        WHERE NOT pg_is_in_recovery();
        PREPARE pgbastion_waiting AS SELECT pid FROM pg_stat_get_activity(NULL) WHERE wait_event = 'SyncRep';
        PREPARE pgbastion_quiet AS
        SELECT (SELECT rolname FROM pg_authid WHERE oid = setrole), (SELECT datname FROM pg_database WHERE oid = setdatabase)
        FROM pg_db_role_setting, unnest(setconfig) entry WHERE entry ~* '^client_min_messages=(error|fatal|panic)$'
        UNION ALL SELECT NULL, NULL WHERE CASE WHEN current_setting('client_min_messages') IN ('error', 'fatal', 'panic')
          THEN (SELECT source NOT IN ('user', 'database', 'database user') FROM pg_settings WHERE name = 'client_min_messages') END
        """

    static func batch(for subject: CommitQuestion.Subject) -> String {
        subject == .positions ? "EXECUTE pgbastion_positions" : "EXECUTE pgbastion_waiting; EXECUTE pgbastion_quiet"
    }

    static func read(_ tables: [SQLTable], for subject: CommitQuestion.Subject) -> CommitAnswer {
        let rows: [[String?]] = tables.first?.rows ?? []
        guard subject == .positions else {
            let quiet: [LoginScope] = (tables.last?.rows ?? []).map { LoginScope(role: $0[0], database: $0[1]) }
            return .sessions(waiting: Set(rows.compactMap { $0[0].flatMap { Int($0) } }), quiet: quiet)
        }
        guard let row = rows.first, let flushed = row[0].flatMap({ LSN($0) }) else { return .notServing }
        let needed: Int = awaitedCount(names: row[1] ?? "")
        let replicas: [LSN] = (row[2] ?? "").split(separator: ",").compactMap { LSN(String($0)) }
        let replicated: LSN = needed == 0 ? flushed : replicas.dropFirst(needed - 1).first ?? .zero
        return .positions(flushed: flushed, replicated: replicated)
    }

    /// - Source: PostgreSQL manual, `synchronous_standby_names`: `[ANY | FIRST] n (names)`, or a list of names of which one counts.
    private static func awaitedCount(names: String) -> Int {
        guard !names.isEmpty else { return 0 }
        let head: Substring = names.prefix { $0 != "(" && $0 != "\"" }
        guard names.dropFirst(head.count).first == "(" else { return 1 }
        return max(1, Int(String(head.filter(\.isNumber))) ?? 1)
    }
}

extension SQLSession {
    /// The deadline includes the wait for this session, so that questions do not pile up behind a suspended server.
    func run(_ batch: String, preparation: String, by deadline: Deadline) throws(SQLFailure) -> [SQLTable] {
        guard !deadline.isOver else { throw SQLFailure(kind: .timedOut, message: "PostgreSQL did not answer in time") }
        return try run(batch, preparation: preparation, within: .milliseconds(deadline.remainingMilliseconds))
    }
}
