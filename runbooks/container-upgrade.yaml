apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: container-upgrade
  title: Upgrade containers node by node
  guide: "#dockercontainer-upgrades"
  description: >-
    Stopping a container also stops its PostgreSQL, so the primary's container is replaced last, after a switchover.
  risk: disruptive
  estimated: 20m
parameters:
  - { name: to, type: version, required: true, prompt: Version of the new image }
  - { name: target, type: node, required: true, prompt: Replica that becomes the primary, where: { role: { equals: replica } } }
vars:
  first_primary: "${state.primary.name}"
timeout: 4h
preconditions:
  # A run begins only with a healthy cluster, but may be resumed while the node that it has drained is down.
  - id: healthy
    that:
      any:
        - { check: cluster.healthy }
        - all:
            - { path: "nodes[*]", some: { healthy: { equals: false }, drained: { equals: true } } }
            - { path: "nodes[*]", none: { healthy: { equals: false }, drained: { equals: false } } }
    message: "the cluster is not healthy"
    hint: "Run `pgbastion doctor`."
  - id: drained-healthy
    that: { path: "nodes[*]", none: { healthy: { equals: false }, drained: { equals: true } } }
    message: "a drained node is not healthy"
    recheck: false
    hint: "Run `pgbastion doctor`."
  - { id: not-paused, check: not_paused, hint: "Run `pgbastion resume` first." }
  - { id: idle, check: no_operation_in_progress, hint: "See `pgbastion ops`." }
  - { id: spare-voter, check: raft.failures_tolerated, recheck: false, hint: "A restart would lose the quorum. Add a node first." }
  - { id: ready, check: upgrade.ready, with: { to: "${params.to}" }, recheck: false, hint: "Run `pgbastion upgrade-check`." }
steps:
  - id: checklist
    call: { runbook: pre-upgrade, params: { to: "${params.to}" } }
  - id: others
    title: Every node but the primary's, the Raft leader last
    for_each:
      in: { nodes: { name: { not_equals: "${vars.first_primary}" } } }
      as: node
      order: [ { by: raft_leader, last: true }, { by: name } ]
      between: { check: cluster.healthy, stable_for: 10s, timeout: 10m }
    steps:
      - id: hand-over
        run: raft.transfer
        when: { path: raft.leader, equals: "${node.name}" }
        undo: none
      - { id: drain, run: node.drain, with: { node: "${node.name}" }, timeout: 60s }
      - id: replace
        manual:
          instructions: >-
            On the host of ${node.name}: `docker pull pgbastion:${params.to}`, stop the container (with a stop time of 60 s), and start
            the new image with the same volumes and ports.
          done_when: { path: "nodes[name=${node.name}].version", equals: "${params.to}" }
          simulate: [ { path: "nodes[name=${node.name}].version", set: "${params.to}" } ]
          sandbox:
            - { run: sandbox.crash, with: { node: "${node.name}" } }
            - { run: sandbox.restart, with: { node: "${node.name}", report_version: "${params.to}" } }
        on_failure: rollback
      - id: back
        wait:
          until:
            all:
              - { path: "nodes[name=${node.name}].raft.caught_up", equals: true }
              - { path: "nodes[name=${node.name}].healthy", equals: true }
          timeout: 10m
          stable_for: 10s
      - { id: undrain, run: node.undrain, with: { node: "${node.name}" }, undo: none }
  - id: move
    call: { runbook: switchover, params: { target: "${params.target}" } }
  - id: hand-over-last
    run: raft.transfer
    when: { path: raft.leader, equals: "${vars.first_primary}" }
    undo: none
  - { id: drain-last, run: node.drain, with: { node: "${vars.first_primary}" }, timeout: 60s }
  - id: replace-last
    manual:
      instructions: >-
        On the host of ${vars.first_primary}: `docker pull pgbastion:${params.to}`, stop the container (with a stop time of 60 s), and
        start the new image with the same volumes and ports.
      done_when: { path: "nodes[name=${vars.first_primary}].version", equals: "${params.to}" }
      simulate: [ { path: "nodes[name=${vars.first_primary}].version", set: "${params.to}" } ]
      sandbox:
        - { run: sandbox.crash, with: { node: "${vars.first_primary}" } }
        - { run: sandbox.restart, with: { node: "${vars.first_primary}", report_version: "${params.to}" } }
    on_failure: rollback
  - id: settled
    wait:
      until: { path: "nodes[name=${vars.first_primary}].healthy", equals: true }
      timeout: 10m
      stable_for: 10s
  - { id: undrain-last, run: node.undrain, with: { node: "${vars.first_primary}" }, undo: none }
postconditions:
  - { id: versions, check: versions.all, with: { to: "${params.to}" } }
  - { id: healthy-after, check: cluster.healthy }
