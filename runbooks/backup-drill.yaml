apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: backup-drill
  title: Test that a state backup can be restored
  guide: "#backup-best-practices"
  description: >-
    Restores the backup into a private directory, starts one isolated member on it, compares the state and removes everything
    again. The cluster is not changed.
  risk: read
  scope: offline
  estimated: 30s
parameters:
  - { name: backup, type: backup, default: latest, prompt: Backup to restore }
  - { name: data, type: boolean, default: false, prompt: Also restore the PostgreSQL data and measure RTO and RPO }
timeout: 13h
preconditions:
  - { id: verified, check: backup.exists, with: { archive: "${params.backup}" }, hint: "Make one with the runbook backup-now, or choose another: `pgbastion backup list`." }
steps:
  - { id: verify, run: backup.verify, with: { archive: [ "${params.backup}" ], level: full } }
  - { id: drill, run: backup.drill, with: { archive: "${params.backup}", data: "${params.data}" }, timeout: 12h }
postconditions:
  - { id: drilled, that: { path: backup.drill_age_seconds, lt: 60s } }
