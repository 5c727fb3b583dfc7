apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: migrate-from-patroni
  title: Move a running cluster from Patroni to pgbastion
  guide: [ "#migrating-from-patroni" ]
  description: >-
    Run it as root on Patroni's leader, with pgbastion installed on every node. Patroni is paused, and replaced on one node after the
    other, the primary first. PostgreSQL keeps running. The run then waits at the step verify. Until you acknowledge that,
    `pgbastion runbook rollback RUN --ssh` gives the cluster back to Patroni.
  risk: disruptive
  scope: offline
  estimated: 5m
parameters:
  - { name: accept_unsupported, type: boolean, default: false, prompt: Continue even if Patroni keys are unsupported }
# A lock on the cluster would keep the replicas from joining.
lock: "node:${state.local.node}"
timeout: 24h
on_failure: hold
preconditions:
  - id: data-dir-empty
    check: data_dir.empty
    recheck: false
    hint: "This node belongs to a pgbastion cluster. To continue a migration, see `pgbastion runbook status`."
steps:
  - id: inspect
    title: Translate Patroni's configuration
    run: migrate.patroni
    on_failure: abort
  - id: on-leader
    assert:
      that: { value: "${steps.inspect.is_primary}", equals: true }
      message: "Patroni must be running, and this node must be its leader: see `patronictl list`"
    on_failure: abort
  - id: configure
    run: migrate.patroni
    with: { write: true, accept_unsupported: "${params.accept_unsupported}" }
    skip_if: { path: local.config_valid, exists: true }
    on_failure: abort
    undo: none
  # A rollback runs the undos in reverse order, and only those of completed steps. So the steps before the first take-over have
  # them: the primary is rolled back, then the replicas, and then Patroni is resumed.
  - id: check-primary
    manual:
      instructions: "On ${steps.inspect.node}: `pgbastion migrate step check`."
      remote: [ { run: machine.migrate, with: { node: "${steps.inspect.node}", step: check } } ]
    undo: { run: machine.migrate, with: { node: "${steps.inspect.node}", step: resume, keep_paused: "${steps.inspect.paused}" } }
  - id: check-replicas
    for_each: { in: { list: "${steps.inspect.replicas}" }, as: replica }
    steps:
      - id: check-replica
        manual:
          instructions: >-
            On ${replica.name}, with a copy of the primary's /etc/pgbastion/api-token:
            `pgbastion migrate patroni --write --token-file FILE`, then `pgbastion migrate step check`.
          remote:
            - run: machine.migrate
              with: { node: "${replica.name}", address: "${replica.address}", step: check, accept_unsupported: "${params.accept_unsupported}" }
        undo: { run: machine.migrate, with: { node: "${replica.name}", address: "${replica.address}", step: roll-back } }
  - id: pause-patroni
    manual:
      instructions: "On ${steps.inspect.node}: `pgbastion migrate step pause`."
      remote: [ { run: machine.migrate, with: { node: "${steps.inspect.node}", step: pause } } ]
    undo: { run: machine.migrate, with: { node: "${steps.inspect.node}", step: roll-back } }
  - id: take-over-primary
    manual:
      instructions: "On ${steps.inspect.node}: `pgbastion migrate step take-over`."
      remote: [ { run: machine.migrate, with: { node: "${steps.inspect.node}", step: take-over } } ]
      done_when: { path: primary.name, equals: "${steps.inspect.node}" }
      timeout: 30m
      simulate: [ { path: primary.name, set: "${steps.inspect.node}" } ]
    undo: none
  - id: take-over-replicas
    for_each: { in: { list: "${steps.inspect.replicas}" }, as: replica }
    steps:
      - id: take-over-replica
        manual:
          instructions: "On ${replica.name}: `pgbastion migrate step take-over`."
          remote: [ { run: machine.migrate, with: { node: "${replica.name}", address: "${replica.address}", step: take-over } } ]
          done_when: { path: "nodes[name=${replica.name}].healthy", equals: true }
          timeout: 30m
          simulate:
            - { path: nodes, append: { name: "${replica.name}", role: replica, healthy: true } }
            - { path: synchronous.mode, set: quorum }
            - { path: synchronous.degraded, set: false }
            - { path: raft.failures_tolerated, set: 1 }
        undo: none
  - id: synchronous
    title: pgbastion's own synchronous replication replaces Patroni's
    when: { value: "${steps.inspect.synchronous}", equals: true }
    wait:
      until: { all: [ { path: synchronous.mode, not_equals: "off" }, { path: synchronous.degraded, equals: false } ] }
      timeout: 5m
  - id: verify
    manual:
      instructions: >-
        pgbastion manages the cluster. Check `pgbastion doctor --all`, your applications and your monitoring. Then finish with
        `pgbastion runbook resume ${run.id} --ssh --ack verify`, or go back with `pgbastion runbook rollback ${run.id} --ssh`.
    undo: none
  - id: finish-primary
    point_of_no_return: true
    manual:
      instructions: "On ${steps.inspect.node}: `pgbastion migrate step finish`."
      remote: [ { run: machine.migrate, with: { node: "${steps.inspect.node}", step: finish } } ]
  - id: finish-replicas
    for_each: { in: { list: "${steps.inspect.replicas}" }, as: replica }
    steps:
      - id: finish-replica
        manual:
          instructions: "On ${replica.name}: `pgbastion migrate step finish`."
          remote: [ { run: machine.migrate, with: { node: "${replica.name}", address: "${replica.address}", step: finish } } ]
postconditions:
  - { id: healthy-after, that: { path: "nodes[*]", every: { healthy: { equals: true } } } }
  - id: tolerates-failure
    that: { path: raft.failures_tolerated, gte: 1 }
    level: warn
    hint: "Automatic failover needs three voters: add a node or a witness with the runbook add-node."
