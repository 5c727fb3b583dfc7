"""A cluster that subscribes to another server gets every change, whoever is its primary."""

import signal

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, first_value, free_ports, query, send, wait
from Lab.marks import loopback, needs_postgres, numbers

pytestmark = [loopback, pytest.mark.slots, pytest.mark.timeout(600)]
SETTINGS = "SELECT subname, subsynccommit FROM pg_subscription"


def start_publisher(cluster):
    data, port = cluster.directory / "publisher", free_ports()
    cluster.run("initdb", "-D", data, "-U", "postgres", "--auth=trust", "--no-sync", "--locale=C")
    options = f"-p {port} -k {data} -c wal_level=logical -c dynamic_shared_memory_type=mmap -c fsync=off"
    cluster.run("pg_ctl", "-D", data, "-l", data / "log", "-o", options, "-w", "start")
    query(("127.0.0.1", port), "CREATE TABLE t (i int); CREATE PUBLICATION p FOR TABLE t")
    return "127.0.0.1", port


@pytest.mark.parametrize("version", [pytest.param(version, marks=needs_postgres(version)) for version in numbers("VERSIONS", (15, 18))])
def test_subscription_skips_nothing_in_a_failover(lab, version):
    cluster = lab.cluster(version=version, extra=LONG_LEASE)
    old, *replicas = cluster.nodes
    old.initdb("-k")
    cluster.start()
    publisher = start_publisher(cluster)
    connection = f"host=127.0.0.1 port={publisher[1]} user=postgres dbname=postgres"
    query(old.socket, "CREATE TABLE t (i int)", f"CREATE SUBSCRIPTION s CONNECTION '{connection}' PUBLICATION p WITH (copy_data = false)")
    wait("the subscription is synchronous", 10, lambda: dict(query(old.socket, SETTINGS)) == {"s": "on"})
    query(publisher, "INSERT INTO t VALUES (1)")
    wait("the replicas have the first row", 30, lambda: all(node.ask("TABLE t") for node in replicas))

    for sender in old.column("SELECT pid FROM pg_stat_replication"):
        send(int(sender), signal.SIGSTOP)
    end = first_value(query(publisher, "INSERT INTO t VALUES (2)", "SELECT pg_current_wal_lsn()"))
    is_waiting = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND backend_type LIKE 'logical replication%'"
    wait("the apply worker waits for the replicas", 30, lambda: old.ask(is_waiting))
    is_confirmed = first_value(query(publisher, f"SELECT confirmed_flush_lsn >= '{end}' FROM pg_replication_slots"))
    expect(is_confirmed == "f", "a row that no replica has was confirmed")

    old.lose_power()
    wait("another node serves", 60, lambda: cluster.primary() is not old)
    query(publisher, "INSERT INTO t VALUES (3)")
    wait("the subscription goes on", 60, lambda: "3" in cluster.primary().column("TABLE t"))
    rows = cluster.primary().column("SELECT i FROM t ORDER BY i")
    expect(rows == ["1", "2", "3"], f"the new primary has the rows {rows}")


def test_only_the_default_is_raised_in_any_database_and_without_a_replica(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    first, database = cluster.nodes[0], 'A "b"'
    first.initdb()
    cluster.start()
    query(first.socket, 'CREATE DATABASE "{}"'.format(database.replace('"', '""')))
    for node in cluster.nodes[1:]:
        send(int(node.ask("SELECT pid FROM pg_stat_wal_receiver")), signal.SIGSTOP)
    create = "CREATE SUBSCRIPTION {} CONNECTION 'host=/none' PUBLICATION p WITH (connect = false{})"
    query(
        first.socket, "SET synchronous_commit = local", create.format("fast", ", synchronous_commit = false"),
        create.format("flushed", ", synchronous_commit = local"), create.format('"It\'s ""x"""', ""), database=database)
    wanted = {"fast": "false", "flushed": "local", 'It\'s "x"': "on"}
    wait("the default is raised", 10, lambda: dict(query(first.socket, SETTINGS))['It\'s "x"'] == "on")
    found = dict(query(first.socket, SETTINGS))
    expect(found == wanted, f"the subscriptions have {found}")
    wait("the daemon logs the change", 10, lambda: "subscription.synchronous" in first.log.read_text(errors="replace"))
