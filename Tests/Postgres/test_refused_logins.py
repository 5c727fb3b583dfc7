"""DE12: a server whose open sessions work, and which refuses every new one. DE8: a stalled daemon is no split brain."""

import resource
import signal

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, query, send, wait
from Lab.marks import loopback

pytestmark = [loopback, pytest.mark.postgres]


def remove_shared_memory(node):
    """As logind's RemoveIPC does in /dev/shm. The lab's first data keep these segments in the data directory."""
    segments = list((node.data / "pg_dynshmem").iterdir())
    expect(segments, "the server has no shared memory segment")
    for segment in segments:
        segment.unlink()


def begin_smart_shutdown(node):
    send(node.postmaster(), signal.SIGTERM)


def forbid_forks(node):
    resource.prlimit(node.postmaster(), resource.RLIMIT_NPROC, (1, 1))


def use_up_file_descriptors(node):
    resource.prlimit(node.postmaster(), resource.RLIMIT_NOFILE, (3, 3))


def started(lab, size=3):
    cluster = lab.cluster(size=size, extra=LONG_LEASE)
    cluster.nodes[0].initdb()
    cluster.start()
    query(cluster.nodes[0].socket, "CREATE TABLE t AS SELECT 1 AS i")

    def is_synchronous():
        synchronous = cluster.nodes[0].status()["synchronous"]
        return size == 1 or (synchronous["mode"] != "off" and not synchronous["degraded"] and not synchronous.get("changing"))

    wait("a replica could take over without loss", 60, is_synchronous)
    return cluster


def wait_for_restart(node, postmaster):
    wait(f"{node.name} is restarted", 75, lambda: node.postmaster() not in (None, postmaster) and node.ask("SELECT 1") == "1")


def logged(cluster):
    return "".join(node.log.read_text(errors="replace") for node in cluster.nodes)


@pytest.mark.parametrize("fault", [remove_shared_memory, begin_smart_shutdown, forbid_forks, use_up_file_descriptors])
def test_primary_is_restarted_and_loses_nothing(lab, fault):
    cluster = started(lab)
    first = cluster.nodes[0]
    query(first.socket, "CREATE UNLOGGED TABLE u AS SELECT 2 AS i")
    postmaster = first.postmaster()
    fault(first)
    wait_for_restart(first, postmaster)
    cluster.wait_until_healthy()
    expect(cluster.primary() is first and first.through("INSERT INTO t TABLE u RETURNING i") == "2", "the unlogged row is lost")
    expect(first.ask("SHOW synchronous_standby_names").startswith("ANY 1"), "commits wait for no replica")
    expect("refuses new sessions" in first.pgbastion("explain").stdout, "the cause is not recorded")


def test_all_servers_at_once(lab):
    cluster = started(lab)
    postmasters = [node.postmaster() for node in cluster.nodes]
    for node in cluster.nodes:
        remove_shared_memory(node)
    for node, postmaster in zip(cluster.nodes, postmasters, strict=True):
        wait_for_restart(node, postmaster)
    cluster.wait_until_healthy()
    expect(cluster.primary() is cluster.nodes[0], "there was a failover")


def test_primary_that_cannot_read_its_files_is_replaced(lab):
    first, second, _ = started(lab).nodes
    (first.data / "global/pg_filenode.map").unlink()
    wait("another node has the row", 60, lambda: second.through("SELECT i FROM t") == "1")


def test_pause_leaves_it_to_the_operator(lab):
    cluster = started(lab, size=2)
    first, second = cluster.nodes
    first.pgbastion("pause")
    postmaster = first.postmaster()
    remove_shared_memory(first)
    command = "pgbastion node restart node1"
    wait("explain names the command", 60, lambda: command in second.pgbastion("explain", check=False).stdout)
    for node in cluster.nodes:
        for verb in ("status", "doctor"):
            told = node.pgbastion(verb, check=False).stdout
            expect("shared memory" in told and command in told and "correct postgresql.connect_dsn" not in told, told)
    expect(first.postmaster() == postmaster, "it was restarted during the pause")
    second.pgbastion(*command.split()[1:], "--yes")
    wait_for_restart(first, postmaster)


@pytest.mark.parametrize("verb", ["serve", None], ids=["daemon", "node"])
def test_stalled_primary_is_no_split_brain(lab, verb):
    cluster = started(lab)
    first, *others = cluster.nodes
    stalled = first.processes(verb)
    for process in stalled:
        send(process, signal.SIGSTOP)
    wait("a replica is promoted", 60, lambda: any(node.ask("SELECT pg_is_in_recovery()") == "f" for node in others))
    for process in stalled:
        send(process, signal.SIGCONT)
    wait("the former primary follows", 90, lambda: first.ask("SELECT pg_is_in_recovery()") == "t")
    expect("cluster.split_brain" not in logged(cluster), "a split brain was reported")
