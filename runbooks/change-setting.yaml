apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: change-setting
  title: Change a PostgreSQL setting on all nodes, with a rolling restart if needed
  guide: "#graceful-switchover"
  description: >-
    PostgreSQL validates the value and every node applies it. If the setting requires a restart, the replicas restart one at a time,
    and then one of them becomes the primary.
  risk: disruptive
  estimated: 5m
parameters:
  - { name: setting, type: string, required: true, prompt: "Setting and value, such as max_connections=300" }
timeout: 1h
preconditions:
  - { id: healthy, check: cluster.healthy, hint: "Run `pgbastion doctor`." }
  - { id: idle, check: no_operation_in_progress, hint: "See `pgbastion ops`." }
steps:
  - id: set
    run: pgconfig.set
    with: { settings: [ "${params.setting}" ] }
    undo: none
  - id: restart
    title: Restart the servers with a pending restart, one at a time
    run: node.restart
    with: { pending: true }
    timeout: 30m
    undo: none
postconditions:
  - { id: replicas-have-it, that: { path: "nodes[role=replica]", every: { pending_restart: { equals: false } }, allow_empty: true } }
  - { id: primary-has-it, that: { path: "nodes[role=primary]", every: { pending_restart: { equals: false } } } }
  - { id: healthy-after, check: cluster.healthy }
