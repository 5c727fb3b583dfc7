"""A cluster of the released OLD_PROGRAM is upgraded node by node under load.

There is no failover and no restart of PostgreSQL, and no acknowledged row is lost. At the end every member has proven the cluster secret,
and replication is encrypted. If `upgrade-check --downgrade` allows it, every node is rolled back and upgraded again. Then the upgrade is
finalized, and a rollback is refused unless the old program has the same feature level.
"""

import json
import lzma
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest
from Lab import expect
from Lab.clients import Ledger, Writer, longest_pause
from Lab.commands import run
from Lab.loopback import wait
from Lab.marks import OLD_PROGRAM, loopback, needs_old_program
from Lab.wire import Session

STREAMS = "SELECT count(*) FILTER (WHERE ssl) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)"


def data(node, *words):
    return json.loads(node.pgbastion(*words, "-o", "json", check=False).stdout).get("data") or {}


def feature_level(program):
    """None for version 1.0.0, which does not report it."""
    return json.loads(run(program, "version", "-o", "json"))["data"].get("feature_level")


def allows_rollback(node, program):
    checks = data(node, "upgrade-check", "--downgrade", "--binary", str(program))["checks"]
    return next(check["result"] for check in checks if check["id"] == "upgrade.state_schema") != "fail"


def replace_all(cluster, program):
    """The primary's node is the last one."""
    for node in reversed(cluster.nodes):
        cluster.restart_daemon(node, program)
        expect(node.status()["primary"]["name"] == "node1", "node1 is not the primary any more")
        if program == cluster.program:
            target = data(node, "switchover", "--dry-run").get("to")
            expect(target in ("node2", "node3"), f"{node.name} cannot say what a switchover would do")


@loopback
@needs_old_program
@pytest.mark.upgrade
def test_rolling_upgrade(lab):
    old, new, cluster = lab.directory / "released", lab.program, lab.cluster()
    with lab.as_root():
        old.write_bytes((lzma.decompress if OLD_PROGRAM.endswith(".xz") else bytes)(Path(OLD_PROGRAM).read_bytes()))
        old.chmod(0o755)
    first, ledger = cluster.nodes[0], Ledger("upgraded")
    cluster.program = old
    cluster.start(expects_tls=False)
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

    replace_all(cluster, new)
    levels = [node.state / "feature-level" for node in cluster.nodes]
    wait("nobody is let in without proof", 30, lambda: all(level.read_text().split()[1] == "2" for level in levels))
    wait("encrypted replication", 60, lambda: first.ask(STREAMS) == "2")
    cluster.wait_until_healthy(20)

    has_tags = run(old, "node", "tag", "--help", check=False).status == 0
    expect(allows_rollback(first, old) == has_tags, "only a release with node tags can read this log, but upgrade-check disagrees")
    if has_tags:
        replace_all(cluster, old)
        replace_all(cluster, new)
    first.pgbastion("upgrade", "finalize", "--confirm", cluster.name)
    has_same_level = feature_level(old) == feature_level(new)
    wait("upgrade-check knows whether the level rose", 10, lambda: allows_rollback(first, old) == has_same_level)

    expect([node.postmaster() for node in cluster.nodes] == postmasters, "PostgreSQL was restarted")
    expect(cluster.primary() is first, "node1 is not the primary any more")
    for writer in writers:
        writer.stop()
    with closing(Session(first.socket, user="postgres")) as session:
        lost = ledger.acknowledged - ledger.rows(session)
    expect(ledger.acknowledged and not lost, f"{len(lost)} of {len(ledger.acknowledged)} acknowledged rows are lost")
    print(f"{len(ledger.acknowledged)} acknowledged rows, none lost; longest pause {longest_pause(writers):.2f} s")
