apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: backup-now
  title: Back up the cluster state and verify the backup
  guide:
    - "#backup-strategy"
    - "#option-1-filesystem-backup-recommended"
    - "#option-2-live-backup-using-snapshots"
    - "#automated-backup-script"
    - "#what-backups-do-not-include"
  description: >-
    Takes a consistent backup of the Raft state without downtime. It contains no PostgreSQL data and no WAL.
  risk: reversible
  estimated: 10s
parameters:
  - { name: series, type: string, default: default, prompt: Backup series }
  - { name: labels, type: string, default: made-by=backup-now, prompt: "A label, KEY=VALUE" }
timeout: 15m
preconditions:
  - id: digests-agree
    # They may not have been compared yet: the backup itself does, and refuses when they differ.
    that:
      any:
        - { check: digest.agrees }
        - { path: raft.digest_agreement, equals: unknown }
    message: "the nodes have different states"
    hint: "See `pgbastion raft digest`; `pgbastion node reset` and the runbook rejoin-node replace the node that differs."
  - { id: writable, check: backup.writable, hint: "See `pgbastion doctor backup`." }
steps:
  - id: create
    run: backup.create
    with: { series: "${params.series}", label: [ "${params.labels}" ] }
    undo: none
  - id: verify
    run: backup.verify
    with: { archive: [ "${steps.create.id}" ], level: full }
  - id: show
    run: backup.show
    with: { archive: "${steps.create.id}" }
postconditions:
  - { id: fresh-after, that: { path: backup.age_seconds, lt: 60s } }
