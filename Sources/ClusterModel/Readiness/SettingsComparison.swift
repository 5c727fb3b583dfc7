/// Compares the running settings of two servers, whoever changed them.
package enum SettingsComparison {
    package struct Difference: Sendable, Hashable {
        package var name: String
        /// Applications, durability or backups would notice it after a failover. Otherwise it is tuning.
        package var changesBehavior: Bool
        /// For example `TimeZone is Etc/UTC on node2, Europe/Berlin on node1`.
        package var text: String
    }

    /// Places, and what follows from a node's role.
    private static let localNames: Set<String> = [
        "cluster_name", "port", "listen_addresses", "data_directory", "synchronous_standby_names", "synchronized_standby_slots",
        "sync_replication_slots", "hot_standby_feedback", "wal_receiver_status_interval", "wal_keep_size", "restore_command",
        "archive_cleanup_command", "stats_temp_directory", "transaction_read_only", "application_name", "client_encoding",
    ]
    private static let localPrefixes: [String] = ["primary_", "recovery_", "unix_socket_", "ssl", "log_", "logging_", "syslog_", "krb_"]

    private static let behaviorNames: Set<String> = [
        "timezone", "timezone_abbreviations", "datestyle", "intervalstyle", "lc_monetary", "lc_numeric", "lc_time", "search_path",
        "standard_conforming_strings", "extra_float_digits", "bytea_output", "row_security", "password_encryption", "statement_timeout",
        "lock_timeout", "transaction_timeout", "idle_session_timeout", "idle_in_transaction_session_timeout", "fsync", "full_page_writes",
        "synchronous_commit", "wal_level", "track_commit_timestamp", "autovacuum", "archive_mode", "archive_command", "archive_library",
        "shared_preload_libraries", "session_preload_libraries", "local_preload_libraries", "default_text_search_config",
        "default_tablespace", "default_transaction_isolation", "default_transaction_read_only", "max_connections",
        "max_prepared_transactions", "max_locks_per_transaction", "max_worker_processes", "max_wal_senders", "max_replication_slots",
    ]

    package static func isCompared(name: String) -> Bool {
        !localNames.contains(name) && !name.hasSuffix("_file") && !localPrefixes.contains { name.hasPrefix($0) }
    }

    /// Empty while either node has not said its settings. A value that only waits for a restart is no difference.
    package static func differences(of node: NodeView, from primary: NodeView) -> [Difference] {
        guard let own = node.readiness?.settings, let reference = primary.readiness?.settings else { return [] }
        let pending: [String] = node.pendingRestartSettings + primary.pendingRestartSettings
        let names: [String] = Set(own.keys).union(reference.keys).subtracting(pending).sorted()
        return names.filter { own[$0] != reference[$0] }.map { (name: String) -> Difference in
            let values: String = "\(own[name] ?? "the default") on \(node.name), \(reference[name] ?? "the default") on \(primary.name)"
            return Difference(name: name, changesBehavior: behaviorNames.contains(name.lowercased()), text: "\(name) is \(values)")
        }
    }

    /// Why promoting `candidate` would stop replay on another replica, which needs these settings at least as large as its primary's.
    package static func replayObstacle(candidate: [String: Int], otherReplicas: [NodeName: [String: Int]]) -> String? {
        // A replica replays WAL of any `wal_level`.
        let names: [String] = PostgresParameterRules.replicaMinimum.subtracting([PostgresParameterRules.walLevel]).sorted()
        for (node, values) in otherReplicas.sorted(by: { $0.key < $1.key }) {
            for name in names {
                guard let own = candidate[name], let theirs = values[name], theirs < own else { continue }
                return "its \(name) is \(own) but only \(theirs) on \(node), where replay would stop until a restart"
            }
        }
        return nil
    }
}

extension ClusterView {
    /// How a replica's settings differ from the primary's.
    package func settingsDifferences(of node: NodeView) -> [SettingsComparison.Difference] {
        guard let reference = nodes.first(where: { $0.name == primary?.name }) else { return [] }
        return SettingsComparison.differences(of: node, from: reference)
    }
}
