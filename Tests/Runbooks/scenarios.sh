#!/bin/bash
# Usage: scenarios.sh FUNCTION. Run by RunbookScenarios.swift against a cluster with the primary node1 and the replica node2.
# PGBASTION_CONFIG is node1's configuration file, REPLICA_DSN reaches node2 as a superuser, and PGBASTION_BINARY is the program.
set -eEuo pipefail
repository=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "failed at line $LINENO: $BASH_COMMAND"; cat "$work/out"' ERR
cd "$work"
mkdir bin runbooks
ln -s "$PGBASTION_BINARY" bin/pgbastion
PATH=$work/bin:$PATH

# exits STATUS ARGUMENT...: runs pgbastion, and leaves its output in the file `out`.
exits() {
    local status=0
    pgbastion "${@:2}" >out 2>&1 || status=$?
    [ "$status" = "$1" ] || { echo "pgbastion ${*:2}: exit status $status, expected $1"; false; }
}

use_shipped() { for name; do cp "$repository/runbooks/$name.yaml" runbooks/; done; }
tutorial_block() { awk -v wanted="$1" '/^```/ { inside = /yaml/ && ++count == wanted; next } inside' "$repository/docs/runbooks.md"; }
replica_sql() { psql -XAtq "$REPLICA_DSN" -c "$1"; }

ci_example() {
    mkdir runbooks/tests runbooks/plans
    tutorial_block 2 >runbooks/patch-replica.yaml
    tutorial_block 3 >runbooks/tests/patch-replica.test.yaml
    echo '{"node": "node2"}' >runbooks/plans/patch-replica.params
    pgbastion state export --redact --keep-names -o json >runbooks/state.json
    sed -n 's/^ *run: \(pgbastion .*\)/\1/p; /for params in/,/done$/p' "$repository/docs/examples/runbooks-ci.yml" >ci.sh
    sh -e ci.sh >out 2>&1
    test -s runbook-tests.xml
    test -s runbooks/plans/patch-replica.json
    # Other runbooks on the search path are not judged.
    exits 1 runbook test runbooks --coverage --strict --dir "$repository/runbooks"
    [ "$(grep RB090 out | cut -d: -f1 | sort -u)" = runbooks/patch-replica.yaml ]
    exits 10 runbook test runbooks --only misspelled
}

diagnosis() {
    use_shipped diagnose-lag
    exits 0 runbook run diagnose-lag -p node=node2 --fail-on-findings
    grep -q '^no findings' out
    replica_sql 'select pg_wal_replay_pause()'
    exits 0 wait 'nodes[name=node2].replay_paused=true' --timeout 30s
    exits 0 runbook run diagnose-lag -p node=node2 --report markdown=report.md
    exits 2 runbook run diagnose-lag -p node=node2 --fail-on-findings
    replica_sql 'select pg_wal_replay_resume()'
    grep -A1 '^  error .*\[node2\]: replay is paused' out | grep -q 'next: '
    grep -q '^- error .*replay is paused' report.md
}

upgrade_plan() {
    use_shipped pre-upgrade
    local version
    version=$(pgbastion version -o json | jq -r .data.version)
    exits 0 runbook plan pre-upgrade -p to="$version" -p binary="$PGBASTION_BINARY"
    exits 2 runbook plan pre-upgrade -p to="$version" -p binary="$work/missing"
    grep -q 'could not be run' out
    # A program that cannot read this cluster's state.
    pgbastion version -o json | jq '.data.state_schema |= map_values(99)' >version.json
    printf '#!/bin/sh\ncat %s\n' "$work/version.json" >incompatible
    chmod +x incompatible
    exits 2 runbook plan pre-upgrade -p to="$version" -p binary="$work/incompatible"
    exits 1 runbook run pre-upgrade -p to="$version" -p binary="$work/incompatible"
    grep -q 'reads state schema 99' out
}

# Types Ctrl-C at the prompt, and keeps the terminal open until the run has stopped.
interrupt_at_prompt() {
    timeout 60 sh -c 'until grep -qs "Is work done" out; do sleep 0.1; done'
    printf '\003'
    timeout 30 sh -c 'until grep -q "maintenance-window: held" out; do sleep 0.1; done' || touch stuck
}

maintenance_window() {
    use_shipped maintenance-window
    local run status=0
    interrupt_at_prompt | SHELL=/bin/sh script -qec 'exec pgbastion runbook run maintenance-window' /dev/null >out || status=$?
    test "$status" = 130
    test ! -e stuck
    exits 0 wait paused.active=true --timeout 5s
    exits 8 runbook run maintenance-window
    exits 0 runbook status
    grep -q 'Do the work' out
    run=$(pgbastion runbook status -o name)
    exits 0 node drain node2 --yes
    exits 0 node undrain node2
    exits 64 runbook resume "$run" --ack wrok
    exits 0 wait healthy --timeout 30s
    exits 0 runbook resume "$run" --ack work
    exits 0 runbook export "$run"
    exits 74 runbook export "$run"
    tar xzf "$run.tar.gz"
    (cd "$run" && sha256sum -c SHA256SUMS) >out
    for file in plan.json journal.jsonl report.json state-before.json state-after.json maintenance-window.yaml; do
        grep -qx "$file: OK" out
    done
}

export_redacts() {
    cat >runbooks/secrets.yaml <<'YAML'
apiVersion: pgbastion.io/v1
kind: Runbook
metadata: { name: secrets, title: Handle secrets, risk: reversible }
parameters: [ { name: url, type: string }, { name: password, type: string } ]
steps: [ { id: create, run: token.create, with: { name: ci, role: read }, undo: none } ]
YAML
    local run token
    pgbastion runbook run secrets -p url=https://u:hunter2@example.org -p password=swordfish -o json >out
    run=$(jq -er .data.run_id out)
    token=$(jq -er '.data.steps[0].output.value' out)
    exits 0 runbook export "$run"
    tar xzf "$run.tar.gz"
    jq . "$run"/*.json* >out
    if grep -F -e "$token" -e hunter2 -e swordfish out; then false; fi
}

"$1"
