# Each journal beside this file was written by the release it is named after: a run of this runbook, stopped with Ctrl-C in `settle`.
apiVersion: pgbastion.io/v1
kind: Runbook
metadata: { name: patch-nodes, title: Patch the replicas while failover is paused, risk: reversible }
steps:
  - { id: pause, run: pause, with: { for: 1h } }
  - { id: settle, wait: { until: { check: cluster.has_quorum }, timeout: 5m, stable_for: 1m } }
  - id: replicas
    for_each: { in: { nodes: { role: { equals: replica } } }, as: node, order: [ { by: name } ] }
    steps:
      - { id: patch, manual: { instructions: "Patch ${node.name}." }, undo: none }
always:
  - { id: resume, run: resume }
