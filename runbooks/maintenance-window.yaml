apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: maintenance-window
  title: Pause automatic failover for maintenance
  guide: "#pausing-auto-failover"
  description: >-
    Automatic failover is paused until the work is acknowledged or the window expires, and is resumed even if the run fails or is
    aborted. Commands such as drain, restart and switchover work during the window.
  risk: reversible
  estimated: 2h
parameters:
  - { name: duration, type: duration, default: 2h, min: 1m, max: 7d, prompt: Maximum length of the window }
  - { name: reason, type: string, default: maintenance, prompt: Reason for the maintenance }
timeout: 8d
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Use the runbook recover-lost-quorum." }
  - { id: idle, check: no_operation_in_progress, hint: "See `pgbastion ops`." }
steps:
  - id: pause
    run: pause
    with: { for: "${params.duration}", reason: "${params.reason}, ${run.id}" }
  - id: work
    title: The maintenance itself
    manual:
      instructions: "Automatic failover is off for ${params.duration}. Do the work (${params.reason}), then acknowledge: `pgbastion runbook resume ${run.id} --ack work`."
      timeout: 7d
      sandbox: [ { run: sandbox.restart, with: { node: "${state.primary.name}" } } ]
    undo: none
  - { id: look, run: doctor, with: { categories: [ cluster, raft, replication ] } }
  - { id: resume, run: resume, undo: none }
  - id: recovered
    title: A server that stayed stopped during the pause starts now
    wait: { until: { check: cluster.healthy }, timeout: 10m }
postconditions:
  - { id: not-paused-after, check: not_paused }
  - { id: healthy-after, check: cluster.healthy }
always:
  - { id: resume-always, run: resume, when: { path: paused.by_run, equals: "${run.id}" } }
