/// Every metric the product exports (docs/monitoring.md#metrics).
package enum MetricCatalogue {
    package static let prefix = "pgbastion_"

    package static let all: [MetricDefinition] =
        raft + replication + changes + rewind + api + proxy + pool + node + backup + dataProtection

    private static let ports = ["primary", "replica"]
    private static let fast = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]

    static let raft: [MetricDefinition] = [
        .init(
            "raft_state", .gauge, "1 for the present Raft state, 0 for the others.", labels: ["state"],
            known: MetricDefinition.each(["leader", "follower", "candidate", "learner"])),
        .init("raft_term", .gauge, "Current Raft term."),
        .init("raft_commit_index", .gauge, "Highest committed log index."),
        .init("raft_last_log_index", .gauge, "Highest log index."),
        .init("raft_applied_index", .gauge, "Highest applied log index."),
        .init("raft_peers_count", .gauge, "Voters this node can reach now, itself included."),
        .init("raft_peers_configured", .gauge, "Voters of the present configuration."),
        .init("raft_failures_tolerated", .gauge, "Voters that may be lost before quorum is lost."),
        .init("raft_is_leader", .gauge, "1 on the Raft leader."),
        .init("raft_leader_changes_total", .counter, "Changes of Raft leader seen by this node."),
        .init("raft_apply_latency_seconds", .histogram(fast), "Time from proposal to applied."),
        .init("raft_snapshot_latency_seconds", .histogram(fast), "Time to make a snapshot."),
    ]

    static let replication: [MetricDefinition] = [
        .init(
            "replication_lag_bytes", .gauge, "The primary's position minus the replica's.", labels: ["node"]),
        .init("replication_lag_seconds", .gauge, "Age of the last replayed transaction.", labels: ["node"]),
        .init("replica_streaming", .gauge, "1 while the replica streams.", labels: ["node"]),
        .init(
            "health_check_duration_seconds",
            .histogram([0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5]),
            "Duration of local PostgreSQL checks."),
        .init(
            "health_check_total", .counter, "Local PostgreSQL checks by result.", labels: ["result"],
            known: MetricDefinition.each(["success", "error"])),
        .init("postgres_up", .gauge, "1 while the local PostgreSQL answers."),
        .init("postgres_suspended", .gauge, "1 while the local primary is suspended because its lease has expired."),
        .init("suspensions_total", .counter, "Suspensions of the local primary, whether it was then resumed or killed."),
        .init("postgres_readiness_problems", .gauge, "Problems that would fail the next session, reload, restart or promotion here."),
        .init("postgres_settings_differing", .gauge, "Settings that differ from the primary's and would change behavior after a failover."),
        .init("postgres_is_primary", .gauge, "1 while the local PostgreSQL is primary and holds the lease."),
        .init("primary_lease_remaining_seconds", .gauge, "Time left on the lease this node holds; +Inf if it has no end."),
    ]

    static let changes: [MetricDefinition] = [
        .init(
            "failover_total", .counter, "Failovers and switchovers by result; every node counts each one, so take the maximum over nodes.",
            labels: ["type", "result"],
            known: MetricDefinition.each(
                ["failover", "switchover"], ["started", "success", "failed", "timeout"])),
        .init(
            "failover_duration_seconds", .histogram(MetricDefinition.doubling(from: 0.1, to: 128)),
            "Duration of failovers and switchovers.", labels: ["type"],
            known: MetricDefinition.each(["failover", "switchover"])),
        .init(
            "directives_published_total", .counter, "Directives committed, by type; every node counts each one.", labels: ["type"],
            known: MetricDefinition.each(
                ["FENCE", "PROMOTE", "DEMOTE", "CHECKPOINT", "REWIND", "BASEBACKUP", "RESTART"])),
    ]

    static let rewind: [MetricDefinition] = [
        .init("pg_rewind_progress_percent", .gauge, "Progress of the running or last pg_rewind."),
        .init("pg_rewind_bytes_total", .gauge, "Bytes the running or last pg_rewind has to copy."),
        .init("pg_rewind_bytes_copied", .gauge, "Bytes the running or last pg_rewind has copied."),
        .init(
            "pg_rewind_duration_seconds", .histogram(MetricDefinition.doubling(from: 1, to: 1_024)),
            "Duration of pg_rewind."),
        .init(
            "pg_rewind_total", .counter, "Runs of pg_rewind by result.", labels: ["result"],
            known: MetricDefinition.each(["success", "error"])),
    ]

    static let api: [MetricDefinition] = [
        .init(
            "api_request_duration_seconds", .histogram(fast + [30]), "Duration of API requests.",
            labels: ["method", "path", "status"]),
        .init("api_requests_total", .counter, "API requests.", labels: ["method", "path", "status"]),
    ]

    // PX10
    static let proxy: [MetricDefinition] = [
        .init(
            "proxy_connections_total", .counter, "Client connections accepted.", labels: ["port_type"],
            known: MetricDefinition.each(ports)),
        .init(
            "proxy_connections_active", .gauge, "Client connections now.", labels: ["port_type"],
            known: MetricDefinition.each(ports)),
        .init(
            "proxy_routing_errors_total", .counter, "Sessions that could not be routed to a server.",
            labels: ["port_type", "reason"],
            known: MetricDefinition.each(ports, ["no_backend", "backend_connect_failed"])),
        .init(
            "proxy_backend_connections_active", .gauge, "Sessions by server.", labels: ["backend", "port_type"]),
        .init(
            "proxy_sessions_cut_total", .counter, "Sessions ended by the proxy.", labels: ["reason"],
            known: MetricDefinition.each(["epoch", "fence", "deadline", "drain", "stop", "server_lost"])),
        .init(
            "proxy_sessions_moved_total", .counter, "Sessions that a switchover moved or ended.", labels: ["result"],
            known: MetricDefinition.each(["moved", "ended"])),
        .init(
            "proxy_sessions_queued_total", .counter, "New sessions that found their server full.", labels: ["result"],
            known: MetricDefinition.each(["admitted", "timeout", "queue_full"])),
        .init(
            "proxy_hold_seconds", .histogram([0.05, 0.1, 0.25, 0.5, 1, 2, 3, 4, 5]),
            "Time new sessions waited for the end of a switchover."),
        .init("proxy_epoch", .gauge, "Fencing token of the primary that the proxy routes to."),
    ]

    // 0 for each server while the pool is off.
    static let pool: [MetricDefinition] = [
        .init("pool_connections_idle", .gauge, "Idle pool connections; always 0, because pooling is not implemented.", labels: ["backend"]),
        .init("pool_connections_in_use", .gauge, "Server connections of the pool in use.", labels: ["backend"]),
        .init(
            "pool_connections_acquired_total", .counter, "Server connections given to clients.",
            labels: ["backend", "source"]),
        .init("pool_wait_duration_seconds", .histogram(fast), "Wait for a server connection.", labels: ["backend"]),
        .init(
            "pool_connection_errors_total", .counter, "Server connections that failed.", labels: ["backend", "type"]),
    ]

    static let node: [MetricDefinition] = [
        .init(
            "vip_transitions_total", .counter, "Times the virtual IP was taken or lost.", labels: ["direction"],
            known: MetricDefinition.each(["acquired", "lost"])),
        .init("vip_owned", .gauge, "1 while this node has the virtual IP."),
        .init("split_brain", .gauge, "1 while two writable servers are seen."),
        .init("paused", .gauge, "1 while automatic actions are paused."),
        .init("paused_since_timestamp_seconds", .gauge, "When the pause began, 0 without one."),
        .init("synchronous_degraded", .gauge, "1 while commits wait for fewer replicas or sites than configured."),
        .init("node_site", .gauge, "1, with this node's site.", labels: ["site"]),
        .init("site_loss_keeps_quorum", .gauge, "1 if a majority of the voters would outlive the loss of the site.", labels: ["site"]),
        .init("site_loss_keeps_commits", .gauge, "1 if every acknowledged commit would outlive the loss of the site.", labels: ["site"]),
        .init("site_loss_keeps_writes", .gauge, "1 if writes would continue by themselves after the loss of the site.", labels: ["site"]),
        .init("directive_oldest_pending_seconds", .gauge, "Age of the oldest pending directive."),
        .init("runbook_lock_age_seconds", .gauge, "Age of the runbook lock."),
        .init("state_digest_mismatch", .gauge, "1 on the Raft leader while the members' digests of the state differ."),
        .init("build_info", .gauge, "1, with the version.", labels: ["version", "commit"]),
        .init("tls_not_after_timestamp_seconds", .gauge, "Expiry time of a certificate.", labels: ["certificate"]),
    ]

    package static let backup: [MetricDefinition] = [
        .init("backup_last_success_timestamp_seconds", .gauge, "End of the last good backup.", labels: ["series"]),
        .init("backup_last_attempt_timestamp_seconds", .gauge, "Start of the last backup.", labels: ["series"]),
        .init("backup_last_exit_code", .gauge, "Exit status of the last backup.", labels: ["series"]),
        .init("backup_duration_seconds", .gauge, "Duration of the last backup.", labels: ["series"]),
        .init("backup_size_bytes", .gauge, "Size of the last backup.", labels: ["series"]),
        .init("backup_raft_index", .gauge, "Log index of the last backup.", labels: ["series"]),
        .init("backup_verified", .gauge, "1 when the last backup was verified.", labels: ["series"]),
        .init("backup_count", .gauge, "Backups kept.", labels: ["series"]),
        .init("backup_copies_failed", .gauge, "Copies of the last backup that failed.", labels: ["series"]),
        .init(
            "backup_drill_last_success_timestamp_seconds", .gauge, "End of the last good drill.", labels: ["series"]),
    ]

    static let dataProtection: [MetricDefinition] = [
        .init("wal_archive_failing", .gauge, "1 while the local archiver fails, or has archived none of the waiting files for a minute."),
        .init("wal_archive_waiting_files", .gauge, "WAL files that wait for the local archiver."),
        .init("wal_archive_waiting_seconds", .gauge, "Time for which the oldest of these files has waited."),
        .init("wal_archive_last_success_timestamp_seconds", .gauge, "When the local archiver last archived a file; 0 if unknown."),
        .init("data_backup_last_success_timestamp_seconds", .gauge, "End of the cluster's newest pgBackRest backup; 0 if none is known."),
        .init("data_backup_missing", .gauge, "1 while the table data has no restorable backup, unless another tool is declared."),
        .init("data_backup_check_failed", .gauge, "1 while this node cannot read a pgBackRest repository."),
    ]
}
