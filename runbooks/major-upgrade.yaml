apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: major-upgrade
  title: Upgrade PostgreSQL to a new major version
  guide: "#upgrading-postgresql"
  description: >-
    Backs up the cluster state, then upgrades the cluster with pg_upgrade while the proxies hold the clients. One replica keeps the old
    version until you run `pgbastion postgres upgrade-finalize`. Install the new version on every node first.
  risk: destructive
  estimated: 5m
parameters:
  - { name: to, type: integer, required: true, prompt: "New major version, such as 18" }
timeout: 24h
preconditions:
  - { id: healthy, check: cluster.healthy, hint: "Run `pgbastion doctor`." }
  - { id: idle, check: no_operation_in_progress, hint: "See `pgbastion ops`." }
steps:
  - id: approve
    confirm:
      type: "${state.cluster.name}"
      message: "Reads and writes pause while pg_upgrade moves the cluster to PostgreSQL ${params.to}."
  - { id: backup, run: backup.create, with: { series: pre-upgrade }, undo: none }
  - id: upgrade
    title: Check every node and upgrade; a failure before the promotion is rolled back by the cluster
    run: postgres.upgrade
    with: { to: "${params.to}" }
    timeout: 12h
    point_of_no_return: true
postconditions:
  - { id: writable, that: { path: primary.accepting_writes, equals: true } }
