runbook: evacuate-site
cases:
  - name: the primary and the Raft leader leave, and the nodes are drained
    state: fixtures/two-sites.json
    patch: [ { path: raft.leader, set: node2 } ]
    params: { site: east, to: west }
    expect:
      status: succeeded
      exit: 0
      executed_once: [ switch ]
      final:
        - { path: primary.site, equals: west }
        - { path: raft.leader, equals: node5 }
        - { path: "nodes[name=node1].drained", equals: true }
        - { path: "nodes[name=node2].drained", equals: true }
        - { path: "nodes[name=node3].drained", equals: false }
  - name: a site without the primary needs no switchover
    state: fixtures/two-sites.json
    params: { site: west }
    expect:
      status: succeeded
      final:
        - { path: primary.name, equals: node1 }
        - { path: "nodes[name=node4].drained", equals: true }
  - name: the witness's site only gives up the Raft leader
    state: fixtures/two-sites.json
    params: { site: third }
    expect:
      status: succeeded
      final:
        - { path: primary.name, equals: node1 }
        - { path: raft.leader, not_equals: node5 }
  - name: a manual site takes the primary when it is named
    state: fixtures/two-sites.json
    patch: [ { path: site_policy.manual, set: [ west ] } ]
    params: { site: east, to: west }
    expect:
      status: succeeded
      final:
        - { path: primary.site, equals: west }
  - name: without a quorum nothing runs
    state: fixtures/two-sites.json
    patch: [ { path: raft.has_quorum, set: false } ]
    params: { site: east, to: west }
    expect: { status: failed, exit: 3, failed_check: quorum, steps: [] }
  - name: a running operation blocks
    state: fixtures/two-sites.json
    patch: [ { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } } ]
    params: { site: east, to: west }
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: an unknown site is refused
    state: fixtures/two-sites.json
    params: { site: north }
    expect: { status: failed, exit: 3, steps: [] }
  - name: a node without a site could be in the evacuated one
    state: fixtures/two-sites.json
    patch: [ { path: "nodes[name=node2].site", set: null } ]
    params: { site: east, to: west }
    expect: { status: failed, exit: 3, failed_check: placed, steps: [] }
  - name: the primary needs a destination
    state: fixtures/two-sites.json
    params: { site: east }
    expect: { status: failed, exit: 3, failed_check: destination, steps: [] }
  - name: the evacuated site is no destination
    state: fixtures/two-sites.json
    params: { site: east, to: east }
    expect: { status: failed, exit: 3, failed_check: destination, steps: [] }
  - name: a witness is no destination
    state: fixtures/two-sites.json
    params: { site: east, to: third }
    expect: { status: failed, exit: 3, failed_check: destination, steps: [] }
  - name: the site with the majority is not evacuated
    state: fixtures/two-sites.json
    patch: [ { path: "nodes[name=node5].site", set: east } ]
    params: { site: east, to: west }
    expect: { status: failed, exit: 3, failed_check: keeps-quorum, steps: [] }
  - name: strict commits need the remote site
    state: fixtures/two-sites.json
    patch: [ { path: synchronous.mode, set: strict } ]
    params: { site: west }
    expect: { status: failed, exit: 3, failed_check: keeps-writes, steps: [] }
  - name: strict commits would need the primary's site after the switchover
    state: fixtures/two-sites.json
    patch: [ { path: synchronous.mode, set: strict } ]
    params: { site: east, to: west }
    expect: { status: failed, exit: 3, failed_check: keeps-writes, steps: [] }
  - name: nothing is drained if the switchover fails
    state: fixtures/two-sites.json
    params: { site: east, to: west }
    faults: [ { step: switch, error: failed } ]
    expect:
      failed_step: switch
      final:
        - { path: "nodes[*]", none: { drained: { equals: true } } }
  - name: the run ends if drain fails
    state: fixtures/two-sites.json
    params: { site: east, to: west }
    faults: [ { step: drain, error: failed } ]
    expect: { failed_step: drain }
  - name: the run ends if hand-over fails
    state: fixtures/two-sites.json
    patch: [ { path: raft.leader, set: node2 } ]
    params: { site: east, to: west }
    faults: [ { step: hand-over, error: failed } ]
    expect: { failed_step: hand-over }
  - name: crash after the switchover, there is no second one
    state: fixtures/two-sites.json
    params: { site: east, to: west }
    faults: [ { step: switch, crash: after } ]
    resume: true
    expect: { status: succeeded, executed_once: [ switch ] }
