"""Commands and runbooks do not mistake a transfer of Raft leadership for a lost quorum."""

import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from Lab import expect, wait
from Lab.loopback import LONG_LEASE
from Lab.marks import loopback

pytestmark = [loopback, pytest.mark.runbooks]
TRANSFERS = 100
RUNBOOK = """apiVersion: pgbastion.io/v1
kind: Runbook
metadata: {name: check-quorum, title: Check the quorum, description: Reads the state., risk: read}
preconditions:
  - {id: before, check: cluster.has_quorum, hint: Wait for a Raft leader.}
steps:
  - {id: led, assert: {that: {path: raft.leader, exists: true}}}
"""


def test_transfers_are_no_loss_of_quorum(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    cluster.start()
    (lab.directory / "check-quorum.yaml").write_text(RUNBOOK)
    is_over = threading.Event()

    def read_state(node):
        for name in ("state.export", "status"):
            raft = node.operation(name)["raft"]
            expect(raft["has_quorum"], f"{name} on {node.name} has {raft}")

    def run_commands(node):
        node.pgbastion("runbook", "run", "check-quorum", "--dir", str(lab.directory))
        node.pgbastion("leader")
        node.pgbastion("health")

    def repeat(action):
        try:
            for count, node in enumerate(itertools.cycle(cluster.nodes), start=1):
                action(node)
                if is_over.is_set():
                    return count
        finally:
            is_over.set()

    with ThreadPoolExecutor() as pool:
        readers = [pool.submit(repeat, action) for action in (read_state, run_commands)]
        try:
            for node in itertools.islice(itertools.cycle(cluster.nodes), TRANSFERS):
                if not is_over.is_set():
                    wait(f"{node.name} leads", 30, lambda node=node: node.pgbastion("raft", "transfer", node.name, "--yes"))
        finally:
            is_over.set()
    rounds = [reader.result() for reader in readers]
    print(f"{TRANSFERS} transfers beside {rounds[0]} reads of the state and {rounds[1]} runs")
    expect(min(rounds) >= len(cluster.nodes), f"not every node was asked: {rounds}")

    survivor, *others = cluster.nodes
    for node in others:
        node.lose_power()
    wait("a real loss of quorum is reported", 30, lambda: survivor.pgbastion("status", "--exit-code", check=False).returncode == 5)
