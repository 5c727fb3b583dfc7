apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: reinit-replica
  title: Re-clone or rewind a replica
  guide: [ "#scenario-primary-data-corruption", "#high-replication-lag" ]
  description: >-
    The node is drained, rewound or cloned into a new directory, and undrained once it is streaming. The old data directory is kept
    until then, and is restored if the clone fails.
  risk: disruptive
  estimated: 30m
parameters:
  - { name: node, type: node, required: true, prompt: Replica to re-clone, where: { role: { not_equals: witness } } }
  - { name: from, type: node, prompt: Node to copy from (default is the primary) }
  - { name: method, type: enum, values: [ auto, rewind, basebackup ], default: auto, prompt: Copy method }
timeout: 14h
on_failure: rollback
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Use the runbook recover-lost-quorum." }
  - { id: idle, check: no_operation_in_progress, hint: "See `pgbastion ops`." }
  - { id: not-primary, check: node.not_primary, with: { node: "${params.node}" }, hint: "Move the primary away first: the runbook switchover." }
  - id: source-healthy
    that:
      any:
        - { check: node.healthy, with: { node: "${params.from}" } }
        - all:
            - { value: "${params.from}", exists: false }
            - { path: primary.accepting_writes, equals: true }
    message: "the node to copy from is not healthy"
    hint: "Choose a healthy node: `pgbastion status`."
  - id: room
    # A node that does not tell its free space is found out by the clone itself, which puts the old data back.
    that:
      any:
        - { check: disk.room_for_clone, with: { node: "${params.node}" } }
        - { path: "nodes[name=${params.node}].data_free_bytes", exists: false }
    hint: "The old data is kept during the clone: free space on ${params.node}."
steps:
  - { id: drain, run: node.drain, with: { node: "${params.node}" }, timeout: 2m }
  - id: clone
    run: node.reinit
    with: { node: "${params.node}", from: "${params.from}", method: "${params.method}" }
    timeout: 12h
    undo: none
  - id: streams
    wait:
      until: { path: "nodes[name=${params.node}].streaming", equals: true }
      timeout: 10m
      stable_for: 5s
  - { id: undrain, run: node.undrain, with: { node: "${params.node}" }, undo: none, on_failure: abort }
postconditions:
  - { id: streams-after, that: { path: "nodes[name=${params.node}].streaming", equals: true } }
  - { id: close-after, that: { path: "nodes[name=${params.node}].lag_bytes", lte: 10MiB } }
always:
  - id: undrain-always
    run: node.undrain
    with: { node: "${params.node}" }
    when: { path: "nodes[name=${params.node}].drained", equals: true }
