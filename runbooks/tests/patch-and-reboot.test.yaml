runbook: patch-and-reboot
cases:
  - name: every machine is patched, with one switchover
    state: builtin:healthy-3
    params: { command: "true" }
    expect:
      status: succeeded
      exit: 0
      executed_once: [ switch ]
      final: [ { path: "nodes[*]", none: { drained: { equals: true } } } ]
  - name: an unhealthy cluster is left alone
    state: builtin:healthy-3
    params: { command: "true" }
    patch: [ { path: "nodes[name=node1].healthy", set: false } ]
    expect: { status: failed, exit: 3, failed_check: healthy, steps: [] }
  - name: a pause blocks
    state: builtin:healthy-3
    params: { command: "true" }
    patch: [ { path: paused.active, set: true } ]
    expect: { status: failed, exit: 3, failed_check: not-paused, steps: [] }
  - name: a running operation blocks
    state: builtin:healthy-3
    params: { command: "true" }
    patch: [ { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } } ]
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: no reboot takes the quorum away
    state: builtin:healthy-3
    params: { command: "true" }
    patch: [ { path: raft.failures_tolerated, set: 0 } ]
    expect: { status: failed, exit: 3, failed_check: spare-voter, steps: [] }
  - name: the only candidate is not updated
    state: builtin:healthy-3
    params: { command: "true" }
    patch: [ { path: "nodes[name=node3].tags.nofailover", set: true } ]
    expect: { status: failed, exit: 3, failed_check: spare-candidate, steps: [] }
  - name: after an update that makes a replica differ, the other one is left alone
    state: builtin:healthy-3
    params: { command: "true" }
    faults: [ { step: redundant, patch: [ { path: "nodes[name=node3].assessment.difference", set: "the collation differs" } ] } ]
    expect: { status: rolled_back, failed_step: same-answers, executed_once: [ drain ] }
  - name: the run ends if hand-over fails
    state: builtin:healthy-3
    params: { command: "true" }
    patch: [ { path: raft.leader, set: node2 } ]
    faults: [ { step: hand-over, error: failed } ]
    expect: { failed_step: hand-over }
  - name: the run ends if drain fails
    state: builtin:healthy-3
    params: { command: "true" }
    faults: [ { step: drain, error: failed } ]
    expect: { failed_step: drain }
  - name: the run ends if undrain fails
    state: builtin:healthy-3
    params: { command: "true" }
    faults: [ { step: undrain, error: failed } ]
    expect: { failed_step: undrain }
  - name: the run ends if switch fails
    state: builtin:healthy-3
    params: { command: "true" }
    faults: [ { step: switch, error: failed } ]
    expect: { failed_step: switch }
  - name: the run ends if hand-over-last fails
    state: builtin:healthy-3
    params: { command: "true" }
    faults: [ { step: follows, patch: [ { path: raft.leader, set: node1 } ] }, { step: hand-over-last, error: failed } ]
    expect: { failed_step: hand-over-last }
  - name: the run ends if drain-last fails
    state: builtin:healthy-3
    params: { command: "true" }
    faults: [ { step: drain-last, error: failed } ]
    expect: { failed_step: drain-last }
  - name: the run ends if undrain-last fails
    state: builtin:healthy-3
    params: { command: "true" }
    faults: [ { step: undrain-last, error: failed } ]
    expect: { failed_step: undrain-last }
  - name: after a command that fails, the node is back in routing and is not rebooted
    state: builtin:healthy-3
    params: { command: "true" }
    faults: [ { step: patch, error: failed } ]
    expect: { status: rolled_back, failed_step: patch, final: [ { path: "nodes[*]", none: { drained: { equals: true } } } ] }
  - name: crash after the switchover, there is no second one
    state: builtin:healthy-3
    params: { command: "true" }
    faults: [ { step: switch, crash: after } ]
    resume: true
    expect: { status: succeeded, executed_once: [ switch ] }
  - name: no commit is lost on a real cluster
    on: sandbox
    setup: [ { run: sandbox.load } ]
    params: { command: "true" }
    expect: { status: succeeded, exit: 0 }
