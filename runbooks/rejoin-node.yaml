apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: rejoin-node
  title: Rejoin a lost node to a healthy cluster
  guide: "#scenario-1-single-node-recovery-cluster-still-healthy"
  description: >-
    No backup is needed: the node gets the cluster state from the others. Its old Raft state is moved aside; its PostgreSQL data is
    kept, and re-cloned only if it cannot replicate.
  risk: destructive
  estimated: 30m
parameters:
  - { name: node, type: node, required: true, prompt: Name of the lost node }
  - { name: address, type: address, required: true, prompt: Its address (may have changed) }
timeout: 14h
preconditions:
  - id: quorum
    check: cluster.has_quorum
    hint: "Without a quorum: the runbook recover-lost-quorum, or restore-complete-loss when no node has its data."
  - id: node-lost
    that: { path: "nodes[*]", none: { name: { equals: "${params.node}" }, healthy: { equals: true }, raft.suffrage: { equals: voter } } }
    message: "${params.node} is a healthy voter"
    # After its reset, the node may rejoin by itself before the run is resumed.
    recheck: false
    hint: "Nothing needs to be done: see `pgbastion peers`."
steps:
  - id: approve
    confirm:
      type: "${params.node}"
      message: "The Raft state of ${params.node} is moved aside, and it gets the cluster state from the others."
  - id: remove
    title: A node cannot be reset while it is a member
    run: peer.remove
    with: { name: "${params.node}" }
    skip_if: { path: "nodes[*]", none: { name: { equals: "${params.node}" } } }
    undo: none
  - id: reset
    manual:
      instructions: >-
        On ${params.node}: `systemctl stop pgbastion`, `pgbastion node reset`, `systemctl start pgbastion`. If it is a new machine,
        configure it first: `ssh MEMBER cat /etc/pgbastion/api-token | pgbastion config init --join MEMBER --token-file -`,
        with `--kit FILE` if the cluster has a recovery kit.
        Then here: `pgbastion runbook resume ${run.id} --ack reset`.
      remote:
        - { run: machine.stop, with: { node: "${params.node}", address: "${params.address}" } }
        - { run: machine.reset, with: { node: "${params.node}", address: "${params.address}", unless_member: true } }
        - { run: machine.join, with: { node: "${params.node}", address: "${params.address}" } }
        - { run: machine.start, with: { node: "${params.node}", address: "${params.address}", enable: true } }
      sandbox:
        - { run: sandbox.stop, with: { node: "${params.node}" } }
        - { run: sandbox.wipe, with: { node: "${params.node}" } }
        - { run: sandbox.start, with: { node: "${params.node}" } }
  - id: rejoin
    run: node.rejoin
    with: { name: "${params.node}", address: "${params.address}" }
    timeout: 10m
    retry: { attempts: 3, delay: 5s, on: [ unreachable, unavailable ] }
    undo: none
  - id: postgres-settles
    wait:
      until:
        any:
          - { path: "nodes[name=${params.node}].streaming", equals: true }
          - { path: "nodes[name=${params.node}].role", equals: witness }
          - { path: "nodes[name=${params.node}].state", equals: failed }
      timeout: 10m
    on_failure: continue
  - id: clone
    run: node.reinit
    with: { node: "${params.node}" }
    skip_if:
      any:
        - { path: "nodes[name=${params.node}].streaming", equals: true }
        - { path: "nodes[name=${params.node}].role", equals: witness }
        - { path: "nodes[name=${params.node}].job.kind", not_equals: none }
    timeout: 12h
    undo: none
  - id: follows
    wait:
      until:
        any:
          - { path: "nodes[name=${params.node}].streaming", equals: true }
          - { path: "nodes[name=${params.node}].role", equals: witness }
      timeout: 12h
      stable_for: 2s
postconditions:
  - { id: voter, that: { path: "nodes[name=${params.node}].raft.suffrage", equals: voter } }
  - { id: healthy-after, that: { path: "nodes[name=${params.node}].healthy", equals: true } }
