runbook: container-upgrade
cases:
  - name: every node has the new version
    state: builtin:healthy-3
    params: { to: "1.1.0", target: node2 }
    expect:
      status: succeeded
      exit: 0
      final:
        - { check: versions.all, with: { to: "1.1.0" } }
        - { path: cluster.healthy, equals: true }
        - { path: primary.name, equals: node2 }
  - name: an unhealthy cluster is not upgraded
    state: builtin:healthy-3
    patch: [ { path: "nodes[name=node3].healthy", set: false } ]
    params: { to: "1.1.0", target: node2 }
    expect: { status: failed, exit: 3, failed_check: healthy, steps: [] }
  - name: a drained node must be healthy too
    state: builtin:healthy-3
    patch: [ { path: "nodes[name=node3].healthy", set: false }, { path: "nodes[name=node3].drained", set: true } ]
    params: { to: "1.1.0", target: node2 }
    expect: { status: failed, exit: 3, failed_check: drained-healthy, steps: [] }
  - name: a paused cluster is refused
    state: builtin:healthy-3
    patch:
      - { path: paused.active, set: true }
      - { path: paused.reason, set: maintenance }
    params: { to: "1.1.0", target: node2 }
    expect: { status: failed, exit: 3, failed_check: not-paused, steps: [] }
  - name: a running operation blocks
    state: builtin:healthy-3
    patch:
      - { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } }
    params: { to: "1.1.0", target: node2 }
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: a restart must not cost the quorum
    state: builtin:healthy-3
    patch: [ { path: raft.failures_tolerated, set: 0 } ]
    params: { to: "1.1.0", target: node2 }
    expect: { status: failed, exit: 3, failed_check: spare-voter, steps: [] }
  - name: a version that is not ready is refused
    state: builtin:healthy-3
    patch: [ { path: directives.pending, set: 1 } ]
    params: { to: "1.1.0", target: node2 }
    expect: { status: failed, exit: 3, failed_check: ready, steps: [] }
  - name: leadership stays where it is; nothing of this node is changed
    state: builtin:healthy-3
    params: { to: "1.1.0", target: node2 }
    faults: [ { step: hand-over, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: hand-over }
  - name: draining fails; the run ends
    state: builtin:healthy-3
    params: { to: "1.1.0", target: node2 }
    faults: [ { step: drain, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: drain }
  - name: undraining fails; the run ends
    state: builtin:healthy-3
    params: { to: "1.1.0", target: node2 }
    faults: [ { step: undrain, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: undrain }
  - name: leadership stays; what is upgraded stays upgraded
    state: builtin:healthy-3
    patch: [ { path: raft.leader, set: node1 } ]
    params: { to: "1.1.0", target: node2 }
    faults: [ { step: hand-over-last, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: hand-over-last }
  - name: draining the old primary fails; the run ends
    state: builtin:healthy-3
    params: { to: "1.1.0", target: node2 }
    faults: [ { step: drain-last, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: drain-last }
  - name: undraining the old primary fails; the run ends
    state: builtin:healthy-3
    params: { to: "1.1.0", target: node2 }
    faults: [ { step: undrain-last, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: undrain-last }
  - name: crash after the first node, nothing is done twice
    state: builtin:healthy-3
    params: { to: "1.1.0", target: node2 }
    faults: [ { step: replace, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ drain, undrain ]
      final:
        - { check: versions.all, with: { to: "1.1.0" } }
  - name: a run is resumed while the drained node is down
    state: builtin:healthy-3
    params: { to: "1.1.0", target: node2 }
    faults:
      - { step: replace, patch: [ { path: "nodes[name=node3].healthy", set: false } ] }
      - { step: replace, crash: after }
      - { step: back, patch: [ { path: "nodes[name=node3].healthy", set: true } ] }
    resume: true
    expect: { status: succeeded }
  - name: a run is not resumed while another node is down
    state: builtin:healthy-3
    params: { to: "1.1.0", target: node2 }
    faults:
      - { step: drain, patch: [ { path: "nodes[name=node2].healthy", set: false } ] }
      - { step: drain, crash: after }
    resume: true
    expect: { status: interrupted, exit: 3, failed_check: healthy }
  - name: three nodes are replaced one by one
    on: sandbox
    setup: [ { run: sandbox.load } ]
    params: { to: "1.3.0", target: node2 }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: primary.name, equals: node2 }
