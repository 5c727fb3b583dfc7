"""Seeded faults on clusters with default settings: no acknowledged commit is lost, and neither a subscriber nor the archive skips any.

SEED selects other seeds than 1 to 100. Ten consecutive seeds cover every way to make a cluster, with two and with three data nodes.
"""

import json
import random
import re
import time
from contextlib import contextmanager
from dataclasses import dataclass

import pytest
from default_clusters import ARCHIVE_OUTAGE, DEBIAN_SERVER, WAYS, make
from impatient_clients import LOGIN, TABLE, ImpatientClients
from Lab import Failure, Lab, expect, wait
from Lab.machine import Machine, send
from Lab.marks import numbers, short
from Lab.replication import parse_lsn
from Upgrade import released

pytestmark = [pytest.mark.recovery, released.needs_release()]

SHORT_SEEDS = (1,)
SEGMENT_BYTES = 16 << 20
SUBSCRIBER_LOG = "/var/log/postgresql/postgresql-15-main.log"


@dataclass
class Scene:
    lab: Lab
    data_nodes: list[Machine]
    nodes: list[Machine]
    clients: ImpatientClients
    draws: random.Random

    def replicas(self, primary):
        return [node for node in self.data_nodes if node is not primary]

    def linger(self, shortest, longest):
        """How long a fault lasts is a part of it."""
        time.sleep(self.draws.uniform(shortest, longest))

    def power_cycle(self, *machines):
        for machine in machines:
            machine.power_off()
        self.linger(1, 9)
        for machine in machines:
            machine.power_on(wait_for_units=False)


@contextmanager
def unreachable(target, sources, port=None):
    """Packets from `sources` to `target` vanish. Clients and the subscriber still reach all of them."""
    rule = f"to {target.address} {f'ipproto tcp dport {port}' if port else ''} blackhole"
    for source in sources:
        source.run(f"ip rule add {rule}")
    yield
    for source in sources:
        source.run(f"ip rule delete {rule}")


def primary_lost(scene, primary):
    scene.power_cycle(primary)


def replica_lost(scene, primary):
    scene.power_cycle(scene.draws.choice(scene.replicas(primary)))


def blackout(scene, primary):
    scene.power_cycle(*scene.nodes)


def server_crashes(scene, primary):
    for process in primary.find("postmaster"):
        send(process, 9)
    scene.linger(1, 3)


def switchover(scene, primary):
    primary.run("pgbastion switchover --yes", check=False)


def isolated_then_lost(scene, primary):
    with unreachable(primary, [node for node in scene.nodes if node is not primary]):
        scene.linger(0.5, 2.5)
        primary.power_off()
    scene.linger(6, 9)
    primary.power_on(wait_for_units=False)


def alone_then_lost(scene, primary):
    """The members still agree, so the primary keeps its lease while no replica streams."""
    with unreachable(primary, scene.replicas(primary), port=5434):
        start = time.monotonic()
        scene.linger(10, 16)
        alone = scene.clients.committed_within(start, time.monotonic())
        primary.power_off()
    expect(len(scene.data_nodes) < 3 or not alone, f"{len(alone)} commits were acknowledged on one disk")
    scene.linger(6, 9)
    primary.power_on(wait_for_units=False)


def lost_during_archive_outage(scene, primary):
    outage = scene.lab.store / ARCHIVE_OUTAGE.removeprefix("/store/")
    outage.touch()
    for _ in range(3):
        primary.sql("SELECT pg_logical_emit_message(false, 'lab', ''), pg_switch_wal()")
    primary.power_off()
    outage.unlink()
    scene.linger(6, 9)
    primary.power_on(wait_for_units=False)


FAULTS = (primary_lost, replica_lost, blackout, server_crashes, switchover, isolated_then_lost, alone_then_lost, lost_during_archive_outage)


def orders(machine, database="shop"):
    return set(map(int, machine.sql("SELECT number FROM orders", database=database).split()))


def subscribe(lab, data_nodes, nodes):
    primary, subscriber = lab.primary(), lab.machine("subscriber", watched=False)
    primary.sql(f"SET ROLE shop; {TABLE}; CREATE PUBLICATION orders FOR TABLE orders", database="shop")
    subscriber.run(DEBIAN_SERVER)
    for setting in ("wal_retrieve_retry_interval = '500ms'", "wal_receiver_timeout = '6s'", "wal_receiver_status_interval = '1s'"):
        subscriber.sql(f"ALTER SYSTEM SET {setting}")
    subscriber.sql(f"SELECT pg_reload_conf(); {TABLE}")
    hosts = ",".join(node.address for node in nodes)
    subscriber.sql(f"CREATE SUBSCRIPTION orders CONNECTION 'host={hosts} port=5432 {LOGIN}' PUBLICATION orders WITH (copy_data = false)")

    def is_copied():
        slots = json.loads(primary.run("pgbastion replication slots -o json", log=False))["data"]["slots"]
        return any(slot["name"] == "orders" and len(slot.get("ready_on") or []) == len(data_nodes) - 1 for slot in slots)

    wait("every replica has a copy of the slot", 180, is_copied, interval=1)
    lab.wait_healthy(nodes)
    return subscriber


def check_subscriber(lab, subscriber):
    """It has exactly the primary's rows, or has stopped with an error and has none that the primary lacks."""
    primary, logged = lab.primary(), len(subscriber.read(SUBSCRIBER_LOG))
    primary.sql("INSERT INTO orders VALUES (0)", database="shop")

    def outcome():
        if 0 in orders(subscriber, "postgres"):
            return "complete"
        return len(re.findall(r"ERROR: .*slot", subscriber.read(SUBSCRIBER_LOG)[logged:])) >= 10 and "stopped"

    result = wait("the subscriber catches up, or keeps failing", 90, outcome, interval=0.5)
    lab.log(f"subscription: {result}")
    have, wanted = orders(subscriber, "postgres"), orders(primary)
    expect(have <= wanted, f"the subscriber has rows that the primary lacks: {sorted(have - wanted)[:5]}")
    expect(result == "stopped" or have == wanted, f"the subscriber has skipped rows: {sorted(wanted - have)[:5]}")


def switched_segment(primary):
    """The timeline and number of a segment that has just been completed."""
    name = primary.sql("SELECT pg_logical_emit_message(false, 'lab', ''); SELECT pg_walfile_name(pg_switch_wal() - 1)").split()[-1]
    return int(name[:8], 16), int(name[8:16], 16) * 256 + int(name[16:], 16)


def check_archive(lab, first):
    """Every segment of the primary's history is there, since no disk was lost."""
    primary = lab.primary()
    timeline, last = switched_segment(primary)
    history = primary.sql(f"SELECT pg_read_file('pg_wal/{timeline:08X}.history', 0, 65536, true)")
    ends = [(int(parent), parse_lsn(end) // SEGMENT_BYTES) for parent, end in re.findall(r"(?m)^(\d+)\t(\S+)", history)]
    wanted = {
        f"{next((parent for parent, end in ends if number < end), timeline):08X}{number // 256:08X}{number % 256:08X}"
        for number in range(first, last + 1)}

    def is_complete():
        names = (re.fullmatch(r"([0-9A-F]{24})(-[0-9a-f]{40}.*)?", path.name) for path in lab.store.rglob("0*"))
        missing = wanted - {name[1] for name in names if name}
        expect(not missing, f"the archive lacks {sorted(missing)}")
        return True

    wait("the archive is complete", 120, is_complete, interval=0.5)


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[short] * (seed in SHORT_SEEDS)) for seed in numbers("SEED", range(1, 101))])
def test_default_sequence(seed, lab):
    draws = random.Random(seed)
    way, data_count = WAYS[seed % len(WAYS)], 3 - seed % 2
    faults = [isolated_then_lost] if seed in SHORT_SEEDS else draws.choices(FAULTS, k=draws.randint(2, 4))
    story = f"{way.__name__}, {data_count} data nodes: {', '.join(fault.__name__ for fault in faults)}"
    lab.log(story)
    try:
        data_nodes, nodes = make(lab, way, data_count)
        subscriber = subscribe(lab, data_nodes, nodes)
        _, first_segment = switched_segment(lab.primary())
        with ImpatientClients(nodes, seed) as clients:
            scene = Scene(lab, data_nodes, nodes, clients, draws)
            for fault in [*faults, None]:
                start = time.monotonic()
                wait("acknowledged commits", 180, lambda start=start: len(clients.committed_within(start, time.monotonic())) >= 20)
                if fault:
                    lab.log(fault.__name__)
                    fault(scene, lab.primary())
                    lab.wait_healthy(nodes)
        lab.log(f"{len(clients.acknowledged)} commits acknowledged, {clients.cancel_count} cancel requests")
        lost = clients.acknowledged.keys() - orders(lab.primary())
        expect(not lost, f"{len(lost)} acknowledged commits are lost: {sorted(lost)[:5]}")
        check_subscriber(lab, subscriber)
        check_archive(lab, first_segment)
    except Failure as failure:
        raise Failure(f"{failure}\n{story}\nagain: make test-recovery K=default_sequence SEED={seed}") from failure
