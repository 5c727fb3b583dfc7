runbook: major-upgrade
cases:
  - name: the cluster state is backed up before the upgrade
    state: builtin:healthy-3
    params: { to: 18 }
    answers: { approve: prod }
    expect: { status: succeeded, exit: 0, steps: [ approve, backup, upgrade ] }
  - name: an unhealthy cluster is left alone
    state: builtin:healthy-3
    patch: [ { path: "nodes[name=node2].healthy", set: false } ]
    params: { to: 18 }
    expect: { status: failed, exit: 3, failed_check: healthy, steps: [] }
  - name: a running operation blocks
    state: builtin:healthy-3
    patch:
      - { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } }
    params: { to: 18 }
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: without the confirmation nothing happens
    state: builtin:healthy-3
    params: { to: 18 }
    answers: { approve: "no" }
    expect: { status: failed, exit: 3, failed_step: approve }
  - name: without a backup nothing is upgraded
    state: builtin:healthy-3
    params: { to: 18 }
    answers: { approve: prod }
    faults: [ { step: backup, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: backup }
  - name: an upgrade that was rolled back fails the run
    state: builtin:healthy-3
    params: { to: 18 }
    answers: { approve: prod }
    faults: [ { step: upgrade, error: failed } ]
    expect: { status: failed, failed_step: upgrade }
  - name: crash after the upgrade, it is made once
    state: builtin:healthy-3
    params: { to: 18 }
    answers: { approve: prod }
    faults: [ { step: upgrade, crash: after } ]
    resume: true
    expect: { status: succeeded, executed_once: [ backup, upgrade ] }
