"""The upgrade runbooks under write load. They need the program of release d4b8510 in OLD_PROGRAM, which may be packed with xz."""

import lzma
from pathlib import Path

import pytest
from Lab import expect, wait
from Lab.marks import OLD_PROGRAM, needs_old_program
from runbook_runs import report, run_unattended

pytestmark = [pytest.mark.upgrade, pytest.mark.runbooks, needs_old_program]
PACKAGE = "/root/pgbastion.deb"
NEW, OLD = "/root/new", "/root/old"
OLD_VERSION = "1.1.0"


def install_old_program(node):
    """The machine keeps both programs beside the installed one."""
    packed = Path(OLD_PROGRAM).read_bytes()
    node.path(OLD).write_bytes(lzma.decompress(packed) if OLD_PROGRAM.endswith(".xz") else packed)
    node.run(f"chmod 755 {OLD} && cp /usr/bin/pgbastion {NEW} && cp {OLD} /usr/bin/pgbastion")


def old_cluster(lab):
    """Three nodes that run the old program. Returns them and the new version."""
    for node in lab.nodes(3):
        install_old_program(node)
    nodes = lab.cluster(3, settings={"api.bind_address": "0.0.0.0"})
    lab.enable_ssh()
    wait("the old cluster is at its highest feature level", 60, lambda: "members.upgraded" in nodes[0].run("pgbastion events"), interval=1)
    lab.start_writes()
    return nodes, nodes[0].run(f"{NEW} version -o json | jq -r .data.version").strip()


def servers(nodes):
    return [node.sql("SELECT pg_postmaster_start_time(), pg_is_in_recovery()") for node in nodes]


def expect_program(nodes, program):
    for node in nodes:
        node.run(f"cmp {program} /proc/$(systemctl show --property=MainPID --value pgbastion)/exe")


def test_upgrade_and_roll_back(lab):
    nodes, version = old_cluster(lab)
    operator, before = nodes[1], servers(nodes)
    checksum = operator.run(f"sha256sum {PACKAGE}").split()[0]
    upgrade = f"rolling-upgrade -p to={version} -p binary={PACKAGE}"
    wrong = operator.run(f"{NEW} runbook run {upgrade} -p sha256={'0' * 64} --ssh --yes", check=False)
    expect(wrong.status != 0 and "expected SHA-256" in wrong, "a file with another checksum was accepted")
    run_unattended(operator, f"pre-upgrade -p to={version} -p binary={PACKAGE}", program=NEW)
    run_unattended(operator, f"{upgrade} -p sha256={checksum}", program=NEW)
    expect_program(nodes, NEW)
    expect("upgrade finalize" in operator.run("pgbastion doctor upgrade", check=False), "doctor does not ask to finalize")
    for node in reversed(nodes):
        run_unattended(operator, f"rollback-node -p node={node.name} -p to={OLD_VERSION} -p binary={OLD}", program=NEW)
        lab.wait_healthy(nodes)
    expect_program(nodes, OLD)
    run_unattended(operator, f"rolling-upgrade -p to={version} -p binary={NEW}", program=NEW, kills=True)
    expect_program(nodes, NEW)
    operator.type("pgbastion upgrade finalize")
    run_unattended(operator, f"post-upgrade-verify -p to={version}")
    rollback = f"rollback-node -p node=node3 -p to={OLD_VERSION} -p binary={OLD}"
    refused = operator.run(f"pgbastion runbook run {rollback} --ssh --yes", check=False)
    expect(refused.status != 0, "a rollback was accepted after the upgrade was finalized")
    expect_program(nodes, NEW)
    expect(servers(nodes) == before, "a server was restarted or changed its role")


def test_replace_containers(lab):
    """A machine stands for the container: it is shut down, gets the new program, and boots with the same volumes."""
    nodes, version = old_cluster(lab)
    operator = lab.machine("operator", watched=False)
    for path in ("/etc/pgbastion/pgbastion.yaml", "/etc/pgbastion/api-token"):
        operator.write(path, nodes[0].read(path), mode=0o600)
    addresses = " ".join(f"--addr https://{node.address}:8080" for node in nodes)
    operator.type(f"pgbastion context add main {addresses} --token-file /etc/pgbastion/api-token")
    command = f"pgbastion runbook run container-upgrade -p to={version} -p target=node2 --yes --context main"
    operator.run(f"install -d /var/lib/pgbastion; ({command}; echo run exited with $?) >run.log 2>&1 </dev/null &")
    waiting = list(nodes)

    def next_node():
        log = operator.read("/root/run.log")
        return "run exited" in log or next((node for node in waiting if f"On the host of {node.name}:" in log), None)

    while waiting:
        node = wait("an instruction", 300, next_node)
        expect(node in waiting, f"the run has ended early:\n{operator.read('/root/run.log')}")
        waiting.remove(node)
        node.run(f"systemctl stop pgbastion && install {NEW} /usr/bin/pgbastion")
        node.power_off()
        node.power_on()
    wait("the end of the run", 300, lambda: "run exited with" in operator.read("/root/run.log"))
    lab.log(operator.read("/root/run.log"))
    expect(report(operator, "container-upgrade") == 3, "not every container was replaced")
    expect_program(nodes, NEW)
    expect(lab.primary() is nodes[1], "node2 is not the primary")
