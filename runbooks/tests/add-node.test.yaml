runbook: add-node
cases:
  - name: the node votes and streams
    state: builtin:healthy-3
    params: { node: node4, address: "10.0.1.4" }
    expect:
      status: succeeded
      exit: 0
      steps: [ add, caught-up, promote, postgres-settles, follows ]
      final:
        - { path: "nodes[name=node4].raft.suffrage", equals: voter }
        - { path: raft.voters, equals: 4 }
  - name: a node that has joined by itself is only waited for
    state: builtin:healthy-3
    params: { node: node3, address: "10.0.1.3" }
    expect: { status: succeeded, steps: [ caught-up, postgres-settles, follows ] }
  - name: a failure does not remove a member that the run did not add
    state: builtin:healthy-3
    params: { node: node3, address: "10.0.1.3" }
    faults: [ { step: follows, error: failed } ]
    expect: { failed_step: follows, undone: [], final: [ { path: raft.voters, equals: 3 } ] }
  - name: a member's name with another address is refused
    state: builtin:healthy-3
    params: { node: node3, address: "10.0.1.9" }
    expect: { status: failed, exit: 3, failed_check: unused, steps: [] }
  - name: without a quorum nothing runs
    state: builtin:healthy-3
    patch: [ { path: raft.has_quorum, set: false } ]
    params: { node: node4, address: "10.0.1.4" }
    expect: { status: failed, exit: 3, failed_check: quorum, steps: [] }
  - name: a running operation blocks
    state: builtin:healthy-3
    patch:
      - { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } }
    params: { node: node4, address: "10.0.1.4" }
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: a name that is taken is refused
    state: builtin:healthy-3
    params: { node: node4, address: "10.0.1.3" }
    expect: { status: failed, exit: 3, failed_check: unused, steps: [] }
  - name: a node that does not answer is refused
    state: builtin:healthy-3
    patch:
      - { path: local.members, append: { name: node4, address: "10.0.1.4", reachable: false, cluster_id: null, has_leader: null } }
    params: { node: node4, address: "10.0.1.4" }
    expect: { status: failed, exit: 3, failed_check: reachable, steps: [] }
  - name: a node of another version is refused
    state: builtin:healthy-3
    patch:
      - { path: local.members, append: { name: node4, address: "10.0.1.4", reachable: true, cluster_id: null, has_leader: null, version: "0.1.0" } }
    params: { node: node4, address: "10.0.1.4" }
    expect: { status: failed, exit: 3, failed_check: same-version, steps: [] }
  - name: the node is not added and nothing is changed
    state: builtin:healthy-3
    params: { node: node4, address: "10.0.1.4" }
    faults: [ { step: add, error: failed } ]
    expect: { status: rolled_back, exit: 1, failed_step: add }
  - name: the node stays a learner no longer than needed
    state: builtin:healthy-3
    params: { node: node4, address: "10.0.1.4" }
    faults: [ { step: promote, error: failed } ]
    expect:
      status: rolled_back
      exit: 1
      failed_step: promote
      undone: [ add ]
      final:
        - { path: raft.voters, equals: 3 }
  - name: the clone fails and the node is out again
    state: builtin:healthy-3
    params: { node: node4, address: "10.0.1.4" }
    faults:
      - { step: postgres-settles, patch: [ { path: "nodes[name=node4].streaming", set: false }, { path: "nodes[name=node4].state", set: failed } ] }
      - { step: clone, error: failed }
    expect:
      status: rolled_back
      exit: 1
      failed_step: clone
      undone: [ add ]
      final:
        - { path: raft.voters, equals: 3 }
  - name: crash after the promotion, it is added once
    state: builtin:healthy-3
    params: { node: node4, address: "10.0.1.4" }
    faults: [ { step: promote, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ add, promote ]
      final:
        - { path: raft.voters, equals: 4 }
  - name: a fourth node votes and streams
    on: sandbox
    setup:
      - { run: sandbox.add, with: { node: node4 } }
      - { run: sandbox.load }
    params: { node: node4, address: "127.0.0.1" }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: raft.voters, equals: 4 }
        - { path: "nodes[name=node4].streaming", equals: true }
