# Written from the definitions in pgbastion; export them again instead of editing: pgbastion alerts export
rule_files:
  - pgbastion.rules.yaml

evaluation_interval: 1m

tests:
  - name: "PGBastionLeadershipChange 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_is_leader{cluster="main",instance="n1"}'
        values: '0 0 1 1 1 1'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionLeadershipChange
        exp_alerts:
          - exp_labels:
              cluster: main
              instance: n1
              severity: warning
            exp_annotations:
              summary: "A node gained or lost the Raft leadership"

  - name: "PGBastionLeadershipChange 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_is_leader{cluster="main",instance="n1"}'
        values: '0 0 1x8'
    alert_rule_test:
      - eval_time: 9m
        alertname: PGBastionLeadershipChange
        exp_alerts: []

  - name: "PGBastionNodeDown 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_peers_count{cluster="main",instance="n1"}'
        values: '3 2 2 2'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionNodeDown
        exp_alerts:
          - exp_labels:
              cluster: main
              instance: n1
              severity: critical
            exp_annotations:
              summary: "A node reaches fewer than three Raft members"

  - name: "PGBastionNodeDown 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_peers_count{cluster="main",instance="n1"}'
        values: '3 3 2 3'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionNodeDown
        exp_alerts: []

  - name: "PGBastionHighReplicationLag 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_replication_lag_bytes{cluster="main",node="node2"}'
        values: '0 10485761x5'
    alert_rule_test:
      - eval_time: 4m
        alertname: PGBastionHighReplicationLag
        exp_alerts:
          - exp_labels:
              cluster: main
              node: node2
              severity: warning
            exp_annotations:
              summary: "A replica is more than 10 MiB behind the primary"

  - name: "PGBastionHighReplicationLag 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_replication_lag_bytes{cluster="main",node="node2"}'
        values: '0 10485760x5'
    alert_rule_test:
      - eval_time: 4m
        alertname: PGBastionHighReplicationLag
        exp_alerts: []

  - name: "PGBastionNoLeader 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_is_leader{cluster="main",instance="n1"}'
        values: '1 0x5'
      - series: 'pgbastion_raft_is_leader{cluster="main",instance="n2"}'
        values: '0x6'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionNoLeader
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: critical
            exp_annotations:
              summary: "Cluster main has no Raft leader"
              description: "Quorum is lost, so failover and cluster changes are impossible. See `pgbastion doctor network`."

  - name: "PGBastionNoLeader 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_is_leader{cluster="main",instance="n1"}'
        values: '1 0x5'
      - series: 'pgbastion_raft_is_leader{cluster="main",instance="n2"}'
        values: '0 1x5'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionNoLeader
        exp_alerts: []

  - name: "PGBastionNoPrimary 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_postgres_is_primary{cluster="main",instance="n1"}'
        values: '1 0x5'
      - series: 'pgbastion_postgres_is_primary{cluster="main",instance="n2"}'
        values: '0x6'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionNoPrimary
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: critical
            exp_annotations:
              summary: "Cluster main has no primary"
              description: "Clients cannot write. `pgbastion explain` says what the next promotion waits for."

  - name: "PGBastionNoPrimary 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_postgres_is_primary{cluster="main",instance="n1"}'
        values: '1 0x5'
      - series: 'pgbastion_postgres_is_primary{cluster="main",instance="n2"}'
        values: '0 1x5'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionNoPrimary
        exp_alerts: []

  - name: "PGBastionSplitBrain 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_split_brain{cluster="main",instance="n1"}'
        values: '0 1'
      - series: 'pgbastion_split_brain{cluster="main",instance="n2"}'
        values: '0 0'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionSplitBrain
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: critical
            exp_annotations:
              summary: "Cluster main has two writable servers"
              description: "Routing to both has stopped. Choose one: `pgbastion failover --to NODE` fences the other before it promotes."

  - name: "PGBastionSplitBrain 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_split_brain{cluster="main",instance="n1"}'
        values: '0 0'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionSplitBrain
        exp_alerts: []

  - name: "PGBastionTwoPrimaries 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_postgres_is_primary{cluster="main",instance="n1"}'
        values: '1x5'
      - series: 'pgbastion_postgres_is_primary{cluster="main",instance="n2"}'
        values: '0 1x5'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionTwoPrimaries
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: critical
            exp_annotations:
              summary: "Two nodes of cluster main report the primary role"
              description: "Both hold a lease, which must never happen. See `pgbastion status` on both."

  - name: "PGBastionTwoPrimaries 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_postgres_is_primary{cluster="main",instance="n1"}'
        values: '1x5'
      - series: 'pgbastion_postgres_is_primary{cluster="main",instance="n2"}'
        values: '0x5'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionTwoPrimaries
        exp_alerts: []

  - name: "PGBastionQuorumDegraded 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_failures_tolerated{cluster="main",instance="n1"}'
        values: '1 0x5'
      - series: 'pgbastion_raft_peers_configured{cluster="main",instance="n1"}'
        values: '3x6'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionQuorumDegraded
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "Cluster main cannot lose another voter"
              description: "Fault tolerance is 0: one more failure loses quorum. `pgbastion peer list` shows the unreachable voter."

  - name: "PGBastionQuorumDegraded 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_failures_tolerated{cluster="main",instance="n1"}'
        values: '0x6'
      - series: 'pgbastion_raft_peers_configured{cluster="main",instance="n1"}'
        values: '1x6'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionQuorumDegraded
        exp_alerts: []

  - name: "PGBastionVoterUnreachable 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_peers_configured{cluster="main",instance="n1"}'
        values: '5x6'
      - series: 'pgbastion_raft_peers_count{cluster="main",instance="n1"}'
        values: '5 4x5'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionVoterUnreachable
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "A voter of cluster main cannot be reached"
              description: "As PGBastionNodeDown, for clusters of every size. See `pgbastion peer list`."

  - name: "PGBastionVoterUnreachable 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_peers_configured{cluster="main",instance="n1"}'
        values: '5x6'
      - series: 'pgbastion_raft_peers_count{cluster="main",instance="n1"}'
        values: '5x6'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionVoterUnreachable
        exp_alerts: []

  - name: "PGBastionLeaderFlapping 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_leader_changes_total{cluster="main",instance="n1"}'
        values: '0+1x10'
    alert_rule_test:
      - eval_time: 10m
        alertname: PGBastionLeaderFlapping
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "The Raft leader of cluster main changes frequently"
              description: "Check the network between the voters, and their disk latency."

  - name: "PGBastionLeaderFlapping 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_leader_changes_total{cluster="main",instance="n1"}'
        values: '0 1x9'
    alert_rule_test:
      - eval_time: 10m
        alertname: PGBastionLeaderFlapping
        exp_alerts: []

  - name: "PGBastionStateDigestMismatch 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_state_digest_mismatch{cluster="main",instance="n2"}'
        values: '0 1'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionStateDigestMismatch
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: critical
            exp_annotations:
              summary: "The nodes of cluster main have different states"
              description: "Two nodes applied the same log with different results. `pgbastion raft digest` names them; keep their Raft directories."

  - name: "PGBastionStateDigestMismatch 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_state_digest_mismatch{cluster="main",instance="n2"}'
        values: '0 0'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionStateDigestMismatch
        exp_alerts: []

  - name: "PGBastionFailover 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_failover_total{cluster="main",type="failover",result="started",instance="n1"}'
        values: '0 0 1x5'
    alert_rule_test:
      - eval_time: 5m
        alertname: PGBastionFailover
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "A failover has begun in cluster main"
              description: "`pgbastion history` and `pgbastion explain` show the cause and the rejected candidates."

  - name: "PGBastionFailover 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_failover_total{cluster="main",type="switchover",result="started",instance="n1"}'
        values: '0 0 1x5'
    alert_rule_test:
      - eval_time: 5m
        alertname: PGBastionFailover
        exp_alerts: []

  - name: "PGBastionChangeFailed 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_failover_total{cluster="main",type="switchover",result="timeout",instance="n1"}'
        values: '0 0 1x5'
    alert_rule_test:
      - eval_time: 5m
        alertname: PGBastionChangeFailed
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
              type: switchover
            exp_annotations:
              summary: "A switchover of cluster main did not succeed"
              description: "`pgbastion op list` shows it with its reason."

  - name: "PGBastionChangeFailed 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_failover_total{cluster="main",type="switchover",result="success",instance="n1"}'
        values: '0 0 1x5'
    alert_rule_test:
      - eval_time: 5m
        alertname: PGBastionChangeFailed
        exp_alerts: []

  - name: "PGBastionPausedLong 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_paused{cluster="main",instance="n1"}'
        values: '1x3'
      - series: 'pgbastion_paused_since_timestamp_seconds{cluster="main",instance="n1"}'
        values: '-14400x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionPausedLong
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "Automatic failover of cluster main has been paused for more than four hours"
              description: "Resume it: `pgbastion resume`."

  - name: "PGBastionPausedLong 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_paused{cluster="main",instance="n1"}'
        values: '1x3'
      - series: 'pgbastion_paused_since_timestamp_seconds{cluster="main",instance="n1"}'
        values: '-14300x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionPausedLong
        exp_alerts: []

  - name: "PGBastionPausedLong 3: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_paused{cluster="main",instance="n1"}'
        values: '0x3'
      - series: 'pgbastion_paused_since_timestamp_seconds{cluster="main",instance="n1"}'
        values: '-20000x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionPausedLong
        exp_alerts: []

  - name: "PGBastionDirectiveStuck 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_directive_oldest_pending_seconds{cluster="main",instance="n1"}'
        values: '0+60x90'
    alert_rule_test:
      - eval_time: 80m
        alertname: PGBastionDirectiveStuck
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "A directive of cluster main has been pending for more than an hour"
              description: "Cloning a large database can take this long; `pgbastion op list` and `/cluster/progress` show its progress."

  - name: "PGBastionDirectiveStuck 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_directive_oldest_pending_seconds{cluster="main",instance="n1"}'
        values: '0+60x90'
    alert_rule_test:
      - eval_time: 50m
        alertname: PGBastionDirectiveStuck
        exp_alerts: []

  - name: "PGBastionRunbookLockOld 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_runbook_lock_age_seconds{cluster="main",instance="n1"}'
        values: '0+60x90'
    alert_rule_test:
      - eval_time: 80m
        alertname: PGBastionRunbookLockOld
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "A runbook has held the lock of cluster main for more than an hour"
              description: "See `pgbastion runbook status`. If the run is abandoned, release the lock with `pgbastion runbook unlock RUN`."

  - name: "PGBastionRunbookLockOld 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_runbook_lock_age_seconds{cluster="main",instance="n1"}'
        values: '0+60x90'
    alert_rule_test:
      - eval_time: 50m
        alertname: PGBastionRunbookLockOld
        exp_alerts: []

  - name: "PGBastionRewindFailed 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_pg_rewind_total{cluster="main",result="error",instance="n1"}'
        values: '0 0 1x5'
    alert_rule_test:
      - eval_time: 5m
        alertname: PGBastionRewindFailed
        exp_alerts:
          - exp_labels:
              cluster: main
              instance: n1
              result: error
              severity: info
            exp_annotations:
              summary: "pg_rewind failed on n1"
              description: "The node is cloned instead, which takes longer. Its log has the cause."

  - name: "PGBastionRewindFailed 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_pg_rewind_total{cluster="main",result="success",instance="n1"}'
        values: '0 0 1x5'
    alert_rule_test:
      - eval_time: 5m
        alertname: PGBastionRewindFailed
        exp_alerts: []

  - name: "PGBastionReplicaNotStreaming 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_replica_streaming{cluster="main",node="node2",instance="n1"}'
        values: '1 0x6'
    alert_rule_test:
      - eval_time: 5m
        alertname: PGBastionReplicaNotStreaming
        exp_alerts:
          - exp_labels:
              cluster: main
              node: node2
              severity: warning
            exp_annotations:
              summary: "Replica node2 of cluster main does not stream"
              description: "`pgbastion doctor replication` names the cause: an inactive slot, missing WAL, another timeline, the network."

  - name: "PGBastionReplicaNotStreaming 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_replica_streaming{cluster="main",node="node2",instance="n1"}'
        values: '1 0x6'
      - series: 'pgbastion_replica_streaming{cluster="main",node="node2",instance="n2"}'
        values: '1x7'
    alert_rule_test:
      - eval_time: 5m
        alertname: PGBastionReplicaNotStreaming
        exp_alerts: []

  - name: "PGBastionSynchronousDegraded 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_synchronous_degraded{cluster="main",instance="n1"}'
        values: '0 1x8'
    alert_rule_test:
      - eval_time: 7m
        alertname: PGBastionSynchronousDegraded
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "Commits in cluster main wait for too few replicas"
              description: "Fewer replicas confirm commits than configured; if none does, a failover may lose the latest ones."

  - name: "PGBastionSynchronousDegraded 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_synchronous_degraded{cluster="main",instance="n1"}'
        values: '0 1 1 0x6'
    alert_rule_test:
      - eval_time: 7m
        alertname: PGBastionSynchronousDegraded
        exp_alerts: []

  - name: "PGBastionDaemonDown 1: fires"
    interval: 1m
    input_series:
      - series: 'up{job="pgbastion",instance="n1"}'
        values: '1 0x5'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionDaemonDown
        exp_alerts:
          - exp_labels:
              instance: n1
              job: pgbastion
              severity: critical
            exp_annotations:
              summary: "pgbastion on n1 does not answer"
              description: "The daemon or the machine is down. PostgreSQL there is stopped by its guard when its lease ends."

  - name: "PGBastionDaemonDown 2: quiet"
    interval: 1m
    input_series:
      - series: 'up{job="pgbastion",instance="n1"}'
        values: '1 1 0 1'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionDaemonDown
        exp_alerts: []

  - name: "PGBastionPostgresDown 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_postgres_up{cluster="main",instance="n1"}'
        values: '1 0x6'
      - series: 'pgbastion_health_check_total{cluster="main",instance="n1",result="error"}'
        values: '0 10 20 30 40'
    alert_rule_test:
      - eval_time: 4m
        alertname: PGBastionPostgresDown
        exp_alerts:
          - exp_labels:
              cluster: main
              instance: n1
              severity: critical
            exp_annotations:
              summary: "PostgreSQL on n1 does not answer"
              description: "`pgbastion doctor postgres` says whether the server, the connection or pg_hba.conf is at fault. Witnesses have no checks."

  - name: "PGBastionPostgresDown 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_postgres_up{cluster="main",instance="w"}'
        values: '0x6'
      - series: 'pgbastion_health_check_total{cluster="main",instance="w",result="error"}'
        values: '0x6'
    alert_rule_test:
      - eval_time: 4m
        alertname: PGBastionPostgresDown
        exp_alerts: []

  - name: "PGBastionNotReady 1: fires"
    interval: 15s
    input_series:
      - series: 'pgbastion_postgres_readiness_problems{cluster="main",instance="n1"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionNotReady
        exp_alerts:
          - exp_labels:
              cluster: main
              instance: n1
              severity: warning
            exp_annotations:
              summary: "PostgreSQL on n1 would fail at its next session, reload, restart or promotion"
              description: "`pgbastion status` names the problem. Correct it before the next restart or failover."

  - name: "PGBastionNotReady 2: quiet"
    interval: 15s
    input_series:
      - series: 'pgbastion_postgres_readiness_problems{cluster="main",instance="n1"}'
        values: '1x2 0x20'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionNotReady
        exp_alerts: []

  - name: "PGBastionSettingsDiffer 1: fires"
    interval: 15s
    input_series:
      - series: 'pgbastion_postgres_settings_differing{cluster="main",instance="n1"}'
        values: '1x400'
    alert_rule_test:
      - eval_time: 70m
        alertname: PGBastionSettingsDiffer
        exp_alerts:
          - exp_labels:
              cluster: main
              instance: n1
              severity: warning
            exp_annotations:
              summary: "A failover to n1 would change PostgreSQL's behavior"
              description: "`pgbastion doctor postgres` lists the settings that differ from the primary's."

  - name: "PGBastionSettingsDiffer 2: quiet"
    interval: 15s
    input_series:
      - series: 'pgbastion_postgres_settings_differing{cluster="main",instance="n1"}'
        values: '1x2 0x400'
    alert_rule_test:
      - eval_time: 70m
        alertname: PGBastionSettingsDiffer
        exp_alerts: []

  - name: "PGBastionHealthCheckErrors 1: fires"
    interval: 15s
    input_series:
      - series: 'pgbastion_health_check_total{cluster="main",instance="n1",result="error"}'
        values: '0 0 0 0 0 0 0 0 0 0 0 0 5 10 15 20 25'
    alert_rule_test:
      - eval_time: 4m
        alertname: PGBastionHealthCheckErrors
        exp_alerts:
          - exp_labels:
              cluster: main
              instance: n1
              result: error
              severity: warning
            exp_annotations:
              summary: "Checks of PostgreSQL fail on n1"
              description: "`pgbastion logs --event health` on that node has the errors."

  - name: "PGBastionHealthCheckErrors 2: quiet"
    interval: 15s
    input_series:
      - series: 'pgbastion_health_check_total{cluster="main",instance="n1",result="success"}'
        values: '0+10x20'
    alert_rule_test:
      - eval_time: 4m
        alertname: PGBastionHealthCheckErrors
        exp_alerts: []

  - name: "PGBastionLeaseLow 1: fires"
    interval: 15s
    input_series:
      - series: 'pgbastion_primary_lease_remaining_seconds{cluster="main",instance="n1"}'
        values: '2.5 0.5x30'
      - series: 'pgbastion_postgres_is_primary{cluster="main",instance="n1"}'
        values: '1x30'
    alert_rule_test:
      - eval_time: 4m
        alertname: PGBastionLeaseLow
        exp_alerts:
          - exp_labels:
              cluster: main
              instance: n1
              severity: warning
            exp_annotations:
              summary: "The primary on n1 is close to losing its lease"
              description: "Renewals are late: check the machine's load and the network to the Raft leader. If the lease expires, the server stops."

  - name: "PGBastionLeaseLow 2: quiet"
    interval: 15s
    input_series:
      - series: 'pgbastion_primary_lease_remaining_seconds{cluster="main",instance="n2"}'
        values: '0x30'
      - series: 'pgbastion_postgres_is_primary{cluster="main",instance="n2"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 4m
        alertname: PGBastionLeaseLow
        exp_alerts: []

  - name: "PGBastionLeaseLow 3: quiet with a lease that has no end"
    interval: 15s
    input_series:
      - series: 'pgbastion_primary_lease_remaining_seconds{cluster="main",instance="n1"}'
        values: 'Inf Inf Inf Inf Inf Inf Inf Inf Inf'
      - series: 'pgbastion_postgres_is_primary{cluster="main",instance="n1"}'
        values: '1x8'
    alert_rule_test:
      - eval_time: 2m
        alertname: PGBastionLeaseLow
        exp_alerts: []

  - name: "PGBastionApiSlow 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_api_request_duration_seconds_bucket{cluster="main",path="/health",le="1"}'
        values: '0x20'
      - series: 'pgbastion_api_request_duration_seconds_bucket{cluster="main",path="/health",le="2.5"}'
        values: '0+30x20'
      - series: 'pgbastion_api_request_duration_seconds_bucket{cluster="main",path="/health",le="+Inf"}'
        values: '0+30x20'
    alert_rule_test:
      - eval_time: 8m
        alertname: PGBastionApiSlow
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "The API of cluster main is slow: the 99th percentile is over 1 s"
              description: "Requests that wait for a change (`?wait=`) count as well. Otherwise check the load of the machines."

  - name: "PGBastionApiSlow 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_api_request_duration_seconds_bucket{cluster="main",path="/health",le="1"}'
        values: '0+30x20'
      - series: 'pgbastion_api_request_duration_seconds_bucket{cluster="main",path="/health",le="2.5"}'
        values: '0+30x20'
      - series: 'pgbastion_api_request_duration_seconds_bucket{cluster="main",path="/health",le="+Inf"}'
        values: '0+30x20'
    alert_rule_test:
      - eval_time: 8m
        alertname: PGBastionApiSlow
        exp_alerts: []

  - name: "PGBastionRaftSlow 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_apply_latency_seconds_bucket{cluster="main",le="0.5"}'
        values: '0x20'
      - series: 'pgbastion_raft_apply_latency_seconds_bucket{cluster="main",le="1"}'
        values: '0+30x20'
      - series: 'pgbastion_raft_apply_latency_seconds_bucket{cluster="main",le="+Inf"}'
        values: '0+30x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: PGBastionRaftSlow
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "Cluster main takes more than 0.5 s to commit a Raft entry"
              description: "Usually a slow disk for the Raft directory, or a slow network."

  - name: "PGBastionRaftSlow 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_raft_apply_latency_seconds_bucket{cluster="main",le="0.5"}'
        values: '0+30x20'
      - series: 'pgbastion_raft_apply_latency_seconds_bucket{cluster="main",le="+Inf"}'
        values: '0+30x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: PGBastionRaftSlow
        exp_alerts: []

  - name: "PGBastionProxyErrors 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_proxy_routing_errors_total{cluster="main",instance="n1",port_type="primary",reason="no_backend"}'
        values: '0+20x20'
    alert_rule_test:
      - eval_time: 9m
        alertname: PGBastionProxyErrors
        exp_alerts:
          - exp_labels:
              cluster: main
              port_type: primary
              reason: no_backend
              severity: warning
            exp_annotations:
              summary: "Clients of the primary port of cluster main get no server: no_backend"
              description: "no_backend: no server may be used. backend_connect_failed: it does not accept connections."

  - name: "PGBastionProxyErrors 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_proxy_routing_errors_total{cluster="main",instance="n1",port_type="primary",reason="no_backend"}'
        values: '7x20'
    alert_rule_test:
      - eval_time: 9m
        alertname: PGBastionProxyErrors
        exp_alerts: []

  - name: "PGBastionVIPTwice 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_vip_owned{cluster="main",instance="n1"}'
        values: '1x5'
      - series: 'pgbastion_vip_owned{cluster="main",instance="n2"}'
        values: '0 1x5'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionVIPTwice
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: critical
            exp_annotations:
              summary: "Two nodes of cluster main have the virtual IP"
              description: "See `pgbastion vip status` and `ip addr` on both."

  - name: "PGBastionVIPTwice 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_vip_owned{cluster="main",instance="n1"}'
        values: '1x5'
      - series: 'pgbastion_vip_owned{cluster="main",instance="n2"}'
        values: '0x5'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionVIPTwice
        exp_alerts: []

  - name: "PGBastionVIPLost 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_vip_owned{cluster="main",instance="n1"}'
        values: '1 0x5'
      - series: 'pgbastion_vip_transitions_total{cluster="main",instance="n1",direction="acquired"}'
        values: '1x6'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionVIPLost
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: critical
            exp_annotations:
              summary: "No node of cluster main has the virtual IP"
              description: "`pgbastion vip status` says why not."

  - name: "PGBastionVIPLost 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_vip_owned{cluster="main",instance="n1"}'
        values: '0x5'
      - series: 'pgbastion_vip_transitions_total{cluster="main",instance="n1",direction="acquired"}'
        values: '0x6'
    alert_rule_test:
      - eval_time: 3m
        alertname: PGBastionVIPLost
        exp_alerts: []

  - name: "PGBastionCertificateExpiry 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_tls_not_after_timestamp_seconds{cluster="main",certificate="api",instance="n1"}'
        values: '1000000x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionCertificateExpiry
        exp_alerts:
          - exp_labels:
              certificate: api
              cluster: main
              instance: n1
              severity: warning
            exp_annotations:
              summary: "Certificate api of n1 expires within 14 days"
              description: "Replace the file and run `pgbastion config reload`."

  - name: "PGBastionCertificateExpiry 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_tls_not_after_timestamp_seconds{cluster="main",certificate="api",instance="n1"}'
        values: '3000000x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionCertificateExpiry
        exp_alerts: []

  - name: "PGBastionVersionSkew 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_build_info{cluster="main",instance="n1",version="1.0.0"}'
        values: '1x200'
      - series: 'pgbastion_build_info{cluster="main",instance="n2",version="1.1.0"}'
        values: '1x200'
    alert_rule_test:
      - eval_time: 3h
        alertname: PGBastionVersionSkew
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: info
            exp_annotations:
              summary: "The nodes of cluster main have run different versions for two hours"
              description: "Finish the upgrade, or roll back the upgraded nodes."

  - name: "PGBastionVersionSkew 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_build_info{cluster="main",instance="n1",version="1.0.0"}'
        values: '1x200'
      - series: 'pgbastion_build_info{cluster="main",instance="n2",version="1.0.0"}'
        values: '1x200'
    alert_rule_test:
      - eval_time: 3h
        alertname: PGBastionVersionSkew
        exp_alerts: []

  - name: "PGBastionBackupStale 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_backup_last_success_timestamp_seconds{cluster="main",series="default",instance="n1"}'
        values: '-93600x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionBackupStale
        exp_alerts:
          - exp_labels:
              cluster: main
              series: default
              severity: warning
            exp_annotations:
              summary: "The last good backup of the state of cluster main is older than 26 hours"
              description: "`pgbastion doctor backup` names what failed."

  - name: "PGBastionBackupStale 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_backup_last_success_timestamp_seconds{cluster="main",series="default",instance="n1"}'
        values: '-93500x3'
      - series: 'pgbastion_backup_last_success_timestamp_seconds{cluster="main",series="pre-upgrade",instance="n1"}'
        values: '-9000000x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionBackupStale
        exp_alerts: []

  - name: "PGBastionBackupNever 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_build_info{cluster="main",instance="n1"}'
        values: '1x1700'
    alert_rule_test:
      - eval_time: 27h
        alertname: PGBastionBackupNever
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "The state of cluster main has never been backed up"
              description: "Enable the shipped timer, or run `pgbastion backup`."

  - name: "PGBastionBackupNever 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_build_info{cluster="main",instance="n1"}'
        values: '1x1700'
      - series: 'pgbastion_backup_last_success_timestamp_seconds{cluster="main",series="default",instance="n1"}'
        values: '60+60x1700'
    alert_rule_test:
      - eval_time: 27h
        alertname: PGBastionBackupNever
        exp_alerts: []

  - name: "PGBastionBackupFailed 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_backup_last_exit_code{cluster="main",series="default",instance="n1"}'
        values: '0 9'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionBackupFailed
        exp_alerts:
          - exp_labels:
              cluster: main
              series: default
              severity: warning
            exp_annotations:
              summary: "The last backup of series default of cluster main failed"
              description: "`pgbastion doctor backup` names the cause."

  - name: "PGBastionBackupFailed 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_backup_last_exit_code{cluster="main",series="default",instance="n1"}'
        values: '0 0'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionBackupFailed
        exp_alerts: []

  - name: "PGBastionBackupUnverified 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_backup_verified{cluster="main",series="default",instance="n1"}'
        values: '0x150'
    alert_rule_test:
      - eval_time: 2h
        alertname: PGBastionBackupUnverified
        exp_alerts:
          - exp_labels:
              cluster: main
              series: default
              severity: warning
            exp_annotations:
              summary: "The last backup of the state of cluster main is not verified"
              description: "Run `pgbastion backup verify latest`."

  - name: "PGBastionBackupUnverified 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_backup_verified{cluster="main",series="default",instance="n1"}'
        values: '1x150'
    alert_rule_test:
      - eval_time: 2h
        alertname: PGBastionBackupUnverified
        exp_alerts: []

  - name: "PGBastionBackupCopyFailed 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_backup_copies_failed{cluster="main",series="default",instance="n1"}'
        values: '0 1'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionBackupCopyFailed
        exp_alerts:
          - exp_labels:
              cluster: main
              series: default
              severity: warning
            exp_annotations:
              summary: "A copy of the last backup of cluster main could not be made"
              description: "`pgbastion doctor backup` names the node."

  - name: "PGBastionBackupCopyFailed 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_backup_copies_failed{cluster="main",series="default",instance="n1"}'
        values: '0 0'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionBackupCopyFailed
        exp_alerts: []

  - name: "PGBastionBackupDrillOverdue 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_backup_drill_last_success_timestamp_seconds{cluster="main",series="default",instance="n1"}'
        values: '-8640000x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionBackupDrillOverdue
        exp_alerts:
          - exp_labels:
              cluster: main
              series: default
              severity: info
            exp_annotations:
              summary: "No backup of cluster main has passed a restore drill in 100 days"
              description: "Run `pgbastion backup drill`."

  - name: "PGBastionBackupDrillOverdue 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_backup_drill_last_success_timestamp_seconds{cluster="main",series="default",instance="n1"}'
        values: '-8639000x3'
      - series: 'pgbastion_backup_drill_last_success_timestamp_seconds{cluster="main",series="pre-upgrade",instance="n1"}'
        values: '-9000000x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionBackupDrillOverdue
        exp_alerts: []

  - name: "PGBastionArchiveFailing 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_wal_archive_failing{cluster="main",instance="n1"}'
        values: '1x7'
    alert_rule_test:
      - eval_time: 6m
        alertname: PGBastionArchiveFailing
        exp_alerts:
          - exp_labels:
              cluster: main
              instance: n1
              severity: critical
            exp_annotations:
              summary: "WAL archiving fails or hangs on n1"
              description: "New commits are in no backup, and WAL fills the disk. See `pgbastion status` and PostgreSQL's log."

  - name: "PGBastionArchiveFailing 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_wal_archive_failing{cluster="main",instance="n1"}'
        values: '1 1 1 0 0 1 1'
    alert_rule_test:
      - eval_time: 6m
        alertname: PGBastionArchiveFailing
        exp_alerts: []

  - name: "PGBastionArchiveBehind 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_wal_archive_waiting_seconds{cluster="main",instance="n1"}'
        values: '901+10x7'
      - series: 'pgbastion_wal_archive_failing{cluster="main",instance="n1"}'
        values: '0x7'
    alert_rule_test:
      - eval_time: 6m
        alertname: PGBastionArchiveBehind
        exp_alerts:
          - exp_labels:
              cluster: main
              instance: n1
              severity: warning
            exp_annotations:
              summary: "WAL archiving on n1 is more than 15 minutes behind"
              description: "The archive is slower than the server writes WAL. Check its throughput and the free disk space."

  - name: "PGBastionArchiveBehind 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_wal_archive_waiting_seconds{cluster="main",instance="n1"}'
        values: '901+60x7'
      - series: 'pgbastion_wal_archive_failing{cluster="main",instance="n1"}'
        values: '1x7'
    alert_rule_test:
      - eval_time: 6m
        alertname: PGBastionArchiveBehind
        exp_alerts: []

  - name: "PGBastionDataBackupStale 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_data_backup_last_success_timestamp_seconds{cluster="main",instance="n1"}'
        values: '-691200x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionDataBackupStale
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "The last data backup of cluster main is older than 8 days"
              description: "Run `pgbastion backup --data`, and check its schedule."

  - name: "PGBastionDataBackupStale 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_data_backup_last_success_timestamp_seconds{cluster="main",instance="n1"}'
        values: '-691000x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PGBastionDataBackupStale
        exp_alerts: []

  - name: "PGBastionDataBackupMissing 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_data_backup_missing{cluster="main",instance="n1"}'
        values: '1x70'
    alert_rule_test:
      - eval_time: 65m
        alertname: PGBastionDataBackupMissing
        exp_alerts:
          - exp_labels:
              cluster: main
              severity: warning
            exp_annotations:
              summary: "Cluster main has no restorable backup of its table data"
              description: "Run `pgbastion backup setup`, or, if another tool backs the data up, `pgbastion pgconfig set cluster.data_backups=external`."

  - name: "PGBastionDataBackupMissing 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_data_backup_missing{cluster="main",instance="n1"}'
        values: '1x50 0x20'
    alert_rule_test:
      - eval_time: 65m
        alertname: PGBastionDataBackupMissing
        exp_alerts: []

  - name: "PGBastionDataBackupUnreadable 1: fires"
    interval: 1m
    input_series:
      - series: 'pgbastion_data_backup_check_failed{cluster="main",instance="n1"}'
        values: '1x32'
    alert_rule_test:
      - eval_time: 31m
        alertname: PGBastionDataBackupUnreadable
        exp_alerts:
          - exp_labels:
              cluster: main
              instance: n1
              severity: warning
            exp_annotations:
              summary: "n1 cannot read the pgBackRest repository"
              description: "`pgbastion doctor backup` quotes pgBackRest's error."

  - name: "PGBastionDataBackupUnreadable 2: quiet"
    interval: 1m
    input_series:
      - series: 'pgbastion_data_backup_check_failed{cluster="main",instance="n1"}'
        values: '1x5 0x27'
    alert_rule_test:
      - eval_time: 31m
        alertname: PGBastionDataBackupUnreadable
        exp_alerts: []

