apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: rolling-upgrade
  title: Upgrade pgbastion node by node while PostgreSQL keeps running
  guide: "#rolling-upgrade-recommended"
  description: >-
    With --ssh and binary, the run installs that file on every node and restarts the daemons itself. Nodes can be rolled back until
    `pgbastion upgrade finalize`.
  risk: disruptive
  estimated: 15m
parameters:
  - { name: to, type: version, required: true, prompt: Version to install }
  - { name: binary, type: path, prompt: Absolute path of the new .deb or program on this machine }
  - { name: sha256, type: string, prompt: Expected SHA-256 of that file }
vars:
  first_primary: "${state.primary.name}"
timeout: 4h
preconditions:
  - { id: healthy, check: cluster.healthy, hint: "Run `pgbastion doctor`." }
  - { id: not-paused, check: not_paused, hint: "Run `pgbastion resume` first." }
  - { id: idle, check: no_operation_in_progress, hint: "See `pgbastion ops`." }
  - { id: spare-voter, check: raft.failures_tolerated, hint: "A restart would lose the quorum. Add a node first." }
  - { id: ready, check: upgrade.ready, with: { to: "${params.to}" }, hint: "Run `pgbastion upgrade-check`." }
  - id: other-version
    that: { path: "nodes[*]", some: { version: { not_equals: "${params.to}" } } }
    level: warn
    recheck: false
    message: "every node already reports ${params.to}, so this run does not wait for any installation or restart"
    hint: "To install another build of the same version, restart the daemons one by one in the order that `pgbastion upgrade-check` prints."
steps:
  - id: checklist
    call: { runbook: pre-upgrade, params: { to: "${params.to}", binary: "${params.binary}", sha256: "${params.sha256}" } }
  - id: others
    title: Every node but the primary's, the Raft leader last
    for_each:
      in: { nodes: { name: { not_equals: "${vars.first_primary}" } } }
      as: node
      order: [ { by: raft_leader, last: true }, { by: name } ]
      between: { check: cluster.healthy, stable_for: 30s, timeout: 10m }
    steps:
      - id: hand-over
        run: raft.transfer
        when: { path: raft.leader, equals: "${node.name}" }
        undo: none
      - { id: drain, run: node.drain, with: { node: "${node.name}" }, timeout: 60s }
      - id: install
        manual:
          instructions: "On ${node.name}: install pgbastion ${params.to}, then `systemctl restart pgbastion`."
          remote:
            - { run: machine.install, with: { node: "${node.name}", file: "${params.binary}", sha256: "${params.sha256}" } }
            - { run: machine.restart, with: { node: "${node.name}" } }
          done_when: { path: "nodes[name=${node.name}].version", equals: "${params.to}" }
          simulate: [ { path: "nodes[name=${node.name}].version", set: "${params.to}" } ]
          sandbox: [ { run: sandbox.restart, with: { node: "${node.name}", report_version: "${params.to}" } } ]
        on_failure: rollback
      - id: rejoined
        wait:
          until: { path: "nodes[name=${node.name}].raft.caught_up", equals: true }
          timeout: 5m
          stable_for: 10s
      - { id: undrain, run: node.undrain, with: { node: "${node.name}" }, undo: none }
  - id: hand-over-last
    run: raft.transfer
    when: { path: raft.leader, equals: "${vars.first_primary}" }
    undo: none
  - id: install-last
    title: Upgrade the primary's node; its restart hold suppresses failover
    manual:
      instructions: "On ${vars.first_primary}: install pgbastion ${params.to} first, only then `systemctl restart pgbastion`."
      remote:
        - { run: machine.install, with: { node: "${vars.first_primary}", file: "${params.binary}", sha256: "${params.sha256}" } }
        - { run: machine.restart, with: { node: "${vars.first_primary}" } }
      done_when: { path: "nodes[name=${vars.first_primary}].version", equals: "${params.to}" }
      simulate: [ { path: "nodes[name=${vars.first_primary}].version", set: "${params.to}" } ]
      sandbox: [ { run: sandbox.restart, with: { node: "${vars.first_primary}", report_version: "${params.to}" } } ]
    on_failure: rollback
  - id: settled
    wait:
      until: { all: [ { check: cluster.healthy }, { path: restart_hold.active, equals: false } ] }
      timeout: 10m
      stable_for: 10s
postconditions:
  - { id: versions, check: versions.all, with: { to: "${params.to}" } }
  - { id: healthy-after, check: cluster.healthy }
  - { id: same-primary, that: { path: primary.name, equals: "${vars.first_primary}" }, level: warn }
