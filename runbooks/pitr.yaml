apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: pitr
  title: Take the table data of the whole cluster back to a point in time (PITR)
  guide: "#scenario-3-point-in-time-recovery"
  description: >-
    Run it on the primary, or on the last primary if the cluster is down. It archives all WAL that the nodes still have, tries the
    target while the cluster still serves, and restores it on this node. The other nodes are cloned again, and a backup follows.
    Every node keeps its old data for seven days. With --ssh, the run stops, resets and starts the nodes itself.
  risk: destructive
  scope: offline
  estimated: 1h
parameters:
  - { name: target, type: string, required: true, prompt: "Recovery target (time=2026-02-17T02:00:00Z, lsn=LSN, xid=XID or name=NAME)" }
  - { name: nodes, type: nodes, required: true, prompt: All nodes that still exist }
  - { name: drill, type: boolean, default: true, prompt: Try the target in a scratch directory before anything is stopped }
  - { name: query, type: string, default: SELECT true, prompt: "SQL for that trial; an error or false ends the run" }
  - { name: data_backup, type: string, prompt: "Base backup from before the target (default: the tool's choice)" }
  - { name: target_timeline, type: string, prompt: "Timeline to follow (default: the one that was live at a time, otherwise the newest)" }
  - { name: identity, type: string, prompt: File with the age identity of encrypted state backups }
vars:
  here: "${state.local.node}"
timeout: 7d
preconditions:
  - { id: configured, check: config.valid, recheck: false, hint: "On a new machine, use `pgbastion restore latest --bootstrap --target TARGET`." }
  - id: on-primary
    that:
      any:
        - { path: raft.leader, exists: false }
        - { path: primary.name, exists: false }
        - { path: primary.name, equals: "${vars.here}" }
    message: "another node is the primary"
    recheck: false
    hint: "Run it on the primary, which has the most WAL: `pgbastion status`."
steps:
  - id: approve
    confirm:
      type: "${vars.here}"
      message: "The cluster is stopped, and restored on ${vars.here} without the commits after ${params.target}."
  - id: archive-live
    title: Archive the primary's current WAL segment
    when: { all: [ { path: raft.leader, exists: true }, { path: primary.accepting_writes, equals: true } ] }
    run: archive.push
    timeout: 12h
    undo: none
  - id: save-live
    when: { all: [ { path: raft.leader, exists: true }, { value: "${params.drill}", equals: true } ] }
    run: backup.create
    undo: none
  - id: try
    title: Try the target while the cluster still serves
    when:
      all: [ { path: raft.leader, exists: true }, { path: primary.accepting_writes, equals: true }, { value: "${params.drill}", equals: true } ]
    run: backup.drill
    with:
      target: "${params.target}"
      target_timeline: "${params.target_timeline}"
      query: "${params.query}"
      data_backup: "${params.data_backup}"
      identity: "${params.identity}"
    timeout: 2d
  - id: stop-others
    for_each: { in: { list: "${params.nodes}" }, as: name }
    steps:
      - id: stop-other
        when: { value: "${name}", not_equals: "${vars.here}" }
        manual:
          instructions: "On ${name}: `systemctl stop pgbastion`. Then on ${vars.here}: `pgbastion runbook resume ${run.id} --ack stop-other`."
          remote: [ { run: machine.stop, with: { node: "${name}" } } ]
          simulate: [ { path: "local.members[name=${name}].reachable", set: false } ]
        undo: { run: machine.start, with: { node: "${name}" } }
  - id: stop
    when: { path: local.daemon_running, equals: true }
    manual:
      instructions: "On ${vars.here}: `systemctl stop pgbastion`."
      remote: [ { run: machine.stop, with: { node: "${vars.here}" } } ]
      done_when: { check: service.stopped }
      simulate: [ { path: local.daemon_running, set: false } ]
    undo: { run: machine.start, with: { node: "${vars.here}" } }
  - id: all-stopped
    title: No member runs, also none that is missing from the list of nodes
    wait: { until: { check: members.unreachable }, timeout: 2m }
  - { id: archive, title: Archive the rest of this node's WAL, run: archive.push, with: { stop: true }, timeout: 12h, undo: none }
  - id: archive-others
    for_each: { in: { list: "${params.nodes}" }, as: name }
    steps:
      - id: archive-other
        when: { value: "${name}", not_equals: "${vars.here}" }
        manual:
          instructions: >-
            On ${name}, unless it is a witness: `pgbastion archive push --stop`; exit status 2 is normal for a replica.
            Then on ${vars.here}: `pgbastion runbook resume ${run.id} --ack archive-other`.
          remote: [ { run: machine.archive, with: { node: "${name}", stop: true } } ]
          timeout: 12h
        undo: none
  - { id: save, title: Save the present cluster state, run: backup.create, with: { offline: true, series: pre-restore }, undo: none }
  - { id: verify, run: backup.verify, with: { archive: [ "${steps.save.path}" ], level: full, identity: "${params.identity}" } }
  - { id: set-aside, run: postgres.set-aside, timeout: 1h, point_of_no_return: true }
  - id: restore
    run: restore.bootstrap
    with:
      archive: "${steps.save.path}"
      identity: "${params.identity}"
      node: "${vars.here}"
      target: "${params.target}"
      target_timeline: "${params.target_timeline}"
      data_backup: "${params.data_backup}"
    timeout: 2d
    undo: none
  - id: start
    manual:
      instructions: "On ${vars.here}: `systemctl start pgbastion`."
      remote: [ { run: machine.start, with: { node: "${vars.here}" } } ]
      done_when: { path: raft.leader, equals: "${vars.here}" }
      timeout: 30m
      simulate:
        - { path: local.daemon_running, set: true }
        - { path: "nodes[*].raft.suffrage", set: none }
        - { path: "nodes[*].role", set: unknown }
        - { path: "nodes[name=${vars.here}].raft.suffrage", set: voter }
        - { path: "nodes[name=${vars.here}].raft.reachable", set: true }
        - { path: "nodes[name=${vars.here}].reachable", set: true }
        - { path: "nodes[name=${vars.here}].state", set: stopped }
        - { path: raft.leader, set: "${vars.here}" }
        - { path: raft.has_quorum, set: true }
        - { path: raft.voters, set: 1 }
        - { path: raft.voters_reachable, set: 1 }
        - { path: paused.active, set: true }
        - { path: paused.by, set: restore }
    undo: none
  - id: leads
    wait: { until: { path: raft.leader, equals: "${vars.here}" }, timeout: 2m, stable_for: 2s }
  - { id: accept, run: resume, with: { accept_primary: "${vars.here}" }, timeout: 5m, undo: none }
  - id: serves
    wait: { until: { path: primary.accepting_writes, equals: true }, timeout: 12h, stable_for: 2s }
  - id: others
    for_each:
      in: { nodes: { name: { in: "${params.nodes}" }, raft.suffrage: { not_equals: voter } } }
      as: node
      order: [ { by: name } ]
    steps:
      - id: reset
        manual:
          instructions: >-
            On ${node.name}: `pgbastion postgres set-aside` (not on a witness), `pgbastion node reset`, `systemctl start pgbastion`.
            Then on ${vars.here}: `pgbastion runbook resume ${run.id} --ack reset`.
          remote:
            - { run: machine.stop, with: { node: "${node.name}" } }
            - { run: machine.set-aside, with: { node: "${node.name}" } }
            - { run: machine.reset, with: { node: "${node.name}", unless_member: true } }
            - { run: machine.start, with: { node: "${node.name}" } }
          simulate:
            - { path: "local.members[name=${node.name}].reachable", set: true }
            - { path: "nodes[name=${node.name}].healthy", set: true }
        undo: none
      - id: join
        run: node.rejoin
        with: { name: "${node.name}", address: "${node.address}" }
        skip_if: { path: "nodes[name=${node.name}].raft.suffrage", equals: voter }
        timeout: 10m
        retry: { attempts: 3, delay: 5s, on: [ unreachable, unavailable ] }
        undo: none
  - id: follows
    wait:
      until: { path: "nodes[*]", none: { name: { in: "${params.nodes}" }, healthy: { equals: false } } }
      timeout: 2d
  - id: back-up
    title: Back up the recovered data
    when: { path: backup.data_tool, exists: true }
    run: backup.create
    # A full backup could expire the one that another recovery needs.
    with: { data: true, type: diff }
    timeout: 2d
    on_failure: continue
    undo: none
postconditions:
  - { id: one-primary, check: one_primary }
  - id: all-vote
    that: { path: "nodes[*]", none: { name: { in: "${params.nodes}" }, raft.suffrage: { not_equals: voter } } }
    message: "not every listed node is a voter"
  - { id: not-paused-after, check: not_paused }
