"""50 switchovers under the loads of the benchmark's section `busy`: none is undone after the stop, and no acknowledged commit is lost."""

import json
import resource
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from Lab import loads
from Lab.clients import Ledger, Writer, longest_pause
from Lab.loopback import LONG_LEASE, free_ports, wait
from Lab.marks import loopback, without_backups_and_runbooks
from Lab.wire import Session

pytestmark = [loopback, pytest.mark.clients, without_backups_and_runbooks]
# The subscriber is last, because its slot stays. A thousand sessions take longest to move.
SWITCHOVERS = {loads.LaggingReplica: 14, loads.IdleSessions: 10, loads.Pgbench: 12, loads.Subscriber: 14}
# Exit statuses: a check has refused, or the switchover has failed.
REFUSED, FAILED = 3, 1
ATTEMPTS, WRITER = 5, 1


class Site:
    """A cluster as `loads.Site` describes it."""

    def __init__(self, lab):
        # Each of a thousand sessions is a file here, and up to three in the proxy.
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        lab.use_disk()
        self.cluster = cluster = lab.cluster(extra=LONG_LEASE)
        cluster.edit("proxy: {", "proxy: {move_sessions: true, ", reload=False)
        cluster.edit("postgresql: {", f"postgresql: {{parameters: {json.dumps(loads.SETTINGS)}, ", reload=False)
        cluster.start()
        self.programs, self.scratch, self.entrance = cluster.programs, cluster.directory, cluster.nodes[0].proxy
        loads.create_role(self.primary_session())
        loads.ask(loads.ApplicationSession(self.entrance), f"CREATE TABLE {loads.LEDGER} {loads.LEDGER_COLUMNS}")

    def primary(self):
        return wait("a primary serves", 30, self.cluster.primary)

    def replicas(self):
        primary = self.primary()
        return [node for node in self.cluster.nodes if node is not primary]

    def primary_session(self):
        return Session(self.primary().socket, user="postgres", within=30)

    def replica_sessions(self):
        return [Session(node.socket, user="postgres", within=30) for node in self.replicas()]

    def spare_replica(self):
        return self.replicas()[0].data

    def create_slot(self):
        loads.ask(self.primary_session(), loads.CREATE_SLOT)
        for node in self.replicas():
            node.pgbastion("node", "restart", node.name, "--postgres", "--yes")
            self.cluster.wait_until_healthy()

    def has_slot_copies(self):
        return any(slot["name"] == loads.SLOT and len(slot["ready_on"] or []) == 2 for slot in self.primary().slots())

    def free_port(self):
        return free_ports()


def switch_over_under(load, site, writer):
    """Returns the longest time without writes. The load ends when the new primary commits: the command waits for a lagging replica."""
    load.arm()
    writer.wait_for_rows(5, timeout=60)
    old, began = site.primary(), time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        command = pool.submit(switch_over, site, old, writer)
        try:
            wait("another primary", 300, lambda: command.done() or site.cluster.primary() is not old, interval=0.2)
            writer.wait_for_rows(5, timeout=60)
            return longest_pause([writer], since=began)
        finally:
            load.disarm()
            command.result()


def switch_over(site, old, writer):
    """It may be refused, or give up while the primary still serves; then it is repeated."""
    postmaster, answers = old.postmaster(), []
    for _ in range(ATTEMPTS):
        done = old.pgbastion("switchover", "--yes", check=False)
        if done.returncode == 0:
            assert site.primary() is not old, done.stdout
            return
        answers.append(done.stderr)
        assert done.returncode in (REFUSED, FAILED), done.stderr
        wait("the operation has ended", 90, lambda: not old.status().get("operation"))
        assert site.primary() is old and old.postmaster() == postmaster, f"undone after the stop: {done.stderr}"
        # For newer reports of the replicas.
        writer.wait_for_rows(50, timeout=60)
    pytest.fail(f"no switchover in {ATTEMPTS} attempts: {answers}")


def test_no_switchover_is_undone_and_no_commit_is_lost(lab):
    site, ledger = Site(lab), Ledger(loads.LEDGER, writer=WRITER)
    for kind, count in SWITCHOVERS.items():
        load = kind(site)
        writer = Writer(ledger, lambda: loads.ApplicationSession(site.entrance))
        writer.start()
        for _ in range(count):
            pause = switch_over_under(load, site, writer)
            print(f"{kind.__name__}: {pause:.2f} s without writes, {load.ended_sessions() or 0} sessions ended")
            acknowledged = set(ledger.acknowledged)
            with closing(site.primary_session()) as session:
                assert acknowledged - ledger.rows(session) == set()
            site.cluster.wait_until_healthy()
        writer.stop()
        if kind is loads.Subscriber:
            assert load.missing(WRITER, set(writer.times)) == set()
        load.close()
