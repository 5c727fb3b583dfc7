"""The upgrade runbooks under write load. They need the program of release d4b8510 in OLD_PROGRAM, which may be packed with xz."""

import lzma
from pathlib import Path

import pytest
from Lab import expect, wait
from Lab.marks import OLD_PROGRAM, needs_old_program
from Lab.workstation import PACKAGE
from runbook_runs import report, run_unattended

pytestmark = [pytest.mark.upgrade, pytest.mark.runbooks, needs_old_program]
NEW, OLD = "/opt/new", "/opt/old"
OLD_VERSION = "1.1.0"


def install_old_program(node):
    """The machine keeps both programs beside the installed one."""
    copy_programs(node)
    node.run(f"cp {OLD} /usr/bin/pgbastion")


def copy_programs(machine):
    packed = Path(OLD_PROGRAM).read_bytes()
    machine.path(OLD).write_bytes(lzma.decompress(packed) if OLD_PROGRAM.endswith(".xz") else packed)
    machine.run(f"chmod 755 {OLD} && cp $(command -v pgbastion) {NEW}", user="root")


def old_cluster(lab):
    """Three nodes that run the old program. Returns them and the new version."""
    for node in lab.nodes(3):
        install_old_program(node)
    nodes = lab.cluster(3)
    wait("the old cluster is at its highest feature level", 60, lambda: "members.upgraded" in nodes[0].run("pgbastion events"), interval=1)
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
    expect("upgrade finalize" in operator.run("pgbastion doctor upgrade", check=False), "doctor does not ask to finalize")
    for node in reversed(nodes):
        run_unattended(operator, f"rollback-node -p node={node.name} -p to={OLD_VERSION} -p binary={OLD}")
        lab.wait_healthy(nodes)
    expect_program(nodes, OLD)
    run_unattended(operator, f"rolling-upgrade -p to={version} -p binary={NEW}", kills=True)
    expect_program(nodes, NEW)
    operator.type("pgbastion upgrade finalize")
    run_unattended(operator, f"post-upgrade-verify -p to={version}")
    rollback = f"rollback-node -p node=node3 -p to={OLD_VERSION} -p binary={OLD}"
    refused = operator.run(f"pgbastion runbook run {rollback} --ssh --yes", check=False)
    expect(refused.status != 0, "a rollback was accepted after the upgrade was finalized")
    expect_program(nodes, NEW)
    expect(servers(nodes) == before, "a server was restarted or changed its role")


def test_replace_containers(lab, desk):
    """A machine stands for the container: it is shut down, gets the new program, and boots with the same volumes."""
    nodes, version = old_cluster(lab)
    operator, log_file = desk, f"/home/{desk.user}/run.log"
    command = f"pgbastion runbook run container-upgrade -p to={version} -p target=node2 --yes"
    operator.run(f"({command}; echo run exited with $?) >run.log 2>&1 </dev/null &")
    waiting = list(nodes)

    def next_node():
        log = operator.read(log_file)
        return "run exited" in log or next((node for node in waiting if f"On the host of {node.name}:" in log), None)

    while waiting:
        node = wait("an instruction", 300, next_node)
        expect(node in waiting, f"the run has ended early:\n{operator.read(log_file)}")
        waiting.remove(node)
        node.run(f"systemctl stop pgbastion && install {NEW} /usr/bin/pgbastion")
        node.power_off()
        node.power_on()
    wait("the end of the run", 300, lambda: "run exited with" in operator.read(log_file))
    lab.log(operator.read(log_file))
    expect(report(operator, "container-upgrade") == 3, "not every container was replaced")
    expect_program(nodes, NEW)
    expect(lab.primary() is nodes[1], "node2 is not the primary")
