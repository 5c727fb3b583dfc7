"""Daemons start on the files of a cluster that began with the first release, runs 1.2.0, and was never finalized.

Those files include no PGDATA, so only Raft and the replicated state take part.
"""

import json
import tarfile
from io import BytesIO

import pytest
from Lab import SOURCE, expect
from Lab.loopback import wait
from Lab.marks import loopback, short

from Upgrade import released

pytestmark = [loopback, pytest.mark.upgrade]
NODES = SOURCE / "Tests/Released/clusters/dc49c22-since-f5197ee/nodes.tar.xz"
STORED_LEVEL, FLOOR = 3, 5


@pytest.fixture
def cluster(lab):
    with lab.as_root():
        packed = NODES.read_bytes()
    made = lab.cluster()
    with tarfile.open(fileobj=BytesIO(packed)) as nodes:
        nodes.extractall(made.directory)
    return made


def data(node, *words):
    return json.loads(node.pgbastion(*words, "-o", "json", check=False).stdout or "{}").get("data") or {}


def wait_for_level(nodes, level):
    """With a Raft leader, so that the log is applied."""

    def has_level(node):
        state = data(node, "state", "export")
        return state and state["raft"].get("leader") and state["versions"].get("feature_level") == level

    wait(f"feature level {level}", 60, lambda: all(map(has_level, nodes)), interval=0.5)


@short
@released.needs_release()
def test_level_rises_without_an_operator(lab, cluster):
    first, previous = cluster.nodes[0], released.install(lab)
    for node in cluster.nodes:
        node.start(previous)
    wait_for_level(cluster.nodes, STORED_LEVEL)
    settings = data(first, "pgconfig", "get")
    for node in cluster.nodes:
        node.stop_daemon()
    for node in cluster.nodes:
        node.start()
    wait_for_level(cluster.nodes, FLOOR)
    expect(data(first, "pgconfig", "get")["parameters"] == settings["parameters"], "the settings have changed")
    expect(data(first, "hba", "show")["enforced"] is True, "the access rules are not enforced")

    # A member that goes back to 1.2.0 replays what the new leader has committed.
    first.stop_daemon()
    first.start(previous)
    wait_for_level(cluster.nodes, FLOOR)
    wait("all members have the same state", 30, lambda: data(first, "raft", "digest").get("agreement") == "agree")


@released.needs_release()
@released.needs_release("d4b8510")
def test_older_member_is_refused(lab, cluster):
    *upgraded, behind = cluster.nodes
    behind.start(released.install(lab, "d4b8510"))
    for node in upgraded:
        node.start()
    wait("the log says what to do", 60, lambda: all("to 1.2.0 first" in node.log.read_text() for node in upgraded))
    wait_for_level(upgraded, FLOOR)
    expect(not data(behind, "state", "export")["raft"].get("leader"), f"{behind.name} follows a Raft leader")

    behind.stop_daemon()
    behind.start(released.install(lab))
    wait("it has joined", 60, lambda: data(behind, "state", "export").get("raft", {}).get("leader"))
    behind.stop_daemon()
    behind.start()
    wait_for_level(cluster.nodes, FLOOR)
