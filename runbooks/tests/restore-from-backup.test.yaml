runbook: restore-from-backup
cases:
  - name: a new cluster serves the data of the backup
    state: builtin:fresh-host
    patch: [ { path: local.config_valid, set: null } ]
    params: { node: node1, address: "10.0.1.1", target: "time=2026-02-17T02:00:00Z" }
    answers: { archive: done }
    expect:
      status: succeeded
      exit: 0
      steps: [ configure, examine, start, archive, serves ]
      final:
        - { path: primary.name, equals: node1 }
  - name: a configuration that is there is not replaced
    state: builtin:fresh-host
    params: { node: node1, address: "10.0.1.1" }
    expect: { status: failed, exit: 3, failed_check: no-config, steps: [] }
  - name: data that are there are not replaced
    state: builtin:fresh-host
    patch:
      - { path: local.config_valid, set: null }
      - { path: local.postgres, set: { running: false, system_identifier: "7301234567890123456" } }
    params: { node: node1, address: "10.0.1.1" }
    expect: { status: failed, exit: 3, failed_check: no-data, steps: [] }
  - name: consensus data that is there is not touched
    state: builtin:fresh-host
    patch:
      - { path: local.config_valid, set: null }
      - { path: local.data_dir, set: initialised }
    params: { node: node1, address: "10.0.1.1" }
    expect: { status: failed, exit: 3, failed_check: data-dir-empty, steps: [] }
  - name: ports in use are reported
    state: builtin:fresh-host
    patch:
      - { path: local.config_valid, set: null }
      - { path: local.ports_free, set: false }
    params: { node: node1, address: "10.0.1.1" }
    expect: { status: failed, exit: 3, failed_check: ports-free, steps: [] }
  - name: a cluster that answers is joined, not doubled
    state: builtin:fresh-host
    patch:
      - { path: local.config_valid, set: null }
      - { path: local.members, append: { name: node2, address: "10.0.1.2", reachable: true, cluster_id: 0f0c41d2, has_leader: true } }
    params: { node: node1, address: "10.0.1.1" }
    expect: { status: failed, exit: 3, failed_check: no-cluster, steps: [] }
  - name: the configuration cannot be written and nothing is changed
    state: builtin:fresh-host
    patch: [ { path: local.config_valid, set: null } ]
    params: { node: node1, address: "10.0.1.1" }
    faults: [ { step: configure, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: configure }
  - name: crash after the start, the configuration is written once
    state: builtin:fresh-host
    patch: [ { path: local.config_valid, set: null } ]
    params: { node: node1, address: "10.0.1.1" }
    answers: { archive: done }
    faults: [ { step: start, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ configure ]
      final:
        - { path: primary.name, equals: node1 }
