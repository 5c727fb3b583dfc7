"""A cluster of the previous release is upgraded node by node under load, rolled back, upgraded again, and finalized.

There is no failover and no restart of PostgreSQL, and no acknowledged row is lost. Afterward a rollback is refused unless the old program
has the same feature level. The proxies are replaced by then, and a guard when its server restarts as a replica.
"""

import json
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest
from Lab import expect
from Lab.clients import Ledger, Writer, longest_pause
from Lab.commands import run
from Lab.loopback import LONG_LEASE, wait
from Lab.marks import loopback, short
from Lab.wire import Session

from Upgrade import released


def data(node, *words):
    return json.loads(node.pgbastion(*words, "-o", "json", check=False).stdout).get("data") or {}


def feature_level(program):
    return json.loads(run(program, "version", "-o", "json"))["data"]["feature_level"]


def allows_rollback(node, program):
    checks = data(node, "upgrade-check", "--downgrade", "--binary", str(program))["checks"]
    return next(check["result"] for check in checks if check["id"] == "upgrade.state_schema") != "fail"


def programs_of(lab, node, verb):
    with lab.as_root():
        return {Path(f"/proc/{process}/exe").readlink() for process in node.processes(verb)}


def replace_all(cluster, program, writers):
    """The primary's node is the last one. Every mix of versions commits through every proxy."""
    for node in reversed(cluster.nodes):
        cluster.restart_daemon(node, program)
        expect(node.status()["primary"]["name"] == "node1", "node1 is not the primary any more")
        wait(f"{node.name} says what a switchover would do", 30, lambda node=node: data(node, "switchover", "--dry-run").get("to"))
        for writer in writers:
            writer.wait_for_rows(5, timeout=60)


@short
@loopback
@released.needs_release()
@pytest.mark.upgrade
def test_rolling_upgrade(lab):
    old, new, cluster = released.install(lab), lab.program, lab.cluster(extra=LONG_LEASE)
    first, replica, ledger = cluster.nodes[0], cluster.nodes[2], Ledger("upgraded")
    cluster.program = old
    cluster.start()
    cluster.program = new
    for node in cluster.nodes:
        rules = node.data / "pg_hba.conf"
        rules.write_text("host postgres writer samehost trust\n" + rules.read_text())
        node.ask("SELECT pg_reload_conf()")
    first.ask("CREATE ROLE writer LOGIN; CREATE TABLE upgraded (number int PRIMARY KEY); ALTER TABLE upgraded OWNER TO writer")
    writers = [Writer(ledger, partial(Session, node.proxy, user="writer")) for node in cluster.nodes]
    for writer in writers:
        writer.start()
    postmasters = [node.postmaster() for node in cluster.nodes]

    replace_all(cluster, new, writers)
    # The old program has to read this entry.
    first.pgbastion("pgconfig", "set", "work_mem=8MB", "--yes")
    first.pgbastion("raft", "snapshot")
    expect(allows_rollback(first, old), "upgrade-check refuses a rollback before the upgrade is finalized")
    replace_all(cluster, old, writers)
    wait("all members have the same state", 30, lambda: data(first, "raft", "digest").get("agreement") == "agree")
    replace_all(cluster, new, writers)
    first.pgbastion("upgrade", "finalize", "--confirm", cluster.name)
    has_same_level = feature_level(old) == feature_level(new)
    wait("upgrade-check knows whether the level rose", 30, lambda: allows_rollback(first, old) == has_same_level)

    files = [node.state / "member-secrets.json" for node in cluster.nodes]
    wait("the API token is no cluster secret any more", 60, lambda: not any(json.loads(file.read_text())["tokens"] for file in files))

    expect([node.postmaster() for node in cluster.nodes] == postmasters, "PostgreSQL was restarted")
    expect(cluster.primary() is first, "node1 is not the primary any more")
    for writer in writers:
        writer.wait_for_rows(5, timeout=60)
        writer.stop()
    with closing(Session(first.socket, user="postgres")) as session:
        lost = ledger.acknowledged - ledger.rows(session)
    expect(not lost, f"{len(lost)} of {len(ledger.acknowledged)} acknowledged rows are lost")
    print(f"{len(ledger.acknowledged)} acknowledged rows, none lost; longest pause {longest_pause(writers):.2f} s")

    wait("every proxy is new", 60, lambda: all(programs_of(lab, node, "proxy") == {new} for node in cluster.nodes))
    expect("guard.outdated" in replica.log.read_text(), "the daemon has not reported its old guard")
    first.pgbastion("node", "restart", replica.name, "--yes")
    wait("the guard is new", 60, lambda: programs_of(lab, replica, "guard") == {new})
    cluster.wait_until_healthy()
