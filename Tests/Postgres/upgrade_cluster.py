"""A cluster with data worth upgrading, and a client that keeps writing to it."""

import os
from contextlib import closing

import pytest
from Lab import expect
from Lab.clients import Ledger, Writer
from Lab.loopback import DEBIAN, Cluster, first_value, query, wait
from Lab.marks import needs_postgres
from Lab.wire import Session
from Postgres import servers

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
# Two of those to which initdb gives another value than the built-in one; the cluster aligns all of them together.
SETTINGS = "SELECT string_agg(setting, ' ' ORDER BY name) FROM pg_settings WHERE name IN ('default_text_search_config', 'TimeZone')"
TABLES = ["orders", "documents", "totals", "bulk", "(SELECT oid, md5(lo_get(oid)) FROM pg_largeobject_metadata)"]


def pair(old: int, new: int, *marks: pytest.MarkDecorator) -> object:
    """The parameters of a test that upgrades between the pinned releases of these versions."""
    return pytest.param(old, new, marks=[*needs_postgres(servers.pinned(old), servers.pinned(new)), *marks])


def sql(node, statement):
    """The first value from the database with the test's data."""
    return first_value(query(node.socket, statement, database=DATABASE, within=900))


class UpgradeCluster(Cluster):
    """Three nodes with a tablespace. node1 has a separate WAL directory, and optionally Debian's layout. node2 has a data
    directory that cannot be renamed, like a mount point."""

    def create(self, old_version, new_version, megabytes, uses_debian_layout):
        self.old_version, self.new_version = old_version, new_version
        self.new_programs = servers.programs(servers.pinned(new_version)).resolve()
        self.megabytes, self.ledger = megabytes, Ledger("written")
        self.debian_name = "upgraded" if uses_debian_layout else None
        fixed = self.nodes[1].home / "volume" / "data"
        self.edit("{bin_dir:", f"{{upgrade_bin_dir: {self.new_programs}, bin_dir:", reload=False)
        self.edit(str(self.nodes[1].data), str(fixed), nodes=self.nodes[1:2], reload=False)
        self.nodes[1].data = fixed
        first, second, _ = self.nodes
        first.initdb(f"--waldir={first.home}/wal", settings=first.own_settings + "shared_preload_libraries = 'pg_stat_statements'\n")
        # Debian's files are not cloned, and a switchover to a node that does not archive is refused.
        (first.data / "postgresql.auto.conf").write_text("archive_mode = on\narchive_command = 'true'\n")
        options = ["-o", f"-c config_file={self.adopt_debian_layout()}"] if self.debian_name else []
        self.run("pg_ctl", "-D", first.data, "-l", first.home / "server.log", *options, "-w", "start")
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
        self.join_others()
        self.wait_for_equal_settings()
        self.wait_until_whole(self.old_version)

    def wait_for_equal_settings(self):
        """Replicas lack the settings in Debian's file until the cluster has seen the difference for 3 s, and manages them."""
        first, *replicas = self.nodes
        wait("the replicas have the primary's settings", 120, lambda: {node.ask(SETTINGS) for node in replicas} == {first.ask(SETTINGS)})

    def start_writer(self, node):
        """Through the node's proxy, each row in a new session."""
        writer = Writer(self.ledger, lambda: Session(node.proxy, user="postgres", within=120), pause=0.1, timeout=120, reconnects=True)
        writer.start()
        return writer

    def finish(self, writer):
        """Writes continue, and every acknowledged row is there. The proxy finds the primary: a restarted node may name a former one."""
        writer.wait_for_rows(1, timeout=60)
        writer.stop()
        with closing(writer.connect()) as session:
            lost = writer.times.keys() - self.ledger.rows(session)
        expect(not lost, f"{len(lost)} acknowledged rows are lost")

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
        return (node or self.nodes[2]).operation("postgres.upgrade-status")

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

        def has_problems():
            return any(row.get("readiness_problems") for node in self.nodes for row in node.status().get("nodes") or [])

        def is_ready():
            return self.is_whole() and is_protected() and not has_problems() and all(self.version(node) == version for node in self.nodes)

        wait(f"three healthy nodes of PostgreSQL {version}", 120 + self.megabytes // 4, is_ready)

    def wait_until_clean(self):
        def leftovers():
            names = [name for _, directories, files in os.walk(self.directory) for name in directories + files]
            return [name for name in names if "pgbastion-upgrade-" in name or name == "upgrade.json"]

        wait("the files of the upgrade are deleted", 60, lambda: not leftovers())
