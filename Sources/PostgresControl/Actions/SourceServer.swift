import ClusterModel

/// Another node's server, or the primary of another cluster, as the source of a clone, a rewind or slots.
struct SourceServer: Sendable {
    let endpoint: PostgresEndpoint
    let input: PostgresSettingsInput

    func session(user: String, replication: Bool = false) -> SQLSession {
        let input = self.input
        let source = endpoint
        return SQLSession(label: "remote", database: replication ? .exact : .withFileAccess) {
            var parameters = [
                "host": source.host, "port": "\(source.port)", "user": user, "dbname": input.database,
                "passfile": input.jobPassfile, "application_name": "pgbastion",
                "options": SessionOptions.anywhere, "client_encoding": "UTF8",
            ]
            for (key, value) in ConnectionText.security(source, input) { parameters[key] = value }
            if replication { parameters["replication"] = "true" }
            return parameters
        }
    }

    /// The database for connections that have no fallback. If the source does not answer, their own error says why.
    func database() async -> String {
        do {
            return try await query("SELECT current_database()", within: .seconds(3)).value ?? input.database
        } catch {
            return input.database
        }
    }

    func history() async throws(BastionError) -> (system: UInt64?, timeline: TimelineID, history: [TimelineSwitch]) {
        do throws(SQLFailure) {
            let found: UpstreamIdentity = try await withSession(replication: true) { session throws(SQLFailure) in
                try await identifySystem(session: session)
            }
            return (found.systemIdentifier, found.position.timeline, found.history)
        } catch {
            throw error.error("could not ask \"\(endpoint.node)\" for its timeline history")
        }
    }

    func identity() async throws(BastionError) -> UpstreamIdentity {
        do throws(SQLFailure) {
            return try await withSession(replication: true) { session throws(SQLFailure) in
                // Asked first: a promotion in between must not look like a writable server on the old timeline.
                let isInRecovery: Bool = try await show(setting: "in_hot_standby", session: session) != "off"
                var found: UpstreamIdentity = try await identifySystem(session: session)
                found.isInRecovery = isInRecovery
                found.memberName = try await show(setting: SettingsFile.memberSetting, session: session)
                return found
            }
        } catch {
            throw error.error("could not ask \(endpoint.host):\(endpoint.port) for its WAL position")
        }
    }

    private func identifySystem(session: SQLSession) async throws(SQLFailure) -> UpstreamIdentity {
        let row: [String?]? = try await session.run("IDENTIFY_SYSTEM", within: .seconds(10)).first?.rows.first
        guard let row, row.count >= 3, let number = row[1].flatMap({ UInt32($0) }), let lsn = row[2].flatMap({ LSN($0) }) else {
            throw SQLFailure(kind: .refused, message: "its answer is not understood")
        }
        var found: UpstreamIdentity = UpstreamIdentity(
            endpoint: endpoint, systemIdentifier: row[0].flatMap { UInt64($0) },
            position: WALPosition(timeline: TimelineID(number), lsn: lsn))
        if number > 1 {
            let file: [String?]? = try await session.run("TIMELINE_HISTORY \(number)", within: .seconds(10)).first?.rows.first
            found.history = TimelineHistoryFile.parse((file?.last ?? nil) ?? "")
        }
        return found
    }

    /// nil if the server has no such setting (42704).
    private func show(setting: String, session: SQLSession) async throws(SQLFailure) -> String? {
        do {
            return try await session.run("SHOW \(setting)", within: .seconds(10)).first?.value
        } catch {
            guard error.state == "42704" else { throw error }
            return nil
        }
    }

    func tablespaces() async throws(BastionError) -> [(oid: String, path: String)] {
        let question = "SELECT oid, pg_tablespace_location(oid) FROM pg_tablespace WHERE pg_tablespace_location(oid) <> ''"
        do {
            return try await query(question).rows.compactMap { row in row[0].flatMap { oid in row[1].map { (oid, $0) } } }
        } catch {
            throw error.error("could not ask \"\(endpoint.node)\" for its tablespaces")
        }
    }

    /// The bytes of a base backup's relations, by tablespace OID, and under "" for the data directory; nil if the source does not tell.
    ///
    /// `pg_database_size` would count unlogged and temporary tables, which are not copied, and `pg_tablespace_size` needs more privileges.
    func relationBytes() async -> [String: UInt64]? {
        let question: String = """
            WITH directories AS (
              SELECT '' AS space, 'base/' || d AS path FROM pg_ls_dir('base', true, false) d WHERE d ~ '^[0-9]+$'
              UNION ALL
              SELECT t.oid::text, concat_ws('/', 'pg_tblspc', t.oid, v, d)
              FROM pg_tablespace t, pg_ls_dir('pg_tblspc/' || t.oid, true, false) v,
                pg_ls_dir(CASE WHEN v ~ ('^PG_' || current_setting('server_version_num')::int / 10000 || '_[0-9]+$')
                  THEN concat_ws('/', 'pg_tblspc', t.oid, v) END, true, false) d
              WHERE d ~ '^[0-9]+$'),
            relations AS (
              SELECT space, sum((pg_stat_file(path || '/' || f, true)).size) AS bytes, bool_or(f ~ '_init$') AS is_unlogged
              FROM directories, pg_ls_dir(path, true, false) f WHERE f ~ '^[0-9]' GROUP BY space, path, substring(f FROM '^[0-9]+'))
            SELECT space, sum(bytes) FROM relations WHERE NOT is_unlogged GROUP BY space
            """
        do {
            let rows: [[String?]] = try await query(question, within: .seconds(30)).rows
            return Dictionary(rows.map { ($0[0] ?? "", $0[1].flatMap { UInt64($0) } ?? 0) }, uniquingKeysWith: +)
        } catch {
            return nil
        }
    }

    /// Fails unless the rewind user can connect, which it cannot while all connection slots are taken.
    func requireSession() async throws(BastionError) {
        do { _ = try await query("SELECT 1") } catch { throw error.error("could not connect to \"\(endpoint.node)\"") }
    }

    func require(slot: String) async throws(BastionError) {
        let question: String = "SELECT 1 FROM pg_replication_slots WHERE slot_name = \(ServerWorker.literal(slot))"
        let found: String?
        do { found = try await query(question).value } catch {
            throw error.error("could not ask \"\(endpoint.node)\" for its replication slots")
        }
        if found == nil { throw BastionError(.notFound, "replication slot \"\(slot)\" does not exist on \"\(endpoint.node)\"") }
    }

    /// For another cluster, where nobody else creates it.
    func create(slot: String) async throws(BastionError) {
        do {
            _ = try await query("CREATE_REPLICATION_SLOT \(ServerWorker.identifier(slot)) PHYSICAL RESERVE_WAL", replication: true)
        } catch {
            // 42710: duplicate_object; it was made before.
            if error.state != "42710" { throw error.error("could not create slot \"\(slot)\" at \(endpoint.host):\(endpoint.port)") }
        }
    }

    private func query(
        _ statement: String, replication: Bool = false, within timeout: Duration = .seconds(10)
    ) async throws(SQLFailure) -> SQLTable {
        try await withSession(replication: replication) { session throws(SQLFailure) in
            try await session.run(statement, within: timeout).last ?? SQLTable()
        }
    }

    /// Runs `body` in a new session of the replication user or the rewind user, and closes it also after an error.
    private func withSession<Value>(
        replication: Bool, _ body: (SQLSession) async throws(SQLFailure) -> Value
    ) async throws(SQLFailure) -> Value {
        let session: SQLSession = self.session(user: replication ? input.replicationUser : input.rewindUser, replication: replication)
        do {
            let value: Value = try await body(session)
            await session.close()
            return value
        } catch {
            await session.close()
            var failure: SQLFailure = error
            failure.message = ConnectionText.explained(error.message, of: endpoint)
            throw failure
        }
    }
}
