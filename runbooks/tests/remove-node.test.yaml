runbook: remove-node
cases:
  - name: the node and its slots are gone
    state: builtin:healthy-3
    params: { node: node3 }
    answers: { approve: "yes" }
    expect:
      status: succeeded
      exit: 0
      steps: [ drain, approve, remove, stop, slots-dropped ]
      final:
        - { path: raft.voters, equals: 2 }
  - name: the run waits until the operator has stopped the node
    state: builtin:healthy-3
    params: { node: node3 }
    answers: { approve: "yes", stop: later }
    expect: { status: held, exit: 7, failed_step: stop }
  - name: a primary moves away first
    state: builtin:healthy-3
    params: { node: node1, switch_to: node2 }
    answers: { approve: "yes" }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: primary.name, equals: node2 }
        - { path: raft.voters, equals: 2 }
  - name: its data is moved aside when asked for
    state: builtin:healthy-3
    params: { node: node3, wipe: true }
    answers: { approve: "yes", approve-wipe: node3, wipe: done }
    expect:
      status: succeeded
      exit: 0
      steps: [ drain, approve, remove, stop, slots-dropped, approve-wipe, wipe ]
  - name: without a quorum nothing runs
    state: builtin:healthy-3
    patch: [ { path: raft.has_quorum, set: false } ]
    params: { node: node3 }
    answers: { approve: "yes" }
    expect: { status: failed, exit: 3, failed_check: quorum, steps: [] }
  - name: a running operation blocks
    state: builtin:healthy-3
    patch:
      - { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } }
    params: { node: node3 }
    answers: { approve: "yes" }
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: a primary needs to go somewhere
    state: builtin:healthy-3
    params: { node: node1 }
    answers: { approve: "yes" }
    expect: { status: failed, exit: 3, failed_check: not-primary, steps: [] }
  - name: the voters left must have a quorum
    state: builtin:healthy-3
    patch:
      - { path: "nodes[name=node2].reachable", set: false }
      - { path: "nodes[name=node2].raft.reachable", set: false }
    params: { node: node3 }
    answers: { approve: "yes" }
    expect: { status: failed, exit: 3, failed_check: removal-safe, steps: [] }
  - name: the switch fails and nothing is changed
    state: builtin:healthy-3
    params: { node: node1, switch_to: node2 }
    answers: { approve: "yes" }
    faults: [ { step: move, error: failed } ]
    expect: { status: rolled_back, exit: 1, failed_step: move }
  - name: draining fails and nothing is changed
    state: builtin:healthy-3
    params: { node: node3 }
    answers: { approve: "yes" }
    faults: [ { step: drain, error: failed } ]
    expect: { status: rolled_back, exit: 1, failed_step: drain }
  - name: the removal fails; the node is back in routing
    state: builtin:healthy-3
    params: { node: node3 }
    answers: { approve: "yes" }
    faults: [ { step: remove, error: failed } ]
    expect:
      status: rolled_back
      exit: 1
      failed_step: remove
      undone: [ drain ]
      final:
        - { path: raft.voters, equals: 3 }
  - name: crash after the removal, it is removed once
    state: builtin:healthy-3
    params: { node: node3 }
    answers: { approve: "yes" }
    faults: [ { step: remove, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ drain, remove ]
      final:
        - { path: raft.voters, equals: 2 }
  - name: the data is moved aside only after the typed name
    state: builtin:healthy-3
    params: { node: node3, wipe: true }
    answers: { approve: "yes", approve-wipe: "no" }
    expect: { status: failed, exit: 7, failed_step: approve-wipe }
  - name: a real node leaves
    on: sandbox
    setup: [ { run: sandbox.load } ]
    params: { node: node3 }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: raft.voters, equals: 2 }
