runbook: pitr
cases:
  - name: a running cluster is archived, tried and restored
    state: fixtures/complete-loss.json
    patch:
      - { path: local.daemon_running, set: true }
      - { path: raft.leader, set: node1 }
      - { path: raft.has_quorum, set: true }
      - { path: primary.accepting_writes, set: true }
      - { path: backup.data_tool, set: pgbackrest }
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    expect:
      status: succeeded
      executed_once: [ archive-live, archive, set-aside, restore, accept, back-up ]
      final: [ { path: primary.name, equals: node1 }, { path: raft.voters, equals: 3 } ]
  - name: a stopped cluster is archived and restored
    state: fixtures/complete-loss.json
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    expect: { status: succeeded, executed_once: [ archive, set-aside, restore, accept ] }
  - name: a machine without a configuration is refused
    state: fixtures/complete-loss.json
    patch:
      - { path: local.config_valid, set: false }
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    expect: { status: failed, exit: 3, failed_check: configured, steps: [] }
  - name: a replica is refused
    state: fixtures/complete-loss.json
    patch:
      - { path: local.daemon_running, set: true }
      - { path: raft.leader, set: node1 }
      - { path: raft.has_quorum, set: true }
      - { path: primary.accepting_writes, set: true }
      - { path: primary.name, set: node2 }
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    expect: { status: failed, exit: 3, failed_check: on-primary, steps: [] }
  - name: without the typed name nothing is stopped
    state: fixtures/complete-loss.json
    patch:
      - { path: local.daemon_running, set: true }
      - { path: raft.leader, set: node1 }
      - { path: raft.has_quorum, set: true }
      - { path: primary.accepting_writes, set: true }
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: "no" }
    expect: { status: failed, exit: 3, failed_step: approve }
  - name: a failing archive leaves the cluster running
    state: fixtures/complete-loss.json
    patch:
      - { path: local.daemon_running, set: true }
      - { path: raft.leader, set: node1 }
      - { path: raft.has_quorum, set: true }
      - { path: primary.accepting_writes, set: true }
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    faults: [ { step: archive-live, error: failed } ]
    expect: { status: failed, failed_step: archive-live, final: [ { path: local.daemon_running, equals: true } ] }
  - name: a failing state backup leaves the cluster running
    state: fixtures/complete-loss.json
    patch:
      - { path: local.daemon_running, set: true }
      - { path: raft.leader, set: node1 }
      - { path: raft.has_quorum, set: true }
      - { path: primary.accepting_writes, set: true }
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    faults: [ { step: save-live, error: failed } ]
    expect: { status: failed, failed_step: save-live, final: [ { path: local.daemon_running, equals: true } ] }
  - name: a target that is not reached leaves the cluster running
    state: fixtures/complete-loss.json
    patch:
      - { path: local.daemon_running, set: true }
      - { path: raft.leader, set: node1 }
      - { path: raft.has_quorum, set: true }
      - { path: primary.accepting_writes, set: true }
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    faults: [ { step: try, error: failed } ]
    expect: { status: failed, failed_step: try, final: [ { path: local.daemon_running, equals: true } ] }
  - name: WAL that cannot be archived leaves the data in place
    state: fixtures/complete-loss.json
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    faults: [ { step: archive, error: failed } ]
    expect: { status: failed, failed_step: archive, final: [ { path: local.postgres, exists: true } ] }
  - name: a cluster state that cannot be saved leaves the data in place
    state: fixtures/complete-loss.json
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    faults: [ { step: save, error: failed } ]
    expect: { status: failed, failed_step: save, final: [ { path: local.postgres, exists: true } ] }
  - name: a directory that cannot be moved leaves the data in place
    state: fixtures/complete-loss.json
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    faults: [ { step: set-aside, error: failed } ]
    expect: { status: failed, failed_step: set-aside, final: [ { path: local.postgres, exists: true } ] }
  - name: the restore fails
    state: fixtures/complete-loss.json
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    faults: [ { step: restore, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: restore }
  - name: the primary is not accepted
    state: fixtures/complete-loss.json
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    faults: [ { step: accept, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: accept }
  - name: a node is not added
    state: fixtures/complete-loss.json
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    faults: [ { step: join, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: join }
  - name: a failing backup does not fail the recovery
    state: fixtures/complete-loss.json
    patch:
      - { path: backup.data_tool, set: pgbackrest }
    params: { target: "name=before_migration", target_timeline: "2", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    faults: [ { step: back-up, error: failed } ]
    expect: { status: succeeded }
  - name: crash after the point of no return, the data are set aside once
    state: fixtures/complete-loss.json
    params: { target: "name=before_migration", nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, stop-other: done, stop: done, archive-other: done, start: done, reset: done }
    faults: [ { step: set-aside, crash: after } ]
    resume: true
    expect: { status: succeeded, executed_once: [ set-aside, restore ] }
