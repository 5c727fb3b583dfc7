"""SW1: whatever holds up the primary's shutdown, a switchover succeeds, and names whom it has disconnected."""

import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, send, wait
from Lab.marks import loopback

pytestmark = [loopback, pytest.mark.postgres]

# More than the sockets of a frozen receiver hold, so that its WAL sender delays the shutdown checkpoint.
LOAD = "CREATE TABLE load AS SELECT repeat('x', 1000) FROM generate_series(1, 12000)"
TARGET_IS_CURRENT = "SELECT count(*) FROM pg_stat_replication WHERE application_name LIKE '%node2' AND replay_lsn = pg_current_wal_lsn()"


def started(lab, settings=""):
    cluster = lab.cluster(extra=LONG_LEASE)
    cluster.nodes[0].initdb("-k", settings=settings)
    cluster.start()
    return cluster


@contextmanager
def client(cluster, program, *arguments):
    node = cluster.nodes[0]
    command = [cluster.programs / program, "-h", node.run, "-p", str(node.port), "-U", "postgres", *arguments]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, cwd="/") as process:
        try:
            yield process
        finally:
            process.kill()


def switch_over(cluster):
    """Returns the command's output."""
    old, new = cluster.nodes[:2]
    wait("the target has caught up", 60, lambda: old.ask(TARGET_IS_CURRENT) == "1")
    # The daemons may not have reported that yet.
    done = old.pgbastion("switchover", "--to", new.name, "--max-lag", "1GiB", "--yes")
    expect(new.ask("SELECT pg_is_in_recovery()") == "f", f"{new.name} is not the primary")
    return done.stdout + done.stderr


@pytest.mark.parametrize("receiver", ["pg_recvlogical", "pg_receivewal"])
def test_frozen_consumer_is_disconnected_and_named(lab, receiver):
    cluster = started(lab, "wal_level = logical\n")
    node1 = cluster.nodes[0]
    if receiver == "pg_recvlogical":
        node1.ask("SELECT pg_create_logical_replication_slot('capture', 'test_decoding')")
        arguments = ["-d", "postgres", "--start", "--slot", "capture", "-f", "-"]
    else:
        (cluster.directory / "received").mkdir()
        arguments = ["-D", cluster.directory / "received"]
    streams = f"SELECT count(*) FROM pg_stat_replication WHERE application_name = '{receiver}' AND state = 'streaming'"
    with client(cluster, receiver, *arguments) as consumer:
        wait("the consumer streams", 30, lambda: node1.ask(streams) == "1")
        # Otherwise the timeout might end it before the switchover does.
        node1.ask("ALTER SYSTEM SET wal_sender_timeout = 0")
        node1.ask("SELECT pg_reload_conf()")
        consumer.send_signal(signal.SIGSTOP)
        node1.ask(LOAD)
        output = switch_over(cluster)
    expect(receiver in output, f"the consumer is not named: {output}")


def test_backend_that_is_slow_to_exit_is_waited_for(lab):
    cluster = started(lab)
    node1 = cluster.nodes[0]
    find = "SELECT pid FROM pg_stat_activity WHERE application_name = 'slow'"
    with client(cluster, "psql", "-d", "application_name=slow"), ThreadPoolExecutor() as pool:
        wait("the session begins", 30, lambda: node1.ask(find))
        backend = int(node1.ask(find))
        send(backend, signal.SIGSTOP)
        try:
            switchover = pool.submit(switch_over, cluster)
            wait("the shutdown begins", 60, lambda: switchover.done() or "stopping" in (node1.data / "postmaster.pid").read_text())
            time.sleep(6)  # The fault: longer than the guard and the Raft leader wait without progress.
        finally:
            send(backend, signal.SIGCONT)
        switchover.result()


def test_slow_archive_command_is_left_to_finish(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    node1, script = cluster.nodes[0], cluster.directory / "archive.sh"
    gate, begun, finished = (cluster.directory / name for name in ("gate", "begun", "finished"))
    script.write_text(f"test -e {gate} || exit 0\necho $$ >>{begun}\nwhile test -e {gate}; do sleep 0.1; done\necho $$ >>{finished}\n")
    node1.initdb("-k", settings=f"archive_mode = on\narchive_command = 'sh {script}; exit $?'\n")
    cluster.start()
    gate.touch()
    try:
        switch_over(cluster)
    finally:
        gate.unlink()
    wait("every command finishes", 30, lambda: finished.exists() and set(begun.read_text().split()) == set(finished.read_text().split()))
