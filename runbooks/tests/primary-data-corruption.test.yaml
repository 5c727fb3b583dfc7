runbook: primary-data-corruption
cases:
  - name: the replica is promoted and the old primary cloned from it
    state: builtin:healthy-3
    params: { target: node2 }
    answers: { approve-failover: "yes", approve-clone: node1 }
    expect:
      status: succeeded
      exit: 0
      always_ran: [ resume ]
      final:
        - { path: primary.name, equals: node2 }
        - { path: "nodes[name=node1].streaming", equals: true }
        - { path: paused.active, equals: false }
  - name: without a quorum nothing runs
    state: builtin:healthy-3
    patch: [ { path: raft.has_quorum, set: false } ]
    params: { target: node2 }
    answers: { approve-failover: "yes", approve-clone: node1 }
    expect: { status: failed, exit: 3, failed_check: quorum, steps: [] }
  - name: a running operation blocks
    state: builtin:healthy-3
    patch:
      - { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } }
    params: { target: node2 }
    answers: { approve-failover: "yes", approve-clone: node1 }
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: a target that is too far behind is refused
    state: builtin:healthy-3
    patch: [ { path: "nodes[name=node2].lag_bytes", set: 50MiB } ]
    params: { target: node2 }
    answers: { approve-failover: "yes", approve-clone: node1 }
    expect: { status: failed, exit: 3, failed_check: target-close-enough, steps: [] }
  - name: pausing fails and nothing is changed
    state: builtin:healthy-3
    params: { target: node2 }
    answers: { approve-failover: "yes", approve-clone: node1 }
    faults: [ { step: pause, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: pause }
  - name: the promotion fails; the pause is taken back
    state: builtin:healthy-3
    params: { target: node2 }
    answers: { approve-failover: "yes", approve-clone: node1 }
    faults: [ { step: promote, error: failed } ]
    expect:
      status: rolled_back
      exit: 1
      failed_step: promote
      final:
        - { path: primary.name, equals: node1 }
        - { path: paused.active, equals: false }
  - name: the clone fails; the run is held for a decision
    state: builtin:healthy-3
    params: { target: node2 }
    answers: { approve-failover: "yes", approve-clone: node1 }
    faults: [ { step: clone, error: failed } ]
    expect:
      status: held
      exit: 7
      failed_step: clone
      final:
        - { path: primary.name, equals: node2 }
  - name: crash right after the promotion, nothing is done twice
    state: builtin:healthy-3
    params: { target: node2 }
    answers: { approve-failover: "yes", approve-clone: node1 }
    faults: [ { step: promote, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ pause, promote, clone ]
      final:
        - { path: "nodes[name=node1].streaming", equals: true }
  - name: the pause ends also when the new primary does not settle
    state: builtin:healthy-3
    params: { target: node2 }
    answers: { approve-failover: "yes", approve-clone: node1 }
    faults: [ { step: settle, error: failed } ]
    expect:
      status: failed
      exit: 7
      failed_step: settle
      always_ran: [ resume ]
      final:
        - { path: paused.active, equals: false }
  - name: without the typed name nothing is cloned
    state: builtin:healthy-3
    params: { target: node2 }
    answers: { approve-failover: "yes", approve-clone: "no" }
    expect:
      status: failed
      exit: 7
      failed_step: approve-clone
      always_ran: [ resume ]
      final:
        - { path: primary.name, equals: node2 }
  - name: the old primary is really cloned
    on: sandbox
    setup: [ { run: sandbox.load } ]
    params: { target: node2 }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: primary.name, equals: node2 }
        - { path: "nodes[name=node1].streaming", equals: true }
  - name: a target with damaged data is refused
    state: builtin:healthy-3
    patch: [ { path: "nodes[name=node2].assessment.takeover_obstacle", set: "PostgreSQL has counted checksum failures" } ]
    params: { target: node2 }
    answers: { approve-failover: "yes", approve-clone: node1 }
    expect: { status: failed, exit: 3, failed_check: target-sound, steps: [] }
