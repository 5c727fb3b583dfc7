apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: diagnose-health
  title: Find out why a node's health checks fail
  guide: "#health-check-failures"
  description: >-
    Read-only. Runs the PostgreSQL and configuration checks of doctor on the node and shows its recent health checks.
  risk: read
  estimated: 10s
parameters:
  - { name: node, type: node, required: true, prompt: Node whose checks fail }
steps:
  - { id: examine, run: doctor, with: { categories: [ postgres, config ], node: "${params.node}" }, on_failure: continue }
  - { id: last-checks, run: health-history, with: { node: "${params.node}", n: 20 }, on_failure: continue }
