apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: restore-complete-loss
  title: Restore the cluster from a backup after Raft state is lost on all nodes
  guide: [ "#raft-state-backup-and-restore", "#restore-procedures", "#scenario-2-complete-cluster-loss-restore-from-backup", "#disaster-recovery" ]
  description: >-
    Restores the cluster state on this node, and with restore_data the PostgreSQL data too. The other nodes join it, then
    the one with the newest data is promoted. With --ssh, the run stops, resets, configures and starts the nodes itself.
  risk: destructive
  scope: offline
  estimated: 30m
parameters:
  - { name: backup, type: backup, default: latest, prompt: Backup to restore }
  - { name: nodes, type: nodes, required: true, prompt: Nodes that can be started now (add others later) }
  - { name: restore_data, type: boolean, default: false, prompt: No node has PostgreSQL data; restore it from its backup }
  - { name: kit, type: string, prompt: "Path of the recovery kit on this node, if that is a new machine" }
vars:
  here: "${state.local.node}"
timeout: 2d
preconditions:
  - id: stopped
    that:
      any:
        - { check: service.stopped }
        - all: [ { value: "${run.ssh}", equals: true }, { path: raft.leader, exists: false } ]
    message: "the daemon runs on this machine"
    recheck: false
    hint: "Stop it first: `systemctl stop pgbastion`."
  - id: members-gone
    that:
      any:
        - { check: members.unreachable }
        - all: [ { value: "${run.ssh}", equals: true }, { check: no_cluster_answers } ]
    message: "another member answers"
    recheck: false
    hint: "A member answers: with a quorum use the runbook rejoin-node, without one recover-lost-quorum."
  - id: archive-good
    that: { any: [ { value: "${params.kit}", exists: true }, { check: backup.exists, with: { archive: "${params.backup}" } } ] }
    message: "the backup was not found, or is not valid"
    recheck: false
    hint: "Choose another backup: `pgbastion backup list`."
  - id: same-database
    that:
      any:
        - all: [ { path: local.postgres, exists: false }, { value: "${params.restore_data}", equals: true } ]
        - { check: system_id.matches, with: { archive: "${params.backup}" } }
    recheck: false
    hint: "Run this on a node that has this cluster's data. If no node has any, add `-p restore_data=true`."
steps:
  # With a kit, the precondition backup-of-kit verifies the backup; the restore does so too before it changes anything.
  - { id: verify, run: backup.verify, with: { archive: [ "${params.backup}" ], level: full }, when: { value: "${params.kit}", exists: false } }
  - id: approve
    confirm:
      type: "${vars.here}"
      message: "A new cluster of one voter, ${vars.here}, is restored from ${params.backup}. Later changes of the cluster state are lost."
  - id: stop
    when: { path: local.daemon_running, equals: true }
    manual:
      instructions: "On ${vars.here}: `systemctl stop pgbastion`."
      remote: [ { run: machine.stop, with: { node: "${vars.here}" } } ]
      done_when: { check: service.stopped }
      simulate: [ { path: local.daemon_running, set: false } ]
    undo: { run: machine.start, with: { node: "${vars.here}" } }
  - id: restore
    run: restore.bootstrap
    with: { archive: "${params.backup}", node: "${vars.here}", kit: "${params.kit}" }
    timeout: 12h
    on_failure: rollback
  - id: stop-others
    title: No node may join before it is reset
    when: { value: "${run.ssh}", equals: true }
    for_each: { in: { list: "${params.nodes}" }, as: name }
    steps:
      - id: stop-other
        when: { value: "${name}", not_equals: "${vars.here}" }
        manual:
          instructions: "On ${name}: `systemctl stop pgbastion`. Then on ${vars.here}: `pgbastion runbook resume ${run.id} --ack stop-other`."
          remote: [ { run: machine.stop, with: { node: "${name}" } } ]
        undo: none
  - id: start
    manual:
      instructions: "On ${vars.here}: `systemctl start pgbastion`, `systemctl enable pgbastion`."
      remote: [ { run: machine.start, with: { node: "${vars.here}", enable: true } } ]
      done_when: { path: raft.leader, equals: "${vars.here}" }
      timeout: 30m
      simulate:
        - { path: local.daemon_running, set: true }
        - { path: "nodes[*].raft.suffrage", set: none }
        - { path: "nodes[*].role", set: unknown }
        - { path: "nodes[name=${vars.here}].raft.suffrage", set: voter }
        - { path: "nodes[name=${vars.here}].raft.reachable", set: true }
        - { path: "nodes[name=${vars.here}].reachable", set: true }
        - { path: "nodes[name=${vars.here}].state", set: stopped }
        - { path: raft.leader, set: "${vars.here}" }
        - { path: raft.has_quorum, set: true }
        - { path: raft.voters, set: 1 }
        - { path: raft.voters_reachable, set: 1 }
        - { path: paused.active, set: true }
        - { path: paused.by, set: restore }
      sandbox: [ { run: sandbox.start, with: { node: "${vars.here}" } } ]
  - id: leads
    wait:
      until: { path: raft.leader, equals: "${vars.here}" }
      timeout: 2m
      stable_for: 2s
  - id: others
    title: The other nodes join first, because one of them may have newer data
    for_each:
      in: { nodes: { name: { in: "${params.nodes}" }, raft.suffrage: { not_equals: voter } } }
      as: node
      order: [ { by: name } ]
    steps:
      - id: reset
        manual:
          instructions: >-
            On ${node.name}: `systemctl stop pgbastion`, `pgbastion node reset`, `systemctl start pgbastion`. If it is a new machine,
            configure it first: `ssh ${vars.here} cat /etc/pgbastion/api-token | pgbastion config init --join ${vars.here} --token-file -`,
            with `--kit FILE` if the cluster has a recovery kit.
            Then on ${vars.here}: `pgbastion runbook resume ${run.id} --ack reset`.
          remote:
            - { run: machine.stop, with: { node: "${node.name}" } }
            - { run: machine.reset, with: { node: "${node.name}", unless_member: true } }
            - { run: machine.join, with: { node: "${node.name}" } }
            - { run: machine.start, with: { node: "${node.name}", enable: true } }
          simulate:
            - { path: "local.members[name=${node.name}].reachable", set: true }
            - { path: "nodes[name=${node.name}].healthy", set: true }
          sandbox:
            - { run: sandbox.stop, with: { node: "${node.name}" } }
            - { run: sandbox.wipe, with: { node: "${node.name}" } }
            - { run: sandbox.start, with: { node: "${node.name}" } }
      - id: join
        run: node.rejoin
        with: { name: "${node.name}", address: "${node.address}" }
        skip_if: { path: "nodes[name=${node.name}].raft.suffrage", equals: voter }
        timeout: 10m
        retry: { attempts: 3, delay: 5s, on: [ unreachable, unavailable ] }
        undo: none
  - id: accept
    title: Promote the node with the newest data and enable automatic failover
    run: resume
    with: { accept_primary: "${vars.here}", prefer_newest: true }
    timeout: 5m
    undo: none
  - id: serves
    wait:
      until: { path: primary.accepting_writes, equals: true }
      timeout: 12h
      stable_for: 2s
  - id: follows
    wait:
      until:
        path: "nodes[*]"
        none: { name: { in: "${params.nodes}" }, healthy: { equals: false } }
      timeout: 12h
  - id: context
    title: A restore on new machines has made a new API token and CA
    when: { value: "${run.local_node}", not_equals: here }
    manual:
      instructions: "Here: `pgbastion context remove`, then `pgbastion context add` with an admin token from `pgbastion token create`."
      remote: [ { run: machine.context, with: { node: "${vars.here}" } } ]
    undo: none
    on_failure: continue
  - { id: examine, run: doctor, with: { categories: [ cluster, raft, replication ] }, on_failure: continue }
postconditions:
  - { id: has-leader, that: { path: raft.leader, exists: true } }
  - { id: one-primary, check: one_primary }
  - id: all-vote
    that: { path: "nodes[*]", none: { name: { in: "${params.nodes}" }, raft.suffrage: { not_equals: voter } } }
    message: "not every listed node is a voter"
  - { id: not-paused-after, check: not_paused }
