apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: blue-green-cutover
  title: Cut over to a standby cluster
  guide: [ "#blue-green-upgrade-zero-downtime", "#upgrading-pgbastion" ]
  description: >-
    Run it against the old cluster; new_context names the new one (`pgbastion context add`), whose primary streams from the old
    cluster as standby_cluster. The old primary is fenced before the new one writes, and the old cluster stays as it is until it is
    decommissioned.
  risk: destructive
  estimated: 15m
parameters:
  - { name: new_context, type: string, required: true, prompt: Context of the new cluster }
  - { name: target, type: node, required: true, prompt: Node of the new cluster that becomes writable }
  - { name: max_lag, type: bytes, default: 1MiB, prompt: Largest lag of the new cluster at the start }
vars:
  old_primary: "${state.primary.name}"
  system_identifier: "${state.primary.system_identifier}"
timeout: 6h
on_failure: rollback
preconditions:
  - { id: old-healthy, check: cluster.healthy, recheck: false, hint: "Run `pgbastion doctor`." }
  - id: new-ready
    check: standby.ready
    with: { context: "${params.new_context}", max_lag: "${params.max_lag}" }
    recheck: false
    hint: "Check the new cluster: `pgbastion lag --context NEW`."
steps:
  - id: new-healthy
    context: "${params.new_context}"
    assert:
      that:
        all:
          - { check: cluster.has_quorum }
          - { path: "nodes[name=${params.target}].healthy", equals: true }
          - { path: standby.active, equals: true }
      message: "${params.target} is not a healthy node of a standby cluster"
  - id: same-database
    context: "${params.new_context}"
    assert:
      that: { path: standby.upstream_system_identifier, equals: "${vars.system_identifier}" }
      message: "the new cluster follows another database"
  - id: pause-old
    run: pause
    with: { for: 30d, reason: "cutover to ${params.new_context}, ${run.id}" }
  - id: pause-new
    context: "${params.new_context}"
    run: pause
    with: { for: 12h, reason: "cutover, ${run.id}" }
  - id: approve
    on_failure: abort
    confirm:
      type: "${params.new_context}"
      message: "Writes on ${vars.old_primary} end now, and ${params.target} in ${params.new_context} becomes writable."
  - id: fence-old
    run: node.fence
    with: { node: "${vars.old_primary}" }
  - id: last-record
    title: Wait until the new cluster has replayed all WAL
    context: "${params.new_context}"
    wait:
      until: { path: standby.lag_bytes, lte: 0B }
      timeout: 5m
      stable_for: 2s
  - id: promote
    context: "${params.new_context}"
    run: standby.promote
    point_of_no_return: true
  - id: redirect
    manual:
      instructions: >-
        Point DNS, load balancer or connection strings to the new cluster, then acknowledge:
        `pgbastion runbook resume ${run.id} --ack redirect`.
      timeout: 4h
    on_failure: hold
  - id: resume-new
    context: "${params.new_context}"
    run: resume
    undo: none
  - id: lead-from-target
    title: The most advanced node became the primary; the chosen one takes over from it
    context: "${params.new_context}"
    when: { path: primary.name, not_equals: "${params.target}" }
    run: switchover
    with: { to: "${params.target}" }
    undo: none
  - id: new-writes
    context: "${params.new_context}"
    wait:
      until:
        all:
          - { path: primary.name, equals: "${params.target}" }
          - { path: primary.accepting_writes, equals: true }
      timeout: 2m
postconditions:
  - { id: old-fenced, that: { path: "nodes[name=${vars.old_primary}].fenced", equals: true } }
always:
  - id: resume-new-always
    context: "${params.new_context}"
    run: resume
    when: { path: paused.by_run, equals: "${run.id}" }
  - id: resume-old
    # Never while its primary is fenced: the old cluster would promote another node beside the new cluster.
    run: resume
    when: { all: [ { path: paused.by_run, equals: "${run.id}" }, { path: "nodes[name=${vars.old_primary}].fenced", equals: false } ] }
