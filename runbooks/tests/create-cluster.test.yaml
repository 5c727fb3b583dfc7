runbook: create-cluster
cases:
  - name: three empty machines become a cluster with a passed drill
    state: builtin:fresh-host
    patch: [ { path: local.config_valid, set: null } ]
    params: { nodes: "node1,node2,node3", package: /tmp/p.deb, application: shop, clients: 10.0.2.0/24, repository: /store/data, copy_to: /store/state }
    expect:
      status: succeeded
      exit: 0
      executed_once: [ configure, archiving, access ]
      final: [ { path: "nodes[name=node3].healthy", equals: true } ]
  - name: with a destination for the kit, the setup saves it there
    state: builtin:fresh-host
    patch: [ { path: local.config_valid, set: null } ]
    params:
      { nodes: "node1,node2,node3", package: /tmp/p.deb, application: shop, clients: 10.0.2.0/24, repository: /store/data, copy_to: /store/state,
        kit: "vault:main.kit" }
    expect: { status: succeeded, exit: 0, executed_once: [ configure, archiving, access ] }
  - name: a node of another cluster is left alone
    state: builtin:fresh-host
    patch: [ { path: cluster.name, set: other } ]
    params: { nodes: "node1,node2,node3", package: /tmp/p.deb, application: shop, clients: 10.0.2.0/24, repository: /store/data, copy_to: /store/state }
    expect: { status: failed, exit: 3, failed_check: same-cluster, steps: [] }
  - name: the configuration cannot be written
    state: builtin:fresh-host
    patch: [ { path: local.config_valid, set: null } ]
    params: { nodes: "node1,node2,node3", package: /tmp/p.deb, application: shop, clients: 10.0.2.0/24, repository: /store/data, copy_to: /store/state }
    faults: [ { step: configure, error: failed } ]
    expect: { status: failed, failed_step: configure }
  - name: the repository cannot be used
    state: builtin:fresh-host
    patch: [ { path: local.config_valid, set: null } ]
    params: { nodes: "node1,node2,node3", package: /tmp/p.deb, application: shop, clients: 10.0.2.0/24, repository: /store/data, copy_to: /store/state }
    faults: [ { step: archiving, error: failed } ]
    expect: { status: failed, failed_step: archiving }
  - name: the access rules are refused
    state: builtin:fresh-host
    patch: [ { path: local.config_valid, set: null } ]
    params: { nodes: "node1,node2,node3", package: /tmp/p.deb, application: shop, clients: 10.0.2.0/24, repository: /store/data, copy_to: /store/state }
    faults: [ { step: access, error: failed } ]
    expect: { status: failed, failed_step: access }
  - name: crash after the start, the configuration is written once
    state: builtin:fresh-host
    patch: [ { path: local.config_valid, set: null } ]
    params: { nodes: "node1,node2,node3", package: /tmp/p.deb, application: shop, clients: 10.0.2.0/24, repository: /store/data, copy_to: /store/state }
    faults: [ { step: start, crash: after } ]
    resume: true
    expect: { status: succeeded, executed_once: [ configure ] }
