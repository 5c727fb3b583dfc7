runbook: resolve-split-brain
cases:
  - name: the other server is fenced and cloned
    state: builtin:split-brain
    params: { keep: node1 }
    answers: { approve: node1 }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: split_brain, equals: false }
        - { path: primary.name, equals: node1 }
        - { path: "nodes[name=node3].streaming", equals: true }
        - { path: paused.active, equals: false }
  - name: without a quorum nothing runs
    state: builtin:split-brain
    patch: [ { path: raft.has_quorum, set: false } ]
    params: { keep: node1 }
    answers: { approve: node1 }
    expect: { status: failed, exit: 3, failed_check: quorum, steps: [] }
  - name: one writable server is no split brain
    state: builtin:healthy-3
    params: { keep: node1 }
    answers: { approve: node1 }
    expect: { status: failed, exit: 3, failed_check: split, steps: [] }
  - name: pausing fails and nothing is changed
    state: builtin:split-brain
    params: { keep: node1 }
    answers: { approve: node1 }
    faults: [ { step: pause, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: pause }
  - name: the fence is not proven; automatic failover stays off
    state: builtin:split-brain
    params: { keep: node1 }
    answers: { approve: node1 }
    faults: [ { step: fence, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: fence }
  - name: the promotion fails; the other server stays fenced
    state: builtin:split-brain
    params: { keep: node3 }
    answers: { approve: node3 }
    faults: [ { step: promote, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: promote }
  - name: the clone fails; one server writes
    state: builtin:split-brain
    params: { keep: node1 }
    answers: { approve: node1 }
    faults: [ { step: clone, error: failed } ]
    expect:
      status: failed
      exit: 7
      failed_step: clone
      always_ran: [ resume ]
      final:
        - { path: split_brain, equals: false }
  - name: the fence stays on the cloned node
    state: builtin:split-brain
    params: { keep: node1 }
    answers: { approve: node1 }
    faults: [ { step: unfence, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: unfence, always_ran: [ resume ] }
  - name: crash after the fence, nothing is done twice
    state: builtin:split-brain
    params: { keep: node1 }
    answers: { approve: node1 }
    faults: [ { step: fence, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ pause, fence, clone ]
  - name: without the typed name nobody is fenced
    state: builtin:split-brain
    params: { keep: node1 }
    answers: { approve: "no" }
    expect: { status: failed, exit: 7, failed_step: approve }
  - name: the guards allow no split brain, so there is none to resolve
    on: sandbox
    setup: [ { run: sandbox.load } ]
    params: { keep: node1 }
    expect: { status: failed, exit: 3, failed_check: split }
  - name: a restored cluster accepts the kept server
    state: builtin:split-brain
    patch: [ { path: primary.name, set: null } ]
    params: { keep: node1 }
    answers: { approve: node1 }
    expect:
      status: succeeded
      executed_once: [ fence, accept, clone ]
      final:
        - { path: primary.name, equals: node1 }
  - name: the kept server is not accepted; the other one stays fenced
    state: builtin:split-brain
    patch: [ { path: primary.name, set: null } ]
    params: { keep: node1 }
    answers: { approve: node1 }
    faults: [ { step: accept, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: accept }
