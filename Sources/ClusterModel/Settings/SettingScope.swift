/// Who may set a PostgreSQL setting, and where. Whether it exists and takes a value is PostgreSQL's to say.
package enum SettingScope: Sendable, Hashable {
    /// An operator, for the whole cluster or for one node.
    case cluster
    /// It runs programs or loads code: an administrator for the whole cluster, or a node's configuration file.
    case privileged
    /// Only a node's configuration file: it depends on that machine, or the same wrong value everywhere would stop every server.
    case node
    /// Nobody: pgbastion sets it, or its guarantees depend on it.
    case reserved

    package init(name: String) { self = Self.laterNames[name] ?? SettingScope(inClusterState: name) }

    /// - Safety: The cluster state applies these lists, so a change to them needs a new `FeatureLevel`. Add to `laterNames` instead.
    init(inClusterState name: String) {
        if Self.reservedNames.contains(name) || name.hasPrefix("pgbastion.") {
            self = .reserved
        } else if Self.nodeNames.contains(name) {
            self = .node
        } else {
            // The settings of extensions cannot be listed, so a suspicious name needs an administrator.
            let isSuspicious: Bool = name.contains(".") && SpellingRule.suspicion(name: name) != nil
            self = Self.privilegedNames.contains(name) || isSuspicious ? .privileged : .cluster
        }
    }

    /// Requests and configuration files obey these, but the cluster state does not: RA20, every member must apply a log alike.
    /// `hosts_file` can name a passphrase command, and the timeout would let a primary stop before its replicas have its last WAL.
    private static let laterNames: [String: SettingScope] = [
        "hosts_file": .node, "ssl_sni": .node, "wal_sender_shutdown_timeout": .reserved,
    ]

    private static let reservedNames: Set<String> = SpellingRule.reservedNames.subtracting(["wal_sender_timeout"]).union([
        "config_file", "data_directory", "hba_file", "ident_file", "promote_trigger_file", "recovery_target", "recovery_target_action",
        "recovery_target_inclusive", "recovery_target_lsn", "recovery_target_name", "recovery_target_time", "recovery_target_timeline",
        "recovery_target_xid", "transaction_deferrable", "transaction_isolation", "transaction_read_only",
    ])

    private static let nodeNames: Set<String> = [
        "dynamic_library_path", "extension_control_path", "extension_destdir", "krb_caseins_users", "krb_server_keyfile", "log_directory",
        "recovery_min_apply_delay", "ssl", "ssl_ca_file", "ssl_cert_file", "ssl_ciphers", "ssl_crl_dir", "ssl_crl_file",
        "ssl_dh_params_file", "ssl_ecdh_curve", "ssl_groups", "ssl_key_file", "ssl_max_protocol_version", "ssl_min_protocol_version",
        "ssl_passphrase_command", "ssl_passphrase_command_supports_reload", "ssl_prefer_server_ciphers", "ssl_tls13_ciphers",
        "stats_temp_directory", "unix_socket_directories", "unix_socket_group", "unix_socket_permissions",
    ]

    private static let privilegedNames: Set<String> = [
        "archive_cleanup_command", "archive_command", "archive_library", "jit_provider", "local_preload_libraries",
        "oauth_validator_libraries", "output_plugin_libraries", "recovery_end_command", "restore_command", "session_preload_libraries",
        "shared_preload_libraries",
    ]
}

/// How a setting is judged below `FeatureLevel.settingScopes`. RA20: stored logs must replay to the same result.
package enum SpellingRule {
    fileprivate static let reservedNames: Set<String> = [
        "primary_conninfo", "primary_slot_name", "synchronous_standby_names", "cluster_name", "port", "hot_standby", "wal_log_hints",
        "restart_after_crash", "listen_addresses", "bonjour", "bonjour_name", "wal_retrieve_retry_interval", "wal_receiver_timeout",
        "wal_sender_timeout", "allow_alter_system", "include", "include_dir", "include_if_exists", "external_pid_file",
        "idle_replication_slot_timeout", "data_sync_retry", "fsync", "full_page_writes", "role", "session_authorization", "is_superuser",
        "zero_damaged_pages", "ignore_checksum_failure", "remove_temp_files_after_crash", "wal_sync_method",
    ]
    private static let reservedPrefixes: [String] = ["pgbastion.", "recovery_", "unix_socket_", "ssl", "krb_", "trace_", "transaction_"]
    private static let programParts: [String] = ["command", "library", "libraries", "preload", "provider"]
    private static let fileEndings: [String] = ["_file", "_directory", "_path", "_program"]

    /// - Parameter managesArchiving: The cluster has `FeatureLevel.archiveSettings`.
    package static func refusal(name: String, managesArchiving: Bool) -> String? {
        guard PostgresParameterRules.isName(name) else { return PostgresParameterRules.refusal(of: name) }
        let reserved: String = "\"\(name)\" belongs to pgbastion or protects what it promises"
        if name == PostgresParameterRules.walLevel || name == "restore_command" { return managesArchiving ? nil : reserved }
        if managesArchiving, PostgresParameterRules.archiving.contains(name) { return nil }
        return reservedNames.contains(name) || reservedPrefixes.contains(where: name.hasPrefix) ? reserved : suspicion(name: name)
    }

    fileprivate static func suspicion(name: String) -> String? {
        if programParts.contains(where: name.contains) { return "\"\(name)\" runs programs or loads code" }
        return fileEndings.contains(where: name.hasSuffix) ? "\"\(name)\" names files of one machine" : nil
    }
}
