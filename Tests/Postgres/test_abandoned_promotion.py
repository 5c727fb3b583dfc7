"""AG18: a replica has fetched the history file of a promotion that is then abandoned, and none of its WAL."""

import subprocess

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, wait
from Lab.marks import loopback, needs_postgres, short

pytestmark = [loopback, pytest.mark.postgres]


def abandon_promotion(lab, version, excluded):
    """node2 is chosen for timeline 3 and refuses. The race for its history file is too rare, so the test writes that on node3."""
    cluster = lab.cluster(version=version, extra=LONG_LEASE)
    node1, node2, node3 = cluster.nodes
    asked, veto = node2.home / "asked", node2.home / "veto"
    hook = f"touch {asked}; until [ -e {veto} ]; do sleep 0.05; done; exit 1"
    with node2.configuration.open("a") as file:
        file.write(f'hooks: {{before_promotion: [/bin/sh, -c, "{hook}"], before_promotion_required: true, promotion_time_limit: 60s}}\n')
    cluster.start()
    node1.ask("CREATE TABLE marks AS SELECT 'before' AS mark")
    node1.pgbastion("node", "tag", excluded, "nofailover=true", "--yes")
    wait("node2 can take over", 60, lambda: node1.pgbastion("switchover", "--to", "node2", "--dry-run", check=False).returncode == 0)

    words = [cluster.program, "switchover", "--to", "node2", "--yes", "--config", node1.configuration]
    with subprocess.Popen(words, stdin=subprocess.DEVNULL) as switchover:
        try:
            wait("node2 is about to be promoted", 60, asked.exists)
            fork = node2.ask("SELECT pg_last_wal_receive_lsn()")
            wait("node3 is at the fork", 30, lambda: node3.ask("SELECT pg_last_wal_replay_lsn()") == fork)
            wal = node3.data / "pg_wal"
            (wal / "staged").write_text((wal / "00000002.history").read_text() + f"2\t{fork}\tno recovery target specified\n")
            (wal / "staged").rename(wal / "00000003.history")
        finally:
            veto.touch()
        switchover.wait(120)
    # PostgreSQL has found the file when the next pledge stopped its receiver.
    expect("new target timeline is 3" in (node3.state / "postgresql/postgresql.log").read_text(), "node3 has ignored timeline 3")
    return cluster


def expect_commit_on_every_node(cluster):
    cluster.wait_until_healthy()
    cluster.primary().ask("INSERT INTO marks VALUES ('after')")
    for node in cluster.nodes:
        wait(f"{node.name} has both rows", 30, lambda node=node: node.column("SELECT mark FROM marks") == ["before", "after"])


@pytest.mark.parametrize("version", [pytest.param(15, marks=short), *(pytest.param(v, marks=needs_postgres(v)) for v in (14, 18))])
def test_replica_follows_the_next_primary(lab, version):
    cluster = abandon_promotion(lab, version, excluded="node3")
    node1, _, node3 = cluster.nodes
    expect_commit_on_every_node(cluster)
    expect(cluster.primary() is node1, "node1 is not the primary")
    log = node3.log.read_text()
    expect(log.count("agent.restart_for_timeline") == 1, "node3 does not say once why it was restarted")
    expect(log.count("agent.clone") == 1 and "agent.rewind" not in log, "the data of node3 was replaced")


@pytest.mark.parametrize("version", [pytest.param(v, marks=needs_postgres(v)) for v in (15, 18)])
def test_replica_becomes_the_next_primary(lab, version):
    cluster = abandon_promotion(lab, version, excluded="node1")
    expect_commit_on_every_node(cluster)
    expect(cluster.primary() is cluster.nodes[2], "node3 is not the primary")
