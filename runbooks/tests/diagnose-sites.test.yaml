runbook: diagnose-sites
cases:
  - name: two sites and a witness survive the loss of each
    state: fixtures/two-sites.json
    expect: { status: succeeded, exit: 0, steps: [ forecast ] }
  - name: a cluster without sites does not pass
    state: builtin:healthy-3
    expect: { status: failed, exit: 3, steps: [] }
  - name: a node without a site does not pass
    state: fixtures/two-sites.json
    patch: [ { path: "nodes[name=node2].site", set: null } ]
    params: { site: third }
    expect: { status: failed, exit: 3, failed_check: placed, steps: [] }
  - name: a witness beside the primary costs the quorum
    state: fixtures/two-sites.json
    patch: [ { path: "nodes[name=node5].site", set: east } ]
    expect: { status: failed, exit: 3, failed_check: survived, steps: [] }
  - name: the site without the majority may be lost
    state: fixtures/two-sites.json
    patch: [ { path: "nodes[name=node5].site", set: east } ]
    params: { site: west }
    expect: { status: succeeded, exit: 0 }
  - name: a site that does not exist does not pass
    state: fixtures/two-sites.json
    params: { site: north }
    expect: { status: failed, exit: 3, steps: [] }
  - name: commits that the neighbor may confirm are at risk
    state: fixtures/two-sites.json
    patch:
      - { path: site_policy.synchronous, set: any }
      - { path: synchronous.members, set: [ node2, node3, node4 ] }
      - { path: "nodes[name=node2].sync", set: quorum }
    expect: { status: failed, exit: 3, failed_check: survived, steps: [] }
  - name: a manual site does not take over by itself
    state: fixtures/two-sites.json
    patch: [ { path: site_policy.manual, set: [ west ] } ]
    expect: { status: failed, exit: 3, failed_check: survived, steps: [] }
  - name: strict commits block without the remote site
    state: fixtures/two-sites.json
    patch: [ { path: synchronous.mode, set: strict } ]
    params: { site: west }
    expect: { status: failed, exit: 3, failed_check: survived, steps: [] }
  - name: crash at the end, nothing is repeated
    state: fixtures/two-sites.json
    faults: [ { step: forecast, crash: after } ]
    resume: true
    expect: { status: succeeded, executed_once: [ forecast ] }
