apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: patch-and-reboot
  title: Run a command on every machine and reboot it, with one switchover
  guide: "#graceful-switchover"
  description: >-
    One machine at a time, the replicas first. The primary then moves to a machine that is done, and its own machine follows. A command
    that fails ends the run before that machine is rebooted. An update that makes a replica differ from the primary ends it before the
    next one is touched. With --ssh, from a machine that is no node, the run does all of it.
  risk: disruptive
  estimated: 20m
parameters:
  - { name: command, type: string, required: true, prompt: "Shell command for root, such as: apt-get update && apt-get -y upgrade" }
  - { name: target, type: node, prompt: "The next primary (default: the best replica)", where: { role: { equals: replica } } }
vars:
  old_primary: "${state.primary.name}"
timeout: 2d
on_failure: rollback
preconditions:
  - { id: healthy, check: cluster.healthy, recheck: false, hint: "Run `pgbastion doctor`." }
  - { id: not-paused, check: not_paused, hint: "Run `pgbastion resume` first." }
  - { id: idle, check: no_operation_in_progress, recheck: false, hint: "See `pgbastion ops`." }
  - { id: spare-voter, check: raft.failures_tolerated, recheck: false, hint: "A reboot would lose the quorum. Add a node first." }
  - id: spare-candidate
    check: replicas.can_take_over
    with: { min: 2 }
    recheck: false
    overridable: true
    hint: "While a replica is updated, another one must be able to take over. See `pgbastion status`."
steps:
  - id: replicas
    for_each:
      in: { nodes: { name: { not_equals: "${vars.old_primary}" } } }
      order: [ { by: raft_leader, last: true }, { by: name } ]
    steps:
      - id: no-failover
        assert:
          that: { path: primary.name, equals: "${vars.old_primary}" }
          message: "the primary has changed since the run began"
      - id: hand-over
        run: raft.transfer
        when: { path: raft.leader, equals: "${node.name}" }
        undo: none
      - { id: drain, run: node.drain, with: { node: "${node.name}" }, timeout: 2m }
      - id: patch
        manual:
          instructions: "On ${node.name}, as root: ${params.command}"
          remote: [ { run: machine.run, with: { node: "${node.name}", command: "${params.command}" } } ]
          timeout: 2h
          sandbox: [ { run: sandbox.stop, with: { node: "${node.name}" } } ]
        undo: none
      - id: reboot
        manual:
          instructions: "On ${node.name}: `systemctl reboot`. When it is up again: `pgbastion runbook resume ${run.id} --ack reboot`."
          remote: [ { run: machine.reboot, with: { node: "${node.name}" } } ]
          sandbox: [ { run: sandbox.start, with: { node: "${node.name}" } } ]
        undo: none
      - id: back
        wait: { until: { check: node.healthy, with: { node: "${node.name}" } }, timeout: 30m, stable_for: 4s }
      - { id: undrain, run: node.undrain, with: { node: "${node.name}" }, undo: none }
      - id: redundant
        title: The cluster can lose another node
        wait:
          until: { all: [ { check: cluster.healthy }, { path: synchronous.degraded, equals: false } ] }
          timeout: 30m
          stable_for: 4s
      - id: same-answers
        assert:
          that: { path: "nodes[name=${node.name}].assessment.difference", exists: false }
          message: >-
            ${node.name} now differs from the primary, and no failover chooses it: `pgbastion status` says why. The remaining replicas
            were left alone. If a collation differs, continue with the runbook change-collation; otherwise with "Upgrading the
            operating system" in the manual's page maintenance.md.
      - id: candidate
        title: It can take over
        when:
          all:
            - { path: "nodes[name=${node.name}].role", equals: replica }
            - { path: "nodes[name=${node.name}].tags.nofailover", equals: false }
        wait: { until: { check: replica.can_take_over, with: { node: "${node.name}" } }, timeout: 2m, stable_for: 4s }
  - id: switch
    run: switchover
    with: { to: "${params.target}" }
    skip_if: { path: primary.name, not_equals: "${vars.old_primary}" }
    timeout: 5m
    point_of_no_return: true
  - id: follows
    wait: { until: { check: cluster.healthy }, timeout: 10m, stable_for: 4s }
  - id: hand-over-last
    run: raft.transfer
    when: { path: raft.leader, equals: "${vars.old_primary}" }
    undo: none
  - { id: drain-last, run: node.drain, with: { node: "${vars.old_primary}" }, timeout: 2m }
  - id: patch-last
    manual:
      instructions: "On ${vars.old_primary}, as root: ${params.command}"
      remote: [ { run: machine.run, with: { node: "${vars.old_primary}", command: "${params.command}" } } ]
      timeout: 2h
      sandbox: [ { run: sandbox.stop, with: { node: "${vars.old_primary}" } } ]
    undo: none
  - id: reboot-last
    manual:
      instructions: "On ${vars.old_primary}: `systemctl reboot`. When it is up again: `pgbastion runbook resume ${run.id} --ack reboot-last`."
      remote: [ { run: machine.reboot, with: { node: "${vars.old_primary}" } } ]
      sandbox: [ { run: sandbox.start, with: { node: "${vars.old_primary}" } } ]
    undo: none
  - id: back-last
    wait: { until: { check: node.healthy, with: { node: "${vars.old_primary}" } }, timeout: 30m, stable_for: 4s }
  - { id: undrain-last, run: node.undrain, with: { node: "${vars.old_primary}" }, undo: none }
  - id: redundant-last
    title: The cluster can lose another node
    wait:
      until: { all: [ { check: cluster.healthy }, { path: synchronous.degraded, equals: false } ] }
      timeout: 30m
      stable_for: 4s
postconditions:
  - { id: healthy-after, check: cluster.healthy }
  - { id: candidates-after, check: replicas.can_take_over, level: warn, hint: "See `pgbastion status`." }
  - { id: moved, that: { path: primary.name, not_equals: "${vars.old_primary}" } }
