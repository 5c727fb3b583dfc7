"""A cluster neither forks nor forgets its members."""

import time

import pytest
from hints import follow_hints
from Lab import expect, wait
from Lab.marks import short
from test_sequences import SNAPSHOT_AGE

pytestmark = pytest.mark.recovery
CONFIGURATION = "/etc/pgbastion/pgbastion.yaml"


def power_off(*nodes):
    for node in nodes:
        node.power_off()


def power_on(*nodes):
    for node in nodes:
        node.power_on(wait_for_units=False)


def recover_alone(node):
    node.type("systemctl stop pgbastion && pgbastion raft recover --apply && systemctl start pgbastion")
    node.type(f"pgbastion resume --accept-primary {node.name}")


@short
def test_members_survive_booting_alone(lab):
    nodes = lab.cluster(3)
    lab.write(10)
    power_off(*nodes)
    for node in nodes:
        power_on(node)
        wait(f"the daemon of {node.name} answers", 60, node.status)
        node.power_off()
    power_on(*nodes)
    lab.wait_healthy(nodes)


def test_reset_first_node_does_not_bootstrap_beside_the_recovered_cluster(lab):
    node1, node2, node3 = nodes = lab.cluster(3)
    lab.write(10)
    lab.check_rows()
    power_off(node1, node2)
    recover_alone(node3)
    lab.write(10)
    power_on(node1)
    wait("the daemon of node1 answers", 60, node1.status)
    node1.type("systemctl stop pgbastion && pgbastion node reset && systemctl start pgbastion")
    power_on(node2)
    follow_hints(lab, nodes)


def test_former_majority_returns_after_a_recovery(lab):
    node1, node2, node3 = nodes = lab.cluster(3)
    lab.write(10)
    lab.check_rows()
    power_off(node1, node2)
    recover_alone(node3)
    lab.write(10)
    lab.start_writes()
    power_on(node1, node2)
    follow_hints(lab, nodes)


def first_node_loses(lab, *volumes):
    nodes = lab.cluster(3)
    lab.write(10)
    for volume in volumes:
        nodes[0].wipe(volume)
    lab.write(10)
    expect("bootstrap: true" in nodes[0].read(CONFIGURATION), "node1 is not configured to bootstrap")
    power_on(nodes[0])
    lab.wait_healthy(nodes)


@short
def test_first_node_rejoins_without_state(lab):
    first_node_loses(lab, "state")


def test_first_node_rejoins_without_state_and_data(lab):
    first_node_loses(lab, "state", "data")


def test_recover_ranks_survivors_by_end_of_wal(lab):
    node1, node2, node3 = nodes = lab.cluster(3)
    lab.write(10)
    node1.sql("CHECKPOINT")
    lab.write(10)
    lab.check_rows()
    # node2 has the later restartpoint, node3 the later WAL.
    node2.sql("CHECKPOINT")
    for node in (node2, node3):
        node.run("systemctl disable pgbastion")
    node2.power_off()
    lab.write(1000)
    power_off(node1, node3)
    power_on(node2, node3)
    node2.run("pgbastion raft recover -o json >/store/node2.json")
    report = node3.run("pgbastion raft recover --with /store/node2.json")
    expect("newest data seen: node3" in report, report)
    power_on(node1)
    for node in (node2, node3):
        node.run("systemctl start pgbastion")
    lab.wait_healthy(nodes)


def test_offline_commands_recognise_members_by_the_token_file(lab):
    node1, _, node3 = nodes = lab.cluster(3)
    lab.write(10)
    node3.run("systemctl stop pgbastion && pgbastion backup --offline")
    node1.run("pgbastion wait leader")
    refusal = node3.run("pgbastion restore latest --bootstrap --dry-run", check=False)
    expect(refusal.status != 0 and "cluster_alive" in refusal and "secrets differ" not in refusal, refusal)
    node1.type("pgbastion peer remove node3")
    node3.type("pgbastion node reset && systemctl start pgbastion")
    node1.run("pgbastion peer add node3 10.0.1.3")
    follow_hints(lab, nodes)


def test_reverted_primary_volume_is_not_promoted(lab):
    primary, behind, complete = nodes = lab.cluster(3)
    lab.write(10)
    behind.power_off()
    snapshot = primary.snapshot("data")
    lab.write(1000)
    time.sleep(SNAPSHOT_AGE)
    power_off(primary, complete)
    primary.revert(snapshot)
    power_on(primary, behind)
    wait("a decision", 120, lambda: lab.writable() or any(hint["may_lose_data"] for hint in behind.status().get("hints", [])))
    expect(not lab.writable(), "a server without the acknowledged rows was promoted")
    power_on(complete)
    lab.wait_healthy(nodes)


def test_reverted_machine_rejoins_and_counts_for_a_failover(lab):
    nodes = lab.cluster(3)
    primary = lab.primary()
    leader = wait("a replica is the Raft leader", 60, lambda: [node for node in nodes[1:] if node.status()["raft"]["is_leader"]])[0]
    (follower,) = set(nodes) - {primary, leader}
    snapshot = follower.snapshot()
    primary.type("pgbastion pgconfig set work_mem=8MB")
    lab.write(10)
    follower.revert(snapshot)
    power_on(follower)
    lab.wait_healthy(nodes)
    wait("the reverted node has the new setting", 60, lambda: follower.sql("SHOW work_mem") == "8MB")
    lab.write(10)
    primary.power_off()
    lab.write(10)


def test_all_data_directories_are_moved_to_new_volumes(lab):
    nodes = lab.cluster(3)
    lab.write(10)
    power_off(*nodes)
    for node in nodes:
        copy = node.snapshot("data")
        node.wipe("data")
        node.revert(copy)
    power_on(*nodes)
    follow_hints(lab, nodes)


def test_all_addresses_change(lab):
    nodes = lab.cluster(3)
    lab.write(10)
    for node in nodes:
        old = node.address
        node.change_address(20 + node.number)
        node.path(CONFIGURATION).write_text(node.read(CONFIGURATION).replace(f"address: {old}", f"address: {node.address}"))
    power_on(*nodes)
    wait("status names the way out", 60, lambda: "cluster.peers" in nodes[0].run("pgbastion status", check=False), interval=2)
    peers = ", ".join(node.address for node in nodes)
    for node in nodes:
        node.run(f"sed -i '/^  peers:/d; /^cluster:/a\\  peers: [{peers}]' {CONFIGURATION} && systemctl restart --no-block pgbastion")
    lab.wait_healthy(nodes)
    lab.write(10)
