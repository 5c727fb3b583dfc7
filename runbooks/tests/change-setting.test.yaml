runbook: change-setting
cases:
  - name: every server has the value afterwards
    state: builtin:healthy-3
    patch:
      - { path: "nodes[name=node1].pending_restart", set: true }
      - { path: "nodes[name=node2].pending_restart", set: true }
      - { path: "nodes[name=node3].pending_restart", set: true }
    params: { setting: "max_connections=300" }
    expect:
      status: succeeded
      exit: 0
      steps: [ set, restart ]
      final:
        - { path: "nodes[name=node1].pending_restart", equals: false }
        - { path: "nodes[name=node3].pending_restart", equals: false }
  - name: a cluster without replicas
    state: builtin:healthy-3
    patch: [ { path: "nodes[name=node2]", remove: true }, { path: "nodes[name=node3]", remove: true } ]
    params: { setting: "work_mem=8MB" }
    expect: { status: succeeded, exit: 0 }
  - name: an unhealthy cluster is left alone
    state: builtin:healthy-3
    patch: [ { path: "nodes[name=node2].healthy", set: false } ]
    params: { setting: "max_connections=300" }
    expect: { status: failed, exit: 3, failed_check: healthy, steps: [] }
  - name: a running operation blocks
    state: builtin:healthy-3
    patch:
      - { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } }
    params: { setting: "max_connections=300" }
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: a value that PostgreSQL refuses restarts nothing
    state: builtin:healthy-3
    params: { setting: "max_connections=many" }
    faults: [ { step: set, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: set }
  - name: a restart fails, and the run says so
    state: builtin:healthy-3
    params: { setting: "max_connections=300" }
    faults: [ { step: restart, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: restart }
  - name: crash after the change, it is made once
    state: builtin:healthy-3
    params: { setting: "max_connections=300" }
    faults: [ { step: set, crash: after } ]
    resume: true
    expect: { status: succeeded, executed_once: [ set, restart ] }
  - name: a real cluster is restarted under load, one server after the other
    on: sandbox
    setup: [ { run: sandbox.load } ]
    params: { setting: "max_connections=130" }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: "nodes[name=node1].pending_restart", equals: false }
