apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: add-node
  title: Add a node to the cluster
  guide: [ "#adding-a-node", "#additional-nodes" ]
  description: >-
    Configure and start the new node first: `ssh MEMBER cat /etc/pgbastion/api-token | pgbastion config init --join MEMBER --token-file -`,
    with `--kit FILE` if the cluster has a recovery kit. Unless the node has already joined by itself, it is added as a
    learner and becomes a voter once it has caught up. Its PostgreSQL is cloned if it cannot replicate as it is. On failure, a node
    that this run added is removed again.
  risk: disruptive
  estimated: 30m
parameters:
  - { name: node, type: node, required: true, prompt: Name of the new node }
  - { name: address, type: address, required: true, prompt: Its address }
timeout: 14h
on_failure: rollback
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Use the runbook recover-lost-quorum." }
  - { id: idle, check: no_operation_in_progress, hint: "See `pgbastion ops`." }
  - id: unused
    that:
      any:
        - { check: node.unused, with: { name: "${params.node}", address: "${params.address}" } }
        # It has joined by itself.
        - path: "nodes[*]"
          some:
            name: { equals: "${params.node}" }
            address: { equals: "${params.address}" }
            raft.reachable: { equals: true }
            role: { not_equals: primary }
    recheck: false
    hint: "A member has this name or address: see `pgbastion peers`; for a lost member use the runbook rejoin-node."
  - id: reachable
    check: peer.reachable
    with: { address: "${params.address}" }
    recheck: false
    hint: "Start pgbastion there with an empty data directory, and open its Raft port."
  - id: same-version
    check: peer.version
    with: { address: "${params.address}" }
    recheck: false
    hint: "Install the version of the cluster there: `pgbastion version --cluster`."
steps:
  - id: add
    run: peer.add
    with: { name: "${params.node}", address: "${params.address}", learner: true }
    skip_if: { path: "nodes[*]", some: { name: { equals: "${params.node}" }, raft.suffrage: { in: [ voter, learner ] } } }
    retry: { attempts: 3, delay: 5s, on: [ unreachable, unavailable ] }
  - id: caught-up
    wait:
      until: { path: "nodes[name=${params.node}].raft.caught_up", equals: true }
      timeout: 10m
      stable_for: 2s
  - id: promote
    run: peer.promote
    with: { name: "${params.node}" }
    skip_if: { path: "nodes[name=${params.node}].raft.suffrage", equals: voter }
    undo: none
  - id: postgres-settles
    title: An empty data directory is cloned automatically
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
        - { path: "nodes[name=${params.node}].job.kind", equals: clone }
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
