runbook: recover-lost-site
cases:
  - name: the survivor becomes the primary
    state: builtin:no-quorum
    patch:
      - { path: "nodes[*].site", set: east }
      - { path: "nodes[name=node3].site", set: west }
      - { path: local.daemon_running, set: true }
    params: { site: east, nodes: [ node3 ] }
    answers: { approve-site: east, stop-here: done, approve: node3, start: done }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: primary.name, equals: node3 }
        - { path: raft.voters, equals: 1 }
        - { path: paused.active, equals: false }
  - name: a daemon that is already stopped knows no sites, and is recovered too
    state: builtin:no-quorum
    params: { site: east, nodes: [ node3 ] }
    answers: { approve-site: east, approve: node3, start: done }
    expect:
      status: succeeded
      final:
        - { path: primary.name, equals: node3 }
        - { path: raft.voters, equals: 1 }
        - { path: paused.active, equals: false }
  - name: a majority that answers needs nothing
    state: builtin:no-quorum
    patch:
      - { path: "nodes[*].site", set: east }
      - { path: "nodes[name=node3].site", set: west }
      - { path: local.daemon_running, set: true }
      - { path: "local.members[*].reachable", set: true }
    params: { site: east, nodes: [ node3 ] }
    expect: { status: failed, exit: 3, failed_check: quorum-lost, steps: [] }
  - name: an unknown site is refused
    state: builtin:no-quorum
    patch:
      - { path: "nodes[*].site", set: east }
      - { path: "nodes[name=node3].site", set: west }
      - { path: local.daemon_running, set: true }
    params: { site: north, nodes: [ node1, node2, node3 ] }
    expect: { status: failed, exit: 3, failed_check: known, steps: [] }
  - name: a node of the lost site is no survivor
    state: builtin:no-quorum
    patch:
      - { path: "nodes[*].site", set: east }
      - { path: "nodes[name=node3].site", set: west }
      - { path: local.daemon_running, set: true }
    params: { site: east, nodes: [ node2, node3 ] }
    expect: { status: failed, exit: 3, failed_check: outside, steps: [] }
  - name: a forgotten survivor may have the last commits
    state: builtin:no-quorum
    patch:
      - { path: "nodes[*].site", set: east }
      - { path: "nodes[name=node3].site", set: west }
      - { path: local.daemon_running, set: true }
      - { path: "nodes[name=node2].site", set: west }
    params: { site: east, nodes: [ node3 ] }
    expect: { status: failed, exit: 3, failed_check: complete, steps: [] }
  - name: without the typed site nothing is stopped
    state: builtin:no-quorum
    patch:
      - { path: "nodes[*].site", set: east }
      - { path: "nodes[name=node3].site", set: west }
      - { path: local.daemon_running, set: true }
    params: { site: east, nodes: [ node3 ] }
    answers: { approve-site: "no" }
    expect:
      status: failed
      exit: 3
      failed_step: approve-site
      final:
        - { path: local.daemon_running, equals: true }
  - name: crash after the daemon was stopped, it is recovered once
    state: builtin:no-quorum
    patch:
      - { path: "nodes[*].site", set: east }
      - { path: "nodes[name=node3].site", set: west }
      - { path: local.daemon_running, set: true }
    params: { site: east, nodes: [ node3 ] }
    answers: { approve-site: east, stop-here: done, approve: node3, start: done }
    faults: [ { step: stop-here, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ recover ]
      final:
        - { path: primary.name, equals: node3 }
        - { path: raft.voters, equals: 1 }
        - { path: paused.active, equals: false }
  - name: two of three nodes are gone and the first goes on
    on: sandbox
    setup:
      - { run: sandbox.load }
      - { run: sandbox.crash, with: { node: node2 } }
      - { run: sandbox.crash, with: { node: node3 } }
      - { run: sandbox.stop, with: { node: node1 } }
    params: { site: east, nodes: [ node1 ] }
    expect:
      status: succeeded
      exit: 0
      final: [ { path: primary.name, equals: node1 } ]
