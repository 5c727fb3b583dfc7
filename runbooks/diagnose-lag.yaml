apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: diagnose-lag
  title: Find out why a replica is behind
  guide: "#high-replication-lag"
  description: >-
    Read-only. Shows the lag and LSNs of every replica and the WAL that each slot retains, and runs the replication checks of doctor.
  risk: read
  estimated: 10s
parameters:
  - { name: node, type: node, required: true, prompt: Replica that is behind }
steps:
  - { id: lag, run: replication.status }
  - { id: slots, run: replication.slots }
  - { id: examine, run: doctor, with: { categories: [ replication ], node: "${params.node}" }, on_failure: continue }
