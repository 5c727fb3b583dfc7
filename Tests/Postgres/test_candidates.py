"""SE6, SE13: a replica with damaged pages, or without an output plugin, is not chosen."""

import shutil

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, query, wait
from Lab.marks import loopback

pytestmark = [loopback, pytest.mark.postgres]


def wait_for_text(node, text, is_shown=True):
    def is_so():
        return (text in node.pgbastion("status", check=False).stdout) == is_shown

    wait(f"status {'shows' if is_shown else 'no longer shows'} {text}", 60, is_so)


def expect_refused(primary, target, text):
    done = primary.pgbastion("switchover", "--to", target.name, "--yes", check=False)
    expect(done.returncode == 3 and text in done.stdout + done.stderr, f"the switchover was not refused: {done.stdout} {done.stderr}")


def test_checksum_failures_count_until_a_clone(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    first, second, third = cluster.nodes
    first.initdb("--data-checksums")
    cluster.start()
    first.ask("CREATE TABLE t WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 5000) AS n")
    query(first.socket, "VACUUM (FREEZE, ANALYZE) t", "CHECKPOINT")
    path = first.ask("SELECT pg_relation_filepath('t')")
    # The copy has the table, and its replay does not write it again.
    first.pgbastion("node", "reinit", second.name, "--method", "basebackup", "--yes")
    cluster.wait_until_healthy()
    with open(second.data / path, "r+b") as file:
        file.seek(5 * 8192 + 4000)
        file.write(b"damaged")
    query(second.socket, "SET ignore_checksum_failure = on", "SELECT count(*) FROM t")
    damaged = 'node2: PostgreSQL has counted checksum failures in database "postgres"'
    wait_for_text(first, damaged)
    wait("the record is written", 10, (second.state / "postgresql/checksum-failures.json").exists)
    second.lose_power()
    second.start()
    cluster.wait_until_healthy()
    expect(second.ask("SELECT sum(checksum_failures) FROM pg_stat_database") == "0", "PostgreSQL has kept its counter")
    wait_for_text(first, damaged)
    expect_refused(first, second, "checksum failures")
    first.pgbastion("switchover", "--yes")
    expect(third.ask("SELECT pg_is_in_recovery()") == "f", "the intact replica was not chosen")
    cluster.wait_until_healthy()
    third.pgbastion("node", "reinit", second.name, "--method", "basebackup", "--yes")
    cluster.wait_until_healthy()
    cluster.switch_over(second, retried=("replica.caught_up", "replica.can_take_over"))
    expect(second.ask("SELECT count(*) FROM t") == "5000", "the table is not repaired")


def test_output_plugin_that_a_replica_lacks(lab):
    """node2 has a copy of PostgreSQL's installation, which finds its files relative to its programs."""
    cluster = lab.cluster(size=2, extra=LONG_LEASE)
    first, second = cluster.nodes
    libraries, shared = second.home / "usr/lib/postgresql/15", second.home / "usr/share/postgresql/15"
    shutil.copytree("/usr/lib/postgresql/15", libraries, ignore=shutil.ignore_patterns("bitcode", "test_decoding.so"))
    shutil.copytree("/usr/share/postgresql/15", shared, ignore=shutil.ignore_patterns("man"), symlinks=True)
    cluster.edit(str(cluster.programs), str(libraries / "bin"), nodes=[second], reload=False)
    first.initdb(settings="wal_level = logical\n")
    cluster.start()
    first.ask("SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')")
    lacking = 'output plugin "test_decoding" differs: not installed here'
    wait_for_text(first, f"node2: {lacking}")
    expect_refused(first, second, "test_decoding")
    shutil.copy("/usr/lib/postgresql/15/lib/test_decoding.so", libraries / "lib")
    wait_for_text(first, lacking, is_shown=False)
    cluster.switch_over(second, retried=("replica.caught_up", "replica.has_logical_slots"))
    second.ask("CREATE TABLE t AS SELECT 1 AS n")
    changes = second.ask("SELECT count(*) FROM pg_logical_slot_get_changes('cdc', NULL, NULL) WHERE data ~ 'INSERT'")
    expect(changes == "1", f"the consumer has received {changes} rows")
