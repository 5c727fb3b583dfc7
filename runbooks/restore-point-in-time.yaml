apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: restore-point-in-time
  title: Restore older cluster metadata (not PITR of the data)
  guide: "#scenario-3-point-in-time-recovery"
  description: >-
    Undoes mistaken changes of the cluster state. Stop pgbastion on every node first, and run it on the
    primary. PostgreSQL data is not changed. The current state is backed up first.
  risk: destructive
  scope: offline
  estimated: 30m
parameters:
  - { name: at, type: time, required: true, prompt: "Restore the newest backup up to this time (2026-02-15T02:00:00Z)" }
  - { name: nodes, type: nodes, required: true, prompt: Nodes that can be started now (add others later) }
timeout: 2d
preconditions:
  - { id: stopped, check: service.stopped, recheck: false, hint: "Stop it first: `systemctl stop pgbastion`." }
  - { id: members-gone, check: members.unreachable, recheck: false, hint: "Stop pgbastion on every node: `systemctl stop pgbastion`." }
  - id: archive-good
    check: backup.exists
    with: { archive: "@${params.at}" }
    recheck: false
    hint: "Choose another time: `pgbastion backup list`."
  - id: same-database
    check: system_id.matches
    with: { archive: "@${params.at}" }
    recheck: false
    hint: "This PostgreSQL belongs to another cluster: restore on the right machine."
steps:
  - { id: archives, title: "Archives that are newer are in this list too", run: backup.list }
  - id: preserve
    run: backup.create
    with: { offline: true, series: pre-restore }
    undo: none
  - id: approve-time
    confirm:
      type: "${params.at}"
      message: "Every change of the cluster state after ${params.at} is lost: members, settings, history."
  - id: restore
    title: Continue as after a complete loss
    call: { runbook: restore-complete-loss, params: { backup: "@${params.at}", nodes: "${params.nodes}" } }
  - { id: settings, title: What the restored settings would change, run: pgconfig.diff, on_failure: continue }
postconditions:
  - { id: has-leader, that: { path: raft.leader, exists: true } }
  - { id: one-primary, check: one_primary }
  - id: all-vote
    that: { path: "nodes[*]", none: { name: { in: "${params.nodes}" }, raft.suffrage: { not_equals: voter } } }
    message: "not every listed node is a voter"
  - { id: not-paused-after, check: not_paused }
