"""SE6: `verify` finds a flipped byte on any node, and raises no false alarm under load."""

import json
import os
import random
import signal
import subprocess
from contextlib import contextmanager

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, query, wait
from Lab.marks import loopback, numbers

pytestmark = [loopback, pytest.mark.postgres]

TRIES = 20
PAGE = 8192
RELATIONS = {"public.t": "table", "public.t_pkey": "index"}
SESSIONS = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbastion_verify'"
# Rewrites pages, splits and empties indexes, truncates and drops files, and takes locks that conflict with recovery.
LOAD = """\\set n random(1, 20000)
UPDATE busy SET v = md5(v) WHERE n BETWEEN :n AND :n + 50;
CREATE TABLE scratch AS SELECT generate_series(1, 2000) AS n;
CREATE INDEX ON scratch (n);
DELETE FROM scratch;
VACUUM scratch, busy;
DROP TABLE scratch;
"""


def verify(node, *options):
    done = node.pgbastion("verify", "--max-rate", "0", "-o", "json", *options, check=False)
    expect(done.stdout, f"verify gave no result: {done.stderr}")
    return done.returncode, json.loads(done.stdout)["data"]


def expect_intact(node):
    status, data = verify(node)
    expect(status == 0 and data["ok"], f"a false alarm, with status {status}: {data}")
    return data


def flip(path, position):
    with open(path, "r+b") as file:
        file.seek(position)
        (byte,) = file.read(1)
        file.seek(position)
        file.write(bytes([byte ^ 0xFF]))


def write_everything(cluster):
    first, *others = cluster.nodes
    first.ask("CHECKPOINT")
    end = first.ask("SELECT pg_current_wal_flush_lsn()")
    for node in others:
        wait(f"{node.name} has replayed", 60, lambda node=node: node.ask(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t")
        node.ask("CHECKPOINT")


def expect_found(cluster, chance, offset=None):
    """Flips a byte, and flips it back afterwards."""
    first, node, name = cluster.nodes[0], chance.choice(cluster.nodes), chance.choice(sorted(RELATIONS))
    path = node.data / first.ask(f"SELECT pg_relation_filepath('{name}')")
    block, offset = chance.randrange(path.stat().st_size // PAGE), chance.randrange(PAGE) if offset is None else offset
    print(f"{node.name}: {name}, block {block}, byte {offset}")
    flip(path, block * PAGE + offset)
    status, data = verify(chance.choice(cluster.nodes))
    found = [
        (entry["node"], each["database"], each["kind"], each["name"], each["block"])
        for entry in data["nodes"] for each in entry["result"]["findings"]]
    expect(status == 9 and found == [(node.name, "postgres", RELATIONS[name], name, block)], f"status {status}: {data}")
    repair = " ".join(line for entry in data["nodes"] for line in entry["repair"])
    wanted = "REINDEX INDEX" if RELATIONS[name] == "index" else "switchover --to" if node is first else f"node reinit {node.name}"
    expect(wanted in repair, f"the repair lacks {wanted}: {repair}")
    obstacle = f"{node.name}: `pgbastion verify` has found damage in {RELATIONS[name]} {name}"
    wait("status shows the damage", 30, lambda: obstacle in first.pgbastion("status", check=False).stdout)
    flip(path, block * PAGE + offset)
    status, data = verify(first, "--node", node.name)
    expect(status == 0 and [entry["node"] for entry in data["nodes"]] == [node.name], f"still damaged: {data}")
    wait("status no longer shows it", 30, lambda: "damage" not in first.pgbastion("status", check=False).stdout)


@contextmanager
def running(*words):
    process = subprocess.Popen(list(map(str, words)), stdin=subprocess.DEVNULL)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


@pytest.mark.parametrize("seed", numbers("SEED", [1]))
def test_flipped_bytes_are_found_and_load_is_no_alarm(lab, seed):
    chance = random.Random(seed)
    cluster = lab.cluster(extra=LONG_LEASE)
    first = cluster.nodes[0]
    first.initdb("--data-checksums", settings="max_standby_streaming_delay = 10ms\nshared_buffers = 2MB\n")
    cluster.start()
    query(
        first.socket, "CREATE TABLE t (n int PRIMARY KEY, v text) WITH (autovacuum_enabled = off)",
        "INSERT INTO t SELECT n, md5(n::text) FROM generate_series(1, 20000) n", "CREATE TABLE busy AS TABLE t",
        "CREATE INDEX ON busy (n)", "CREATE INDEX ON busy (v)", "VACUUM (FREEZE, ANALYZE)")
    write_everything(cluster)
    expect("CREATE EXTENSION amcheck" in json.dumps(expect_intact(first)), "the result does not say what was left out")
    expect(first.ask("SELECT count(*) FROM pg_extension WHERE extname = 'amcheck'") == "0", "verify has changed the database")
    # A base backup skips a page with a high LSN.
    expect_found(cluster, chance, offset=3)
    for number in range(TRIES):
        if number == TRIES // 2:
            first.ask("CREATE EXTENSION amcheck")
        expect_found(cluster, chance)

    script = cluster.directory / "load.sql"
    script.write_text(LOAD)
    pgbench = (cluster.programs / "pgbench", "-n", "-R10", "-T3600", f"--random-seed={seed}", "-f", script)
    with running(*pgbench, "-h", first.run, "-p", first.port, "-U", "postgres", "postgres") as load:
        for _ in range(TRIES):
            expect("by amcheck" in json.dumps(expect_intact(chance.choice(cluster.nodes))), "amcheck did not run")
        expect(load.poll() is None, "the load has ended early")

    with running(cluster.program, "verify", "--max-rate", "64KiB", "--config", first.configuration) as slow:
        wait("every node works", 30, lambda: all(node.ask(SESSIONS) != "0" for node in cluster.nodes))
        slow.send_signal(signal.SIGINT)
        expect(slow.wait(timeout=30) == 130, "the exit status is not that of an interruption")
    wait("nothing is left running", 20, lambda: all(node.ask(SESSIONS) == "0" for node in cluster.nodes))


def test_without_checksums_only_amcheck_counts(lab):
    cluster = lab.cluster(size=1, extra=LONG_LEASE)
    (node,) = cluster.nodes
    node.initdb()
    cluster.start()
    status, data = verify(node)
    expect(status == 2 and not data["ok"] and "this cluster lacks" in json.dumps(data), f"status {status}: {data}")
    for database in ("postgres", "template1"):
        query(node.socket, "CREATE EXTENSION amcheck", database=database)
    expect_intact(node)
    # The index is no longer in the order that its operator class defines.
    query(
        node.socket, "CREATE FUNCTION compare(int, int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT btint4cmp($1, $2)'",
        "CREATE OPERATOR CLASS own FOR TYPE int USING btree AS OPERATOR 1 <, OPERATOR 3 =, FUNCTION 1 compare(int, int)",
        "CREATE TABLE t AS SELECT generate_series(1, 100) AS n", "CREATE INDEX disordered ON t (n own)",
        "CREATE OR REPLACE FUNCTION compare(int, int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT btint4cmp($2, $1)'")
    done = node.pgbastion("verify", "--max-rate", "0", check=False)
    expect(done.returncode == 9 and "REINDEX INDEX public.disordered" in done.stdout, f"{done.stdout} {done.stderr}")
    node.ask("REINDEX INDEX public.disordered")
    expect_intact(node)


def test_lost_files_are_found_without_amcheck(lab):
    cluster = lab.cluster(size=2, extra=LONG_LEASE)
    first, second = cluster.nodes
    first.initdb("--data-checksums")
    cluster.start()
    query(
        first.socket, "CREATE TABLE t (n serial PRIMARY KEY, v text) WITH (autovacuum_enabled = off)",
        "INSERT INTO t SELECT n, md5(n::text) FROM generate_series(1, 2000) n", "CREATE TABLE empty (v text)",
        *(f"CREATE INDEX ON empty USING {method} (v)" for method in ("btree", "hash", "spgist", "brin")),
        "CREATE UNLOGGED TABLE scratch (n serial PRIMARY KEY)", "CREATE TABLE parts (n int PRIMARY KEY) PARTITION BY HASH (n)",
        "CREATE MATERIALIZED VIEW later AS TABLE t WITH NO DATA", "VACUUM (FREEZE, ANALYZE)")
    write_everything(cluster)
    expect_intact(first)
    cases = [
        ("public.t", None, "is missing"), ("public.empty", None, "is missing"), ("public.t_pkey", 0, "is empty"),
        ("public.t_n_seq", 0, "is empty"), ("public.t", PAGE + 100, "is truncated within a page")]
    for node in (first, second):
        for name, size, problem in cases:
            relative = first.ask(f"SELECT pg_relation_filepath('{name}')")
            path = node.data / relative
            content, aside = path.read_bytes(), path.with_name("aside")
            path.rename(aside) if size is None else os.truncate(path, size)
            status, data = verify(first)
            found = [(entry["node"], each["name"], each["problem"]) for entry in data["nodes"] for each in entry["result"]["findings"]]
            expect(status == 9 and found == [(node.name, name, f'the file "{relative}" {problem}')], f"status {status}: {data}")
            aside.rename(path) if size is None else path.write_bytes(content)
    expect_intact(first)
