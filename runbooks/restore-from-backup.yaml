apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: restore-from-backup
  title: Bootstrap a cluster from a base backup, with point-in-time recovery (PITR)
  guide: "#first-node-bootstrap"
  description: >-
    Run it on the machine of the first node, which has no data yet. The backup is read by pgBackRest, WAL-G or a command of your own, and
    its WAL is replayed up to the target. The original cluster is not changed. To undo it, stop the service and run
    `pgbastion node reset`.
  risk: reversible
  scope: offline
  estimated: 1h
parameters:
  - { name: node, type: node, required: true, prompt: Name of this node }
  - { name: address, type: address, required: true, prompt: Address at which the other nodes will reach it }
  - { name: method, type: string, default: pgbackrest, prompt: Restore method }
  - { name: target, type: string, default: latest, prompt: "Recovery target (latest, or time=2026-02-17T02:00:00Z)" }
timeout: 7d
preconditions:
  - id: no-config
    recheck: false
    that: { path: local.config_valid, exists: false }
    message: "there is a configuration file"
    hint: "Set postgresql.bootstrap in it by hand, or move it aside."
  - id: no-data
    recheck: false
    that: { path: local.postgres.system_identifier, exists: false }
    message: "the data directory is not empty, so nothing would be restored"
    hint: "Move the data directory aside: only an empty one is filled from a backup."
  - { id: data-dir-empty, check: data_dir.empty, recheck: false, hint: "The node has Raft state already: `pgbastion node reset` moves it aside." }
  - { id: ports-free, check: ports.free, recheck: false, hint: "Another program uses a port of the configuration: `pgbastion doctor --pre network`." }
  - { id: no-cluster, check: no_cluster_answers, recheck: false, hint: "A cluster answers: a node that joins it gets its data from there." }
steps:
  - id: configure
    run: config.init
    with:
      node: "${params.node}"
      address: "${params.address}"
      bootstrap: true
      set: [ "postgresql.bootstrap.method=${params.method}", "postgresql.bootstrap.recovery_target=${params.target}" ]
    undo: none
  - { id: examine, run: doctor, with: { pre: true }, on_failure: continue }
  - id: start
    manual:
      instructions: >-
        On ${params.node}: see that the program of the method finds the backup (for pgBackRest `pgbackrest info`), then
        `systemctl start pgbastion`. `pgbastion status` shows the progress, or the reason for a failure.
      remote: [ { run: machine.start, with: { node: "${params.node}", enable: true } } ]
      done_when: { path: raft.leader, equals: "${params.node}" }
      timeout: 30m
      simulate:
        - { path: local.daemon_running, set: true }
        - { path: raft.leader, set: "${params.node}" }
        - { path: raft.has_quorum, set: true }
        - { path: raft.voters, set: 1 }
        - { path: raft.voters_reachable, set: 1 }
      sandbox: [ { run: sandbox.start, with: { node: "${params.node}" } } ]
  - id: archive
    title: The new cluster accepts no writes until you decide about its WAL archive
    manual:
      instructions: >-
        Wait until `pgbastion status` shows the recovered LSN, and check the last commit time.
        Then run `pgbastion pgconfig set archive_mode=off`. Never archive to the repository of a cluster that still lives:
        after this run, `pgbastion backup setup --repo PLACE --kit HOST:PATH` gives this one its own. Then acknowledge:
        `pgbastion runbook resume ${run.id} --ack archive`.
      timeout: 6d
      simulate:
        - { path: primary.name, set: "${params.node}" }
        - { path: primary.accepting_writes, set: true }
  - id: serves
    wait:
      until: { path: primary.accepting_writes, equals: true }
      timeout: 10m
      stable_for: 2s
postconditions:
  - { id: primary-after, that: { path: primary.name, equals: "${params.node}" } }
  - { id: one-voter, that: { path: raft.voters, equals: 1 } }
