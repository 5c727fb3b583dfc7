"""Seeded sequences of power cuts, wipes and reverts under writes; afterwards the product's own hints must restore the cluster.

SEED selects other seeds than 1 to 100.
"""

import time
from functools import partial

import pytest
from hints import follow_hints
from Lab import Failure, wait
from Lab.marks import numbers, short
from sequences import draw

pytestmark = pytest.mark.recovery

# Nodes record each other's progress every 3 s; a younger snapshot is not promised to be noticed.
SNAPSHOT_AGE = 4
SHORT_SEEDS = (1, 2)


def take_snapshots(lab, sequence):
    """Then the cluster moves on, in its state and in its data."""
    reverts = {(number, volume) for volume in ("machine", "state", "data") for number in sequence.nodes_with(f"revert {volume}")}
    snapshots = {(number, volume): lab[f"node{number}"].snapshot(volume) for number, volume in sorted(reverts)}
    lab.wait_healthy(lab.machines)
    lab["node1"].type("pgbastion pgconfig set work_mem=8MB")
    if lab.primary().number != sequence.primary:
        lab["node1"].type(f"pgbastion switchover --to node{sequence.primary}")
    lab.write()
    time.sleep(SNAPSHOT_AGE if snapshots else 0)
    return snapshots


def apply_faults(lab, sequence, snapshots):
    for step in sequence.steps:
        for number in step.nodes:
            node = lab[f"node{number}"]
            match step.action.split():
                case "power", "on":
                    node.power_on(wait_for_units=False)
                case "power", "off":
                    node.power_off()
                case "wipe", volume:
                    node.wipe(volume)
                case "revert", volume:
                    node.revert(snapshots[number, volume])
        time.sleep(step.pause)


def is_half_rewound(node):
    """pg_rewind itself said that it lost its source while it was overwriting files, and no clone has replaced them yet."""
    is_unfinished = '"isComplete":false' in node.run("cat /var/lib/pgbastion/postgresql/job.json", check=False)
    return is_unfinished and "pg_rewind: error: unexpected result while fetching remote files" in node.journal("--unit=pgbastion")


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[short] * (seed in SHORT_SEEDS)) for seed in numbers("SEED", range(1, 101))])
def test_fault_sequence(seed, lab):
    sequence = draw(seed)
    lab.log(str(sequence))
    try:
        nodes = lab.cluster(sequence.size)
        lab.primary().sql("CREATE ROLE shop LOGIN PASSWORD 'secret'; CREATE TABLE visits (); GRANT ALL ON visits TO shop")
        in_every_snapshot = lab.write(10)
        lab.check_rows()
        if sequence.has_raft_snapshot:
            for node in nodes:
                node.run("pgbastion raft snapshot")
        lab.start_writes()
        snapshots = take_snapshots(lab, sequence)
        on_every_node = set(lab.ledger.acknowledged)
        lab.check_rows()
        apply_faults(lab, sequence, snapshots)

        # No warning excuses the loss of a row that is still on an undamaged volume.
        damaged = sequence.nodes_with("wipe data", "revert data", "revert machine")

        def at_risk():
            has_intact_volume = any(node.number not in damaged and not is_half_rewound(node) for node in nodes)
            return lab.ledger.acknowledged - (on_every_node if has_intact_volume else in_every_snapshot) if damaged else set()

        follow_hints(lab, nodes, at_risk=at_risk)
        for node in nodes:
            insert = f"psql postgresql://shop:secret@{node.address}/postgres -c 'INSERT INTO visits DEFAULT VALUES'"
            wait(f"a commit through the proxy of {node.name}", 60, partial(node.run, insert, timeout=20))
        lab.write()
        lab.check()
    except Failure as failure:
        raise Failure(f"{failure}\n{sequence}\nagain: make test-recovery K=fault_sequence SEED={seed}") from failure
