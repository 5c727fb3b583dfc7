runbook: rollback-node
cases:
  - name: the node has the older version and is back in routing
    state: builtin:healthy-3
    patch: [ { path: "nodes[*].version", set: "1.1.0" } ]
    params: { node: node3, to: "1.0.0" }
    expect:
      status: succeeded
      exit: 0
      steps: [ drain, install, rejoined, undrain ]
      final:
        - { path: "nodes[name=node3].version", equals: "1.0.0" }
        - { path: "nodes[name=node3].drained", equals: false }
  - name: the leader hands over first
    state: builtin:healthy-3
    patch: [ { path: "nodes[*].version", set: "1.1.0" } ]
    params: { node: node2, to: "1.0.0" }
    expect:
      status: succeeded
      exit: 0
      steps: [ hand-over, drain, install, rejoined, undrain ]
  - name: without a quorum nothing runs
    state: builtin:healthy-3
    patch:
      - { path: "nodes[*].version", set: "1.1.0" }
      - { path: raft.has_quorum, set: false }
    params: { node: node3, to: "1.0.0" }
    expect: { status: failed, exit: 3, failed_check: quorum, steps: [] }
  - name: a paused cluster is refused
    state: builtin:healthy-3
    patch:
      - { path: "nodes[*].version", set: "1.1.0" }
      - { path: paused.active, set: true }
      - { path: paused.reason, set: maintenance }
    params: { node: node3, to: "1.0.0" }
    expect: { status: failed, exit: 3, failed_check: not-paused, steps: [] }
  - name: a running operation blocks
    state: builtin:healthy-3
    patch:
      - { path: "nodes[*].version", set: "1.1.0" }
      - { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } }
    params: { node: node3, to: "1.0.0" }
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: a version that cannot read the state is refused
    state: builtin:healthy-3
    patch: [ { path: "nodes[*].version", set: "1.1.0" } ]
    params: { node: node3, to: "0.0.1" }
    expect: { status: failed, exit: 3, failed_check: readable, steps: [] }
  - name: leadership stays and nothing is changed
    state: builtin:healthy-3
    patch: [ { path: "nodes[*].version", set: "1.1.0" } ]
    params: { node: node2, to: "1.0.0" }
    faults: [ { step: hand-over, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: hand-over }
  - name: draining fails and nothing is changed
    state: builtin:healthy-3
    patch: [ { path: "nodes[*].version", set: "1.1.0" } ]
    params: { node: node3, to: "1.0.0" }
    faults: [ { step: drain, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: drain }
  - name: undraining fails; the new version stays
    state: builtin:healthy-3
    patch: [ { path: "nodes[*].version", set: "1.1.0" } ]
    params: { node: node3, to: "1.0.0" }
    faults: [ { step: undrain, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: undrain }
  - name: the version does not come; the node is back in routing
    state: builtin:healthy-3
    patch: [ { path: "nodes[*].version", set: "1.1.0" } ]
    params: { node: node3, to: "1.0.0" }
    faults: [ { step: install, error: failed } ]
    expect: { status: rolled_back, exit: 1, failed_step: install, undone: [ drain ] }
  - name: crash after the restart, nothing is done twice
    state: builtin:healthy-3
    patch: [ { path: "nodes[*].version", set: "1.1.0" } ]
    params: { node: node3, to: "1.0.0" }
    faults: [ { step: install, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ drain, undrain ]
  - name: a real daemon is replaced
    on: sandbox
    setup: [ { run: sandbox.load } ]
    params: { node: node3, to: "1.2.0" }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: "nodes[name=node3].drained", equals: false }
