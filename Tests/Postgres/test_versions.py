"""For each version of PostgreSQL: the adapter's tests against the real server, and the lifecycle of a cluster."""

import os
import shutil
import signal
import subprocess

import pytest
from Lab import SOURCE, Failure, expect
from Lab.loopback import send, wait
from Lab.marks import loopback, needs_postgres, numbers, short
from Postgres import locales, servers, standalone

pytestmark = pytest.mark.postgres
VERSIONS = numbers("VERSIONS", range(14, 19))


class Story:
    """Each step leaves a whole cluster to the next one."""

    def __init__(self, lab, version, settings=""):
        self.lab, self.version, self.directory = lab, version, lab.directory
        self.cluster = lab.cluster(version=version)
        self.run = self.cluster.run
        self.rows, self.settings = 0, settings

    def write(self):
        """One acknowledged row, through the proxy of any node that lives."""
        self.rows += 1
        statement = f"INSERT INTO story VALUES ({self.rows}) ON CONFLICT DO NOTHING"

        def is_written():
            for node in self.cluster.nodes:
                try:
                    node.through(statement)
                    return True
                except OSError as error:
                    last = error
            raise last

        wait("a row is written", 30, is_written)

    def is_whole(self):
        wait("the cluster is whole", 60, self.cluster.is_whole)
        wait(f"{self.rows} rows on every node", 20, lambda: all(self.count(node) == self.rows for node in self.cluster.nodes))

    @staticmethod
    def count(node):
        return int(node.ask("SELECT count(*) FROM story"))

    # Steps

    def adoption(self):
        """A server that runs already becomes the first node without a restart."""
        node = self.cluster.nodes[0]
        node.initdb(settings=node.own_settings + self.settings)
        self.run("pg_ctl", "-D", node.data, "-l", node.home / "server.log", "-w", "start")
        node.ask("CREATE TABLE story (row int PRIMARY KEY)")
        before = node.postmaster()
        node.start()
        wait("the server is taken over", 30, lambda: self.cluster.primary() is node)
        self.write()
        if node.postmaster() != before:
            raise Failure("the server was restarted")

    def clones(self):
        """Two nodes join and copy the data."""
        self.cluster.join_others()
        self.is_whole()

    def synchronous(self):
        """Commits wait for a replica, which is proven before it is said."""
        def is_proven():
            state = self.cluster.nodes[0].status().get("synchronous") or {}
            return state.get("mode") == "quorum" and not state.get("degraded") and len(state.get("members") or []) == 2
        wait("commits wait for a replica", 30, is_proven)
        self.write()
        waited = self.cluster.primary().ask("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'")
        if waited != "2":
            raise Failure(f"{waited} replicas count for commits")

    def switchover(self):
        old = self.cluster.primary()
        target = next(node for node in self.cluster.nodes if node is not old)
        old.pgbastion("switchover", "--to", target.name, "--yes")
        self.write()
        self.is_whole()
        if self.cluster.primary() is not target:
            raise Failure(f"{target.name} is not the primary")

    def crash(self):
        """The postmaster of the primary is killed."""
        send(self.cluster.primary().postmaster(), signal.SIGKILL)
        self.write()
        self.is_whole()

    def loss(self):
        """The primary's machine is lost, with a record that no replica has."""
        self.lost = self.cluster.primary()
        for process in self.lost.ask("SELECT string_agg(pid::text, ' ') FROM pg_stat_replication").split():
            send(int(process), signal.SIGSTOP)
        self.lost.ask("SET synchronous_commit = local; CREATE TABLE lost AS SELECT 1 AS row")
        self.lost.lose_power()
        self.write()
        if self.cluster.primary().ask("SELECT to_regclass('lost')"):
            raise Failure("the record reached a replica: nothing is to be rewound")

    def rewind(self):
        """The lost node comes back, and its data are not copied anew."""
        before = self.lost.data.stat().st_ino
        self.lost.start()
        self.is_whole()
        if self.lost.data.stat().st_ino != before:
            raise Failure("the data were copied, not rewound")
        if self.lost.ask("SELECT to_regclass('lost')"):
            raise Failure("the lost record is there")

    def logical(self):
        """`wal_level` and `max_connections` are raised for all nodes, in the order that is asked for, and changes can be decoded."""
        primary = self.cluster.primary()
        wait("wal_level is taken", 30, lambda: primary.pgbastion(
            "pgconfig", "set", "wal_level=logical", "max_connections=120", "--yes", check=False).returncode == 0)
        for node in [node for node in self.cluster.nodes if node is not primary] + [primary]:
            wait(f"{node.name} waits for a restart", 15, lambda: node.name in primary.pgbastion(
                "pgconfig", "pending-restart", "-o", "name").stdout.split())
            primary.pgbastion("node", "restart", node.name, "--yes")
            self.is_whole()
        if {node.ask("SHOW wal_level") for node in self.cluster.nodes} != {"logical"}:
            raise Failure("a node has another wal_level")
        primary.ask("SELECT pg_create_logical_replication_slot('story', 'test_decoding')")
        self.write()
        changes = primary.ask("SELECT string_agg(data, ' ') FROM pg_logical_slot_get_changes('story', NULL, NULL)")
        primary.ask("SELECT pg_drop_replication_slot('story')")
        if f"[integer]:{self.rows} " not in changes:
            raise Failure(f"the row is not among the changes: {changes}")

    def standby(self):
        """A second cluster follows the first one, and becomes one of its own."""
        source = self.cluster.primary()
        other = self.lab.cluster(1, "other", self.version, extra=f"standby_cluster: {{host: 127.0.0.1, port: {source.port}}}\n")
        node = other.nodes[0]
        secrets = node.state / "postgresql"
        secrets.mkdir()
        shutil.copy(source.state / "postgresql" / "secrets.json", secrets)
        node.start()
        self.write()
        wait("it follows", 60, lambda: [found.get("standing") for found in node.status().get("nodes") or []] == ["ready"])
        wait("it has every row", 20, lambda: self.count(node) == self.rows)
        node.pgbastion("standby", "promote", "--confirm", other.name, "--override", "upstream.not_writable")
        wait("it can be written to", 30, lambda: node.through("INSERT INTO story VALUES (0)") is None)

    STEPS = (
        adoption, clones, synchronous, switchover, crash, loss, rewind, logical, standby,
        standalone.back_up, standalone.leave, standalone.start_backups,
    )


@loopback
@pytest.mark.parametrize("version", [pytest.param(v, marks=needs_postgres(v) + ([short] if v in (15, 18) else [])) for v in VERSIONS])
def test_lifecycle(lab, version):
    lab.run_steps(Story.STEPS, Story(lab, version))


@loopback
def test_lifecycle_with_translated_messages(lab):
    """Debian's build has the translations."""
    locales.install_russian(lab)
    story = Story(lab, 15, settings=locales.TRANSLATED)
    lab.run_steps(Story.STEPS[: Story.STEPS.index(Story.standby)], story)
    logs = [log.read_text() for node in story.cluster.nodes for log in (node.data / "log").iterdir()]
    expect(any("СООБЩЕНИЕ" in log for log in logs), "the servers' messages were not translated")


@pytest.mark.swift
@pytest.mark.alone
@pytest.mark.inputs("Sources", "Tests/PostgresControlTests", "Tests/Support")
@pytest.mark.parametrize("version", [pytest.param(version, marks=needs_postgres(version)) for version in VERSIONS])
def test_adapter(version):
    tests = SOURCE / ".build/install/release/pgbastionPackageTests.xctest"
    command = [tests, "--testing-library", "swift-testing", "--no-parallel", "--filter", r"^PostgresControlTests\."]
    environment = os.environ | {"PGBASTION_POSTGRES": str(servers.programs(version))}
    expect(subprocess.run(command, cwd=SOURCE, env=environment, stdin=subprocess.DEVNULL).returncode == 0, "the adapter's tests failed")
