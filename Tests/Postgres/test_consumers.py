"""Does everybody who reads changes get every one of them, whoever is the primary?

A client writes through the proxies; a subscription and `pg_recvlogical` read through them. Meanwhile the primary moves, and its machine
loses power. In the end both have every acknowledged row, the subscription has it once, and no node keeps WAL for a slot that moved on.
"""

import itertools
import re
import signal
import subprocess
import threading
import time
from concurrent import futures
from concurrent.futures import ThreadPoolExecutor

import pytest
from Lab import Failure, expect
from Lab.clients import Ledger, Writer
from Lab.loopback import LONG_LEASE, free_ports, query, send, wait
from Lab.marks import loopback, needs_postgres, numbers, short
from Lab.wire import Session


class Consumers:
    """A subscription on a server of its own, and a program that writes changes into a file."""

    def __init__(self, cluster, carries, is_direct=False):
        self.home, self.programs, self.port = cluster.directory / "consumers", cluster.programs, free_ports()
        nodes, self.run = cluster.nodes, cluster.run
        self.home.mkdir()
        self.file, self.log = self.home / "changes", self.home / "recvlogical.log"
        ports = ",".join(str(node.port if is_direct else node.writes) for node in nodes)
        self.source = f"host={','.join(['127.0.0.1'] * len(nodes))} port={ports} dbname=postgres user=postgres connect_timeout=3"
        if is_direct:
            self.source += " target_session_attrs=primary"
        self.run("initdb", "-D", self.home / "data", "-U", "postgres", "--auth=trust", "--no-sync", "--locale=C")
        settings = f"-p {self.port} -c listen_addresses= -c unix_socket_directories={self.home} -c wal_retrieve_retry_interval=500ms " \
            "-c dynamic_shared_memory_type=mmap -c fsync=off"
        self.run("pg_ctl", "-D", self.home / "data", "-l", self.home / "server.log", "-o", settings, "-w", "start")
        self.ask("CREATE TABLE changes (number int PRIMARY KEY)")
        # From version 17 on PostgreSQL carries this one itself; the other slot is always copied.
        options = " WITH (failover = true)" if carries else ""
        self.ask(f"CREATE SUBSCRIPTION story CONNECTION '{self.source}' PUBLICATION story{options}")

    def ask(self, statement):
        return [row[0] for row in query(str(self.home / f".s.PGSQL.{self.port}"), statement)]

    def receive(self):
        threading.Thread(target=self.keep_receiving, daemon=True).start()

    def keep_receiving(self):
        """As a supervisor would: the program ends when its connection does."""
        with open(self.log, "a") as log:
            while True:
                subprocess.run(
                    [self.programs / "pg_recvlogical", "-d", self.source, "--slot", "changes", "--start", "--no-loop", "-f", self.file,
                     "-F", "1", "-s", "1", "-o", "skip-empty-xacts=1"], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/")
                time.sleep(0.2)

    def subscribed(self):
        return [int(row) for row in self.ask("SELECT number FROM changes")]

    def received(self):
        text = self.file.read_text(errors="replace") if self.file.exists() else ""
        return [int(row) for row in re.findall(r'INSERT: number\[integer\]:(\d+)$', text, re.M)]


class Story:
    def __init__(self, lab, version, is_direct=False):
        self.cluster, self.ledger = lab.cluster(version=version, extra=LONG_LEASE), Ledger("changes")
        first = self.cluster.nodes[0]
        first.initdb("-k", settings="wal_level = logical\n")
        self.cluster.start()
        first.through("CREATE TABLE changes (number int PRIMARY KEY)")
        first.through("CREATE PUBLICATION story FOR TABLE changes")
        self.consumers = Consumers(self.cluster, carries=version >= 17, is_direct=is_direct)
        first.through("SELECT pg_create_logical_replication_slot('changes', 'test_decoding')")
        self.consumers.receive()
        proxies = itertools.cycle(node.proxy for node in self.cluster.nodes)
        self.writer = Writer(self.ledger, lambda: Session(next(proxies), user="postgres"), pause=0.01, timeout=10)
        self.writer.start()
        self.writer.wait_for_rows(20, timeout=60)

    def have_slots(self):
        """Both replicas could take over without a consumer noticing."""
        def are_ready():
            slots = self.cluster.primary().slots()
            ready = {slot["name"]: len(slot["ready_on"] or []) for slot in slots if slot["type"] == "logical" and slot["ready_on"] is not None}
            return {"story", "changes"} <= ready.keys() and min(ready.values()) == 2
        try:
            wait("every replica has every slot", 120, are_ready)
        except Failure as failure:
            told = self.cluster.primary().pgbastion("doctor", "replication", check=False).stdout
            raise Failure(f"{failure}\n{self.cluster.primary().slots()}\n{told}") from None

    def switchover(self, number):
        old = self.cluster.primary()
        target = next(node for node in self.cluster.nodes[number % 3:] + self.cluster.nodes if node is not old)

        self.cluster.switch_over(target)
        names = set(target.column("SELECT slot_name FROM pg_replication_slots"))
        if not {"story", "changes"} <= names:
            raise Failure(f"{target.name} took over with these slots alone: {sorted(names)}")
        self.writer.wait_for_rows(20, timeout=60)
        self.cluster.wait_until_healthy()

    def kill(self):
        self.have_slots()
        lost = self.cluster.primary()
        lost.lose_power()
        self.writer.wait_for_rows(20, timeout=60)
        lost.start()
        self.cluster.wait_until_healthy()

    def end(self):
        """Everybody has everything, and nobody keeps anything for somebody who is gone."""
        self.writer.stop()
        wanted = self.ledger.acknowledged
        missing = {}

        def have_all():
            missing["the subscription"] = wanted.difference(self.consumers.subscribed())
            missing["pg_recvlogical"] = wanted.difference(self.consumers.received())
            return not any(missing.values())
        try:
            wait("both have every row", 60, have_all)
        except Failure as failure:
            raise Failure(f"{failure}: " + "; ".join(f"{who} lacks {len(rows)}: {sorted(rows)[:10]}" for who, rows in missing.items()))
        self.have_slots()
        kept = []

        def is_wal_released():
            kept[:] = [slot for node in self.cluster.nodes for slot in node.slots()
                       if slot["node"] == node.name and (slot["wal_bytes"] or 0) > 96 << 20]
            return not kept
        try:
            wait("the slots have passed the WAL gaps", 90, is_wal_released)
        except Failure as failure:
            raise Failure(f"{failure}: {kept}")
        rows, there = self.consumers.received(), {int(row) for row in self.cluster.primary().column("SELECT number FROM changes")}
        ghosts = set(rows).union(self.consumers.subscribed()).difference(there)
        expect(not ghosts, f"the consumers have rows that the last primary lacks: {sorted(ghosts)[:10]}")
        return f"{len(wanted)} rows, {len(rows) - len(set(rows))} of them read twice by pg_recvlogical"


@loopback
@pytest.mark.slots
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("version", [pytest.param(version, marks=needs_postgres(version)) for version in numbers("VERSIONS", (15, 18))])
@pytest.mark.parametrize("switchovers, kills", [pytest.param(3, 1, marks=short), (100, 30)])
def test_consumers_get_every_row(lab, version, switchovers, kills):
    story = Story(lab, version)
    # Power is lost in between, not at the end only.
    moments = [round((number + 1) * switchovers / (kills + 1)) for number in range(kills)]
    try:
        for number in range(switchovers):
            story.switchover(number)
            if number + 1 in moments:
                story.kill()
        print(story.end())
    finally:
        for log in story.consumers.home.glob("*.log"):
            print(f"-- {log.name}", *log.read_text(errors="replace").splitlines()[-15:], sep="\n")


def reboot(_cluster, primary):
    """Within its lease, so that its last report before the failover has no WAL position."""
    primary.lose_power()
    primary.start()


def recover_quorum(cluster, primary):
    survivor, other = (node for node in cluster.nodes if node is not primary)
    for node in (other, primary, survivor):
        node.lose_power()
    survivor.pgbastion("raft", "recover", "--apply", "--confirm", cluster.name)
    survivor.start()
    survivor.pgbastion("wait", "leader")
    survivor.pgbastion("resume", "--accept-primary", survivor.name, "--yes")


def write_ahead_of_the_replicas(story, segments):
    """Row -1 is on the primary alone, and has been sent to the consumers. Returns that primary."""
    story.have_slots()
    old = story.cluster.primary()
    for sender in old.column("SELECT pid FROM pg_stat_replication WHERE application_name LIKE 'pgb%'"):
        send(int(sender), signal.SIGSTOP)
    switches = "SELECT pg_logical_emit_message(false, 'test', ''), pg_switch_wal();" * segments
    old.ask(f"SET synchronous_commit = local; {switches} INSERT INTO changes VALUES (-1)")
    end = old.ask("SELECT pg_current_wal_flush_lsn()")
    wait("both consumers were sent the row", 30, lambda: old.ask(f"SELECT count(*) FROM pg_stat_replication WHERE sent_lsn >= '{end}'") == "2")
    return old


@loopback
@pytest.mark.slots
@pytest.mark.timeout(600)
@pytest.mark.parametrize("replace_primary, segments_ahead", [(reboot, 20), (recover_quorum, 2)])
def test_consumers_wait_for_the_replicas(lab, replace_primary, segments_ahead):
    story = Story(lab, version=15)
    replace_primary(story.cluster, write_ahead_of_the_replicas(story, segments_ahead))
    story.writer.wait_for_rows(20, timeout=60)
    story.writer.stop()
    expect(-1 not in map(int, story.cluster.primary().column("SELECT number FROM changes")), "the new primary was not behind")
    for read in (story.consumers.subscribed, story.consumers.received):
        wait("the consumer has every acknowledged row", 30, lambda read=read: story.ledger.acknowledged <= set(read()))
        expect(-1 not in read(), "a consumer has a row that the new primary lacks")


def write_ahead_of_a_strict_replica(lab, *statements):
    """A change in slot `changes` is on the primary alone. Returns that primary, and its stopped WAL sender."""
    cluster = lab.cluster(size=2, extra=LONG_LEASE + "\nsynchronous: {mode: strict}")
    first = cluster.nodes[0]
    first.initdb(settings="wal_level = logical\n")
    cluster.start()
    first.through("CREATE TABLE changes (number int)")
    first.through("SELECT pg_create_logical_replication_slot('changes', 'test_decoding')")
    for statement in statements:
        first.ask(statement)
    wait("commits wait for the replica", 30, lambda: first.ask("SELECT sync_state FROM pg_stat_replication") == "quorum")
    sender = int(first.ask("SELECT pid FROM pg_stat_replication"))
    send(sender, signal.SIGSTOP)
    first.ask("SET synchronous_commit = local; INSERT INTO changes VALUES (1)")
    return first, sender


@loopback
@pytest.mark.slots
@pytest.mark.timeout(300)
def test_changes_read_by_a_function_wait_for_the_replicas(lab):
    first, sender = write_ahead_of_a_strict_replica(lab)
    with ThreadPoolExecutor() as pool:
        answer = pool.submit(query, first.proxy, "SELECT data FROM pg_logical_slot_get_changes('changes', NULL, NULL)")
        has_run = "SELECT pid FROM pg_stat_activity WHERE state = 'idle' AND query LIKE 'SELECT data FROM pg_logical%'"
        wait("the server has answered", 10, lambda: first.ask(has_run))
        expect(first.through("SELECT 1") == "1" and not answer.done(), "the client has a change that the replica lacks")
        send(sender, signal.SIGCONT)
        expect(any("number[integer]:1" in row[0] for row in answer.result()), "the change is lost")


@loopback
@pytest.mark.slots
@pytest.mark.timeout(300)
def test_changes_read_through_a_view_wait_for_the_replicas(lab):
    first, sender = write_ahead_of_a_strict_replica(
        lab, "CREATE VIEW pending AS SELECT data FROM pg_logical_slot_peek_changes('changes', NULL, NULL)",
        "CREATE FUNCTION pull() RETURNS SETOF text LANGUAGE sql AS 'TABLE pending'")
    answers = []
    with ThreadPoolExecutor() as pool:
        def is_held():
            answers.append(pool.submit(query, first.proxy, "SELECT pull()"))
            return bool(futures.wait(answers[-1:], timeout=1).not_done)

        wait("the proxy knows the function", 20, is_held)
        expect(first.through("SELECT 1") == "1" and not answers[-1].done(), "the client has a change that the replica lacks")
        send(sender, signal.SIGCONT)
        expect(any("number[integer]:1" in row[0] for row in answers[-1].result()), "the change is lost")


@loopback
@pytest.mark.slots
@pytest.mark.timeout(600)
def test_direct_subscription_beyond_the_fork_is_stopped(lab):
    story = Story(lab, version=15, is_direct=True)
    old = write_ahead_of_the_replicas(story, segments=2)
    wait("the subscription is ahead of the replicas", 30, lambda: -1 in story.consumers.subscribed())
    reboot(story.cluster, old)
    log = story.consumers.home / "server.log"
    wait("the subscription fails", 90, lambda: 'replication slot "story" does not exist' in log.read_text(errors="replace"))
    story.writer.stop()
    wait("status says why", 30, lambda: 'slot "story" is dropped' in story.cluster.primary().pgbastion("status", check=False).stdout)


@loopback
@pytest.mark.slots
@pytest.mark.timeout(600)
def test_lost_permanent_slot_is_not_created_again(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    cluster.edit("postgresql: {", 'postgresql: {permanent_slots: ["orders:postgres:test_decoding"], ', reload=False)
    first, count = cluster.nodes[0], "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'orders'"
    first.initdb("-k", settings="wal_level = logical\n")
    cluster.start()
    wait("the slot is created", 30, lambda: first.ask(count) == "1")
    first.through("CREATE TABLE changes (number int)")
    # Too young for the replicas to have copied it, unless the start was slow.
    first.lose_power()
    wait("another node serves", 60, lambda: cluster.primary() is not first)
    new = cluster.primary()
    new.ask("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = 'orders'")

    def is_reported():
        return 'permanent slot "orders" is lost' in new.pgbastion("status", check=False).stdout

    wait("status reports the slot", 60, is_reported, interval=0.5)
    expect(new.ask(count) == "0", "the slot was created again")
    new.ask("SELECT pg_create_logical_replication_slot('orders', 'test_decoding')")
    wait("status no longer reports the slot", 30, lambda: not is_reported(), interval=0.5)
