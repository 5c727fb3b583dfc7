"""The upgrade runbooks under write load, from the previous release."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from Lab import expect, wait
from Lab.workstation import PACKAGE
from runbook_runs import run_unattended
from Upgrade import released

pytestmark = [pytest.mark.upgrade, pytest.mark.runbooks, released.needs_release()]
NEW, OLD = "/opt/new", "/opt/old"
OLD_VERSION = "1.2.0"


def install_old_program(node, commit=released.PREVIOUS):
    """The machine keeps both programs beside the installed one."""
    copy_programs(node, commit)
    node.run(f"cp {OLD} /usr/bin/pgbastion")


def copy_programs(machine, commit=released.PREVIOUS):
    machine.path(OLD).write_bytes(released.program(commit))
    machine.run(f"chmod 755 {OLD} && cp $(command -v pgbastion) {NEW}", user="root")


def old_cluster(lab):
    """Three nodes that run the old program. Returns them and the new version."""
    for node in lab.nodes(3):
        install_old_program(node)
    nodes = lab.cluster(3)
    lab.start_writes()
    return nodes, nodes[0].run(f"{NEW} version -o json | jq -r .data.version").strip()


def servers(nodes):
    return [node.sql("SELECT pg_postmaster_start_time(), pg_is_in_recovery()") for node in nodes]


def expect_program(nodes, program):
    for node in nodes:
        node.run(f"cmp {program} /proc/$(systemctl show --property=MainPID --value pgbastion)/exe")


def test_upgrade_and_roll_back(lab, desk):
    nodes, version = old_cluster(lab)
    operator, before = desk, servers(nodes)
    copy_programs(desk)
    checksum = operator.run(f"sha256sum {PACKAGE}").split()[0]
    upgrade = f"rolling-upgrade -p to={version} -p binary={PACKAGE}"
    wrong = operator.run(f"pgbastion runbook run {upgrade} -p sha256={'0' * 64} --ssh --yes", check=False)
    expect(wrong.status != 0 and "expected SHA-256" in wrong, "a file with another checksum was accepted")
    run_unattended(operator, f"pre-upgrade -p to={version} -p binary={PACKAGE}")
    run_unattended(operator, f"{upgrade} -p sha256={checksum}")
    expect_program(nodes, NEW)
    for node, kills in zip(reversed(nodes), (False, True, True), strict=True):
        run_unattended(operator, f"rollback-node -p node={node.name} -p to={OLD_VERSION} -p binary={OLD}", kills=kills)
        lab.wait_healthy(nodes)
    expect_program(nodes, OLD)
    run_unattended(operator, f"pre-upgrade -p to={version} -p binary={NEW}", kills=True)
    run_unattended(operator, f"rolling-upgrade -p to={version} -p binary={NEW}", kills=True)
    expect_program(nodes, NEW)
    operator.type("pgbastion upgrade finalize")
    for kills in (False, True):
        run_unattended(operator, f"post-upgrade-verify -p to={version}", kills=kills)
    # Both releases have the same feature level, so finalizing does not close the way back.
    run_unattended(operator, f"rollback-node -p node=node3 -p to={OLD_VERSION} -p binary={OLD}")
    expect_program(nodes[2:], OLD)
    expect(servers(nodes) == before, "a server was restarted or changed its role")


@pytest.mark.parametrize("kills", [False, True], ids=["undisturbed", "killed"])
def test_replace_containers(lab, desk, kills):
    """A machine stands for the container: it is shut down, gets the new program, and boots with the same volumes."""
    nodes, version = old_cluster(lab)
    arguments = f"container-upgrade -p to={version} -p target=node2"
    desk.run("touch run.log", log=False)
    running = ThreadPoolExecutor().submit(run_unattended, desk, arguments, kills=kills, manual=3, access="")
    waiting = list(nodes)

    def next_node():
        log = desk.read(f"/home/{desk.user}/run.log")
        return running.done() or next((node for node in waiting if f"On the host of {node.name}:" in log), None)

    while waiting and (node := wait("an instruction", 300, next_node)) in waiting:
        waiting.remove(node)
        node.run(f"systemctl stop pgbastion && install {NEW} /usr/bin/pgbastion")
        node.power_off()
        node.power_on()
    running.result(timeout=300)
    expect_program(nodes, NEW)
    expect(lab.primary() is nodes[1], "node2 is not the primary")
