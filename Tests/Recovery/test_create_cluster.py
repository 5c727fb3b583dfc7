"""From empty machines to a cluster with tested backups, as the README prints it."""

import json

import pytest
from Lab import expect, pages
from Lab.workstation import PACKAGE
from runbook_runs import report, run_unattended

pytestmark = [pytest.mark.recovery, pytest.mark.runbooks]
ARGUMENTS = (
    f"create-cluster -p nodes=node1,node2,node3 -p package={PACKAGE} -p application=shop -p clients=10.0.1.0/24"
    " -p repository=/store/data -p copy_to=/store/state"
)


def empty_machines(lab, count):
    nodes = lab.nodes(count)
    for node in nodes:
        node.run("dpkg --purge pgbastion", log=False)
    return nodes


def identity(desk):
    return json.loads(desk.run("pgbastion status -o json", log=False))["cluster"]["id"]


def test_readme(lab, desk):
    nodes = empty_machines(lab, 3)
    desk.run(f"cp {PACKAGE} pgbastion_$(dpkg-deb --field {PACKAGE} Version)_amd64.deb")
    output = ""
    for block in pages.blocks("README.md", "Install a cluster"):
        output += desk.type(f"set -e\n{block.text}", timeout=900, answers={r"(?i)(password.*|again): $": "secret"})
    expect(report(desk, "create-cluster") == 0 and "RTO" in output, "there was a manual step, or no drill")
    lab.wait_healthy(nodes)
    lab.expect_no_failover(nodes)
    lab.write(10)
    login = "PGPASSWORD=secret psql -XAtc 'SELECT current_user' 'host=node3 user=shop sslmode={}'"
    expect(desk.run(login.format("require")) == "shop\n", "the application cannot log in")
    expect(desk.run(login.format("disable"), check=False).status != 0, "the application can log in without TLS")
    for node in nodes:
        node.run("systemctl is-active pgbastion-backup.timer pgbastion-data-backup.timer")
    kept = desk.run("cat .config/pgbastion/clusters/main-*/recovery-kit.json", log=False)
    kit = json.loads(kept)
    passphrase = kit["pgbackrest_files"][0]["text"].partition("repo1-cipher-pass=")[2].split()[0]
    expect(passphrase in nodes[2].read("/etc/pgbackrest/pgbackrest.conf"), "the workstation has another passphrase")
    expect(kit["backup_key"] == nodes[2].read("/etc/pgbastion/backup.key").strip(), "the workstation has another backup key")
    node_token = nodes[0].read("/etc/pgbastion/api-token").strip()
    own_token = desk.run("cat .config/pgbastion/clusters/main-*/api-token", log=False).strip()
    expect(own_token != node_token and "context-" in desk.run("pgbastion token list"), "the context has no token of its own")
    for secret in (passphrase, kit["backup_key"], node_token, own_token):
        expect(secret not in output, "the run printed a secret")
        for machine in (desk, *nodes):
            found = machine.run(f"grep -rlsF {secret} /var/log {desk.runs}", user="root", check=False, log=False)
            expect(not found, f"{machine.name} has a secret in {found}")


def test_killed_and_repeated(lab, desk):
    nodes = empty_machines(lab, 4)
    nodes[2].write("/var/lib/postgresql/15/main/PG_VERSION", "15\n")
    for options, reason in (("", "this machine is not empty"), ("-p clients=10.0.1.0/33", "access-rules")):
        refused = desk.run(f"pgbastion runbook run {ARGUMENTS} {options} --ssh --yes", check=False)
        expect(refused.status == 3 and reason in refused, f"the run was not refused with {reason!r}")
    expect(not nodes[0].path("/usr/bin/pgbastion").exists(), "a refused run has installed the package")
    nodes[2].run("rm -r /var/lib/postgresql/15")
    run_unattended(desk, ARGUMENTS, kills=True)
    lab.wait_healthy(nodes[:3])
    lab.start_writes()
    before = identity(desk)
    desk.run("pgbastion hba show >rules && echo 'hostssl all all 10.9.9.9/32 reject' >>rules && pgbastion hba set --file rules --yes")
    desk.run("pgbastion secrets rotate --api-token --yes && pgbastion switchover node2 --yes")
    lab.wait_healthy(nodes[:3])
    run_unattended(desk, ARGUMENTS.replace("node3", "node3,node4"))
    lab.wait_healthy(nodes)
    expect(identity(desk) == before and "10.9.9.9" in desk.run("pgbastion hba show"), "the second run has replaced something")
    nodes[3].run("systemctl start pgbastion-data-backup.service")
