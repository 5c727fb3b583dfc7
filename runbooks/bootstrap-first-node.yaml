apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: bootstrap-first-node
  title: Bootstrap the first node of a new cluster
  guide: [ "#cluster-bootstrap", "#first-node-bootstrap" ]
  description: >-
    Run it on the node itself. To undo it, stop the service and run `pgbastion node reset`.
  risk: reversible
  scope: offline
  estimated: 2m
parameters:
  - { name: node, type: node, required: true, prompt: Name of this node }
  - { name: address, type: address, required: true, prompt: Address at which the other nodes will reach it }
timeout: 1h
preconditions:
  - id: config-valid
    that:
      any:
        - { path: local.config_valid, exists: false }
        - { check: config.valid }
    message: "the configuration file has errors"
    hint: "Run `pgbastion config validate`."
  - { id: data-dir-empty, check: data_dir.empty, recheck: false, hint: "The node has Raft state already: `pgbastion node reset` moves it aside." }
  - { id: ports-free, check: ports.free, recheck: false, hint: "Another program uses a port of the configuration: `pgbastion doctor --pre network`." }
  - { id: no-cluster, check: no_cluster_answers, recheck: false, hint: "A cluster answers: add this node to it with the runbook add-node." }
steps:
  - id: configure
    run: config.init
    with: { node: "${params.node}", address: "${params.address}", bootstrap: true }
    skip_if: { path: local.config_valid, exists: true }
    undo: none
  - { id: examine, run: doctor, with: { pre: true }, on_failure: continue }
  - id: start
    manual:
      instructions: "On ${params.node}: `systemctl start pgbastion`."
      remote: [ { run: machine.start, with: { node: "${params.node}", enable: true } } ]
      done_when: { path: raft.leader, equals: "${params.node}" }
      timeout: 30m
      simulate:
        - { path: local.daemon_running, set: true }
        - { path: raft.leader, set: "${params.node}" }
        - { path: raft.has_quorum, set: true }
        - { path: raft.voters, set: 1 }
        - { path: raft.voters_reachable, set: 1 }
      sandbox: [ { run: sandbox.start, with: { node: "${params.node}" } } ]
  - id: leads
    wait:
      until: { path: raft.leader, equals: "${params.node}" }
      timeout: 2m
      stable_for: 2s
postconditions:
  - { id: leader-after, that: { path: raft.leader, equals: "${params.node}" } }
  - { id: one-voter, that: { path: raft.voters, equals: 1 } }
