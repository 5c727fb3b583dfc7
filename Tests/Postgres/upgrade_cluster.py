"""A cluster with data worth upgrading, and a client that keeps writing to it."""

import contextlib
import os
import pathlib
import subprocess
import threading
import time

from cluster import Cluster, Failure, wait
from Lab.wire import Session, SQLError, get

DEBIAN = pathlib.Path("/etc/postgresql")
DATABASE = "shop"
SCHEMA = """
CREATE EXTENSION amcheck; CREATE EXTENSION hstore; CREATE EXTENSION pg_trgm; CREATE EXTENSION citext; CREATE EXTENSION pg_stat_statements;
CREATE TABLE orders (id serial PRIMARY KEY, customer citext, tags hstore, note text);
INSERT INTO orders (customer, tags, note) SELECT 'Customer' || n, hstore('n', n::text), md5(n::text) FROM generate_series(1, 20000) n;
CREATE INDEX ON orders USING gin (note gin_trgm_ops) TABLESPACE outside;
CREATE TABLE documents TABLESPACE outside AS
  SELECT n AS id, (SELECT string_agg(md5((n * m)::text), '') FROM generate_series(1, 300) m) AS body FROM generate_series(1, 200) n;
CREATE MATERIALIZED VIEW totals AS SELECT left(note, 2) AS prefix, count(*) FROM orders GROUP BY 1;
SELECT lo_from_bytea(0, convert_to(body, 'UTF8')) FROM documents WHERE id <= 50;
CREATE TABLE bulk (id int PRIMARY KEY, filler text);
INSERT INTO bulk SELECT n, repeat(md5(n::text), 30) FROM generate_series(1, {rows}) n;
CREATE UNLOGGED TABLE cache (id int PRIMARY KEY);
DELETE FROM orders WHERE id % 7 = 0
"""
DIGEST = "SELECT count(*) || ' ' || sum(hashtextextended(t::text, 0)::numeric) FROM {} t"
TABLES = ["orders", "documents", "totals", "bulk", "(SELECT oid, md5(lo_get(oid)) FROM pg_largeobject_metadata)"]


def expect(condition, message):
    if not condition:
        raise Failure(message)


def run(programs, name, *arguments, cwd="/"):
    done = subprocess.run(
        [programs / name, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", timeout=900, cwd=cwd)
    expect(done.returncode == 0, f"{name}: {done.stdout.strip()[-600:]} {done.stderr.strip()[-600:]}")


def sql(node, statement):
    """The first value from the database with the test's data."""
    session = Session(str(node.run / f".s.PGSQL.{node.port}"), user="postgres", database=DATABASE, within=20)
    try:
        rows, _ = session.query(statement, within=900)
        return rows[0][0] if rows else None
    finally:
        session.close()


class Writer(threading.Thread):
    """Inserts numbered rows through one node's proxy, each in a new session."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node, self.acknowledged, self.errors, self.longest_gap, self.is_stopping = node, [], [], 0.0, False
        self.start()

    def run(self):
        number, last = time.time_ns(), time.monotonic()
        while not self.is_stopping:
            number += 1
            try:
                session = Session(("127.0.0.1", self.node.writes), user="postgres", within=120)
                try:
                    session.query(f"INSERT INTO written VALUES ({number})", within=120)
                finally:
                    session.close()
                self.acknowledged.append(number)
                self.longest_gap, last = max(self.longest_gap, time.monotonic() - last), time.monotonic()
            except (OSError, SQLError) as error:
                self.errors.append(str(error))
            time.sleep(0.1)

    def finish(self):
        """Writes continue, and every acknowledged row is there. The proxy finds the primary: a restarted node may name a former one."""
        count = len(self.acknowledged)
        wait("a further write", 60, lambda: len(self.acknowledged) > count)
        self.is_stopping = True
        self.join()
        with contextlib.closing(Session(("127.0.0.1", self.node.writes), user="postgres", within=120)) as session:
            rows, _ = session.query("SELECT number FROM written", within=120)
        lost = set(self.acknowledged) - {int(number) for (number,) in rows}
        expect(not lost, f"{len(lost)} acknowledged rows are lost")


class UpgradeCluster(Cluster):
    """Three nodes with a tablespace. node1 has a separate WAL directory, and optionally Debian's layout. node2 has a data
    directory that cannot be renamed, like a mount point."""

    def __init__(self, directory, program, old, new, megabytes, uses_debian_layout):
        (self.old_version, old_programs), (self.new_version, self.new_programs) = old, new
        extra = f"failover: {{primary_lease: 10s}}\nbackup: {{dir: {directory}/backups}}\n"
        super().__init__("main", directory, program, old_programs, nodes=3, extra=extra)
        self.megabytes, self.expected = megabytes, None
        self.debian_name = directory.name if uses_debian_layout else None
        fixed = self.nodes[1].home / "volume" / "data"
        for node in self.nodes:
            text = node.configuration.read_text().replace("{bin_dir:", f"{{upgrade_bin_dir: {self.new_programs}, bin_dir:")
            node.configuration.write_text(text.replace(str(self.nodes[1].data), str(fixed)))
        self.nodes[1].data = fixed

    def create(self):
        first, second, _ = self.nodes
        run(self.programs, "initdb", "-D", first.data, "-U", "postgres", "--auth=trust", "--no-sync", "-E", "UTF8", "--locale=C",
            f"--waldir={first.home}/wal")
        with open(first.data / "postgresql.conf", "a") as file:
            file.write(f"port = {first.port}\nlisten_addresses = '127.0.0.1'\nunix_socket_directories = '{first.run}'\n"
                       "dynamic_shared_memory_type = mmap\nshared_preload_libraries = 'pg_stat_statements'\n"
                       "archive_mode = on\narchive_command = 'true'\n")
        options = ["-o", f"-c config_file={self.adopt_debian_layout()}"] if self.debian_name else []
        run(self.programs, "pg_ctl", "-D", first.data, "-l", first.home / "server.log", *options, "-w", "start")
        (first.home / "tablespace").mkdir()
        for statement in (f"CREATE TABLESPACE outside LOCATION '{first.home}/tablespace'", f"CREATE DATABASE {DATABASE}",
                          "CREATE TABLE written (number bigint PRIMARY KEY)"):
            first.column(statement)
        sql(first, SCHEMA.format(rows=self.megabytes * 1024))
        self.expected = self.digest(first)
        first.start()
        wait("the first node serves", 60, lambda: self.primary() is first)
        second.data.mkdir(parents=True, mode=0o700)
        second.data.parent.chmod(0o555)
        for node in self.nodes[1:]:
            node.start()
            wait(f"{node.name} is a member", 60, lambda node=node: first.pgbastion(
                "peer", "add", node.name, f"127.0.0.1:{node.raft}", check=False).returncode == 0)
        self.wait_until_whole(self.old_version)

    def adopt_debian_layout(self):
        """node1 gets its configuration from /etc, as if pg_createcluster had made it."""
        first, directory = self.nodes[0], DEBIAN / str(self.old_version) / self.debian_name
        directory.mkdir(parents=True)
        for name in ("postgresql.conf", "pg_hba.conf", "pg_ident.conf"):
            (directory / name).write_bytes((first.data / name).read_bytes())
            (first.data / name).unlink()
        with open(directory / "postgresql.conf", "a") as file:
            file.write(f"data_directory = '{first.data}'\nhba_file = '{directory}/pg_hba.conf'\nident_file = '{directory}/pg_ident.conf'\n")
        return directory / "postgresql.conf"

    def upgrade(self, node=None):
        """What `postgres upgrade-status` says."""
        answer = get(str((node or self.nodes[2]).run / "api.sock"), "/v1/operations/postgres.upgrade-status")
        return (answer or {}).get("data") or {}

    @staticmethod
    def digest(node):
        return [sql(node, DIGEST.format(table)) for table in TABLES]

    def verify(self, version, nodes):
        """These nodes run the version, and have the data from before."""
        for node in nodes:
            wait(f"{node.name} runs PostgreSQL {version}", 120, lambda node=node: self.version(node) == version)
            expect(self.digest(node) == self.expected, f"the data on {node.name} differs")
            sql(node, "SELECT bt_index_check('orders_pkey', true), bt_index_check('pg_class_oid_index', true)")
            found = sql(node, "SET enable_seqscan = off; SELECT count(*) FROM orders WHERE note LIKE '%' || md5('1') || '%'")
            expect(found == "1", f"the index in the tablespace of {node.name} finds {found} rows")

    @staticmethod
    def version(node):
        return int(node.ask("SHOW server_version_num")) // 10000

    def wait_until_whole(self, version):
        def is_protected():
            synchronous = self.nodes[0].status().get("synchronous") or {}
            return len(synchronous.get("members") or []) == 2 and not synchronous.get("changing")

        def is_ready():
            return self.is_whole() and is_protected() and all(self.version(node) == version for node in self.nodes)

        wait(f"three healthy nodes of PostgreSQL {version}", 120 + self.megabytes // 4, is_ready)

    def wait_until_clean(self):
        def leftovers():
            names = [name for _, directories, files in os.walk(self.directory) for name in directories + files]
            return [name for name in names if "pgbastion-upgrade-" in name or name == "upgrade.json"]

        wait("the files of the upgrade are deleted", 60, lambda: not leftovers())

    def stop(self):
        super().stop()
        if self.nodes[1].data.parent.exists():
            self.nodes[1].data.parent.chmod(0o755)
