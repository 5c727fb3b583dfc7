runbook: change-collation
cases:
  - name: every machine is updated, and the indexes are rebuilt on the new primary
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    expect:
      status: succeeded
      exit: 0
      executed_once: [ switch ]
      final: [ { path: primary.name, equals: node2 }, { path: "nodes[*]", none: { drained: { equals: true } } } ]
  - name: an unhealthy cluster is left alone
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    patch: [ { path: "nodes[name=node1].healthy", set: false } ]
    expect: { status: failed, exit: 3, failed_check: healthy, steps: [] }
  - name: a pause blocks
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    patch: [ { path: paused.active, set: true } ]
    expect: { status: failed, exit: 3, failed_check: not-paused, steps: [] }
  - name: a running operation blocks
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    patch: [ { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } } ]
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: no reboot takes the quorum away
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    patch: [ { path: raft.failures_tolerated, set: 0 } ]
    expect: { status: failed, exit: 3, failed_check: spare-voter, steps: [] }
  - name: the target must be allowed to take over
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    patch: [ { path: "nodes[name=node2].tags.nofailover", set: true } ]
    expect: { status: failed, exit: 3, failed_check: target-allowed, steps: [] }
  - name: unlogged data would prevent the switchover
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    patch: [ { path: "nodes[name=node1].assessment.unlogged_relations", set: public.cache } ]
    expect: { status: failed, exit: 3, failed_check: no-unlogged-data, steps: [] }
  - name: the run does not promote a replica that differs by itself
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: leave, patch: [ { path: "nodes[name=node2].assessment.takeover_obstacle", set: "the collation differs" } ] } ]
    expect: { status: held, failed_step: switch, final: [ { path: primary.name, equals: node1 } ] }
  - name: the applications stay stopped if an index cannot be built
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: reindex, error: failed } ]
    expect: { status: held, failed_step: reindex }
  - name: a node that still differs is no success
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: sound, patch: [ { path: "nodes[name=node1].assessment.difference", set: "the collation differs" } ] } ]
    expect: { status: failed, failed_check: same-answers }
  - name: the run is held if hand-over fails
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: hand-over, error: failed } ]
    expect: { status: held, failed_step: hand-over }
  - name: the run is held if drain fails
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: drain, error: failed } ]
    expect: { status: held, failed_step: drain }
  - name: the run is held if undrain fails
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: undrain, error: failed } ]
    expect: { status: held, failed_step: undrain }
  - name: the run is held if switch fails
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: switch, error: failed } ]
    expect: { status: held, failed_step: switch }
  - name: the run is held if drain-last fails
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: drain-last, error: failed } ]
    expect: { status: held, failed_step: drain-last }
  - name: the run is held if undrain-last fails
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: undrain-last, error: failed } ]
    expect: { status: held, failed_step: undrain-last }
  - name: the run is held if sound fails
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: sound, error: failed } ]
    expect: { status: held, failed_step: sound }
  - name: the run is held if hand-over-last fails
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: follows, patch: [ { path: raft.leader, set: node1 } ] }, { step: hand-over-last, error: failed } ]
    expect: { status: held, failed_step: hand-over-last }
  - name: crash after the switchover, there is no second one
    state: builtin:healthy-3
    params: { command: "true", target: node2 }
    faults: [ { step: switch, crash: after } ]
    resume: true
    expect: { status: succeeded, executed_once: [ switch ] }
