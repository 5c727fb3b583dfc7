apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: change-collation
  title: Install an update that changes how text sorts, and rebuild the indexes
  guide: "#graceful-switchover"
  description: >-
    For a new C library or ICU. The replicas are updated and rebooted one at a time, also one that is updated already. From the last of
    them until the switchover there is no automatic failover. You stop the applications and switch over; the run rebuilds every index
    on the new primary, and then updates the old one. With --ssh, from a machine that is no node, the run does the work on the machines.
  risk: disruptive
  estimated: 1h
parameters:
  - { name: command, type: string, required: true, prompt: "Shell command for root that is safe to repeat, such as: apt-get -y dist-upgrade" }
  - { name: target, type: node, required: true, prompt: The next primary, where: { role: { equals: replica } } }
vars:
  old_primary: "${state.primary.name}"
  # The versions are recorded last, so that `status` reports the indexes until all of them are rebuilt.
  reindex: |
    setting() { pgbastion config show --effective | sed -n "s/^postgresql.$1: //p"; }
    data=$(setting data_dir) bin=$(setting bin_dir) owner=$(stat -Lc %U "$data")
    export PGHOST="$(sed -n 5p "$data/postmaster.pid")" PGPORT="$(sed -n 4p "$data/postmaster.pid")"
    export PGUSER="$(setting superuser)"
    export PGOPTIONS='-c statement_timeout=0 -c default_transaction_read_only=off -c client_min_messages=error'
    refresh='DO $$ DECLARE statement text; BEGIN FOR statement IN
      SELECT format($f$ALTER COLLATION %s REFRESH VERSION$f$, oid::regcollation) FROM pg_collation
        WHERE collprovider <> $f$d$f$ AND collencoding IN (-1, pg_char_to_encoding(getdatabaseencoding()))
        AND collversion <> pg_collation_actual_version(oid)
      UNION ALL SELECT format($f$ALTER DATABASE %I REFRESH COLLATION VERSION$f$, current_database())
        WHERE current_setting($f$server_version_num$f$)::int >= 150000
      LOOP EXECUTE statement; END LOOP; END $$'
    cd /
    runuser -u "$owner" -- "$bin/reindexdb" --all --no-password &&
    runuser -u "$owner" -- "$bin/psql" -XAtw0 -d postgres -c 'SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2' |
      runuser -u "$owner" -- xargs -0 -I{} env PGDATABASE={} "$bin/psql" -Xqw -c 'SET search_path = pg_catalog' -c "$refresh"
timeout: 7d
on_failure: hold
preconditions:
  - { id: healthy, check: cluster.healthy, recheck: false, hint: "Run `pgbastion doctor`." }
  - { id: not-paused, check: not_paused, hint: "Run `pgbastion resume` first." }
  - { id: idle, check: no_operation_in_progress, recheck: false, hint: "See `pgbastion ops`." }
  - { id: spare-voter, check: raft.failures_tolerated, recheck: false, hint: "A reboot would lose the quorum. Add a node first." }
  - id: target-allowed
    that: { path: "nodes[name=${params.target}].tags.nofailover", equals: false }
    message: "${params.target} has the tag nofailover"
    hint: "Choose another replica: `pgbastion status`."
  - id: no-unlogged-data
    that: { path: "nodes[name=${vars.old_primary}].assessment.unlogged_relations", exists: false }
    message: "the primary has unlogged data"
    recheck: false
    hint: "The switchover would be refused when no candidate is left. See \"Unlogged tables\" in the manual's page maintenance.md."
steps:
  - id: replicas
    for_each:
      in: { nodes: { name: { not_equals: "${vars.old_primary}" } } }
      order: [ { by: raft_leader, last: true }, { by: name } ]
    steps:
      - id: no-failover
        assert:
          that: { path: primary.name, equals: "${vars.old_primary}" }
          message: "the primary has changed since the run began; start a new run"
        on_failure: abort
      - id: hand-over
        run: raft.transfer
        when: { path: raft.leader, equals: "${node.name}" }
        undo: none
      - { id: drain, run: node.drain, with: { node: "${node.name}" }, timeout: 2m }
      - id: patch
        manual:
          instructions: "On ${node.name}, as root: ${params.command}"
          remote: [ { run: machine.run, with: { node: "${node.name}", command: "${params.command}" } } ]
          timeout: 4h
        undo: none
      - id: reboot
        manual:
          instructions: "On ${node.name}: `systemctl reboot`. When it is up again: `pgbastion runbook resume ${run.id} --ack reboot`."
          remote: [ { run: machine.reboot, with: { node: "${node.name}" } } ]
        undo: none
      - id: back
        wait: { until: { check: node.healthy, with: { node: "${node.name}" } }, timeout: 30m, stable_for: 4s }
      - { id: undrain, run: node.undrain, with: { node: "${node.name}" }, undo: none }
      - id: redundant
        wait:
          until: { all: [ { check: cluster.healthy }, { path: synchronous.degraded, equals: false } ] }
          timeout: 30m
          stable_for: 4s
  # Only an operator may promote a replica that differs.
  - id: leave
    title: Stop the applications, and leave the old collation
    manual:
      instructions: >-
        No failover chooses a replica that differs, so do not delay. Stop the applications: until the indexes are rebuilt, queries
        can miss rows and accept duplicates. Run `pgbastion switchover ${params.target} --override replica.can_take_over`, and then
        `pgbastion runbook resume ${run.id} --ack leave`, again with `--ssh` if you use it.
      timeout: 1d
    point_of_no_return: true
  - id: switch
    run: switchover
    with: { to: "${params.target}" }
    skip_if: { path: primary.name, equals: "${params.target}" }
    timeout: 5m
    point_of_no_return: true
  - id: follows
    wait: { until: { check: cluster.healthy }, timeout: 10m, stable_for: 4s }
  - id: reindex
    title: Rebuild every index, and record the new versions of the collations
    manual:
      instructions: "On ${state.primary.name}, as root, run this script with `sh -e`:\n${vars.reindex}"
      remote: [ { run: machine.run, with: { node: "${state.primary.name}", command: "${vars.reindex}" } } ]
      timeout: 5d
    undo: none
  - id: replayed
    title: The replicas have the new indexes
    wait: { until: { check: replicas.caught_up }, timeout: 2h, stable_for: 4s }
  - id: start-applications
    manual:
      instructions: >-
        If a table is partitioned by ranges of text, or a CHECK constraint compares text, check its rows. Start the applications, and run
        `pgbastion runbook resume ${run.id} --ack start-applications`, again with `--ssh` if you use it.
      timeout: 1d
    undo: none
  - id: hand-over-last
    run: raft.transfer
    when: { path: raft.leader, equals: "${vars.old_primary}" }
    undo: none
  - { id: drain-last, run: node.drain, with: { node: "${vars.old_primary}" }, timeout: 2m }
  - id: patch-last
    manual:
      instructions: "On ${vars.old_primary}, as root: ${params.command}"
      remote: [ { run: machine.run, with: { node: "${vars.old_primary}", command: "${params.command}" } } ]
      timeout: 4h
    undo: none
  - id: reboot-last
    manual:
      instructions: "On ${vars.old_primary}: `systemctl reboot`. When it is up again: `pgbastion runbook resume ${run.id} --ack reboot-last`."
      remote: [ { run: machine.reboot, with: { node: "${vars.old_primary}" } } ]
    undo: none
  - id: back-last
    wait: { until: { check: node.healthy, with: { node: "${vars.old_primary}" } }, timeout: 30m, stable_for: 4s }
  - { id: undrain-last, run: node.undrain, with: { node: "${vars.old_primary}" }, undo: none }
  - id: candidates
    title: Every replica can take over
    wait: { until: { all: [ { check: cluster.healthy }, { check: replicas.can_take_over } ] }, timeout: 30m, stable_for: 4s }
  - { id: sound, title: No index was built with another version of its collation, run: wait, with: { conditions: [ healthy ] }, timeout: 15m }
postconditions:
  - { id: healthy-after, check: cluster.healthy }
  - { id: candidates-after, check: replicas.can_take_over }
  - { id: same-answers, that: { path: "nodes[*]", none: { assessment.difference: { exists: true } } }, message: "a node still differs" }
