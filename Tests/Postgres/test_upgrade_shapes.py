"""Clusters of many shapes, taken from pg_upgrade's checks and the release notes.

Either the dry run refuses while the server goes on, or the upgrade succeeds and pg_dumpall finds the same objects and rows as before.
"""

import re
import signal
import subprocess
import threading
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path

import pytest
from Lab import expect
from Lab.commands import run
from Lab.loopback import LONG_LEASE, first_value, free_ports, query, wait
from Lab.marks import loopback, needs_postgres, short
from Lab.wire import Session
from Postgres import servers
from Postgres.upgrade_cluster import pair

pytestmark = [loopback, pytest.mark.major_upgrade]
LOGICAL = "wal_level = logical\n"
PARTITIONS = """CREATE TABLE m (i int, k int) PARTITION BY RANGE (i); CREATE TABLE m1 PARTITION OF m DEFAULT PARTITION BY HASH (i);
CREATE TABLE m11 PARTITION OF m1 FOR VALUES WITH (MODULUS 1, REMAINDER 0); INSERT INTO m SELECT g, g % 50 FROM generate_series(1, 999) g"""
HAS_STATISTICS = "SELECT count(DISTINCT tablename) = 3 FROM pg_stats WHERE tablename IN ('m', 'm1', 'm11')"
SLOT = "SELECT pg_create_logical_replication_slot('{}', 'pgoutput')"


@dataclass
class Shape:
    old: int | str
    new: int | str
    # Each runs in its own transaction; `(database, statement)` in another database. {home} is the node's directory.
    statements: list = field(default_factory=list)
    settings: str = ""
    initdb: tuple = ()
    # Texts of the dry run's refusal.
    refusal: tuple = ()
    # The check with which the refused upgrade is run anyway.
    override: str = ""
    # Must be true afterward.
    holds: str = "SELECT true"
    # Must be in the dry run's plan.
    note: str = ""


def refused(old, new, statements, *texts, **more):
    return Shape(old, new, statements, refusal=texts, **more)


SHAPES = {
    "regproc-column": refused(15, 18, ["CREATE TABLE t (f regproc)"], "upgrade.pg_upgrade", "reg*"),
    "system-row-type": refused(14, 17, ["CREATE TABLE t (r pg_catalog.pg_am)"], "upgrade.pg_upgrade", "composite type"),
    "aclitem-column": refused(15, 16, ["CREATE TABLE t (a aclitem)"], "upgrade.pg_upgrade", "aclitem"),
    "prepared-transaction": refused(
        17, 18, [SLOT.format("early"), "BEGIN; CREATE TABLE t (); PREPARE TRANSACTION 'left'"], "prepared transactions",
        settings=LOGICAL + "max_prepared_transactions = 2\n", override="upgrade.slots"),
    "closed-database": refused(16, 17, ["CREATE DATABASE closed ALLOW_CONNECTIONS false"], "upgrade.pg_upgrade", "closed"),
    "open-template0": refused(14, 15, ["ALTER DATABASE template0 ALLOW_CONNECTIONS true"], "upgrade.pg_upgrade", "template0"),
    "half-dropped-database": refused(
        16, 18, ["CREATE DATABASE gone", "UPDATE pg_database SET datconnlimit = -2 WHERE datname = 'gone'"], "upgrade.pg_upgrade", "gone"),
    "line-break-in-database-name": refused(15, 18, ['CREATE DATABASE "a\nb"'], "upgrade.pg_upgrade"),
    "removed-setting-of-a-role": refused(
        15, 18, ["CREATE ROLE app", "ALTER ROLE app SET force_parallel_mode = on"], "upgrade.pg_upgrade", "force_parallel_mode"),
    "view-of-a-removed-column": refused(
        16, 17, ["CREATE VIEW v AS SELECT checkpoints_timed FROM pg_stat_bgwriter"], "upgrade.pg_upgrade", "checkpoints_timed"),
    "older-minor-release": refused(
        16, "17.4", ["CREATE VIEW v AS SELECT checkpoints_timed FROM pg_stat_bgwriter"], "likely cause", "17.4 was released before 16."),
    "grant-on-a-removed-function": refused(
        14, 15, ["CREATE ROLE app", "GRANT EXECUTE ON FUNCTION pg_start_backup TO app"], "upgrade.pg_upgrade", "pg_start_backup"),
    "removed-extension": refused(16, 17, ["CREATE EXTENSION adminpack"], "upgrade.extensions", "adminpack"),
    "removed-setting": refused(16, 17, [], "upgrade.configuration", "old_snapshot_threshold", settings="old_snapshot_threshold = 1h\n"),
    "child-without-not-null": refused(
        17, 18, ["CREATE TABLE p (i int NOT NULL); CREATE TABLE c () INHERITS (p); ALTER TABLE c ALTER i DROP NOT NULL"],
        "upgrade.pg_upgrade", "NOT NULL"),
    "table-being-copied": refused(
        15, 17, ["CREATE TABLE t (); CREATE SUBSCRIPTION s CONNECTION 'host=/none' PUBLICATION p WITH (connect = false)",
                 "INSERT INTO pg_subscription_rel SELECT oid, 't'::regclass, 'd' FROM pg_subscription"], "has not finished copying"),
    "function-in-pg-catalog": refused(
        15, 18, ["CREATE FUNCTION pg_catalog.mine() RETURNS int LANGUAGE sql AS 'SELECT 1'"], "upgrade.lost_objects", "pg_catalog.mine()",
        override="upgrade.lost_objects"),
    "slot-before-17": refused(16, 18, [SLOT.format("cdc")], "upgrade.slots", "set up again", settings=LOGICAL, override="upgrade.slots"),
    "slots-without-consumers": refused(
        17, 18, [SLOT.format("behind"), "CREATE TABLE t AS SELECT 1 AS i", SLOT.format("current")], "upgrade.slots", "changes pending",
        settings=LOGICAL, override="upgrade.slots", holds="SELECT array_agg(slot_name::text) = '{{current}}' FROM pg_replication_slots"),
    "early-17": Shape("17.4", 18, ["CREATE TABLE t AS SELECT 1 AS i"]),
    "unlogged-partitioned-table": Shape(17, 18, ["CREATE UNLOGGED TABLE u (i int) PARTITION BY LIST (i)"]),
    "eleven-subscriptions": Shape(
        17, 18, [f"CREATE SUBSCRIPTION s{n} CONNECTION 'host=/none' PUBLICATION p WITH (connect = false)" for n in range(11)],
        holds="SELECT current_setting('max_active_replication_origins')::int >= 11"),
    "partitions-to-17": Shape(15, 17, [PARTITIONS], holds=HAS_STATISTICS),
    "partitions-to-18": Shape(16, 18, [PARTITIONS], holds=HAS_STATISTICS),
    "encodings-and-icu": Shape(
        17, 18, ["CREATE DATABASE latin ENCODING LATIN1 TEMPLATE template0", "CREATE DATABASE bytes ENCODING SQL_ASCII TEMPLATE template0",
                 "CREATE DATABASE icu LOCALE_PROVIDER icu ICU_LOCALE 'de' TEMPLATE template0", """CREATE DATABASE "it's a=b \\ x" """,
                 ("icu", "CREATE TABLE t (s text PRIMARY KEY); INSERT INTO t VALUES ('ä')"),
                 ("bytes", "DO $$ BEGIN EXECUTE 'CREATE TABLE t' || E'\\344 ()'; END $$")]),
    "new-keywords": Shape(
        14, 18, ["CREATE TABLE system_user (json_table int PRIMARY KEY); CREATE ROLE merge_action",
                 "CREATE FUNCTION json_value(json) RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE EXTENSION hstore; CREATE EXTENSION ltree",
                 "CREATE TABLE p (i int PRIMARY KEY) PARTITION BY LIST (i); CREATE TABLE p1 PARTITION OF p DEFAULT",
                 "CREATE TABLE r (i int REFERENCES p CHECK (i > 0)) PARTITION BY LIST (i); CREATE TABLE r1 PARTITION OF r DEFAULT",
                 "CREATE TYPE span AS RANGE (subtype = float8); CREATE DOMAIN d AS int NOT NULL CHECK (VALUE > 0)",
                 "CREATE STATISTICS s ON (i + 1) FROM p1; CREATE POLICY own ON p USING (true); CREATE PUBLICATION out FOR TABLE p",
                 "ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO merge_action; GRANT pg_monitor TO merge_action"]),
    "rewritten-catalog": Shape(
        14, 18, ["CREATE TABLE t (id serial, s text); INSERT INTO t (s) VALUES ('a'); SELECT lo_from_bytea(0, 'large')", "VACUUM FULL"]),
    "database-in-a-tablespace": Shape(
        14, 16, ["CREATE TABLESPACE cold LOCATION '{home}/cold'", "CREATE DATABASE far TABLESPACE cold",
                 ("far", "CREATE TABLE t AS SELECT generate_series(1, 99999) AS i")]),
    "paths-into-the-data-directory": Shape(
        15, 18, [], settings="include '{home}/data/more.conf'\nlogging_collector = on\nexternal_pid_file = '{home}/server.pid'\n",
        holds="SELECT current_setting('work_mem') = '7MB'"),
    "origin-of-another-program": Shape(
        17, 18, ["SELECT pg_replication_origin_create('mirror')", "SELECT pg_replication_origin_advance('mirror', '1/23')"],
        holds="SELECT pg_replication_origin_progress('mirror', false) = '1/23'"),
    "large-segments-and-checksums": Shape(
        15, 18, ["CREATE TABLE t AS SELECT 1 AS i"], initdb=("--wal-segsize=32", "--data-checksums"),
        settings="track_commit_timestamp = on\n", holds="SELECT current_setting('data_checksums') = 'on'",
        note="commit timestamps are not kept"),
    "database-that-refuses-changes": Shape(
        17, 18, ["CREATE DATABASE locked", ("locked", """CREATE TABLE t AS SELECT 1 AS i;
            CREATE FUNCTION no() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''no DDL''; END';
            CREATE EVENT TRIGGER no ON ddl_command_start EXECUTE FUNCTION no()"""),
                 "ALTER DATABASE locked SET default_transaction_read_only = on"]),
    "extension-with-an-update": Shape(
        14, 17, ["CREATE EXTENSION pg_stat_statements"], settings="shared_preload_libraries = '$libdir/pg_stat_statements'\n",
        note="pg_stat_statements (1.9 to 1.11)", holds="SELECT extversion = '1.11' FROM pg_extension WHERE extname = 'pg_stat_statements'"),
    "tablespace-in-the-data-directory": refused(
        15, 18, ["COPY (SELECT WHERE false) TO PROGRAM 'mkdir inner'", "CREATE TABLESPACE inner_space LOCATION '{home}/data/inner'"],
        "upgrade.files", "inside the data directory"),
}
SHORT = ["removed-setting-of-a-role"]


def programs(version: int | str) -> Path:
    return servers.programs(servers.pinned(version))


def start(lab, old, new, size=1, settings="", initdb=(), is_running=False):
    cluster = lab.cluster(size=size, version=servers.pinned(old), extra=LONG_LEASE)
    cluster.edit("{bin_dir:", f"{{upgrade_bin_dir: {programs(new).resolve()}, bin_dir:", reload=False)
    node = cluster.nodes[0]
    node.initdb(*initdb, settings=node.own_settings * is_running + settings.format(home=node.home))
    (node.data / "more.conf").write_text("work_mem = 7MB\n")
    (node.home / "cold").mkdir()
    if is_running:
        cluster.run("pg_ctl", "-D", node.data, "-l", node.home / "server.log", "-w", "start")
    cluster.start()
    return cluster


def upgrade(node, new, *options):
    return node.pgbastion("postgres", "upgrade", "--to", str(servers.major(new)), *options, check=False)


def expect_success(done):
    expect(done.returncode == 0 and "ANALYZE failed" not in done.stdout + done.stderr, f"the upgrade failed: {done.stdout} {done.stderr}")


def contents(node, new):
    """The names of the objects, the rows and the sequences' values. How an object is defined is spelled differently by each version."""
    dump = subprocess.run(
        [programs(new) / "pg_dumpall", "-h", node.run, "-p", str(node.port), "-U", "postgres"], capture_output=True, timeout=120)
    if dump.returncode:
        return None
    kept = rb"(?m)^(?:-- Name: .*|CREATE ROLE .*|SELECT pg_catalog\.(?:setval|lowrite).*|COPY (?s:.*?)\n\\\.$)"
    return set(re.findall(kept, dump.stdout))


def leftovers(node):
    return list(node.home.rglob("*pgbastion-upgrade-check*"))


@pytest.mark.parametrize("name", [
    pytest.param(name, marks=needs_postgres(servers.pinned(shape.old), servers.pinned(shape.new)) + [short] * (name in SHORT))
    for name, shape in SHAPES.items()])
def test_shape(lab, name):
    shape = SHAPES[name]
    (node,) = start(lab, shape.old, shape.new, settings=shape.settings, initdb=shape.initdb).nodes
    for step in shape.statements:
        database, statement = step if isinstance(step, tuple) else ("postgres", step)
        query(node.socket, statement.format(home=node.home), database=database, within=120)
    wait("the node has reported its slots", 20, lambda: len(node.slots()) == int(node.ask("SELECT count(*) FROM pg_replication_slots")))
    before, postmaster = contents(node, shape.new), node.postmaster()
    options = ["--keep-none"] + ["--override", shape.override] * bool(shape.override)
    dry = upgrade(node, shape.new, "--dry-run", *(options if name == "prepared-transaction" else options[:1]))
    print(dry.stdout + dry.stderr)
    expect(node.postmaster() == postmaster and not leftovers(node), f"the dry run changed the node: {leftovers(node)}")
    expect("external_pid_file" not in shape.settings or (node.home / "server.pid").exists(), "the rehearsal deleted the server's PID file")
    expect(dry.returncode == (3 if shape.refusal else 0), f"the dry run ended with {dry.returncode}")
    expect(all(text in dry.stdout + dry.stderr for text in (*shape.refusal, shape.note)), "the dry run does not say why, or what changes")
    if shape.refusal and (not shape.override or name == "prepared-transaction"):
        return
    expect_success(upgrade(node, shape.new, "--confirm", "main", *options))
    expect(int(node.ask("SHOW server_version_num")) // 10000 == shape.new, "the old version runs")
    expect(before and not before - contents(node, shape.new), f"lost: {before and before - contents(node, shape.new)}")
    expect(node.ask(shape.holds.format()) == "t", f"not true: {shape.holds}; slots: {node.slots()}")


class Publisher(threading.Thread):
    """A plain server whose table has no key, so a change that is applied twice shows."""

    def __init__(self, lab, version):
        super().__init__(daemon=True)
        self.programs, self.data, self.port = programs(version), lab.directory / "publisher", free_ports()
        self.address, self.is_over = ("127.0.0.1", self.port), False
        run(self.programs / "initdb", "-D", self.data, "-U", "postgres", "--auth=trust", "--no-sync")
        options = f"-p {self.port} -k {self.data} -c wal_level=logical -c fsync=off"
        run(self.programs / "pg_ctl", "-D", self.data, "-l", self.data / "log", "-o", options, "-w", "start")
        query(self.address, "CREATE TABLE t (i serial); CREATE PUBLICATION p FOR TABLE t")

    def run(self):
        with closing(Session(self.address, user="postgres")) as session:
            while not self.is_over:
                session.query("INSERT INTO t DEFAULT VALUES; SELECT pg_sleep(0.05)", 60)

    def last_rows(self):
        self.is_over = True
        self.join(60)
        return rows(self.address)


def rows(address):
    return first_value(query(address, "SELECT count(*) || ' ' || coalesce(sum(i), 0) FROM t"))


@pytest.mark.parametrize("old, new", [pair(14, 15), pair(15, 18), pair(17, 18)])
def test_subscription_goes_on(lab, old, new):
    """With changes before, during and after the upgrade; and after a switchover, which needs the position on the replica too."""
    publisher = Publisher(lab, old)
    cluster = start(lab, old, new, size=2)
    first, second = cluster.nodes
    connection = f"host=127.0.0.1 port={publisher.port} user=postgres"
    query(first.socket, "CREATE TABLE t (i int)", f"CREATE SUBSCRIPTION s CONNECTION '{connection}' PUBLICATION p")
    publisher.start()
    wait("the table is copied", 60, lambda: first.ask("SELECT srsubstate FROM pg_subscription_rel") == "r" and rows(first.socket) != "0 0")

    def is_upgraded():
        """A new replica may reconnect once, probably when the members begin to require TLS. That refusal changes nothing."""
        done = upgrade(first, new, "--keep-none", "--confirm", "main")
        if "replica.caught_up" not in done.stderr:
            expect_success(done)
        return done.returncode == 0

    wait("the upgrade is accepted", 180, is_upgraded)
    cluster.wait_until_healthy()
    cluster.switch_over(second)
    expected = publisher.last_rows()
    wait(f"the subscriber has exactly the rows {expected}", 60, lambda: rows(second.socket) == expected)


@pytest.mark.parametrize("old, new", [pair(17, 18)])
def test_consumer_keeps_its_slot(lab, old, new):
    (node,) = start(lab, old, new, settings=LOGICAL).nodes
    subscriber = Publisher(lab, old)
    query(node.socket, "CREATE TABLE t (i int); CREATE PUBLICATION out FOR TABLE t; INSERT INTO t VALUES (1)")
    query(subscriber.address, f"CREATE SUBSCRIPTION s CONNECTION 'host=127.0.0.1 port={node.port} user=postgres' PUBLICATION out")
    wait("the table is copied", 60, lambda: rows(subscriber.address) == "1 1" and [slot["active"] for slot in node.slots()] == [True])
    expect_success(upgrade(node, new, "--keep-none", "--confirm", "main"))
    node.ask("INSERT INTO t VALUES (2)")
    wait("the consumer goes on", 60, lambda: rows(subscriber.address) == "2 3")


@pytest.mark.parametrize("old, new", [pair(17, 18)])
def test_rollback_returns_a_slot_that_was_left_behind(lab, old, new):
    cluster = start(lab, old, new, settings=LOGICAL)
    (node,) = cluster.nodes
    query(node.socket, "SELECT pg_create_logical_replication_slot('behind', 'test_decoding')", "CREATE TABLE t AS SELECT 1 AS i")
    wait("the node has reported its slot", 20, node.slots)
    expect_success(upgrade(node, new, "--keep-none", "--confirm", "main", "--override", "upgrade.slots", "--no-wait"))
    wait("the slot is set aside", 60, lambda: list(node.home.glob("*upgrade-old/*upgrade-slots/behind")))
    node.pgbastion("postgres", "upgrade-rollback", "--confirm", "main")
    cluster.wait_until_healthy()
    changes = node.column("SELECT data FROM pg_logical_slot_get_changes('behind', NULL, NULL)")
    expect(any("INSERT" in change for change in changes), f"the pending change is lost: {changes}")


@pytest.mark.parametrize("old, new", [pair(15, 18)])
def test_rehearsal_beside_changes_of_schema_and_tablespaces(lab, old, new):
    """The copy replays the WAL of these changes, and must never write where the server has its files."""
    (node,) = start(lab, old, new).nodes
    node.ask("CREATE TABLE big AS SELECT n, repeat('x', 500) AS filler FROM generate_series(1, 100000) n")
    tables = [
        "CREATE TABLE t AS SELECT * FROM big LIMIT 100", "UPDATE big SET filler = 'y' WHERE n > 99990", "VACUUM FULL pg_am",
        "DROP TABLE t"]
    spaces = [
        f"CREATE TABLESPACE cold LOCATION '{node.home}/cold'", "CREATE TABLE c TABLESPACE cold AS SELECT 1", "DROP TABLE c",
        "DROP TABLESPACE cold"]
    for statements, passes in ((tables, True), (spaces, False)):
        is_over, errors = threading.Event(), []

        def change(statements=statements, is_over=is_over, errors=errors):
            try:
                while not is_over.is_set():
                    query(node.socket, *statements, within=60)
            except Exception as error:  # noqa: BLE001
                errors.append(error)

        thread = threading.Thread(target=change, daemon=True)
        thread.start()
        dry = upgrade(node, new, "--keep-none", "--dry-run")
        is_over.set()
        thread.join(120)
        expect(not errors and not leftovers(node), f"the rehearsal disturbed the server: {errors} {leftovers(node)}")
        expect((dry.returncode == 0) == passes, f"{dry.stdout} {dry.stderr}")
        expect(passes or "tablespace was created or dropped" in dry.stdout + dry.stderr, dry.stderr)


@pytest.mark.parametrize("old, new", [pair(15, 18, short), pair(14, 17)])
def test_rehearsal_beside_a_vacuum(lab, old, new):
    """Without `wal_log_hints` and checksums, its WAL records have no page image, and refer to pages that are empty in the copy."""
    (node,) = start(lab, old, new, settings="autovacuum_naptime = 1\n", is_running=True).nodes
    expect(node.ask("SHOW wal_log_hints") == "off", "the adopted server was restarted")
    node.ask("""CREATE TABLE big WITH (autovacuum_vacuum_cost_limit = 1, autovacuum_vacuum_cost_delay = 5)
        AS SELECT n, repeat('x', 500) AS filler FROM generate_series(1, 100000) n""")
    is_vacuuming = "SELECT count(*) FROM pg_stat_progress_vacuum WHERE relid = 'big'::regclass AND heap_blks_scanned > 0"
    wait("autovacuum works on the table", 60, lambda: node.ask(is_vacuuming) == "1")
    expect_success(upgrade(node, new, "--keep-none", "--dry-run"))


@pytest.mark.parametrize("old, new", [pair(15, 18)])
def test_daemon_killed_in_a_rehearsal(lab, old, new):
    (node,) = start(lab, old, new).nodes
    postmaster = node.postmaster()
    threading.Thread(target=upgrade, args=(node, new, "--keep-none", "--dry-run"), daemon=True).start()
    wait("a server of the rehearsal runs", 60, lambda: list(node.home.glob("*upgrade-check/new/postmaster.pid")))
    node.stop_daemon(signal.SIGKILL)
    node.start()
    wait("the copies are deleted", 60, lambda: not leftovers(node))
    expect(upgrade(node, new, "--keep-none", "--dry-run").returncode == 0, "the next rehearsal fails")
    expect(node.postmaster() == postmaster, "the node's own server was restarted")
