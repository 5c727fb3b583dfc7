apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: rollback-node
  title: Downgrade pgbastion on one node
  guide: "#rollback-procedure"
  description: >-
    PostgreSQL keeps running. If the older version cannot read the current Raft state, or that state is damaged, use the runbook
    rejoin-node instead.
  risk: disruptive
  estimated: 5m
parameters:
  - { name: node, type: node, required: true, prompt: Node to downgrade }
  - { name: to, type: version, required: true, prompt: Version to install }
timeout: 2h
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Use the runbook recover-lost-quorum." }
  - { id: not-paused, check: not_paused, hint: "Run `pgbastion resume` first." }
  - { id: idle, check: no_operation_in_progress, hint: "See `pgbastion ops`." }
  - id: readable
    check: downgrade.ready
    with: { node: "${params.node}", to: "${params.to}" }
    hint: "The older version cannot read the state of ${params.node}: install it and use the runbook rejoin-node."
steps:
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
