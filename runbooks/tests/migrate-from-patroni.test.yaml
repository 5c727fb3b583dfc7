# In the simulator, local.members stands for Patroni's other members. Tests/Recovery/test_migration.py uses the real Patroni.
runbook: migrate-from-patroni
cases:
  - name: the primary is taken over first, then each replica
    state: builtin:fresh-host
    patch:
      - { path: local.config_valid, set: null }
      - { path: local.members, set: [ { name: node2, address: "10.0.1.2" }, { name: node3, address: "10.0.1.3" } ] }
    expect:
      status: succeeded
      exit: 0
      steps: [ inspect, on-leader, configure, check-primary, check-replica, check-replica, pause-patroni, take-over-primary,
        take-over-replica, take-over-replica, synchronous, verify, finish-primary, finish-replica, finish-replica ]
      final: [ { path: primary.name, equals: node1 } ]
  - name: a member of a pgbastion cluster is refused
    state: builtin:fresh-host
    patch: [ { path: local.data_dir, set: initialised } ]
    expect: { status: failed, exit: 3, failed_check: data-dir-empty, steps: [] }
  - name: on a replica nothing is changed
    state: builtin:fresh-host
    patch: [ { path: local.postgres, set: { running: true, in_recovery: true } } ]
    expect: { status: failed, failed_step: on-leader }
  - name: unsupported keys stop the run before Patroni is paused
    state: builtin:fresh-host
    patch: [ { path: local.config_valid, set: null } ]
    faults: [ { step: configure, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: configure }
  - name: a take-over that fails holds the run, so that it can be resumed or rolled back
    state: builtin:fresh-host
    patch: [ { path: local.members, set: [ { name: node2, address: "10.0.1.2" } ] } ]
    faults: [ { step: take-over-primary, error: failed } ]
    expect: { status: held, exit: 7, failed_step: take-over-primary }
  - name: nothing is finished before the operator has verified the cluster
    state: builtin:fresh-host
    patch: [ { path: local.members, set: [ { name: node2, address: "10.0.1.2" } ] } ]
    answers: { verify: later }
    expect: { status: held, exit: 7, failed_step: verify }
  - name: crash after the point of no return, the configuration is written once
    state: builtin:fresh-host
    patch:
      - { path: local.config_valid, set: null }
      - { path: local.members, set: [ { name: node2, address: "10.0.1.2" } ] }
    faults: [ { step: finish-primary, crash: after } ]
    resume: true
    expect: { status: succeeded, executed_once: [ configure ] }
