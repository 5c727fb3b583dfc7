"""AG26: a switchover loses no logical slot that changes after the target's copies were checked, while sessions are drained."""

import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

import pytest
from Lab.loopback import LONG_LEASE, wait
from Lab.marks import loopback, needs_postgres, short
from Lab.wire import Session

pytestmark = [loopback, pytest.mark.slots]
ROWS = 100


def start_cluster(lab, version):
    cluster = lab.cluster(version=version, extra=LONG_LEASE)
    cluster.edit("proxy: {", "proxy: {switchover_drain_timeout: 30s, ", reload=False)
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
    """Keeps a switchover in phase `hold` with an open transaction. Yields the future result of the command."""
    pool = ThreadPoolExecutor(1)
    with closing(Session(primary.proxy, user="postgres")) as session:
        session.query("BEGIN")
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


@pytest.mark.parametrize("version", [pytest.param(15, marks=short), *(pytest.param(each, marks=needs_postgres(each)) for each in (14, 18))])
def test_consumer_advances(lab, version):
    primary, target = start_cluster(lab, version)
    positions, received = iter(create_lagging_slot(primary)), set()
    with draining(primary, target) as command:
        consume(primary, received, up_to=next(positions))
        wait("the copy is no longer ready", 25, lambda: target.name not in ready_on(primary, "lagging"))

    def consume_until_done():
        if primary.ask("SELECT pg_is_in_recovery()") == "f":
            consume(primary, received, up_to=next(positions))
        return command.done()

    wait("the switchover ends", 90, consume_until_done, interval=0.2)
    assert command.result().returncode == 0, command.result().stderr
    assert 0 < len(received) < ROWS
    consume(target, received)
    assert received == set(range(ROWS))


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
