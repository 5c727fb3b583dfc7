"""`synchronous.node_count` and the tag `nostream` on a cluster of three real servers."""

import json

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, wait
from Lab.wire import Session
from patroni_users import request, switch_over

pytestmark = [pytest.mark.loopback, pytest.mark.migration]
SLOTS = "SELECT slot_name FROM pg_replication_slots ORDER BY 1"
WAITING = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"


def wait_for_count(cluster, required, degraded):
    def is_in_force():
        state, names = cluster.primary().status()["synchronous"], cluster.primary().ask("SHOW synchronous_standby_names")
        return (state["required"], state["degraded"], state.get("changing")) == (required, degraded, None) and f"ANY {required}" in names

    wait(f"commits wait for {required} replicas, degraded: {degraded}", 60, is_in_force)


def row_of(cluster, node):
    return next(row for row in cluster.primary().status()["nodes"] if row["name"] == node.name)


def write_and_replay(cluster, replica, value):
    primary = cluster.primary()
    primary.ask(f"INSERT INTO rows VALUES ({value})")
    primary.ask("SELECT pg_switch_wal()")
    wait(f"{replica.name} has row {value}", 90, lambda: replica.ask(f"SELECT count(*) FROM rows WHERE value = {value}") == "1")


def strict_waits_for_two_after_a_failover(cluster):
    old, other, _ = cluster.nodes
    wait_for_count(cluster, 2, degraded=False)
    old.ask("CREATE TABLE rows AS SELECT 1 AS value")
    for words in (("peer", "remove", "node3"), ("node", "reinit", "node3"), ("node", "tag", "node3", "nosync=true")):
        refused = old.pgbastion(*words, "--yes", check=False)
        expect(refused.returncode != 0 and "synchronous.replicas_left" in refused.stderr, f"{' '.join(words)}: {refused.stderr}")
    old.lose_power()
    wait("another node serves", 90, lambda: cluster.primary() is not old)
    new = cluster.primary()
    expect(new.ask("SELECT count(*) FROM rows") == "1", "the acknowledged row is lost")
    session = Session(new.socket, user="postgres", within=5)
    try:
        wait("one replica streams", 60, lambda: new.ask("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "1")
        try:
            session.query("INSERT INTO rows VALUES (2)", within=5)
        except OSError:
            pass
        expect(new.ask(WAITING) == "1", "a commit did not wait for the second replica")
        expect("DEGRADED (2 wanted)" in other.pgbastion("status").stdout, "status does not show the shortage")
        old.start()
        wait("the commit ends", 120, lambda: new.ask("SELECT count(*) FROM rows") == "2")
    finally:
        session.close()
    cluster.wait_until_healthy()
    wait_for_count(cluster, 2, degraded=False)


def quorum_waits_for_those_that_are_left(cluster):
    cluster.edit("mode: strict", "mode: quorum", reload=False)
    # The mode is read at the start.
    for node in cluster.nodes:
        cluster.restart_daemon(node)
    wait("the mode is quorum", 30, lambda: cluster.primary().status()["synchronous"]["mode"] == "quorum")
    expect(cluster.primary() is not cluster.nodes[0], "a restart of the daemons changed the primary")
    switch_over(cluster, cluster.nodes[0])
    wait_for_count(cluster, 2, degraded=False)
    cluster.nodes[0].ask("SELECT pg_create_physical_replication_slot('foreign_slot')")
    cluster.nodes[0].pgbastion("node", "tag", "node3", "nostream=true", "--yes")
    wait_for_count(cluster, 1, degraded=True)
    cluster.edit("node_count: 2", "node_count: 1")
    wait_for_count(cluster, 1, degraded=False)


def nostream_needs_an_archive(cluster):
    first, _, replica = cluster.nodes
    wait("status names the missing command", 30, lambda: any("no restore_command" in text for text in first.status()["findings"]))
    expect(row_of(cluster, replica)["streaming"], "without an archive, the replica must go on streaming")
    archive = cluster.directory / "archive"
    archive.mkdir()
    first.pgbastion(
        "pgconfig", "set", "archive_mode=on", f"archive_command=cp %p {archive}/%f.tmp && mv {archive}/%f.tmp {archive}/%f",
        f"restore_command=cp {archive}/%f %p", "--override", "pgconfig.allowed", "--yes", "--confirm", cluster.name)
    for node in reversed(cluster.nodes):
        wait(f"{node.name} needs a restart", 30, lambda node=node: row_of(cluster, node)["pending_restart"])
        node.pgbastion("node", "restart", node.name, "--postgres", "--yes")
        cluster.wait_until_healthy()


def nostream_replays_the_archive(cluster):
    first, second, replica = cluster.nodes
    write_and_replay(cluster, replica, 3)
    expect(replica.ask("SELECT count(*) FROM pg_stat_wal_receiver") == "0", "the replica streams")
    for node, slots in ((first, ["foreign_slot", "node2"]), (second, ["node1"]), (replica, [])):
        wait(f"{node.name} has the slots {slots}", 40, lambda node=node, slots=slots: node.column(SLOTS) == slots)
    wait("status finds nothing wrong", 30, lambda: first.status()["findings"] == [])
    first.pgbastion("doctor", "replication", "--nagios")
    first.pgbastion("wait", "caught-up", "streaming", "--timeout", "20s")
    row = row_of(cluster, replica)
    expect(not row["in_rotation"] and "nostream" in row["promotable_reason"], f"node3 is offered: {row}")
    expect(json.loads(request(first, "/cluster")[1])["members"][2]["state"] == "in archive recovery", "/cluster has another state")
    refused = first.pgbastion("switchover", "--to", replica.name, "--yes", check=False)
    expect("tagged nostream" in refused.stderr, f"switchover to node3: {refused.stderr}")


def nostream_follows_a_failover_and_is_cloned(cluster):
    first, second, replica = cluster.nodes
    first.lose_power()
    wait("node2 serves", 90, lambda: cluster.primary() is second)
    first.start()
    cluster.wait_until_healthy()
    write_and_replay(cluster, replica, 4)
    second.pgbastion("node", "reinit", replica.name, "--method", "basebackup", "--yes")
    cluster.wait_until_healthy()
    write_and_replay(cluster, replica, 5)
    expect(second.column(SLOTS) == ["node1"], f"the new primary has the slots {second.column(SLOTS)}")


def nostream_is_taken_back(cluster):
    primary, replica = cluster.primary(), cluster.nodes[2]
    primary.pgbastion("node", "tag", replica.name, "nostream-", "--yes")
    wait("node3 is synchronous again", 60, lambda: replica.name in primary.status()["synchronous"]["members"])
    switch_over(cluster, replica)
    expect(replica.ask("SELECT count(*) FROM rows") == "5", "rows are lost")


def test_replicas(lab):
    cluster = lab.cluster(extra=LONG_LEASE + "synchronous: {mode: strict, node_count: 2}\n")
    cluster.edit("api: {", "api: {patroni_compatibility: true, ", reload=False)
    cluster.start()
    steps = [
        strict_waits_for_two_after_a_failover, quorum_waits_for_those_that_are_left, nostream_needs_an_archive,
        nostream_replays_the_archive, nostream_follows_a_failover_and_is_cloned, nostream_is_taken_back,
    ]
    lab.run_steps(steps, cluster)
