/// The table of PostgreSQL's major versions: which are supported, and what differs between them. Nothing outside this file compares a
/// version with a number.
package struct PostgresVersion: Sendable, Hashable {
    private struct Row: Sendable {
        /// What to add to a minor number to get `releaseRound`.
        var roundOffset: Int
        var oldestPgBackRest: String?
    }

    /// Source: the announcements of 14.6 with 13.9 and 15.1, and of 14.24 with 15.19, 16.15, 17.11 and 18.6; 19.0 followed 18.7 by a week.
    /// pgBackRest's release notes. Limit: a later release of one version alone, or a skipped number, needs a correction here.
    private static let rows: [Int: Row] = [
        13: Row(roundOffset: -3),
        14: Row(roundOffset: 0),
        15: Row(roundOffset: 5),
        16: Row(roundOffset: 9, oldestPgBackRest: "2.46"),
        17: Row(roundOffset: 13, oldestPgBackRest: "2.53.1"),
        18: Row(roundOffset: 18, oldestPgBackRest: "2.55"),
        19: Row(roundOffset: 25, oldestPgBackRest: "2.59.2"),
    ]

    /// The versions that a cluster can be created with.
    package static let supported: ClosedRange<Int> = 14...19
    /// The others are built to PostgreSQL's source and release notes.
    package static let tested: ClosedRange<Int> = 14...18
    /// An existing cluster keeps running with it.
    package static let oldest: PostgresVersion = PostgresVersion(major: 13)
    /// The first whose statistics are in shared memory, so that reading them does not wait for a collector.
    package static let firstWithSharedStatistics: PostgresVersion = PostgresVersion(major: 15)

    package let major: Int

    /// The first release of pgBackRest that reads this version; nil if it is not listed.
    package var oldestPgBackRest: String? { Self.rows[major]?.oldestPgBackRest }

    /// Orders the minor releases of different major versions, which appear together: those of one day have the same round, numbered as in
    /// version 14. It is nil for a major version that is not listed.
    package func releaseRound(minor: Int) -> Int? {
        // 18.5 was never released.
        Self.rows[major].map { $0.roundOffset + minor + (major == 18 && minor < 6 ? 1 : 0) }
    }

    /// `pg_rewind` recovers an unclean target itself and knows `--restore-target-wal`.
    package var rewindRecoversTarget: Bool { major >= 13 }
    /// `pg_rewind --config-file`.
    package var rewindTakesConfigFile: Bool { major >= 15 }
    /// `primary_conninfo` and `primary_slot_name` follow a reload; before, a restart.
    package var upstreamIsReloadable: Bool { major >= 13 }
    /// `restore_command` follows a reload; before, a restart.
    package var restoreCommandIsReloadable: Bool { major >= 14 }
    /// The column of `pg_stat_wal_receiver` with the flushed position.
    package var receiverFlushColumn: String { major >= 13 ? "flushed_lsn" : "received_lsn" }
    package var hasBaseBackupProgress: Bool { major >= 13 }
    /// `pg_ident_file_mappings`.
    package var hasIdentView: Bool { major >= 15 }
    package var hasRecoveryPrefetch: Bool { major >= 15 }
    /// It carries logical slots with the flag `failover` to its replicas itself.
    package var syncsSlots: Bool { major >= 17 }
    /// A replica has logical slots of its own, with consumers of their own.
    package var decodesOnReplicas: Bool { major >= 16 }
    /// Later versions turn logical decoding on by themselves while a logical slot exists.
    package var slotsNeedLogicalLevel: Bool { major < 19 }
    /// The physical slot with which subscriptions keep dead rows. Only the launcher of a primary can advance or drop it.
    package var conflictDetectionSlot: String? { major >= 19 ? "pg_conflict_detection" : nil }
    package var replicaCanBeRewindSource: Bool { major >= 14 }
    package var hasStatisticsDirectory: Bool { major < Self.firstWithSharedStatistics.major }
    /// Include directives, and regular expressions for databases and roles, in `pg_hba.conf`.
    package var hasExtendedAccessRules: Bool { major >= 16 }
    /// The authentication methods that only other versions have.
    package var missingLoginMethods: Set<String> { major < 18 ? ["oauth"] : major >= 19 ? ["radius"] : [] }
    /// Full text search and `pg_trgm` classify characters by the database's locale provider, and `fuzzystrmatch` no longer by libc.
    package var parsesTextByLocaleProvider: Bool { major >= 19 }
    /// The default of `max_locks_per_transaction`. Version 19 needs twice the value for the same capacity.
    package var defaultLocks: Int { major >= 19 ? 128 : 64 }

    /// The values of `PostgresParameterRules.commandLine` when the configuration names none.
    package var commandLineDefaults: [String: String] {
        [
            "wal_level": "replica", "max_connections": "100", "max_worker_processes": "8", "max_wal_senders": "10",
            "max_prepared_transactions": "0", "max_locks_per_transaction": "\(defaultLocks)", "max_replication_slots": "20",
        ]
    }

    /// For `initdb`, which enables them by default from version 18 on.
    package func checksumOptions(isEnabled: Bool) -> [String] {
        isEnabled ? ["--data-checksums"] : major >= 18 ? ["--no-data-checksums"] : []
    }

    /// Options of `vacuumdb`. From version 18 on, `pg_upgrade` keeps most statistics, which the coarse stages must not overwrite.
    package var analyzePassesAfterUpgrade: [[String]] {
        major >= 18 ? [["--analyze-in-stages", "--missing-stats-only"], ["--analyze-only"]] : [["--analyze-in-stages"]]
    }
    /// Whatever operators set for everybody, for a role or for a database does not reach our sessions: these are given when
    /// a session begins. Each role may set them.
    package var sessionOptions: [String: String] {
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
    package var superuserOptions: [String: String] {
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
    package var streamSettings: [String: String] {
        var settings = [
            "wal_retrieve_retry_interval": "500ms", "wal_receiver_timeout": "10s", "wal_sender_timeout": "10s",
            "recovery_target_timeline": "latest", "recovery_target": "", "recovery_target_lsn": "",
            "recovery_target_name": "", "recovery_target_time": "", "recovery_target_xid": "",
        ]
        // The slot of a node that is away keeps what it needs to come back, up to `slotSizeLimit`, and not for a time.
        if major >= 18 { settings["idle_replication_slot_timeout"] = "0" }
        // A primary must not stop before its replicas have its last WAL.
        if major >= 19 { settings["wal_sender_shutdown_timeout"] = "-1" }
        return settings
    }
    /// The settings that limit the replication slots and origins that recovery can load. `pg_control` records none of them.
    package var replicationStateLimits: [String] { ["max_replication_slots"] + (originLimitSetting.map { [$0] } ?? []) }
    package var originLimitSetting: String? { major >= 18 ? "max_active_replication_origins" : nil }
    /// From this version, `pg_upgrade` keeps logical slots, and the tables and positions of subscriptions.
    package var upgradeKeepsReplicationState: Bool { major >= 17 }
    /// `ANALYZE ONLY` leaves the partitions out.
    package var analyzesParentAlone: Bool { major >= 18 }
    /// `pg_database_collation_actual_version`.
    package var hasDatabaseCollationVersion: Bool { major >= 15 }
    /// The two statements of a base backup. The second returns the last WAL file and `backup_label`, without waiting for the archive.
    package var backupStatements: (start: String, stop: String) {
        let (start, stop) =
            major >= 15
            ? ("pg_backup_start('pgbastion_rehearsal', true)", "pg_backup_stop(false)")
            : ("pg_start_backup('pgbastion_rehearsal', true, false)", "pg_stop_backup(false, false)")
        return ("SELECT pg_walfile_name(\(start) + 1)", "SELECT pg_walfile_name(lsn), labelfile FROM \(stop)")
    }
    /// A base backup that does not wait for the archive. Before version 15, the client must discard the data.
    package func discardedBackupCommand(kilobytesPerSecond: UInt64?) -> String {
        let rate: [String] = kilobytesPerSecond.map { ["MAX_RATE \($0)"] } ?? []
        guard major >= 15 else { return (["BASE_BACKUP FAST NOWAIT PROGRESS"] + rate).joined(separator: " ") }
        return (["BASE_BACKUP (TARGET 'blackhole', CHECKPOINT 'fast', WAIT false, PROGRESS"] + rate).joined(separator: ", ") + ")"
    }
    /// Writes a WAL record that changes nothing. For a logical slot, `pg_upgrade` counts even an empty commit as pending.
    package var harmlessRecordStatement: String { major >= 16 ? "SELECT pg_log_standby_snapshot()" : "SELECT pg_current_xact_id()" }
    /// With these a server touches nothing outside its data directory, and needs little memory, whatever its files say.
    package var isolatingSettings: [String] {
        [
            "ssl=off", "archive_command=", "logging_collector=off", "log_destination=stderr", "lc_messages=C", "shared_buffers=64MB",
            "huge_pages=off", "max_logical_replication_workers=0", "synchronous_standby_names=", "external_pid_file=", "autovacuum=off",
        ] + (hasStatisticsDirectory ? ["stats_temp_directory=pg_stat_tmp"] : ["archive_library="])
            + (major >= 17 ? ["event_triggers=off"] : [])
    }
    package var slotSizeLimit: [String: String] { major >= 13 ? ["max_slot_wal_keep_size": "16GB"] : [:] }

    /// From the text of the file `PG_VERSION`, for example `15`.
    package init?(text: String) {
        let digits = text.prefix { $0.isNumber }
        guard let value = Int(digits) else { return nil }
        major = value
    }

    /// From `postgres --version`: `postgres (PostgreSQL) 15.14 (Debian …)`.
    package init?(programVersion text: String) {
        guard let word = text.split(separator: " ").first(where: { $0.first?.isNumber == true }) else { return nil }
        self.init(text: String(word))
    }

    /// From `server_version_num`, for example 150014.
    package init(number: Int) { major = number / 10_000 }

    package init(major: Int) { self.major = major }
}
