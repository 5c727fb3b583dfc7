runbook: return-to-site
cases:
  - name: the nodes are undrained, and the primary stays
    state: fixtures/two-sites.json
    patch: [ { path: "nodes[name=node3].drained", set: true }, { path: "nodes[name=node4].drained", set: true } ]
    params: { site: west }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: primary.name, equals: node1 }
        - { path: "nodes[*]", none: { drained: { equals: true } } }
  - name: the primary moves back on request
    state: fixtures/two-sites.json
    patch: [ { path: "nodes[name=node3].drained", set: true }, { path: "nodes[name=node4].drained", set: true } ]
    params: { site: west, switch_back: true }
    expect:
      status: succeeded
      final:
        - { path: primary.site, equals: west }
  - name: the witness's site has nothing to undrain
    state: fixtures/two-sites.json
    params: { site: third }
    expect: { status: succeeded, exit: 0 }
  - name: without a quorum nothing runs
    state: fixtures/two-sites.json
    patch: [ { path: raft.has_quorum, set: false } ]
    params: { site: west }
    expect: { status: failed, exit: 3, failed_check: quorum, steps: [] }
  - name: an unknown site is refused
    state: fixtures/two-sites.json
    params: { site: north }
    expect: { status: failed, exit: 3, failed_check: known, steps: [] }
  - name: a node that does not come back stays drained
    state: fixtures/two-sites.json
    patch:
      - { path: "nodes[name=node3].drained", set: true }
      - { path: "nodes[name=node4].drained", set: true }
      - { path: "nodes[name=node3].healthy", set: false }
    params: { site: west, switch_back: true }
    expect:
      failed_step: back
      final:
        - { path: "nodes[name=node3].drained", equals: true }
        - { path: primary.name, equals: node1 }
  - name: the run ends if undrain fails
    state: fixtures/two-sites.json
    patch: [ { path: "nodes[name=node3].drained", set: true }, { path: "nodes[name=node4].drained", set: true } ]
    params: { site: west, switch_back: true }
    faults: [ { step: undrain, error: failed } ]
    expect: { failed_step: undrain }
  - name: the run ends if switch fails
    state: fixtures/two-sites.json
    patch: [ { path: "nodes[name=node3].drained", set: true }, { path: "nodes[name=node4].drained", set: true } ]
    params: { site: west, switch_back: true }
    faults: [ { step: switch, error: failed } ]
    expect: { failed_step: switch }
  - name: crash after the switchover, there is no second one
    state: fixtures/two-sites.json
    patch: [ { path: "nodes[name=node3].drained", set: true }, { path: "nodes[name=node4].drained", set: true } ]
    params: { site: west, switch_back: true }
    faults: [ { step: switch, crash: after } ]
    resume: true
    expect: { status: succeeded, executed_once: [ switch ] }
