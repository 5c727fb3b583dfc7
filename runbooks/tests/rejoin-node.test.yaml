runbook: rejoin-node
cases:
  - name: the lost node votes and streams again
    state: builtin:healthy-3
    patch:
      - { path: "nodes[name=node3].healthy", set: false }
      - { path: "nodes[name=node3].reachable", set: false }
      - { path: "nodes[name=node3].raft.reachable", set: false }
      - { path: "nodes[name=node3].streaming", set: null }
      - { path: "nodes[name=node3].state", set: unreachable }
    params: { node: node3, address: "10.0.1.3" }
    answers: { approve: node3, reset: done }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: "nodes[name=node3].healthy", equals: true }
        - { path: "nodes[name=node3].raft.suffrage", equals: voter }
  - name: without a quorum nothing runs
    state: builtin:healthy-3
    patch:
      - { path: "nodes[name=node3].healthy", set: false }
      - { path: "nodes[name=node3].reachable", set: false }
      - { path: "nodes[name=node3].raft.reachable", set: false }
      - { path: "nodes[name=node3].streaming", set: null }
      - { path: "nodes[name=node3].state", set: unreachable }
      - { path: raft.has_quorum, set: false }
    params: { node: node3, address: "10.0.1.3" }
    answers: { approve: node3, reset: done }
    expect: { status: failed, exit: 3, failed_check: quorum, steps: [] }
  - name: a healthy voter is left alone
    state: builtin:healthy-3
    params: { node: node3, address: "10.0.1.3" }
    answers: { approve: node3, reset: done }
    expect: { status: failed, exit: 3, failed_check: node-lost, steps: [] }
  - name: the member cannot be removed, so no reset is asked for
    state: builtin:healthy-3
    patch: [ { path: "nodes[name=node3].healthy", set: false } ]
    params: { node: node3, address: "10.0.1.3" }
    answers: { approve: node3 }
    faults: [ { step: remove, error: failed } ]
    expect: { status: failed, failed_step: remove }
  - name: the node is not taken back; its data stays aside
    state: builtin:healthy-3
    patch:
      - { path: "nodes[name=node3].healthy", set: false }
      - { path: "nodes[name=node3].reachable", set: false }
      - { path: "nodes[name=node3].raft.reachable", set: false }
      - { path: "nodes[name=node3].streaming", set: null }
      - { path: "nodes[name=node3].state", set: unreachable }
    params: { node: node3, address: "10.0.1.3" }
    answers: { approve: node3, reset: done }
    faults: [ { step: rejoin, error: failed } ]
    expect: { status: failed, exit: 7, failed_step: rejoin }
  - name: the clone fails; the node votes
    state: builtin:healthy-3
    patch:
      - { path: "nodes[name=node3].healthy", set: false }
      - { path: "nodes[name=node3].reachable", set: false }
      - { path: "nodes[name=node3].raft.reachable", set: false }
      - { path: "nodes[name=node3].streaming", set: null }
      - { path: "nodes[name=node3].state", set: unreachable }
    params: { node: node3, address: "10.0.1.3" }
    answers: { approve: node3, reset: done }
    faults:
      - { step: postgres-settles, patch: [ { path: "nodes[name=node3].streaming", set: false }, { path: "nodes[name=node3].state", set: failed } ] }
      - { step: clone, error: failed }
    expect: { status: failed, exit: 7, failed_step: clone }
  - name: crash after the rejoin, nothing is done twice
    state: builtin:healthy-3
    patch:
      - { path: "nodes[name=node3].healthy", set: false }
      - { path: "nodes[name=node3].reachable", set: false }
      - { path: "nodes[name=node3].raft.reachable", set: false }
      - { path: "nodes[name=node3].streaming", set: null }
      - { path: "nodes[name=node3].state", set: unreachable }
    params: { node: node3, address: "10.0.1.3" }
    answers: { approve: node3, reset: done }
    faults: [ { step: rejoin, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ rejoin ]
  - name: crash after the point of no return, nothing is done twice
    state: builtin:healthy-3
    patch:
      - { path: "nodes[name=node3].healthy", set: false }
      - { path: "nodes[name=node3].reachable", set: false }
      - { path: "nodes[name=node3].raft.reachable", set: false }
      - { path: "nodes[name=node3].streaming", set: null }
      - { path: "nodes[name=node3].state", set: unreachable }
    params: { node: node3, address: "10.0.1.3" }
    answers: { approve: node3, reset: done }
    faults: [ { step: reset, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ rejoin ]
  - name: without the typed name nothing is touched
    state: builtin:healthy-3
    patch:
      - { path: "nodes[name=node3].healthy", set: false }
      - { path: "nodes[name=node3].reachable", set: false }
      - { path: "nodes[name=node3].raft.reachable", set: false }
      - { path: "nodes[name=node3].streaming", set: null }
      - { path: "nodes[name=node3].state", set: unreachable }
    params: { node: node3, address: "10.0.1.3" }
    answers: { approve: "no", reset: done }
    expect: { status: failed, exit: 3, failed_step: approve }
  - name: a node that lost its consensus data comes back
    on: sandbox
    setup:
      - { run: sandbox.load }
      - { run: sandbox.stop, with: { node: node3 } }
      - { run: sandbox.wipe, with: { node: node3 } }
      - { run: wait, with: { conditions: [ leader, "nodes[name=node3].healthy=false" ] } }
    params: { node: node3, address: "127.0.0.1" }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: "nodes[name=node3].healthy", equals: true }
