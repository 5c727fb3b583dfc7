runbook: restore-complete-loss
cases:
  - name: one node is restored and the others are added
    state: fixtures/complete-loss.json
    params: { nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, start: done, reset: done }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: raft.leader, equals: node1 }
        - { path: primary.name, equals: node1 }
        - { path: paused.active, equals: false }
        - { path: raft.voters, equals: 3 }
  - name: a daemon that runs is not restored over
    state: fixtures/complete-loss.json
    patch: [ { path: local.daemon_running, set: true } ]
    params: { nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, start: done, reset: done }
    expect: { status: failed, exit: 3, failed_check: stopped, steps: [] }
  - name: a member that answers is asked instead
    state: fixtures/complete-loss.json
    patch: [ { path: "local.members[name=node2].reachable", set: true } ]
    params: { nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, start: done, reset: done }
    expect: { status: failed, exit: 3, failed_check: members-gone, steps: [] }
  - name: without a good archive nothing runs
    state: fixtures/complete-loss.json
    patch: [ { path: backup.count_good, set: 0 } ]
    params: { nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, start: done, reset: done }
    expect: { status: failed, exit: 3, failed_check: archive-good, steps: [] }
  - name: a database of another cluster is refused
    state: fixtures/complete-loss.json
    patch: [ { path: local.postgres.system_identifier, set: "1" } ]
    params: { nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, start: done, reset: done }
    expect: { status: failed, exit: 3, failed_check: same-database, steps: [] }
  - name: a node without data is refused, since another one may have newer data than the backup
    state: fixtures/complete-loss.json
    patch: [ { path: local.postgres, set: null } ]
    params: { nodes: [ node1, node2, node3 ] }
    expect: { status: failed, failed_check: same-database, steps: [] }
  - name: the data is restored on request
    state: fixtures/complete-loss.json
    patch: [ { path: local.postgres, set: null } ]
    params: { nodes: [ node1, node2, node3 ], restore_data: true }
    answers: { approve: node1, start: done, reset: done }
    expect: { status: succeeded, executed_once: [ restore, accept ] }
  - name: the restore fails and nothing is changed
    state: fixtures/complete-loss.json
    params: { nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, start: done, reset: done }
    faults: [ { step: restore, error: failed } ]
    expect: { status: rolled_back, exit: 1, failed_step: restore }
  - name: the primary is not accepted; the restored state stays
    state: fixtures/complete-loss.json
    params: { nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, start: done, reset: done }
    faults: [ { step: accept, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: accept }
  - name: a node is not added; what was restored stays
    state: fixtures/complete-loss.json
    params: { nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, start: done, reset: done }
    faults: [ { step: join, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: join }
  - name: crash after the point of no return, it is restored once
    state: fixtures/complete-loss.json
    params: { nodes: [ node1, node2, node3 ] }
    answers: { approve: node1, start: done, reset: done }
    faults: [ { step: start, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ restore, accept ]
      final:
        - { path: raft.leader, equals: node1 }
        - { path: primary.name, equals: node1 }
        - { path: paused.active, equals: false }
        - { path: raft.voters, equals: 3 }
  - name: without the typed name nothing is restored
    state: fixtures/complete-loss.json
    params: { nodes: [ node1, node2, node3 ] }
    answers: { approve: "no", start: done, reset: done }
    expect: { status: failed, exit: 3, failed_step: approve }
  - name: every node lost its consensus data and the cluster comes back
    on: sandbox
    setup:
      - { run: backup.create }
      - { run: sandbox.load }
      - { run: sandbox.crash, with: { node: node1 } }
      - { run: sandbox.crash, with: { node: node2 } }
      - { run: sandbox.crash, with: { node: node3 } }
      - { run: sandbox.wipe, with: { node: node1 } }
      - { run: sandbox.wipe, with: { node: node2 } }
      - { run: sandbox.wipe, with: { node: node3 } }
    params: { nodes: [ node1, node2, node3 ] }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: primary.name, equals: node1 }
        - { path: paused.active, equals: false }
        - { path: raft.voters, equals: 3 }
