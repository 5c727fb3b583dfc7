/// What differs between PostgreSQL's major versions. Nothing outside this file asks for a version number.
struct PostgresVersion: Sendable, Hashable {
    let major: Int
    static let oldest = PostgresVersion(major: 13)

    /// `pg_rewind` recovers an unclean target itself and knows `--restore-target-wal`.
    var rewindRecoversTarget: Bool { major >= 13 }
    /// `pg_rewind --config-file`.
    var rewindTakesConfigFile: Bool { major >= 15 }
    /// `primary_conninfo` and `primary_slot_name` follow a reload; before, a restart.
    var upstreamIsReloadable: Bool { major >= 13 }
    /// `restore_command` follows a reload; before, a restart.
    var restoreCommandIsReloadable: Bool { major >= 14 }
    /// The column of `pg_stat_wal_receiver` with the flushed position.
    var receiverFlushColumn: String { major >= 13 ? "flushed_lsn" : "received_lsn" }
    var hasBaseBackupProgress: Bool { major >= 13 }
    /// `pg_ident_file_mappings`.
    var hasIdentView: Bool { major >= 15 }
    var hasRecoveryPrefetch: Bool { major >= 15 }
    /// It carries logical slots with the flag `failover` to its replicas itself.
    var syncsSlots: Bool { major >= 17 }
    /// A replica has logical slots of its own, with consumers of their own.
    var decodesOnReplicas: Bool { major >= 16 }

    /// Orders the minor releases of different major versions, which appear together: those of one day have the same round, numbered as in
    /// version 14. It is nil for a major version that is not listed.
    ///
    /// Source: the announcements of 14.6 with 13.9 and 15.1, of 14.23 with 15.18, 16.14, 17.10 and 18.4, and of 14.24 with 18.6; 18.5 was
    /// never released. Limit: a later release of one version alone, or another skipped number, needs a correction here.
    func releaseRound(minor: Int) -> Int? {
        let offsets: [Int: Int] = [13: -3, 14: 0, 15: 5, 16: 9, 17: 13, 18: minor < 6 ? 19 : 18]
        return offsets[major].map { $0 + minor }
    }

    /// For `initdb`, which enables them by default from version 18 on.
    func checksumOptions(isEnabled: Bool) -> [String] { isEnabled ? ["--data-checksums"] : major >= 18 ? ["--no-data-checksums"] : [] }

    /// Options of `vacuumdb`. From version 18 on, `pg_upgrade` keeps most statistics, which the coarse stages must not overwrite.
    var analyzePassesAfterUpgrade: [[String]] {
        major >= 18 ? [["--analyze-in-stages", "--missing-stats-only"], ["--analyze-only"]] : [["--analyze-in-stages"]]
    }
    /// Whatever operators set for everybody, for a role or for a database does not reach our sessions: these are given when
    /// a session begins. Each role may set them.
    var sessionOptions: [String: String] {
        var options = [
            "search_path": "pg_catalog", "role": "none", "DateStyle": "ISO", "client_min_messages": "error",
            // A hot standby refuses `serializable`.
            "default_transaction_isolation": "read committed", "default_transaction_read_only": "off",
            "default_transaction_deferrable": "off", "statement_timeout": "0", "lock_timeout": "0",
            "idle_in_transaction_session_timeout": "0",
        ]
        if major >= 14 { options["idle_session_timeout"] = "0" }
        if major >= 17 { options["transaction_timeout"] = "0" }
        return options
    }
    /// The same for the superuser: also quiet in the server's log, in one language, never waiting for a standby.
    var superuserOptions: [String: String] {
        var options = sessionOptions
        options.merge([
            "synchronous_commit": "local", "log_statement": "none", "log_duration": "off",
            "log_min_duration_statement": "-1", "log_min_error_statement": "panic", "lc_messages": "C", "lock_timeout": "2000",
            // Event triggers are for the operators' own sessions.
            "session_replication_role": "replica",
        ]) { _, new in new }
        if major >= 17 { options["event_triggers"] = "off" }
        return options
    }
    /// Settings of the WAL stream that this version knows; part of the settings file.
    var streamSettings: [String: String] {
        var settings = [
            "wal_retrieve_retry_interval": "500ms", "wal_receiver_timeout": "10s", "wal_sender_timeout": "10s",
            "recovery_target_timeline": "latest", "recovery_target": "", "recovery_target_lsn": "",
            "recovery_target_name": "", "recovery_target_time": "", "recovery_target_xid": "",
        ]
        // The slot of a node that is away keeps what it needs to come back, up to `slotSizeLimit`, and not for a time.
        if major >= 18 { settings["idle_replication_slot_timeout"] = "0" }
        return settings
    }
    /// The settings that limit the replication slots and origins that recovery can load. `pg_control` records none of them.
    var replicationStateLimits: [String] { ["max_replication_slots"] + (originLimitSetting.map { [$0] } ?? []) }
    var originLimitSetting: String? { major >= 18 ? "max_active_replication_origins" : nil }
    /// From this version, `pg_upgrade` keeps logical slots, and the tables and positions of subscriptions.
    var upgradeKeepsReplicationState: Bool { major >= 17 }
    /// `ANALYZE ONLY` leaves the partitions out.
    var analyzesParentAlone: Bool { major >= 18 }
    /// `pg_database_collation_actual_version`.
    var hasDatabaseCollationVersion: Bool { major >= 15 }
    /// The two statements of a base backup. The second returns the last WAL file and `backup_label`, without waiting for the archive.
    var backupStatements: (start: String, stop: String) {
        let (start, stop) =
            major >= 15
            ? ("pg_backup_start('pgbastion_rehearsal', true)", "pg_backup_stop(false)")
            : ("pg_start_backup('pgbastion_rehearsal', true, false)", "pg_stop_backup(false, false)")
        return ("SELECT pg_walfile_name(\(start) + 1)", "SELECT pg_walfile_name(lsn), labelfile FROM \(stop)")
    }
    /// Writes a WAL record that changes nothing. For a logical slot, `pg_upgrade` counts even an empty commit as pending.
    var harmlessRecordStatement: String { major >= 16 ? "SELECT pg_log_standby_snapshot()" : "SELECT pg_current_xact_id()" }
    /// With these a server touches nothing outside its data directory, and needs little memory, whatever its files say.
    var isolatingSettings: [String] {
        [
            "ssl=off", "archive_command=", "logging_collector=off", "log_destination=stderr", "lc_messages=C", "shared_buffers=64MB",
            "huge_pages=off", "max_logical_replication_workers=0", "synchronous_standby_names=", "external_pid_file=", "autovacuum=off",
        ] + (major >= 15 ? ["archive_library="] : ["stats_temp_directory=pg_stat_tmp"]) + (major >= 17 ? ["event_triggers=off"] : [])
    }
    var slotSizeLimit: [String: String] { major >= 13 ? ["max_slot_wal_keep_size": "16GB"] : [:] }

    /// From the text of the file `PG_VERSION`, for example `15`.
    init?(text: String) {
        let digits = text.prefix { $0.isNumber }
        guard let value = Int(digits) else { return nil }
        major = value
    }

    /// From `postgres --version`: `postgres (PostgreSQL) 15.14 (Debian …)`.
    init?(programVersion text: String) {
        guard let word = text.split(separator: " ").first(where: { $0.first?.isNumber == true }) else { return nil }
        self.init(text: String(word))
    }

    init(major: Int) { self.major = major }
}
