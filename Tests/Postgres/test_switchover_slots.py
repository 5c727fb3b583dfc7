"""AG26: a switchover loses no logical slot that changes after the target's copies were checked, while sessions are drained."""

import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager

import pytest
from Lab.loopback import LONG_LEASE, wait
from Lab.marks import loopback, needs_postgres, short
from Lab.wire import Session

pytestmark = [loopback, pytest.mark.slots]
ROWS = 100


def start_cluster(lab, version):
    cluster = lab.cluster(version=version, extra=LONG_LEASE)
    cluster.edit("proxy: {", "proxy: {switchover_drain_timeout: 30s, threads: 1, ", reload=False)
    cluster.nodes[0].initdb("-k", settings="wal_level = logical\nautovacuum = off\n")
    cluster.start()
    return cluster.nodes[:2]


def ready_on(primary, name):
    return [node for slot in primary.slots() if slot["name"] == name for node in slot["ready_on"] or []]


def create_lagging_slot(primary):
    """Slot `lagging` is older than the replicas' feedback, which PostgreSQL never moves back. Returns the position after each row."""
    primary.ask("CREATE TABLE changes (number int)")
    with closing(Session(primary.socket, user="postgres")) as session:
        session.query("SELECT pg_create_logical_replication_slot('origin', 'test_decoding', temporary => true)", within=20)
        # A dead catalog row that only this slot needs.
        primary.ask("ALTER TABLE changes SET (fillfactor = 90)")
        positions = []
        for number in range(ROWS):
            primary.ask(f"INSERT INTO changes VALUES ({number})")
            # A slot's catalog_xmin advances only at a record of the running transactions.
            primary.ask("CHECKPOINT")
            positions.append(primary.ask("SELECT pg_current_wal_flush_lsn()"))
        primary.ask("SELECT pg_create_logical_replication_slot('recent', 'test_decoding')")
        # A new slot starts with the oldest catalog_xmin of all slots.
        primary.ask("CHECKPOINT")
        primary.ask("SELECT pg_replication_slot_advance('recent', pg_current_wal_flush_lsn())")
        wait("both replicas have the recent slot", 180, lambda: len(ready_on(primary, "recent")) == 2)
        session.query("SELECT pg_copy_logical_replication_slot('origin', 'lagging', temporary => false)", within=20)
    primary.cluster.wait_until_healthy()
    return positions


@contextmanager
def draining(primary, target):
    """Keeps a switchover in phase `hold` with open transactions. Yields the future result of the command.

    Fewer than four on one thread of the proxy would be waited for before the hold.
    """
    pool = ThreadPoolExecutor(1)
    with ExitStack() as sessions:
        for _ in range(4):
            sessions.enter_context(closing(Session(primary.proxy, user="postgres"))).query("BEGIN")
        command = pool.submit(primary.pgbastion, "switchover", "--to", target.name, "--yes", check=False)
        pool.shutdown(wait=False)

        def is_draining():
            assert not command.done(), command.result().stderr
            return any(operation["phase"] == "hold" for operation in primary.operation("op.list").get("operations", []))

        wait("the switchover drains sessions", 60, is_draining)
        yield command


def consume(node, received, up_to=None):
    end = f"'{up_to}'" if up_to else "pg_current_wal_flush_lsn()"
    changes = node.column(f"SELECT data FROM pg_logical_slot_peek_changes('lagging', {end}, NULL)")
    received.update(int(number) for number in re.findall(r"number\[integer\]:(\d+)", "\n".join(changes)))
    node.ask(f"SELECT pg_replication_slot_advance('lagging', {end})")


@pytest.mark.parametrize("version", [15, *(pytest.param(each, marks=needs_postgres(each)) for each in (14, 18))])
def test_consumer_advances(lab, version):
    primary, target = start_cluster(lab, version)
    positions, received = iter(create_lagging_slot(primary)), set()
    with draining(primary, target) as command:
        consume(primary, received, up_to=next(positions))
        wait("the copy is not ready", 25, lambda: target.name not in ready_on(primary, "lagging"))

    def consume_until_done():
        if primary.ask("SELECT pg_is_in_recovery()") == "f":
            consume(primary, received, up_to=next(positions))
        return command.done()

    wait("the switchover ends", 90, consume_until_done, interval=0.2)
    assert command.result().returncode == 0, command.result().stderr
    assert 0 < len(received) < ROWS
    consume(target, received)
    assert received == set(range(ROWS))


@pytest.mark.timeout(600)
def test_failover_drops_a_copy_that_feedback_does_not_hold(lab):
    """Version 15 would decode without the vacuumed rows."""
    primary, _ = start_cluster(lab, version=15)
    create_lagging_slot(primary)
    replicas = [node for node in primary.cluster.nodes if node is not primary]

    def is_explained():
        return "a failover drops it" in primary.pgbastion("doctor", "replication", check=False).stdout

    wait("the slot is old enough to be copied", 120, lambda: all(restart_has_copied(primary, node) for node in replicas), interval=10)
    wait("the other copies are ready", 30, lambda: len(ready_on(primary, "recent")) == 2)
    wait("doctor says why the copies are not ready", 30, is_explained, interval=1)
    primary.lose_power()
    wait("another node serves", 60, lambda: primary.cluster.primary() is not primary)
    assert primary.cluster.primary().column("SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical'") == ["recent"]


def restart_has_copied(primary, replica):
    """A replica restarts by itself for slots only once in 10 minutes."""
    count = "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'lagging'"
    if replica.ask(count) == "0":
        primary.pgbastion("node", "restart", replica.name, "--postgres", "--yes")
        primary.cluster.wait_until_healthy()
    return replica.ask(count) == "1"


def expect_undone_then_repeated(command, primary, target, slot):
    result = command.result()
    assert result.returncode == 1 and f'lacks logical slot "{slot}"' in result.stderr, result.stdout + result.stderr
    primary.cluster.wait_until_healthy()
    assert primary.cluster.primary() is primary
    primary.cluster.switch_over(target)
    assert slot in target.column("SELECT slot_name FROM pg_replication_slots WHERE wal_status <> 'lost'")


@short
def test_slot_is_created(lab):
    primary, target = start_cluster(lab, version=15)
    with draining(primary, target) as command:
        primary.ask("SELECT pg_create_logical_replication_slot('late', 'test_decoding')")
    expect_undone_then_repeated(command, primary, target, slot="late")


@pytest.mark.parametrize("version", [pytest.param(18, marks=needs_postgres(18))])
def test_copy_is_invalidated(lab, version):
    primary, target = start_cluster(lab, version)
    positions, received = create_lagging_slot(primary), set()
    with draining(primary, target) as command:
        for position in positions[:3]:
            consume(primary, received, up_to=position)
        primary.ask("VACUUM pg_class")
        valid = "SELECT slot_name FROM pg_replication_slots WHERE NOT conflicting"
        wait("the vacuum invalidates the copy", 20, lambda: "lagging" not in target.column(valid))
    expect_undone_then_repeated(command, primary, target, slot="lagging")
    consume(target, received)
    assert received == set(range(ROWS))
