apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: resolve-split-brain
  title: Keep one of two writable servers and re-clone the other
  guide: "#split-brain-detection"
  description: >-
    Transactions that only the other server has are lost to the cluster. A rewind keeps its diverged WAL and a clone its data
    directory; copy the directory first if you need its rows. Compare timelines and LSNs before choosing. A guard stops a second
    primary by itself, so a split brain lasts only in a cluster that was restored or recovered while two servers were writable.
  risk: destructive
  estimated: 30m
parameters:
  - name: keep
    type: node
    required: true
    prompt: Server whose data is kept
    where: { role: { in: [ primary, unknown ] }, state: { equals: running } }
timeout: 14h
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Use the runbook recover-lost-quorum." }
  - id: split
    that: { path: split_brain, equals: true }
    message: "there is no split brain: ${state.primary.name} is the primary, timeline ${state.primary.timeline}, at ${state.primary.lsn}"
    hint: "See `pgbastion routes` and `pgbastion explain`."
steps:
  - id: pause
    run: pause
    when: { path: primary.name, exists: true }
    with: { for: 12h, reason: "two writable servers, ${run.id}" }
  - { id: positions, title: Timelines and positions of both, run: replication.status }
  - id: approve
    confirm:
      type: "${params.keep}"
      message: "${params.keep} is kept. The other writable server is fenced, and its data replaced."
  - id: fence-others
    for_each:
      in: { nodes: { name: { not_equals: "${params.keep}" }, role: { in: [ primary, unknown ] }, state: { equals: running } } }
      as: other
    steps:
      - { id: fence, run: node.fence, with: { node: "${other.name}" }, point_of_no_return: true }
  - id: promote
    run: failover
    with: { to: "${params.keep}" }
    skip_if:
      any:
        - { path: primary.name, exists: false }
        - all: [ { path: primary.name, equals: "${params.keep}" }, { path: primary.verified, equals: true } ]
    undo: none
  - id: accept
    title: A restored cluster has no primary until one is accepted
    run: resume
    with: { accept_primary: "${params.keep}", allow_unknown_loss: true }
    when: { path: primary.name, exists: false }
    timeout: 5m
    retry: { attempts: 3, delay: 5s, on: [ unreachable, unavailable ] }
    undo: none
  - id: settled
    wait:
      until:
        all:
          - { check: one_primary }
          - { path: primary.name, equals: "${params.keep}" }
          - { path: primary.accepting_writes, equals: true }
      timeout: 5m
      stable_for: 5s
  - id: clone-others
    for_each:
      in: { nodes: { name: { not_equals: "${params.keep}" }, fenced: { equals: true } } }
      as: other
    steps:
      - id: clone
        run: node.reinit
        with: { node: "${other.name}", from: "${params.keep}" }
        timeout: 12h
        undo: none
      - id: follows
        wait:
          until: { path: "nodes[name=${other.name}].streaming", equals: true }
          timeout: 10m
          stable_for: 5s
      - { id: unfence, run: node.unfence, with: { node: "${other.name}" }, undo: none }
postconditions:
  - { id: one-primary, check: one_primary }
  - { id: keep-is-primary, that: { path: primary.name, equals: "${params.keep}" } }
  - { id: no-split-brain, that: { path: split_brain, equals: false } }
always:
  - id: resume
    run: resume
    when: { all: [ { path: paused.by_run, equals: "${run.id}" }, { check: one_primary } ] }
