"""The procedures of docs/disaster-recovery.md and of the recovery runbooks, typed as they are printed."""

import re
import time

import pytest
from Lab import expect, wait
from offsite_cluster import CONFIGURATION, PAGE, archive_wal, archiving_cluster, destroy

pytestmark = pytest.mark.recovery


def follow_runbook(lab, machine, arguments, confirm):
    """Runs a runbook in the background, types its instructions on a second terminal, and resumes it as it says.

    It has no `--ssh`, so a runbook for a cluster that does not work must run on a node.
    """
    options = "--yes" + "".join(f" --confirm {word}" for word in ("main", *confirm))
    command, followed = f"pgbastion runbook run {arguments}", set()
    log = machine.run("echo ~/run.log", log=False).strip()

    def news():
        output = machine.read(log)
        instructions = [found for found in re.findall(r"On (node\d): (`.*)\n", output) if found not in followed]
        return (output, instructions) if instructions or "run exited with" in output else None

    for _ in range(20):
        if command:
            machine.run(": >run.log", log=False)
            machine.run(f"({command} {options}; echo run exited with $?) >run.log 2>&1 </dev/null &")
        output, instructions = wait("the run's next instruction, or its end", 300, news)
        lab.log(output)
        command = None
        if "run exited with 0" in output:
            return
        if instructions:
            followed.add(instructions[0])
            name, text = instructions[0]
            for step in re.findall(r"`((?:systemctl|pgbastion node) [^`]*)`", text):
                lab[name].type(step)
        else:
            resume = re.findall(r"pgbastion runbook resume [\w-]+ --ack [\w/-]+", output)
            expect(resume, f"the run neither succeeded nor says what to do:\n{output}")
            command = resume[-1]
    expect(False, "the run does not end")


def lose_majority(lab):
    """Of five nodes, node2 survives with the newest data, and node3 with the newest cluster state."""
    node1, node2, node3, node4, node5 = lab.cluster(5)
    lab.enable_ssh(node2, node3)
    lab.write(10)
    node3.run(f"kill -STOP {node3.sql('SELECT pid FROM pg_stat_wal_receiver')}")
    rows = lab.write(1000)
    wait("node2 has the rows", 60, lambda: rows <= lab.rows(node2))
    node2.sql("CHECKPOINT")
    node2.power_off()
    wait("a change that node2 misses", 60, lambda: node3.run("pgbastion backup").status == 0)
    node3.power_off()
    for node in (node4, node5, node1):
        node.power_off()
    node2.power_on()
    node3.power_on()
    return node2, node3


def lose_state(lab):
    """The primary changes after the backup, and node1 misses the last rows."""
    nodes = lab.cluster(3)
    nodes[0].run("pgbastion backup --copy-to /store/state && pgbastion switchover --to node2 --yes")
    lab.wait_healthy(nodes)
    nodes[0].wipe("state")
    lab.write(100)
    nodes[2].wipe("state")
    nodes[1].wipe("state")
    for node in nodes:
        node.power_on()
    return nodes


def test_one_node_is_lost(lab):
    node1, node2, node3 = lab.cluster(3)
    for variant in (1, 2):
        lab.write(10)
        node3.run("systemctl stop pgbastion")
        if variant == 2:
            node3.destroy()
            node3 = lab.machine("node3")
            lab.enable_ssh(node1, node3)
        for block in (0, variant, 3):
            lab.follow(PAGE, "One node is lost", part=slice(block, block + 1))
        lab.wait_healthy([node1, node2, node3])


def test_wiped_node_and_changed_addresses(lab):
    nodes = lab.cluster(3)
    lab.write(10)
    nodes[0].wipe("state")
    nodes[0].power_on()
    lab.follow(PAGE, "A node was wiped or reverted")
    lab.wait_healthy(nodes)
    for node in nodes:
        node.change_address(node.number + 20)
    for node in nodes:
        node.power_on(wait_for_units=False)
        peers = ", ".join(other.address for other in nodes if other is not node)
        edits = f"/^  peers:/d; s/^  address:.*/  address: {node.address}/; s/^cluster:/&\\n  peers: [{peers}]/"
        node.run(f"sed -i '{edits}' {CONFIGURATION}")
    lab.follow(PAGE, "Addresses have changed")
    lab.wait_healthy(nodes)


def test_majority_is_lost(lab):
    node2, _ = lose_majority(lab)
    lab.follow(PAGE, "The majority is lost")
    expect(lab.primary() is node2, "the survivor with the newest data is not the primary")


def test_cluster_state_is_lost(lab):
    nodes = lose_state(lab)
    lab.follow(PAGE, "The cluster state is lost")
    lab.wait_healthy(nodes)


def point_in_time_recovery(lab, part):
    """The target is in the primary's current WAL segment."""
    nodes = archiving_cluster(lab, 3)
    lab.enable_ssh()
    lab.write(10)
    nodes[0].sql("SELECT pg_create_restore_point('before_migration')")
    mistake = lab.write(10)
    lab.reported_lost(mistake, lab.follow(PAGE, "Point-in-time recovery", part=part), "target name=before_migration")
    lab.wait_healthy(nodes)
    expect(not any(lab.rows(node) & mistake for node in nodes), "rows after the target are back")
    archive_wal(nodes[0])
    return nodes


@pytest.mark.parametrize("part", [slice(1), slice(1, None)], ids=["runbook", "by_hand"])
def test_point_in_time_recovery(lab, part):
    point_in_time_recovery(lab, part)


def test_older_metadata_and_corrupted_primary(lab):
    nodes = lab.cluster(3)
    lab.write(10)
    nodes[0].type("pgbastion pgconfig set work_mem=9MB && pgbastion backup --dir /store/state && pgbastion pgconfig set work_mem=1MB")
    lab.follow(PAGE, "Older cluster metadata")
    wait("the setting is back", 60, lambda: nodes[0].sql("SHOW work_mem") == "9MB")
    lab.follow(PAGE, "Corrupted primary")
    lab.wait_healthy(nodes)
    expect(lab.primary() is nodes[1], "node2 is not the primary")


def test_runbook_rejoin_node(lab, desk):
    nodes = lab.cluster(3)
    lab.write(10)
    nodes[2].run("systemctl stop pgbastion")
    nodes[0].run("pgbastion wait 'nodes[name=node3].healthy=false'")
    follow_runbook(lab, desk, "rejoin-node -p node=node3 -p address=10.0.1.3", confirm=["node3"])
    lab.wait_healthy(nodes)


def test_runbook_recover_lost_quorum(lab):
    node2, node3 = lose_majority(lab)
    lab.follow(PAGE, "The majority is lost", part=slice(2))
    follow_runbook(lab, node3, "recover-lost-quorum -p plans=/root/node2.json -p nodes=node2,node3", confirm=["node3"])
    expect(lab.primary() is node2, "the survivor with the newest data is not the primary")


def test_runbook_restore_complete_loss(lab):
    nodes = lose_state(lab)
    lab.follow(PAGE, "The cluster state is lost", part=slice(1))
    follow_runbook(lab, nodes[0], "restore-complete-loss -p nodes=node1,node2,node3", confirm=["node1"])
    lab.wait_healthy(nodes)


def test_runbook_on_a_bare_machine(lab):
    archiving_cluster(lab, 1)
    lab.write(10)
    destroy(lab)
    node = lab.machine("node1")
    follow_runbook(lab, node, "restore-complete-loss -p backup=/store/state -p nodes=node1 -p restore_data=true", confirm=["node1"])
    lab.wait_healthy([node])


def test_runbook_restore_point_in_time(lab):
    nodes = lab.cluster(3)
    nodes[0].run("pgbastion backup")
    moment = time.strftime("%FT%TZ", time.gmtime())
    lab.write(10)
    lab.follow(PAGE, "The cluster state is lost", part=slice(1))
    follow_runbook(lab, nodes[0], f"restore-point-in-time -p at={moment} -p nodes=node1,node2,node3", confirm=[moment, "node1"])
    lab.wait_healthy(nodes)
