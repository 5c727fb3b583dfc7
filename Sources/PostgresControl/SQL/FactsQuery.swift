import ClusterModel

/// The statement batch behind `ServerFacts`, and how its tables are read.
struct FactsQuery: Sendable {
    /// Parsing and planning these statements costs several times as much as running them.
    let preparation: String
    /// Four tables.
    let batch: String
    /// `batch` and a fifth table, which is expensive and changes only with `settingsGeneration`.
    let batchWithSettings: String

    init(version: PostgresVersion, replicationUser: String) {
        // A verification holds up no change.
        let verifier: String = ServerWorker.literal(Verifier.applicationName)
        let baseBackup =
            version.hasBaseBackupProgress
            ? "EXISTS (SELECT FROM pg_stat_progress_basebackup JOIN pg_stat_activity USING (pid) WHERE application_name <> \(verifier))"
            : "false"
        preparation = """
            PREPARE pgbastion_server AS SELECT current_setting('server_version_num'), pg_backend_pid(), r.rec,
              CASE WHEN NOT r.rec THEN pg_current_wal_flush_lsn() END,
              CASE WHEN NOT r.rec THEN pg_walfile_name(pg_current_wal_insert_lsn()) END,
              CASE WHEN r.rec THEN pg_last_wal_receive_lsn() END,
              CASE WHEN r.rec THEN pg_last_wal_replay_lsn() END,
              CASE WHEN r.rec THEN pg_is_wal_replay_paused() END,
              current_setting('synchronous_standby_names'), current_setting('primary_conninfo'),
              current_setting('wal_log_hints'), a.clients, extract(epoch FROM clock_timestamp() - a.oldest),
              \(baseBackup), pg_conf_load_time(), pg_postmaster_start_time(), c.checkpoint_lsn, c.redo_lsn, c.timeline_id,
              y.min_recovery_end_lsn, y.min_recovery_end_timeline,
              pg_snapshot_xmax(pg_current_snapshot()), current_setting('recovery_min_apply_delay')
            FROM pg_control_checkpoint() c, pg_control_recovery() y, (SELECT pg_is_in_recovery() AS rec) r,
              (SELECT count(*) FILTER (WHERE application_name NOT IN ('pgbastion', 'pgbastion_slots', \(verifier))) AS clients,
                min(xact_start) AS oldest FROM pg_stat_activity
                WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()) a;
            PREPARE pgbastion_receiver AS
            SELECT status, sender_host, sender_port, \(version.receiverFlushColumn), received_tli, latest_end_lsn
            FROM pg_stat_wal_receiver;
            PREPARE pgbastion_replicas AS
            SELECT application_name, client_addr, state, sync_state, sent_lsn, write_lsn, flush_lsn, replay_lsn,
              extract(epoch FROM replay_lag),
              CASE WHEN usename = \(ServerWorker.literal(replicationUser)) AND client_addr IS NOT NULL
                THEN (SELECT ssl FROM pg_stat_ssl s WHERE s.pid = r.pid) END, r.pid, held.slot_name, held.slot_type
            FROM pg_stat_replication r LEFT JOIN LATERAL (SELECT slot_name, slot_type FROM pg_replication_slots
              WHERE active_pid = r.pid ORDER BY slot_type LIMIT 1) held ON true ORDER BY application_name, pid;
            PREPARE pgbastion_slots AS SELECT slot_name, slot_type = 'physical', active, restart_lsn, wal_status,
              CASE WHEN pg_is_in_recovery() THEN pg_wal_lsn_diff(pg_last_wal_replay_lsn(), restart_lsn)
                ELSE pg_wal_lsn_diff(pg_current_wal_lsn(), restart_lsn) END,
              database, plugin, temporary, confirmed_flush_lsn,
              CASE WHEN slot_type = 'logical' AND active THEN (SELECT substring(query FROM '\(FactsQuery.startPattern)')
                FROM pg_stat_get_activity(active_pid)) END\(version.syncsSlots ? ", failover" : "")
            FROM pg_replication_slots ORDER BY slot_name
            """
        let executions: String = "EXECUTE pgbastion_server; EXECUTE pgbastion_receiver; EXECUTE pgbastion_replicas; EXECUTE pgbastion_slots"
        batch = executions
        // A file that differs from the command line counts as pending for PostgreSQL, although a restart would not take it.
        // From version 19 on, `pg_control_init` tells whether `initdb` enabled checksums, whatever `pg_checksums` has done since.
        batchWithSettings = """
            \(executions);
            SELECT s.system_identifier, current_setting('data_checksums'), i.bytes_per_wal_segment, p.pending, p.foreign_values,
              \(FactsQuery.commandLineValues), current_setting('ssl')
            FROM pg_control_system() s, pg_control_init() i,
              (SELECT string_agg(name, ',' ORDER BY name) FILTER (WHERE pending_restart) AS pending,
                \(FactsQuery.foreignValues) AS foreign_values FROM pg_settings WHERE source <> 'command line') p
            """
    }

    /// The session, its last reload and the server's start. A session reloads only between two batches.
    static func settingsGeneration(of tables: [SQLTable]) -> [String?]? {
        guard let row = tables.first?.rows.first, row.count == serverColumns else { return nil }
        return [row[1], row[14], row[15]]
    }

    /// A WAL sender shows its command as its query.
    private static let startPattern: String = "(?i)^[[:space:]]*START_REPLICATION.+?LOGICAL[[:space:]]+([0-9a-f]+/[0-9a-f]+)(?![0-9a-f])"

    private static let serverColumns: Int = 23

    /// What the batch says of the server and of its control file. Timeline of a replica and history come from files.
    struct Answer: Sendable {
        var server: ServerFacts
        var control: ControlFile
        var segmentBytes: UInt64
        /// Settings that our command line would give, but another start gave: name -> running value (AG17).
        var foreign: [String: String]
        /// When the server last read its files.
        var filesReadAt: String
    }

    /// - Parameter tables: Those of `batchWithSettings`.
    func read(_ tables: [SQLTable]) throws(SQLFailure) -> Answer {
        guard tables.count == 5, let row = tables[0].rows.first, row.count == FactsQuery.serverColumns,
            let settings = tables[4].rows.first?.map({ $0 ?? "" }), settings.count == 7
        else { throw FactsQuery.unreadable }
        func text(_ column: Int) -> String { row[column] ?? "" }
        guard let number = Int(text(0)), let system = UInt64(settings[0]), let timeline = UInt32(text(18)),
            let checkpoint = LSN(text(16)), let redo = LSN(text(17)), let bytes = UInt64(settings[2])
        else { throw FactsQuery.unreadable }
        let inRecovery = text(2) == "t"
        let current = row[4].flatMap { UInt32($0.prefix(8), radix: 16) } ?? timeline
        var server = ServerFacts(
            versionNumber: number, systemIdentifier: system, isInRecovery: inRecovery, timeline: TimelineID(current))
        server.flushLSN = row[3].flatMap { LSN($0) }
        server.receivedLSN = row[5].flatMap { LSN($0) }
        server.replayedLSN = row[6].flatMap { LSN($0) }
        server.isReplayPaused = text(7) == "t"
        server.synchronousStandbyNames = text(8)
        server.primaryConninfoHost = ConnectionText.value(of: "host", in: text(9))
        server.primaryConninfoPort = ConnectionText.value(of: "port", in: text(9)).flatMap { Int($0) }
        server.connections = Int(text(11)) ?? 0
        server.longestTransactionSeconds = row[12].flatMap { Double($0) }
        server.isBaseBackupRunning = text(13) == "t"
        let pending = settings[3].split(separator: ",").map(String.init)
        server.pendingRestart = !pending.isEmpty
        server.pendingRestartSettings = pending
        server.commandLineValues = FactsQuery.readCommandLine(settings[5])
        let foreign = FactsQuery.readForeign(settings[4])
        server.postmasterStartedAt = row[15]
        server.transactions = row[21].flatMap { UInt64($0) }
        server.applyDelay = text(22) == "0" ? nil : row[22]
        server.encryption = EncryptionFacts(isOn: settings[6] == "on")
        server.receiver = tables[1].rows.first.map(FactsQuery.receiver)
        server.replicas = tables[2].rows.map(FactsQuery.replica)
        server.slots = tables[3].rows.map(FactsQuery.slot)
        let control = ControlFile(
            systemIdentifier: system, state: inRecovery ? .inArchiveRecovery : .inProduction,
            timeline: TimelineID(timeline), checkpointLSN: checkpoint, redoLSN: redo,
            minimumRecoveryLSN: row[19].flatMap { LSN($0) } ?? .zero,
            minimumRecoveryTimeline: TimelineID(UInt32(text(20)) ?? 0), hasChecksums: settings[1] == "on",
            logHints: text(10) == "on")
        return Answer(server: server, control: control, segmentBytes: bytes, foreign: foreign, filesReadAt: text(14))
    }

    /// One text with all of them, in the order of `PostgresParameterRules.commandLine`.
    private static let commandLineValues =
        "concat_ws(',', \(PostgresParameterRules.commandLine.map { "current_setting('\($0)')" }.joined(separator: ", ")))"

    /// Empty for a server that was started with our command line.
    private static let foreignValues: String = {
        let names = PostmasterCommand.comparedNames.map { "'\($0)'" }.joined(separator: ", ")
        return "string_agg(name || '=' || setting, '|') FILTER (WHERE name IN (\(names)))"
    }()

    private static func readForeign(_ text: String) -> [String: String] {
        var values: [String: String] = [:]
        for pair in text.split(separator: "|") {
            guard let equals = pair.firstIndex(of: "=") else { continue }
            values[String(pair[..<equals])] = String(pair[pair.index(after: equals)...])
        }
        return values
    }

    private static func readCommandLine(_ text: String) -> [String: Int] {
        let pairs = zip(PostgresParameterRules.commandLine, text.split(separator: ","))
        return Dictionary(
            uniqueKeysWithValues: pairs.compactMap { name, value in
                PostgresParameterRules.number(String(value), of: name).map { (name, $0) }
            })
    }

    private static let unreadable = SQLFailure(
        kind: .refused, message: "the server's answer to the check is not understood")

    private static func receiver(_ row: [String?]) -> ReceiverFacts {
        var receiver = ReceiverFacts(
            status: row[0] ?? "", host: row[1], port: row[2].flatMap { Int($0) },
            flushedLSN: row[3].flatMap { LSN($0) },
            timeline: row[4].flatMap { UInt32($0) }.map { TimelineID($0) })
        receiver.upstreamEnd = row[5].flatMap { LSN($0) }
        return receiver
    }

    private static func replica(_ row: [String?]) -> StreamingReplica {
        var replica = StreamingReplica(applicationName: row[0] ?? "", state: row[2] ?? "", syncState: row[3] ?? "")
        replica.clientAddress = row[1]
        replica.sentLSN = row[4].flatMap { LSN($0) }
        replica.writeLSN = row[5].flatMap { LSN($0) }
        replica.flushLSN = row[6].flatMap { LSN($0) }
        replica.replayLSN = row[7].flatMap { LSN($0) }
        replica.replayLagSeconds = row[8].flatMap { Double($0) }
        replica.isEncrypted = row[9].map { $0 == "t" }
        replica.sender = row[10].flatMap { Int32($0) }.map { WALSenderFacts(pid: $0, slot: row[11], isLogical: row[12] == "logical") }
        return replica
    }

    private static func slot(_ row: [String?]) -> SlotFacts {
        var slot = SlotFacts(name: row[0] ?? "", isPhysical: row[1] == "t", isActive: row[2] == "t")
        slot.restartLSN = row[3].flatMap { LSN($0) }
        slot.walStatus = row[4]
        // A position ahead of the replayed one retains nothing.
        slot.retainedBytes = row[5].flatMap { Int64($0) }.map { UInt64(max(0, $0)) }
        if row[8] == "t" { slot.isTemporary = true }
        guard !slot.isPhysical else { return slot }
        (slot.database, slot.plugin, slot.isTemporary) = (row[6], row[7], row[8] == "t")
        (slot.confirmedLSN, slot.requestedLSN) = (row[9].flatMap { LSN($0) }, row[10].flatMap { LSN($0) })
        if row.count > 11 { slot.isFailover = row[11] == "t" }
        return slot
    }
}
