apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: post-upgrade-verify
  title: Verify the cluster after an upgrade
  guide: "#post-upgrade-verification"
  description: >-
    With test_switchover, it switches over to the target and back, which ends client sessions twice.
  risk: disruptive
  estimated: 3m
parameters:
  - { name: to, type: version, required: true, prompt: Version that every node must have }
  - { name: test_switchover, type: boolean, default: false, prompt: Switch over to the target and back }
  - { name: target, type: node, prompt: Replica for the test switchover, where: { role: { equals: replica } } }
vars:
  first_primary: "${state.primary.name}"
timeout: 2h
preconditions:
  - { id: versions, check: versions.all, with: { to: "${params.to}" }, hint: "See `pgbastion version --cluster`; the runbook rolling-upgrade upgrades the remaining nodes." }
steps:
  - { id: consensus, run: raft.status }
  - { id: replication, run: replication.status }
  - { id: metrics, run: metrics, with: { grep: pgbastion_ } }
  - { id: examine, run: doctor }
  - id: switch-there
    when: { value: "${params.test_switchover}", equals: true }
    call: { runbook: switchover, params: { target: "${params.target}" } }
  - id: switch-back
    when: { value: "${params.test_switchover}", equals: true }
    call: { runbook: switchover, params: { target: "${vars.first_primary}" } }
postconditions:
  - { id: healthy-after, check: cluster.healthy }
