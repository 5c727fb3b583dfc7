apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: remove-node
  title: Remove a node from the cluster permanently
  guide: "#removing-a-node"
  description: >-
    The node is drained and removed from the Raft group, and its replication slots are dropped. It cannot rejoin with its old Raft
    state. Removing the primary requires switch_to.
  risk: destructive
  estimated: 5m
parameters:
  - { name: node, type: node, required: true, prompt: Node to remove, where: { raft.suffrage: { not_equals: none } } }
  - { name: switch_to, type: node, prompt: New primary if the node is the primary, where: { role: { equals: replica } } }
  - { name: wipe, type: boolean, default: false, prompt: Move its Raft state aside too }
timeout: 2h
on_failure: rollback
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Use the runbook recover-lost-quorum." }
  - { id: idle, check: no_operation_in_progress, hint: "See `pgbastion ops`." }
  - id: not-primary
    that:
      any:
        - { check: node.not_primary, with: { node: "${params.node}" } }
        - { value: "${params.switch_to}", exists: true }
    message: "${params.node} is the primary"
    hint: "Name the node that becomes the primary: switch_to."
  - id: removal-safe
    check: membership.removal_safe
    with: { node: "${params.node}" }
    hint: "The remaining voters would have no quorum: bring the others back first (`pgbastion peers`)."
steps:
  - id: move
    call: { runbook: switchover, params: { target: "${params.switch_to}" } }
    when: { path: primary.name, equals: "${params.node}" }
  - { id: drain, run: node.drain, with: { node: "${params.node}" }, timeout: 2m }
  - id: approve
    confirm: { message: "Remove ${params.node} from the cluster and drop its replication slots?" }
  - id: remove
    run: peer.remove
    with: { name: "${params.node}" }
    point_of_no_return: true
  - id: stop
    manual:
      # The cluster no longer sees a removed node, so only the operator can confirm this.
      instructions: >-
        On ${params.node}: `systemctl stop pgbastion`, `systemctl disable pgbastion`, and stop PostgreSQL with
        `fuser -k -TERM /var/lib/pgbastion/guard/LOCK` (the file is under node.state_dir). Then, or if the machine is gone,
        acknowledge: `pgbastion runbook resume ${run.id} --ack stop`.
      remote: [ { run: machine.stop, with: { node: "${params.node}", disable: true, postgres: true } } ]
      simulate: [ { path: "nodes[name=${params.node}]", remove: true } ]
      sandbox: [ { run: sandbox.crash, with: { node: "${params.node}" } } ]
  - id: slots-dropped
    title: Wait until its replication slots are dropped
    wait:
      until: { path: "nodes[*].slots[*]", none: { name: { equals: "${params.node}" } } }
      timeout: 2m
    on_failure: continue
  - id: approve-wipe
    when: { value: "${params.wipe}", equals: true }
    confirm:
      type: "${params.node}"
      message: "The Raft state of ${params.node} is moved aside. Its PostgreSQL data stays."
  - id: wipe
    when: { value: "${params.wipe}", equals: true }
    manual:
      instructions: "On ${params.node}: `pgbastion node reset`, then acknowledge: `pgbastion runbook resume ${run.id} --ack wipe`."
      remote: [ { run: machine.reset, with: { node: "${params.node}" } } ]
      sandbox: [ { run: sandbox.wipe, with: { node: "${params.node}" } } ]
postconditions:
  - { id: no-member, that: { path: "nodes[*]", none: { name: { equals: "${params.node}" }, raft.suffrage: { in: [ voter, learner ] } } } }
  - { id: no-slot, that: { path: "nodes[*].slots[*]", none: { name: { equals: "${params.node}" } } } }
  - { id: quorum-after, check: cluster.has_quorum }
