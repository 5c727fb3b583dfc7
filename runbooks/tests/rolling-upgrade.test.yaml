runbook: rolling-upgrade
cases:
  - name: every node has the new version
    state: builtin:healthy-3
    params: { to: "1.1.0" }
    expect:
      status: succeeded
      exit: 0
      final:
        - { check: versions.all, with: { to: "1.1.0" } }
        - { path: cluster.healthy, equals: true }
        - { path: primary.name, equals: node1 }
  - name: an unhealthy cluster is not upgraded
    state: builtin:healthy-3
    patch: [ { path: "nodes[name=node3].healthy", set: false } ]
    params: { to: "1.1.0" }
    expect: { status: failed, exit: 3, failed_check: healthy, steps: [] }
  - name: a paused cluster is refused
    state: builtin:healthy-3
    patch:
      - { path: paused.active, set: true }
      - { path: paused.reason, set: maintenance }
    params: { to: "1.1.0" }
    expect: { status: failed, exit: 3, failed_check: not-paused, steps: [] }
  - name: a running operation blocks
    state: builtin:healthy-3
    patch:
      - { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } }
    params: { to: "1.1.0" }
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: a restart must not cost the quorum
    state: builtin:healthy-3
    patch: [ { path: raft.failures_tolerated, set: 0 } ]
    params: { to: "1.1.0" }
    expect: { status: failed, exit: 3, failed_check: spare-voter, steps: [] }
  - name: a version that is not ready is refused
    state: builtin:healthy-3
    patch: [ { path: directives.pending, set: 1 } ]
    params: { to: "1.1.0" }
    expect: { status: failed, exit: 3, failed_check: ready, steps: [] }
  - name: leadership stays where it is; nothing of this node is changed
    state: builtin:healthy-3
    params: { to: "1.1.0" }
    faults: [ { step: hand-over, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: hand-over }
  - name: draining fails; the run ends
    state: builtin:healthy-3
    params: { to: "1.1.0" }
    faults: [ { step: drain, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: drain }
  - name: undraining fails; the run ends
    state: builtin:healthy-3
    params: { to: "1.1.0" }
    faults: [ { step: undrain, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: undrain }
  - name: leadership stays; what is upgraded stays upgraded
    state: builtin:healthy-3
    patch: [ { path: raft.leader, set: node1 } ]
    params: { to: "1.1.0" }
    faults: [ { step: hand-over-last, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: hand-over-last }
  - name: crash after the first node, nothing is done twice
    state: builtin:healthy-3
    params: { to: "1.1.0" }
    faults: [ { step: install, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ drain, undrain ]
      final:
        - { check: versions.all, with: { to: "1.1.0" } }
  - name: three daemons are replaced, PostgreSQL goes on
    on: sandbox
    setup: [ { run: sandbox.load } ]
    params: { to: "1.3.0" }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: primary.name, equals: node1 }
