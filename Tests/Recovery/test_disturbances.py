"""With default settings and under write load, a disturbance that ends by itself costs no restart, no session and no row.

TIMES is the number of repetitions (default: 20).
"""

import os
import statistics
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from functools import partial

import pytest
from disturbances import DISTURBANCES
from Lab import Failure, expect, wait
from Lab.clients import superuser_session
from Lab.marks import short, without_backups_and_runbooks
from Lab.volumes import MachineWithVolume
from Lab.wire import Session, SQLError
from test_clients import VIRTUAL_IP
from test_upgrades import NEW, expect_program, install_old_program
from Upgrade.released import needs_release

pytestmark = [pytest.mark.disturbances, without_backups_and_runbooks]
ROUNDS = int(os.environ.get("TIMES") or 20)
# Seconds from the end of a disturbance to a commit in a new local session. `make test` shares its CPUs with a compiler and other labs.
RESUME_LIMIT, SHARED_RESUME_LIMIT = 2, 10
# A commit also waits for a replica, whose kernel repeats the SYN of its new connection after 1 s and then after 2 s.
SYN_BACKOFF = 2
# After 30 s without a link, TCP may wait as long again before it retransmits.
SESSION_TIMEOUT = 120
UNLOGGED_ROWS = 100
PROXY_PORT, SERVER_PORT = 5432, 5434


def machines_with_volumes(lab):
    return [lab.machine(f"node{number}", kind=MachineWithVolume) for number in (1, 2, 3)]


def cluster_with_clients(lab, settings=None):
    """Clients in the lab's network need no password."""
    machines_with_volumes(lab)
    primary, *_ = nodes = lab.cluster(3, settings)
    lab.write()
    primary.sql(f"""CREATE ROLE chaos LOGIN; GRANT ALL ON SCHEMA public TO chaos; GRANT ALL ON lab_rows TO chaos;
        CREATE UNLOGGED TABLE cache AS SELECT generate_series(1, {UNLOGGED_ROWS})""")
    primary.write("/root/rules.conf", "local all all peer\nhost all chaos 10.0.1.0/24 trust\n")
    primary.run("pgbastion hba set --file /root/rules.conf --yes")
    return nodes


def identity(primary):
    """What a restart or a failover changes."""
    started, unlogged = primary.sql("SELECT pg_postmaster_start_time(), count(*) FROM cache").split("|")
    return {"postmaster started": started, "unlogged rows": int(unlogged), "fencing token": primary.status()["primary"]["token"]}


def connect(address):
    try:
        return Session(address)
    except (OSError, SQLError) as error:
        raise Failure(str(error)) from error


class Sessions:
    """An idle and a writing session on each route, which never reconnect. `routes` has a function that connects, by name."""

    def __init__(self, lab, routes):
        self.lab, self.routes = lab, routes
        self.is_over = threading.Event()
        self.was_degraded = False

    def __enter__(self):
        with ExitStack() as stack:

            def open_session(name):
                return stack.enter_context(closing(wait(f"a session {name}", 30, self.routes[name])))

            self.idle = {name: open_session(name) for name in self.routes}
            self.backends = {name: self.backend(session) for name, session in self.idle.items()}
            writing = {name: open_session(name) for name in self.routes}
            pool = ThreadPoolExecutor(len(writing))
            self.loads = {name: pool.submit(self.write, session) for name, session in writing.items()}
            pool.shutdown(wait=False)
            self.cleanup = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.cleanup.close()

    @staticmethod
    def backend(session):
        return session.query("SELECT pg_backend_pid()", SESSION_TIMEOUT)[0]

    def write(self, session):
        """Ends with a commit that began after the disturbance."""
        while True:
            is_last = self.is_over.wait(0.02)
            self.lab.ledger.insert(session, count=1, timeout=SESSION_TIMEOUT)
            self.was_degraded |= session.query("SHOW synchronous_standby_names", SESSION_TIMEOUT)[0] == [[""]]
            if is_last:
                return

    def wait_for_load(self):
        acknowledged = self.lab.ledger.acknowledged
        wanted = len(acknowledged) + 3 * len(self.routes)
        wait("commits before the disturbance", 30, lambda: len(acknowledged) >= wanted, interval=0.05)

    def lost(self):
        """Ends the load, and describes the sessions that did not survive."""
        self.is_over.set()
        lost = [f"writing {name}: {error!r}" for name, load in self.loads.items() if (error := load.exception())]
        for name, session in self.idle.items():
            try:
                lost += [f"idle {name}: another backend"] if self.backend(session) != self.backends[name] else []
            except (OSError, SQLError) as error:
                lost.append(f"idle {name}: {error!r}")
        return lost


def routes_to(primary, other, disturbance, has_virtual_ip):
    addresses = {"to the server": (primary.address, SERVER_PORT), "through the primary's proxy": (primary.address, PROXY_PORT)}
    if not disturbance.reboots_replicas:
        addresses["through another node's proxy"] = (other.address, PROXY_PORT)
    if has_virtual_ip:
        addresses["through the virtual IP"] = (VIRTUAL_IP, PROXY_PORT)
    return {"on the local socket": partial(superuser_session, primary)} | {name: partial(connect, to) for name, to in addresses.items()}


def wait_for_new_stream(primary, seconds):
    """A sender that is older than `seconds` has lost its replica."""
    question = f"SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND backend_start > now() - interval '{seconds} s'"
    wait("a replica streams again", 30, lambda: primary.sql(question) != "0", interval=0.02)


def ride_out(lab, nodes, name, rounds, limit=RESUME_LIMIT, has_virtual_ip=False):
    disturbance, primary, delays = DISTURBANCES[name], nodes[0], []
    local_delays = []
    before = identity(primary)
    for number in range(1, rounds + 1):
        with Sessions(lab, routes_to(primary, nodes[1 + number % 2], disturbance, has_virtual_ip)) as sessions:
            sessions.wait_for_load()
            disturbance.happen(primary, nodes)
            ended = time.monotonic()
            primary.sql("SET synchronous_commit = local; SELECT txid_current()")
            local_delays.append(time.monotonic() - ended)
            if disturbance.reboots_replicas:
                # With three data nodes, commits block until a replica's server has started and streams.
                wait_for_new_stream(primary, disturbance.seconds)
                ended = time.monotonic()
            wait(f"{name}, round {number}: a commit on {primary.name}", 30, lambda: lab.ledger.write(primary, 1), interval=0.02)
            delays.append(time.monotonic() - ended)
            lab.log(f"round {number}: writes resumed after {delays[-1]:.2f} s")
            lost = sessions.lost()
        lab.wait_healthy(nodes)
        expect(not lost, f"{name}, round {number}: sessions were lost: {lost}")
        expect((after := identity(primary)) == before, f"{name}, round {number}: {before} became {after}")
        expect(not sessions.was_degraded, f"{name}, round {number}: commits did not wait for a replica")
    lab.check_rows()
    print(
        f"{name}{' with a virtual IP' if has_virtual_ip else ''}: {rounds} rounds without a restart or a lost session; writes resumed "
        f"after {statistics.median(delays):.2f} s (median), {max(delays):.2f} s (maximum), "
        f"without a replica after at most {max(local_delays):.2f} s; {len(lab.ledger.acknowledged)} rows kept"
    )
    backoff = SYN_BACKOFF if disturbance.drops_links else 0
    for found, allowed in ((local_delays, limit), (delays, limit + backoff)):
        expect(max(found) <= allowed, f"{name}: writes resumed after more than {allowed} s: {[round(delay, 2) for delay in found]}")


@pytest.mark.alone
@pytest.mark.parametrize("name", DISTURBANCES)
def test_repeated(name, lab):
    nodes = cluster_with_clients(lab)
    if name == "replicas_rebooted":
        # A primary that must keep unlogged data is shut down before the quorum leaves, instead of being suspended.
        nodes[0].run("pgbastion pgconfig set cluster.unlogged_tables=disposable --yes")
    ride_out(lab, nodes, name, ROUNDS)


@pytest.mark.alone
@pytest.mark.parametrize("follows", ["leader", "primary"])
def test_virtual_ip_keeps_its_sessions(follows, lab):
    nodes = cluster_with_clients(lab, {"vip.address": f"{VIRTUAL_IP}/24", "vip.interface": "eth0", "vip.follows": follows})
    wait("a replica is the Raft leader", 60, lambda: any(node.status()["raft"]["is_leader"] for node in nodes[1:]))
    ride_out(lab, nodes, "all_links_8s", ROUNDS, has_virtual_ip=True)


def cut_off_primary(lab, nodes, until_killed=False):
    """A statement that needs no replica waits in the suspended server, and would commit if that ever ran again."""
    old, *others = nodes
    old.sql("CREATE TABLE late (number int)")
    processes = set(old.find("server"))

    def has_ended():
        return not processes & set(old.find("server"))

    with closing(superuser_session(old)) as session, ThreadPoolExecutor(1) as pool:
        session.query("SET synchronous_commit = local")
        with lab.links_dropped([old]):
            began = time.monotonic()
            wait("the primary is suspended", 10, old.is_server_suspended, interval=0.02)
            suspended = time.monotonic() - began
            late = pool.submit(session.query, "INSERT INTO late VALUES (1)", 60)
            wait("a commit on another node", 30, lambda: [node for node in others if node in lab.writable() and lab.ledger.write(node, 1)])
            replaced = time.monotonic() - began
            expect(old.is_server_suspended(), "the old primary is not suspended although another one commits")
            if until_killed:
                wait("the suspension has timed out", 30, has_ended)
        wait("the suspended server is killed", 30, has_ended)
        expect(isinstance(late.exception(), ConnectionError), f"the waiting session was not simply closed: {late.exception()!r}")
    lab.wait_healthy(nodes)
    expect(lab.primary() is not old, "the old primary is back")
    print(f"a primary that is cut off: suspended after {suspended:.2f} s, replaced after {replaced:.2f} s, killed without a commit")


def test_cut_off_primary_is_suspended_replaced_and_killed(lab):
    nodes = lab.cluster(3)
    lab.start_writes()
    cut_off_primary(lab, nodes)


def test_suspension_times_out(lab):
    nodes = lab.cluster(3, {"failover.suspension_timeout": "15s"})
    lab.start_writes()
    cut_off_primary(lab, nodes, until_killed=True)


def test_former_primary_follows_an_idle_one_after_a_full_disk(lab):
    """Its WAL ends inside a record, at the end of a segment."""
    machines_with_volumes(lab)
    old, *others = nodes = lab.cluster(3)
    lab.write()
    with old.volume_full(), closing(superuser_session(old)) as session:
        try:
            for _ in range(16):
                session.query("SELECT pg_logical_emit_message(true, 'wal', repeat('x', 7000000))", 60)
            raise Failure("the primary's WAL did not fill the volume")
        except (OSError, SQLError) as error:
            lab.log(f"the primary has ended: {error!r}")
        wait("a commit on another node", 60, lambda: [node for node in others if node in lab.writable() and lab.ledger.write(node, 1)])
    lab.wait_healthy(nodes)
    lab.check_rows()


@short
def test_one_round_of_each_resource(lab):
    nodes = cluster_with_clients(lab)
    for name in ("all_links_8s", "all_volumes_8s", "all_processes_10s"):
        ride_out(lab, nodes, name, rounds=1, limit=SHARED_RESUME_LIMIT)
    cut_off_primary(lab, nodes)


@needs_release()
@pytest.mark.timeout(3600)
def test_rolling_upgrade(lab):
    """An old daemon or guard may restart or replace the primary. That must lose no acknowledged row, and never leave two writers."""
    for machine in machines_with_volumes(lab):
        install_old_program(machine)
    nodes = lab.cluster(3)
    lab.start_writes()

    def disturb(primary):
        for disturbance in DISTURBANCES.values():
            if lab.primary() is not primary:
                primary.run(f"pgbastion switchover --to {primary.name} --yes")
                lab.wait_healthy(nodes)
            disturbance.happen(primary, nodes)
            lab.write()
            lab.wait_healthy(nodes)
            lab.check_single_writer()
        lab.check_rows()

    # An old primary with one and with two new replicas; a new primary with two old replicas; all new, with the primary's old guard.
    for node, primaries in ((nodes[1], nodes[:2]), (nodes[2], nodes[:1]), (nodes[0], nodes[:1])):
        node.run(f"install {NEW} /usr/bin/pgbastion && systemctl restart pgbastion")
        lab.wait_healthy(nodes)
        for primary in primaries:
            disturb(primary)
    expect_program(nodes, NEW)
