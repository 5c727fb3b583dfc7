apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: diagnose-logical-slots
  title: Check whether logical replication consumers would survive a failover to a replica
  guide: "#high-replication-lag"
  description: >-
    Read-only. Shows the slots of every node and checks that the replica has a usable copy of each logical slot. Copying a new slot
    takes half a minute and a restart of the replica; a switchover copies it immediately.
  risk: read
  estimated: 10s
parameters:
  - { name: node, type: node, required: true, prompt: Replica that may take over, where: { role: { equals: replica } } }
steps:
  - { id: slots, run: replication.slots }
  - id: ready
    assert:
      that: { check: replica.has_logical_slots, with: { node: "${params.node}" } }
      message: "${params.node} lacks logical slots: their consumers could not continue there; wait until the slots are copied, or use a switchover"
    on_failure: continue
  - { id: examine, run: doctor, with: { categories: [ replication ], node: "${params.node}" }, on_failure: continue }
