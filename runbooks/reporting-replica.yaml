apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: reporting-replica
  title: Dedicate a replica to reporting
  guide: "#high-replication-lag"
  description: >-
    Long queries may delay WAL replay, so the node is excluded from failover, synchronous replication and load balancing. Reports
    connect to its PostgreSQL directly. Undo with `pgbastion node tag NODE nofailover- nosync- noloadbalance-`.
  risk: reversible
  estimated: 1m
parameters:
  - { name: node, type: node, required: true, prompt: Replica for reports, where: { role: { not_equals: witness } } }
timeout: 10m
on_failure: rollback
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Use the runbook recover-lost-quorum." }
  - { id: not-primary, check: node.not_primary, with: { node: "${params.node}" }, hint: "Move the primary away first: the runbook switchover." }
  - id: successor
    that: { path: "nodes[role=replica]", some: { name: { not_equals: "${params.node}" }, promotable: { equals: true } } }
    message: "no other replica could take over from the primary"
    hint: "Add a replica first: the runbook add-node."
steps:
  - id: tag
    run: node.tag
    with: { node: "${params.node}", tags: [ nofailover=true, nosync=true, noloadbalance=true ] }
  - id: unawaited
    title: Wait until it is no longer a synchronous standby
    wait:
      until: { path: "nodes[name=${params.node}].sync", in: [ async, none ] }
      timeout: 2m
postconditions:
  - { id: tagged, that: { path: "nodes[name=${params.node}].tags.nofailover", equals: true } }
  - { id: streams, that: { path: "nodes[name=${params.node}].streaming", equals: true } }
