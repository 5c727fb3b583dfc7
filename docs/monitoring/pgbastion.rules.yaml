# Written from the definitions in pgbastion; export them again instead of editing: pgbastion alerts export
groups:
  - name: pgbastion
    rules:
      - alert: PGBastionLeadershipChange
        expr: changes(pgbastion_raft_is_leader[5m]) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "A node gained or lost the Raft leadership"

      - alert: PGBastionNodeDown
        expr: pgbastion_raft_peers_count < 3
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A node reaches fewer than three Raft members"

      - alert: PGBastionHighReplicationLag
        expr: pgbastion_replication_lag_bytes > 10485760
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "A replica is more than 10 MiB behind the primary"

  - name: pgbastion-cluster
    rules:
      - alert: PGBastionNoLeader
        expr: max by (cluster) (pgbastion_raft_is_leader) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no Raft leader"
          description: "Quorum is lost, so failover and cluster changes are impossible. See `pgbastion doctor network`."

      - alert: PGBastionNoPrimary
        expr: max by (cluster) (pgbastion_postgres_is_primary) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no primary"
          description: "Clients cannot write. `pgbastion explain` says what the next promotion waits for."

      - alert: PGBastionSplitBrain
        expr: max by (cluster) (pgbastion_split_brain) == 1
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.cluster }} has two writable servers"
          description: "Routing to both has stopped. Choose one: `pgbastion failover --to NODE` fences the other before it promotes."

      - alert: PGBastionTwoPrimaries
        expr: sum by (cluster) (pgbastion_postgres_is_primary) > 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Two nodes of cluster {{ $labels.cluster }} report the primary role"
          description: "Both hold a lease, which must never happen. See `pgbastion status` on both."

      - alert: PGBastionQuorumDegraded
        expr: min by (cluster) (pgbastion_raft_failures_tolerated) == 0 and max by (cluster) (pgbastion_raft_peers_configured) > 2
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.cluster }} cannot lose another voter"
          description: "Fault tolerance is 0: one more failure loses quorum. `pgbastion peer list` shows the unreachable voter."

      - alert: PGBastionVoterUnreachable
        expr: max by (cluster) (pgbastion_raft_peers_configured - pgbastion_raft_peers_count) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A voter of cluster {{ $labels.cluster }} cannot be reached"
          description: "As PGBastionNodeDown, for clusters of every size. See `pgbastion peer list`."

      - alert: PGBastionLeaderFlapping
        expr: max by (cluster) (increase(pgbastion_raft_leader_changes_total[10m])) > 3
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "The Raft leader of cluster {{ $labels.cluster }} changes frequently"
          description: "Check the network between the voters, and their disk latency."

      - alert: PGBastionStateDigestMismatch
        expr: max by (cluster) (pgbastion_state_digest_mismatch) == 1
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "The nodes of cluster {{ $labels.cluster }} have different states"
          description: "Two nodes applied the same log with different results. `pgbastion raft digest` names them; keep their Raft directories."

  - name: pgbastion-changes
    rules:
      - alert: PGBastionFailover
        expr: 'max by (cluster) (increase(pgbastion_failover_total{type="failover",result="started"}[10m])) > 0'
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "A failover has begun in cluster {{ $labels.cluster }}"
          description: "`pgbastion history` and `pgbastion explain` show the cause and the rejected candidates."

      - alert: PGBastionChangeFailed
        expr: 'max by (cluster, type) (increase(pgbastion_failover_total{result=~"failed|timeout"}[15m])) > 0'
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "A {{ $labels.type }} of cluster {{ $labels.cluster }} did not succeed"
          description: "`pgbastion op list` shows it with its reason."

      - alert: PGBastionPausedLong
        expr: time() - max by (cluster) (pgbastion_paused_since_timestamp_seconds) > 14400 and max by (cluster) (pgbastion_paused) == 1
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "Automatic failover of cluster {{ $labels.cluster }} has been paused for more than four hours"
          description: "Resume it: `pgbastion resume`."

      - alert: PGBastionDirectiveStuck
        expr: max by (cluster) (pgbastion_directive_oldest_pending_seconds) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A directive of cluster {{ $labels.cluster }} has been pending for more than an hour"
          description: "Cloning a large database can take this long; `pgbastion op list` and `/cluster/progress` show its progress."

      - alert: PGBastionRunbookLockOld
        expr: max by (cluster) (pgbastion_runbook_lock_age_seconds) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A runbook has held the lock of cluster {{ $labels.cluster }} for more than an hour"
          description: "See `pgbastion runbook status`. If the run is abandoned, release the lock with `pgbastion runbook unlock RUN`."

      - alert: PGBastionRewindFailed
        expr: 'increase(pgbastion_pg_rewind_total{result="error"}[1h]) > 0'
        for: 0m
        labels:
          severity: info
        annotations:
          summary: "pg_rewind failed on {{ $labels.instance }}"
          description: "The node is cloned instead, which takes longer. Its log has the cause."

  - name: pgbastion-replication
    rules:
      - alert: PGBastionReplicaNotStreaming
        expr: max by (cluster, node) (pgbastion_replica_streaming) == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Replica {{ $labels.node }} of cluster {{ $labels.cluster }} does not stream"
          description: "`pgbastion doctor replication` names the cause: an inactive slot, missing WAL, another timeline, the network."

      - alert: PGBastionSynchronousDegraded
        expr: max by (cluster) (pgbastion_synchronous_degraded) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Commits in cluster {{ $labels.cluster }} wait for too few replicas"
          description: "Fewer replicas confirm commits than configured; if none does, a failover may lose the latest ones."

  - name: pgbastion-node
    rules:
      - alert: PGBastionDaemonDown
        expr: 'up{job="pgbastion"} == 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "pgbastion on {{ $labels.instance }} does not answer"
          description: "The daemon or the machine is down. PostgreSQL there is stopped by its guard when its lease ends."

      - alert: PGBastionPostgresDown
        expr: pgbastion_postgres_up == 0 and on (cluster, instance) sum by (cluster, instance) (increase(pgbastion_health_check_total[5m])) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "PostgreSQL on {{ $labels.instance }} does not answer"
          description: "`pgbastion doctor postgres` says whether the server, the connection or pg_hba.conf is at fault. Witnesses have no checks."

      - alert: PGBastionNotReady
        expr: pgbastion_postgres_readiness_problems > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "PostgreSQL on {{ $labels.instance }} would fail at its next session, reload, restart or promotion"
          description: "`pgbastion status` names the problem. Correct it before the next restart or failover."

      - alert: PGBastionSettingsDiffer
        expr: pgbastion_postgres_settings_differing > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "A failover to {{ $labels.instance }} would change PostgreSQL's behavior"
          description: "`pgbastion doctor postgres` lists the settings that differ from the primary's."

      - alert: PGBastionHealthCheckErrors
        expr: 'increase(pgbastion_health_check_total{result="error"}[1m]) > 3'
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "Checks of PostgreSQL fail on {{ $labels.instance }}"
          description: "`pgbastion logs --event health` on that node has the errors."

      - alert: PGBastionLeaseLow
        expr: max_over_time(pgbastion_primary_lease_remaining_seconds[1m]) < 1 and pgbastion_postgres_is_primary == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "The primary on {{ $labels.instance }} is close to losing its lease"
          description: "Renewals are late: check the machine's load and the network to the Raft leader. If the lease expires, the server stops."

      - alert: PGBastionApiSlow
        expr: 'histogram_quantile(0.99, sum by (cluster, le) (rate(pgbastion_api_request_duration_seconds_bucket{path!~".*/events"}[5m]))) > 1'
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The API of cluster {{ $labels.cluster }} is slow: the 99th percentile is over 1 s"
          description: "Requests that wait for a change (`?wait=`) count as well. Otherwise check the load of the machines."

      - alert: PGBastionRaftSlow
        expr: histogram_quantile(0.99, sum by (cluster, le) (rate(pgbastion_raft_apply_latency_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.cluster }} takes more than 0.5 s to commit a Raft entry"
          description: "Usually a slow disk for the Raft directory, or a slow network."

      - alert: PGBastionProxyErrors
        expr: sum by (cluster, port_type, reason) (rate(pgbastion_proxy_routing_errors_total[5m])) > 0.1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Clients of the {{ $labels.port_type }} port of cluster {{ $labels.cluster }} get no server: {{ $labels.reason }}"
          description: "no_backend: no server may be used. backend_connect_failed: it does not accept connections."

      - alert: PGBastionVIPTwice
        expr: sum by (cluster) (pgbastion_vip_owned) > 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Two nodes of cluster {{ $labels.cluster }} have the virtual IP"
          description: "See `pgbastion vip status` and `ip addr` on both."

      - alert: PGBastionVIPLost
        expr: 'sum by (cluster) (pgbastion_vip_owned) == 0 and sum by (cluster) (pgbastion_vip_transitions_total{direction="acquired"}) > 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No node of cluster {{ $labels.cluster }} has the virtual IP"
          description: "`pgbastion vip status` says why not."

  - name: pgbastion-upkeep
    rules:
      - alert: PGBastionCertificateExpiry
        expr: pgbastion_tls_not_after_timestamp_seconds - time() < 1209600 and pgbastion_tls_not_after_timestamp_seconds > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "Certificate {{ $labels.certificate }} of {{ $labels.instance }} expires within 14 days"
          description: "Replace the file and run `pgbastion config reload`."

      - alert: PGBastionVersionSkew
        expr: count by (cluster) (count by (cluster, version) (pgbastion_build_info)) > 1
        for: 2h
        labels:
          severity: info
        annotations:
          summary: "The nodes of cluster {{ $labels.cluster }} have run different versions for two hours"
          description: "Finish the upgrade, or roll back the upgraded nodes."

      - alert: PGBastionBackupStale
        expr: time() - topk by (cluster) (1, max by (cluster, series) (pgbastion_backup_last_success_timestamp_seconds)) > 93600
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "The last good backup of the state of cluster {{ $labels.cluster }} is older than 26 hours"
          description: "`pgbastion doctor backup` names what failed."

      - alert: PGBastionBackupNever
        expr: count by (cluster) (pgbastion_build_info) unless on (cluster) count by (cluster) (pgbastion_backup_last_success_timestamp_seconds)
        for: 26h
        labels:
          severity: warning
        annotations:
          summary: "The state of cluster {{ $labels.cluster }} has never been backed up"
          description: "Enable the shipped timer, or run `pgbastion backup`."

      - alert: PGBastionBackupFailed
        expr: max by (cluster, series) (pgbastion_backup_last_exit_code) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "The last backup of series {{ $labels.series }} of cluster {{ $labels.cluster }} failed"
          description: "`pgbastion doctor backup` names the cause."

      - alert: PGBastionBackupUnverified
        expr: min by (cluster, series) (pgbastion_backup_verified) == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The last backup of the state of cluster {{ $labels.cluster }} is not verified"
          description: "Run `pgbastion backup verify latest`."

      - alert: PGBastionBackupCopyFailed
        expr: max by (cluster, series) (pgbastion_backup_copies_failed) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "A copy of the last backup of cluster {{ $labels.cluster }} could not be made"
          description: "`pgbastion doctor backup` names the node."

      - alert: PGBastionBackupDrillOverdue
        expr: time() - topk by (cluster) (1, max by (cluster, series) (pgbastion_backup_drill_last_success_timestamp_seconds)) > 8640000
        for: 0m
        labels:
          severity: info
        annotations:
          summary: "No backup of cluster {{ $labels.cluster }} has passed a restore drill in 100 days"
          description: "Run `pgbastion backup drill`."

  - name: pgbastion-data
    rules:
      - alert: PGBastionArchiveFailing
        expr: pgbastion_wal_archive_failing == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "WAL archiving fails or hangs on {{ $labels.instance }}"
          description: "New commits are in no backup, and WAL fills the disk. See `pgbastion status` and PostgreSQL's log."

      - alert: PGBastionArchiveBehind
        expr: pgbastion_wal_archive_waiting_seconds > 900 and pgbastion_wal_archive_failing == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "WAL archiving on {{ $labels.instance }} is more than 15 minutes behind"
          description: "The archive is slower than the server writes WAL. Check its throughput and the free disk space."

      - alert: PGBastionDataBackupStale
        expr: time() - max by (cluster) (pgbastion_data_backup_last_success_timestamp_seconds != 0) > 691200
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "The last data backup of cluster {{ $labels.cluster }} is older than 8 days"
          description: "Run `pgbastion backup --data`, and check its schedule."

      - alert: PGBastionDataBackupMissing
        expr: max by (cluster) (pgbastion_data_backup_missing) == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no restorable backup of its table data"
          description: "Run `pgbastion backup setup`, or, if another tool backs the data up, `pgbastion pgconfig set cluster.data_backups=external`."

      - alert: PGBastionDataBackupUnreadable
        expr: pgbastion_data_backup_check_failed == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot read the pgBackRest repository"
          description: "`pgbastion doctor backup` quotes pgBackRest's error."
