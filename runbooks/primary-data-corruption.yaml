apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: primary-data-corruption
  title: Replace a primary with corrupted data and re-clone it
  guide: "#scenario-primary-data-corruption"
  risk: destructive
  estimated: 20m
parameters:
  - { name: target, type: node, required: true, prompt: Replica to promote, where: { role: { equals: replica } } }
  - { name: max_lag, type: bytes, default: 10MiB }
vars:
  old_primary: "${state.primary.name}"
timeout: 14h
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Use the runbook recover-lost-quorum." }
  - { id: idle, check: no_operation_in_progress, hint: "See `pgbastion ops`." }
  - { id: backup, check: backup.fresh, with: { max_age: 26h }, level: warn }
  - id: target-close-enough
    check: replica.caught_up
    with: { node: "${params.target}", max_lag: "${params.max_lag}" }
    message: "${params.target} is too far behind to be promoted"
    hint: "Choose another replica (`pgbastion lag`), or raise max_lag and accept the loss."
    overridable: true
  - id: target-sound
    check: replica.can_take_over
    with: { node: "${params.target}" }
    hint: "The old primary will be cloned from it. Choose another replica; `pgbastion status` lists the problems."
    overridable: true
steps:
  - id: pause
    run: pause
    with: { for: 12h, reason: "corrupted data on ${vars.old_primary}, ${run.id}" }
  - id: approve-failover
    confirm: { message: "Promote ${params.target} and fence ${vars.old_primary}?" }
  - id: promote
    run: failover
    with: { to: "${params.target}" }
    on_failure: rollback
    point_of_no_return: true
  - id: settle
    wait:
      until:
        all:
          - { path: primary.name, equals: "${params.target}" }
          - { path: primary.accepting_writes, equals: true }
      timeout: 2m
      stable_for: 10s
  - id: approve-clone
    confirm:
      type: "${vars.old_primary}"
      message: "The data directory of ${vars.old_primary} is moved aside and cloned from ${params.target}."
  - id: clone
    run: node.reinit
    with: { node: "${vars.old_primary}", from: "${params.target}", method: basebackup }
    timeout: 12h
    retry: { attempts: 2, delay: 30s, on: [unreachable, timeout] }
    on_failure: hold
    point_of_no_return: true
postconditions:
  - { id: old-follows, that: { path: "nodes[name=${vars.old_primary}].streaming", equals: true } }
  - { id: one-timeline, that: { path: "nodes[role=replica]", every: { timeline: { equals: "${state.primary.timeline}" } } } }
always:
  - { id: resume, run: resume, when: { path: paused.by_run, equals: "${run.id}" } }
