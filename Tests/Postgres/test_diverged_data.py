"""AG29: diverged data is kept while it may be the only copy of something."""

import signal

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, wait
from Lab.machine import send
from Lab.marks import loopback

pytestmark = [loopback, pytest.mark.postgres]


def write_unreplicated(node):
    for process in node.column("SELECT pid FROM pg_stat_replication"):
        send(int(process), signal.SIGSTOP)
    node.ask("SET synchronous_commit = local; CREATE TABLE unreplicated AS SELECT 1 AS row")


def waits_for_reinit(node):
    return f"node reinit {node.name}" in node.pgbastion("node", "show", node.name, "-o", "json", check=False).stdout


def test_unproven_failover_keeps_all_diverged_wal(lab):
    cluster = lab.cluster(extra=f"{LONG_LEASE}synchronous: {{mode: 'off'}}\n")
    cluster.start()
    node1, node2, node3 = cluster.nodes
    write_unreplicated(node1)
    node1.lose_power()
    wait("a replica takes over", 90, lambda: "f" in (node.ask("SELECT pg_is_in_recovery()") for node in (node2, node3)))
    node1.start()
    cluster.wait_until_healthy()
    (note,) = node1.home.glob("data.lost-*/pgbastion.lost")
    expect("kept until you delete" in note.read_text(), note.read_text())


def test_late_survivor_keeps_its_commits(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    cluster.start()
    node1, node2, _ = cluster.nodes
    write_unreplicated(node1)
    for node in cluster.nodes:
        node.lose_power()
    node2.pgbastion("raft", "recover", "--apply", "--confirm", "main")
    node2.start()
    accept = ("resume", "--accept-primary", "node2", "--yes")
    wait("node2 is accepted", 120, lambda: node2.pgbastion(*accept, check=False).returncode == 0)
    wait("node2 serves", 120, lambda: node2.ask("SELECT pg_is_in_recovery()") == "f")

    cluster.edit("bootstrap: true", "bootstrap: false", nodes=[node1], reload=False)
    node1.pgbastion("node", "reset", "--confirm", "node1")
    node1.start()
    rejoin = ("node", "rejoin", "node1", f"127.0.0.1:{node1.raft}", "--yes", "--no-wait")
    wait("node1 rejoins", 90, lambda: node2.pgbastion(*rejoin, check=False).returncode == 0)
    wait("node1 waits for an operator", 90, lambda: waits_for_reinit(node1))
    expect("agent.rewind" not in node1.log.read_text(), "node1 was rewound")
    node2.pgbastion("node", "reinit", "node1", "--yes")
    wait("node1 follows", 90, lambda: node1.ask("SELECT status FROM pg_stat_wal_receiver") == "streaming")


def test_stopped_delayed_replica_keeps_its_older_state(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    cluster.start()
    node1, node2, delayed = cluster.nodes
    node1.pgbastion("node", "tag", "node3", "nofailover=true", "nosync=true", "--yes")
    delayed.ask("ALTER SYSTEM SET recovery_min_apply_delay = '8h'")
    delayed.ask("SELECT pg_reload_conf()")
    wait("no rule lists it", 60, lambda: "node3" not in str(node2.operation("state.export")["synchronous"]))
    for process in node1.column("SELECT pid FROM pg_stat_replication WHERE application_name NOT LIKE '%node3'"):
        send(int(process), signal.SIGSTOP)
    node1.ask("SET synchronous_commit = local; CREATE TABLE unreplicated AS SELECT 1 AS row")
    end = node1.ask("SELECT pg_current_wal_flush_lsn()")
    wait("only it has that WAL", 30, lambda: delayed.ask(f"SELECT pg_last_wal_receive_lsn() >= '{end}'") == "t")
    node1.lose_power()
    wait("node2 takes over", 90, lambda: node2.ask("SELECT pg_is_in_recovery()") == "f" and cluster.primary() is node2)
    delayed.lose_power()
    delayed.start()
    wait("it waits for an operator", 90, lambda: waits_for_reinit(delayed))
    expect(delayed.log.read_text().count("agent.clone") == 1 and "agent.rewind" not in delayed.log.read_text(), "its data was replaced")
