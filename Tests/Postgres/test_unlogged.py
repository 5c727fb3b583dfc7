"""AG28: unlogged tables survive every clean stop, and no planned operation empties them unasked."""

import signal

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, first_value, query, wait
from Lab.machine import send
from Lab.marks import loopback

pytestmark = [loopback, pytest.mark.postgres]

FILL = "CREATE UNLOGGED TABLE carts AS SELECT generate_series(1, 1000) AS id"
DECLARATION = ("pgconfig", "set", "cluster.unlogged_tables=disposable", "--yes")


def refusal(node, *words):
    done = node.pgbastion(*words, check=False)
    return done.stderr + done.stdout if done.returncode else ""


def filled_cluster(lab, size=3, extra=LONG_LEASE):
    cluster = lab.cluster(size=size, extra=extra)
    cluster.start()
    primary = cluster.nodes[0]
    primary.ask(FILL)
    wait("the table is noticed", 30, lambda: "postgres.public.carts" in refusal(primary, "node", "fence", "node1", "--dry-run"))
    return cluster


def shut_down(*nodes):
    """As systemd does at a reboot."""
    for node in nodes:
        for process in node.processes("serve"):
            send(process, signal.SIGPWR)
    wait("the daemons exit", 60, lambda: not any(node.processes("serve") for node in nodes))
    for node in nodes:
        node.lose_power()


def expect_rows(cluster):
    cluster.wait_until_healthy()
    primary = cluster.primary()
    expect(primary is cluster.nodes[0], f"{primary.name} has become the primary")
    expect(primary.ask("SELECT count(*) FROM carts") == "1000", "the unlogged table is empty")
    wait("no restart is open", 30, lambda: "busy" not in refusal(primary, "node", "restart", "node1", "--dry-run"))


def is_awaited(node):
    return "AG28" in node.pgbastion("explain", "-o", "json", check=False).stdout


def test_clean_stops_keep_the_rows(lab):
    cluster = filled_cluster(lab)
    node1, node2, node3 = cluster.nodes

    print("-- the primary's machine")
    shut_down(node1)
    wait("the cluster waits for it", 30, lambda: is_awaited(node2))
    expect("postgres.public.carts" in refusal(node2, "failover", "--yes"), "a failover does not name the table")
    node1.start()
    expect_rows(cluster)

    for order in ([cluster.nodes], [[node3], [node2], [node1]]):
        print("-- all machines, in", len(order), "steps")
        for nodes in order:
            shut_down(*nodes)
        node2.start()
        node3.start()
        wait("the replicas wait for the primary", 60, lambda: is_awaited(node2) and node2.ask("SELECT pg_is_in_recovery()") == "t")
        node1.start()
        expect_rows(cluster)

    print("-- the daemon, then the guard")
    node1.stop_daemon()
    for process in node1.processes("guard"):
        send(process, signal.SIGTERM)
    wait("the guard exits", 30, lambda: not node1.processes("guard"))
    node1.start()
    expect_rows(cluster)

    print("-- pg_ctl")
    cluster.run("pg_ctl", "-D", node1.data, "-m", "fast", "-W", "stop")
    started = node1.postmaster()
    wait("it runs again", 60, lambda: node1.postmaster() not in (None, started) and node1.ask("SELECT 1"))
    expect_rows(cluster)

    print("-- an operator gives the rows up")
    shut_down(node1)
    wait("the cluster waits for it", 30, lambda: is_awaited(node2))
    node2.pgbastion("failover", "--confirm", "main", "--override", "no_unlogged_data")
    node1.start()
    cluster.wait_until_healthy()
    expect(cluster.primary() is not node1, "node1 is still the primary")


@pytest.mark.parametrize("hold", ["10s", "24s"])
def test_daemon_that_stays_away_keeps_the_rows(lab, hold):
    """With a restart hold that ends with the lease, and with a longer one."""
    cluster = filled_cluster(lab, extra=f"failover: {{primary_lease: 10s, restart_hold: {hold}}}\n")
    node1 = cluster.nodes[0]
    node1.stop_daemon()
    wait("the guard shuts the server down", 60, lambda: not (node1.data / "postmaster.pid").exists())
    node1.start()
    expect_rows(cluster)


def test_crash_still_fails_over(lab):
    cluster = filled_cluster(lab)
    node1, node2, node3 = cluster.nodes
    node1.lose_power()
    wait("a replica takes over", 60, lambda: "f" in (node.ask("SELECT pg_is_in_recovery()") for node in (node2, node3)))


def test_planned_operations_refuse(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    cluster.start()
    node1 = cluster.nodes[0]
    node1.ask("CREATE DATABASE shop")
    query(node1.socket, "CREATE UNLOGGED TABLE carts (id int PRIMARY KEY)", "CREATE UNLOGGED SEQUENCE tickets", database="shop")
    wait("empty ones refuse nothing", 30, lambda: not refusal(node1, "switchover", "--dry-run"))

    query(node1.socket, "SELECT nextval('tickets')", database="shop")
    expect("unlogged" in refusal(node1, "switchover", "--yes"), "a sequence that was just used does not stop a switchover")
    cluster.wait_until_healthy()
    expect(first_value(query(node1.socket, "SELECT nextval('tickets')", database="shop")) == "2", "the sequence has started again")
    query(node1.socket, "DROP SEQUENCE tickets", database="shop")
    wait("nothing refuses", 30, lambda: not refusal(node1, "switchover", "--dry-run"))

    query(node1.socket, "INSERT INTO carts VALUES (1)", database="shop")
    for words in (["switchover"], ["failover"], ["node", "fence", "node1"]):
        expect("shop.public.carts" in refusal(node1, *words, "--yes"), f"{words[0]} does not name the table")

    node1.pgbastion("pgconfig", "set", "shared_buffers=20MB", "--yes")
    node1.pgbastion("node", "restart", "--pending", "--yes")
    cluster.wait_until_healthy()
    expect(cluster.primary() is node1 and node1.ask("SHOW shared_buffers") == "20MB", "the primary was not restarted in place")
    expect(first_value(query(node1.socket, "SELECT count(*) FROM carts", database="shop")) == "1", "the unlogged table is empty")

    node1.pgbastion(*DECLARATION)
    cluster.switch_over()


def test_stopped_server_is_adopted_with_its_rows(lab):
    cluster = lab.cluster(size=1, extra=LONG_LEASE)
    (node,) = cluster.nodes
    node.initdb(settings=node.own_settings)
    cluster.run("pg_ctl", "-D", node.data, "-l", node.home / "log", "-w", "start")
    node.ask(FILL)
    cluster.run("pg_ctl", "-D", node.data, "-w", "stop")
    cluster.start()
    expect_rows(cluster)

    wait("the table is noticed", 30, lambda: "carts" in refusal(node, "node", "fence", "node1", "--dry-run"))
    shut_down(node)
    node.start()
    expect_rows(cluster)


def test_restored_cluster_does_not_empty_them_unasked(lab):
    cluster = filled_cluster(lab, size=1)
    (node,) = cluster.nodes
    node.pgbastion("backup", "--dir", cluster.directory)
    shut_down(node)
    node.pgbastion("restore", "latest", "--dir", cluster.directory, "--bootstrap", "--confirm", "main")
    node.start()
    accept = ("resume", "--accept-primary", node.name, "--yes")
    wait("the refusal", 60, lambda: "unlogged relations" in refusal(node, *accept, "--dry-run"))
    expect("start PostgreSQL" in refusal(node, *accept), "the node was accepted")

    cluster.run("pg_ctl", "-D", node.data, "-l", node.home / "log", "-o", f"-p {node.port} -k {node.run}", "-w", "start")
    wait("the running server is accepted", 60, lambda: not refusal(node, *accept))
    expect_rows(cluster)
