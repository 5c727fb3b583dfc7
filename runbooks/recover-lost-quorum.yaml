apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: recover-lost-quorum
  title: Recover from a permanent loss of quorum
  guide: [ "#disaster-recovery", "#scenario-lost-quorum-majority-of-nodes-down" ]
  description: >-
    Run it on the survivor with the most advanced state, with the recovery reports of the other survivors. It keeps its state and becomes the
    only voter. The other nodes join it, then the one with the newest data is promoted. If the majority can come back, wait for it.
    With --ssh, the run fetches the reports and stops, resets and starts the nodes itself.
  risk: destructive
  scope: offline
  estimated: 30m
parameters:
  - { name: plans, type: path, prompt: "Recovery reports of the other survivors (`pgbastion raft recover -o json`, saved there)" }
  - { name: nodes, type: nodes, required: true, prompt: Nodes that can be started now (add others later) }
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
  - id: quorum-lost
    check: quorum.lost
    recheck: false
    hint: "A majority answers: nothing needs to be recovered. See `pgbastion peers`."
steps:
  - id: approve
    confirm:
      type: "${vars.here}"
      message: "${vars.here} becomes the only voter. The unreachable nodes must be reset before they rejoin."
  - id: stop
    when: { path: local.daemon_running, equals: true }
    manual:
      instructions: "On ${vars.here}: `systemctl stop pgbastion`."
      remote: [ { run: machine.stop, with: { node: "${vars.here}" } } ]
      done_when: { check: service.stopped }
      simulate: [ { path: local.daemon_running, set: false } ]
    undo: { run: machine.start, with: { node: "${vars.here}" } }
  - id: survivors
    title: Stop the other survivors and compare their positions
    when: { value: "${run.ssh}", equals: true }
    for_each: { in: { list: "${params.nodes}" }, as: name }
    steps:
      - id: report
        when: { value: "${name}", not_equals: "${vars.here}" }
        manual:
          instructions: >-
            On ${name}: `systemctl stop pgbastion`, `pgbastion raft recover -o json > survivor-${name}.json`. Copy that file into
            this run's directory. Then on ${vars.here}: `pgbastion runbook resume ${run.id} --ack report`.
          remote:
            - { run: machine.stop, with: { node: "${name}" } }
            - { run: machine.report, with: { node: "${name}" } }
        undo: { run: machine.start, with: { node: "${name}" } }
  - { id: plan, run: raft.recover, with: { with: "${params.plans}" } }
  - id: right-node
    assert:
      that: { value: "${steps.plan.apply_on}", equals: "${vars.here}" }
      message: "The state to keep is that of ${steps.plan.apply_on}: run this there."
  - id: recover
    run: raft.recover
    with: { apply: true, with: "${params.plans}" }
    on_failure: rollback
  - id: start
    manual:
      instructions: "On ${vars.here}: `systemctl start pgbastion`."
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
        - { path: paused.by, set: recover }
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
  - { id: examine, run: doctor, with: { categories: [ cluster, raft, replication ] }, on_failure: continue }
postconditions:
  - { id: has-leader, that: { path: raft.leader, exists: true } }
  - { id: one-primary, check: one_primary }
  - id: all-vote
    that: { path: "nodes[*]", none: { name: { in: "${params.nodes}" }, raft.suffrage: { not_equals: voter } } }
    message: "not every listed node is a voter"
  - { id: not-paused-after, check: not_paused }
