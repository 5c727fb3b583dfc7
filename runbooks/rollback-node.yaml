apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: rollback-node
  title: Downgrade pgbastion on one node
  guide: "#rollback-procedure"
  description: >-
    PostgreSQL keeps running. It works until `pgbastion upgrade finalize`. With --ssh and binary, the run installs that file and
    restarts the daemon itself. If the node's Raft state is damaged, use the runbook rejoin-node instead.
  risk: disruptive
  estimated: 5m
parameters:
  - { name: node, type: node, required: true, prompt: Node to downgrade }
  - { name: to, type: version, required: true, prompt: Version to install }
  - { name: binary, type: path, prompt: Absolute path of the older .deb or program on this machine }
  - { name: sha256, type: string, prompt: Expected SHA-256 of that file }
timeout: 2h
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Use the runbook recover-lost-quorum." }
  - { id: not-paused, check: not_paused, hint: "Run `pgbastion resume` first." }
  - { id: idle, check: no_operation_in_progress, hint: "See `pgbastion ops`." }
  - id: readable
    check: downgrade.ready
    with: { node: "${params.node}", to: "${params.to}" }
    hint: "The older version cannot read this cluster's state. See `pgbastion upgrade-check --downgrade --to ${params.to}`."
steps:
  - id: check-binary
    run: upgrade-check
    with: { to: "${params.to}", binary: "${params.binary}", sha256: "${params.sha256}", downgrade: true }
    when: { value: "${params.binary}", exists: true }
    expect:
      value: "${steps.check-binary.checks}"
      none:
        result: { equals: fail }
        id: { in: [ upgrade.step, upgrade.config_version, upgrade.state_schema, upgrade.protocol, upgrade.postgres_version ] }
  - id: hand-over
    run: raft.transfer
    when: { path: raft.leader, equals: "${params.node}" }
    undo: none
  - id: drain
    run: node.drain
    with: { node: "${params.node}" }
    when: { path: primary.name, not_equals: "${params.node}" }
    timeout: 2m
  - id: install
    manual:
      instructions: "On ${params.node}: install pgbastion ${params.to}, then `systemctl restart pgbastion`."
      remote:
        - { run: machine.install, with: { node: "${params.node}", file: "${params.binary}", sha256: "${params.sha256}" } }
        - { run: machine.restart, with: { node: "${params.node}" } }
      done_when: { path: "nodes[name=${params.node}].version", equals: "${params.to}" }
      timeout: 1h
      simulate: [ { path: "nodes[name=${params.node}].version", set: "${params.to}" } ]
      sandbox: [ { run: sandbox.restart, with: { node: "${params.node}", report_version: "${params.to}" } } ]
    on_failure: rollback
  - id: rejoined
    wait:
      until: { path: "nodes[name=${params.node}].raft.caught_up", equals: true }
      timeout: 5m
      stable_for: 10s
  - id: undrain
    run: node.undrain
    with: { node: "${params.node}" }
    when: { path: "nodes[name=${params.node}].drained", equals: true }
    undo: none
postconditions:
  - { id: version, that: { path: "nodes[name=${params.node}].version", equals: "${params.to}" } }
  - { id: healthy-after, check: node.healthy, with: { node: "${params.node}" } }
