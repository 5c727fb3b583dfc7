apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: failover
  title: Fence the old primary and promote a replica
  guide: "#manual-failover"
  description: >-
    For a failed primary that was not replaced because automatic failover is paused or was refused. The old primary is proven fenced
    before the promotion starts. If the primary is reachable, use the runbook switchover.
  risk: destructive
  estimated: 1m
parameters:
  - { name: target, type: node, required: true, prompt: Replica to promote, where: { role: { not_equals: primary } } }
  - { name: allow_data_loss, type: bytes, default: 0B, prompt: Maximum amount of WAL that may be lost }
timeout: 30m
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Use the runbook recover-lost-quorum." }
  - id: primary-gone
    check: primary.unreachable
    overridable: true
    hint: "The primary is reachable: use the runbook switchover, which loses no data."
  - { id: target-replica, check: node.is_replica, with: { node: "${params.target}" }, hint: "Choose a replica: `pgbastion status`." }
  - id: target-healthy
    # Without a primary nobody streams, and so no replica is healthy: it must answer.
    that:
      any:
        - { check: node.healthy, with: { node: "${params.target}" } }
        - all:
            - { path: "nodes[name=${params.target}].reachable", equals: true }
            - { path: "nodes[name=${params.target}].state", in: [ streaming, catching_up, running ] }
    message: "${params.target} is not running"
    hint: "See `pgbastion health ${params.target}`."
  - id: target-close-enough
    # Nobody measures a lag when the primary is gone: then positions are compared, and the operation itself refuses when more
    # than allowed would be lost.
    that:
      any:
        - { check: replica.caught_up, with: { node: "${params.target}" } }
        - { path: "nodes[name=${params.target}].promotable", equals: true }
        - { path: "nodes[name=${params.target}].lsn", gte: "${state.primary.lsn}" }
        - { path: "nodes[name=${params.target}].lag_bytes", lte: "${params.allow_data_loss}" }
    message: "${params.target} may lack acknowledged writes"
    hint: "Choose another replica (`pgbastion explain`), or accept a loss with allow_data_loss."
steps:
  - id: approve-loss
    when: { value: "${params.allow_data_loss}", gt: 0B }
    confirm:
      type: "${params.target}"
      message: "Promote ${params.target} although up to ${params.allow_data_loss} bytes of acknowledged writes may be lost?"
  - id: promote
    run: failover
    with: { to: "${params.target}", allow_data_loss: "${params.allow_data_loss}" }
    timeout: 5m
    point_of_no_return: true
  - id: settled
    wait:
      until:
        all:
          - { path: primary.name, equals: "${params.target}" }
          - { path: primary.accepting_writes, equals: true }
      timeout: 2m
      stable_for: 5s
postconditions:
  - { id: one-primary, check: one_primary }
  - { id: target-is-primary, that: { path: primary.name, equals: "${params.target}" } }
  - id: replicas-follow
    that: { path: "nodes[role=replica]", every: { streaming: { equals: true } }, allow_empty: true }
    level: warn
    message: "not every replica follows ${params.target} yet"
    hint: "See `pgbastion lag`; the runbook reinit-replica clones one that cannot."
