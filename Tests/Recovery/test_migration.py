"""From real Patroni to pgbastion and back, under write load: no lost row, one primary, no restart, no gap above 2 s."""

import json
import os
import random
import time

import pytest
from Lab import expect, pages, wait
from Lab.marks import short
from patroni_cluster import ACCESS_RULES, DATA, REPLICATION_PASSWORD, PatroniCluster, patroni_version
from runbook_runs import kill_in_step, last_run, report, run_unattended

pytestmark = [pytest.mark.migration, pytest.mark.alone]
PAGE = "docs/migrating-from-patroni.md"
RUNBOOK = "migrate-from-patroni"


def start(lab, **options):
    cluster = PatroniCluster(lab, **options)
    if lease := os.environ.get("LAB_LEASE"):
        cluster.leader.run(f"pgbastion migrate patroni --write --set failover.primary_lease={lease}")
    return cluster


def follow(lab, heading, status=0):
    """Types the blocks of a section verbatim, and leaves the run waiting at its manual step."""
    output = ""
    for block in pages.blocks(PAGE, heading):
        for name in block.machines:
            typed = lab[name].type(f"set -e\n{block.text}", timeout=600, check=False, answers={r"Is verify done.*\] $": "later"})
            expect(typed.status == status, f"exit status {typed.status} on {name}: {block.text}\n{typed}")
            output += typed
    return output


def migrate(lab):
    output = follow(lab, "Migrate", status=7)
    expect("--ack verify" in output, f"the run does not wait at the step verify:\n{output}")
    return output


def finish(lab, cluster, label):
    output = follow(lab, "Finish")
    expect(report(cluster.leader, RUNBOOK) == 1, "more than the verification was left to the operator")
    cluster.verify_migrated(label)
    return output


def migrate_from(desk, cluster, kills=False):
    holds = {"verify": lambda: cluster.traffic.verify("until the step verify")}
    # Patroni's name for a node need not be a host name.
    access = f"--ssh --ssh-host {cluster.names[0]}={cluster.leader.name}"
    return run_unattended(desk, f"{RUNBOOK} --on {cluster.names[0]}", kills=kills, holds=holds, access=access)


def configure_by_hand(cluster):
    cluster.leader.run("test -e /etc/pgbastion/pgbastion.yaml || pgbastion migrate patroni --write")
    for node in cluster.nodes[1:]:
        node.run("pgbastion migrate patroni --write --token-file -", stdin=cluster.leader.read("/etc/pgbastion/api-token"))


def step(node, name, refusal=None):
    output = node.run(f"pgbastion migrate step {name} --yes", check=not refusal)
    expect(not refusal or (output.status == 3 and refusal in output), f"{name} on {node.name} is not refused:\n{output}")


@short
@pytest.mark.runbooks
def test_page(lab):
    cluster = start(lab)
    output = follow(lab, "Read the report") + migrate(lab) + finish(lab, cluster, "migration")
    secrets = ("super-secret", "rest-secret", REPLICATION_PASSWORD)
    texts = [output, *(node.read("/etc/pgbastion/pgbastion.yaml") + node.journal("--unit=pgbastion") for node in cluster.nodes)]
    expect(not any(secret in text for secret in secrets for text in texts), "a password was printed, logged or written")
    refused = cluster.leader.run("pgbastion migrate step roll-back --yes", check=False)
    expect(refused.status == 3, "a finished migration was rolled back")


def test_rollback_then_migration_and_failover(lab):
    cluster = start(lab)
    node1, node2, node3 = cluster.nodes
    migrate(lab)
    follow(lab, "Roll back", status=1)
    expect(last_run(node1, RUNBOOK)[1][-1]["status"] == "rolled_back", "the run is not rolled back")
    cluster.verify_rolled_back("migration and rollback")
    migrate(lab)
    finish(lab, cluster, "second migration")
    node1.power_off()
    wait("a new primary", 120, lambda: lab.primary() in (node2, node3))
    node1.power_on()
    lab.wait_healthy(cluster.nodes)
    expect(node1.run("systemctl is-active patroni", check=False).status != 0, "Patroni started at boot")


@pytest.mark.runbooks
def test_killed_in_every_step(lab, desk):
    """Also: names that are no DNS labels, two strict standbys, and no rule that admits the daemon."""
    dynamic = {"synchronous_mode_strict": True, "synchronous_node_count": 2}
    cluster = start(lab, names=("Pg_1.dc", "pg_2", "PG-3.dc"), dynamic=dynamic)
    change = json.dumps({"postgresql": {"pg_hba": ACCESS_RULES}})
    cluster.leader.run(f"curl -sf -u admin:rest-secret -X PATCH -d '{change}' http://localhost:8008/config >/dev/null")
    wait("the peer rule is gone", 60, lambda: not any("peer" in node.read(f"{DATA}/pg_hba.conf") for node in cluster.nodes))
    output = migrate_from(desk, cluster, kills=True)
    expect(output.count("killed; continuing") >= 8, f"the runner was not killed:\n{output}")
    cluster.verify_migrated("migration, killed in every step")


@pytest.mark.runbooks
def test_from_the_workstation(lab, desk):
    cluster = start(lab)
    migrate_from(desk, cluster)
    cluster.verify_migrated("migration from the workstation")


def test_rollback_from_every_step(lab, desk):
    cluster = start(lab)
    names = ("check-primary", "check-replica", "pause-patroni", "take-over-primary", "take-over-replica/node2", "take-over-replica/node3")
    for name in names:
        kill_in_step(desk, f"{RUNBOOK} --on {cluster.leader.name} --ssh --yes", delay=random.randrange(10) / 10, key=f"remote.{name}")
        began = time.monotonic()
        desk.run(f"pgbastion runbook rollback {last_run(desk, RUNBOOK)[0]} --ssh", check=False, timeout=600)
        expect(time.monotonic() - began < 110, f"the rollback from {name} has waited for a take-over to time out")
        end = last_run(desk, RUNBOOK)[1][-1]
        expect((end.get("status"), end.get("remaining")) == ("rolled_back", []), f"the run is not rolled back from {name}: {end}")
        cluster.verify_rolled_back(f"rollback from {name}")


def test_steps_by_hand(lab):
    """Without synchronous replication. Steps out of order are refused, and a rollback is possible after a switchover."""
    cluster = start(lab, dynamic={"synchronous_mode": False})
    node1, node2, node3 = cluster.nodes
    configure_by_hand(cluster)
    expect(node1.run("pgbastion migrate patroni --write", check=False).status == 3, "an existing file was replaced")
    for node in (node1, node2):
        for command in ("doctor --pre", "serve"):
            refused = node.run(f"timeout 30 pgbastion {command}", user="postgres", check=False)
            expect(refused.status != 0 and "Patroni (PID" in refused, f"`{command}` ignores Patroni:\n{refused}")
    step(node1, "take-over", refusal="is not paused")
    step(node1, "pause")
    step(node2, "take-over", refusal="on the primary first")
    step(node1, "take-over")
    step(node2, "resume", refusal="is not Patroni's leader")
    step(node2, "take-over")
    step(node1, "finish", refusal="node3 has not been taken over")
    step(node3, "take-over")
    step(node3, "roll-back", refusal="is still managed by pgbastion")
    cluster.traffic.verify("steps by hand")
    cluster.verify_unchanged()
    expect(node1.sql("SHOW synchronous_standby_names") == "", "synchronous replication was turned on")
    node1.run("pgbastion switchover --to node2 --yes && pgbastion wait healthy")
    cluster.leader = lab.primary()
    expect(cluster.leader in (node2, node3), "the primary has not changed")
    for node in (cluster.leader, *(node for node in cluster.nodes if node is not cluster.leader)):
        step(node, "roll-back")
    step(cluster.leader, "resume")
    cluster.wait_managed()
    cluster.verify_only_patroni()


def test_slow_steps_and_interrupted_resume(lab):
    """Commits wait for two standbys all the time, and Patroni's dynamic configuration comes back as it was spelled."""
    has_quorum = not patroni_version().startswith("3.")
    mode = {"synchronous_mode": "quorum"} if has_quorum else {"synchronous_mode": "on", "synchronous_mode_strict": True}
    cluster = start(lab, dynamic=mode | {"synchronous_node_count": 2, "pause": False, "ttl": 20, "retry_timeout": 5})
    node1, node2, node3 = cluster.nodes
    configure_by_hand(cluster)
    step(node1, "pause")
    step(node1, "take-over")
    wait("Patroni has forgotten node1", 60, lambda: "node1" not in node2.run("curl -sf http://localhost:8008/cluster", log=False), 0.5)
    step(node2, "take-over")
    standbys = json.loads(node2.read("/var/lib/pgbastion/patroni-migration/record.json"))["standbys"]
    expect(standbys["required"] == 2, f"as the Raft leader, node2 would settle for {standbys}")
    step(node3, "take-over")

    step(node1, "roll-back")
    step(node2, "roll-back")
    wait("Patroni has named a standby", 60, lambda: "synchronous_standby_names" in node1.read(f"{DATA}/postgresql.conf"), 0.2)
    step(node3, "roll-back")
    # The step then fails while Patroni's mode is off.
    node1.run(f"chmod 0 {DATA}/postgresql.auto.conf")
    failed = node1.run("pgbastion migrate step resume --yes", check=False)
    node1.run(f"chmod 600 {DATA}/postgresql.auto.conf")
    expect(failed.status != 0 and cluster.view("config")["synchronous_mode"] is False, f"resume was not interrupted:\n{failed}")
    step(node1, "check", refusal="a rollback is unfinished")
    step(node1, "resume")
    cluster.verify_rolled_back("slow steps")


def test_take_over_ends_when_the_primary_is_rolled_back(lab):
    """The rollback of a replica waits for its take-over, which outlives an interrupted run."""
    cluster = start(lab)
    node1, node2, node3 = cluster.nodes
    configure_by_hand(cluster)
    step(node1, "pause")
    step(node1, "take-over")
    held = "[Service]\nExecStartPre=/bin/sh -c 'until [ -e /store/go ]; do sleep 0.1; done'\n"
    node2.write("/etc/systemd/system/pgbastion.service.d/held.conf", held)
    node2.run("systemctl daemon-reload")
    node2.run("(pgbastion migrate step take-over --yes; mv /store/output /store/ended) >/store/output 2>&1 &")
    wait("the daemon of node2 is about to start", 60, lambda: "activating" in node2.run("systemctl is-active pgbastion", check=False), 0.5)
    step(node1, "roll-back")
    node2.write("/store/go", "")
    ended = wait("the take-over ends", 60, lambda: node2.path("/store/ended").exists() and node2.read("/store/ended"), 0.5)
    expect("could not join" in ended, f"the take-over says {ended}")
    for node in (node2, node3):
        step(node, "roll-back")
    step(node1, "resume")
    cluster.verify_rolled_back("rollback during a take-over")
