"""`backup setup` and `backup --data` with real pgBackRest: the README, a directory, a repository host and S3."""

import json
import re

import pytest
from Lab import expect, wait
from Lab.marks import needs
from offsite_cluster import archive_wal
from test_offsite import AWS, data, download_minio, fails, s3_server

pytestmark = pytest.mark.recovery
FILE = "/etc/pgbackrest/pgbackrest.conf"
SETUP = "pgbastion backup setup --yes --copy-to /store/state --kit vault:main.kit"


def backups(node):
    return json.loads(node.run("pgbackrest --stanza=main --output=json info", user="postgres"))[0]["backup"]


def passphrase(node):
    return re.search(r"repo1-cipher-pass=(\w+)", node.read(FILE))[1]


def expect_hidden(nodes, secret, output):
    expect(secret not in output, "the command printed a secret")
    for node in nodes:
        expect(secret not in node.journal(), f"the journal of {node.name} has a secret")
        places = "/var/lib/pgbastion /var/log /backup /store"
        found = node.run(f"find {places} -type f -print0 2>/dev/null | xargs -0 zgrep -alFe {secret}", check=False, log=False)
        expect(not found.strip(), f"files of {node.name} have a secret: {found}")


def run_cron_line(node):
    command = node.read("/etc/cron.d/pgbastion-data").split(" root ", 1)[1]
    expect(not node.run(f"env -i PATH=/usr/bin:/bin HOME=/root {command}"), "cron would send mail about a success")


def test_readme_from_three_machines_to_three_new_ones(lab):
    nodes = lab.cluster(3)
    lab.machine("vault")
    lab.enable_ssh()
    lab.write(10)
    output = lab.follow("README.md", "Back up and recover", part=slice(2))
    expect("RTO" in output, "the setup ran no drill")
    lab.wait_healthy(nodes)
    lab.write(10)
    for node in nodes:
        run_cron_line(node)
    expect([backup["type"] for backup in backups(nodes[0])] == ["full"], "the cron line took a data backup that was not due")
    expect_hidden(nodes, passphrase(nodes[0]), output)

    lab.write(10)
    primary = lab.primary()
    archive_wal(primary)
    for node in sorted(nodes, key=lambda node: node is primary):
        node.destroy()
    nodes = lab.nodes(3)
    lab.enable_ssh()
    lab.follow("README.md", "Back up and recover", part=slice(2, None))
    lab.wait_healthy(nodes)
    for node in nodes:
        expect(lab.rows(node) == lab.ledger.acknowledged, f"{node.name} lacks archived rows")
        run_cron_line(node)
        expect(data(node, "pgbastion backup")["encrypted"], f"{node.name} lacks the backup key")
    before = len(backups(nodes[0]))
    nodes[0].run("pgbastion backup --data")
    expect(len(backups(nodes[0])) == before + 1, "the new cluster is not backed up")
    nodes[0].run("pgbastion backup setup --yes --ssh --no-drill")


def test_refusals_retry_and_a_new_node(lab):
    node1, node2 = lab.cluster(2)
    lab.machine("vault")
    setup = f"{SETUP} --ssh --repo /store/data"
    fails(node1, "pgbastion backup --data", 3, "backup setup")
    fails(node1, f"{SETUP} --repo /store/data", 64, "--ssh")
    fails(node1, setup, 5, "no root access")
    lab.enable_ssh()
    node2.run("mv /usr/bin/pgbackrest /usr/bin/pgbackrest.away")
    fails(node1, setup, 3, "on node2: pgBackRest is not installed")
    node2.run("mv /usr/bin/pgbackrest.away /usr/bin/pgbackrest")
    expect("restart PostgreSQL on node1, node2" in node1.run(f"{setup} --dry-run"), "the plan hides the restart")
    node1.run("test ! -e /etc/pgbackrest && test ! -e /store/data")
    fails(node1, f"{SETUP} --ssh --repo /srv/unshared", 5, "shared storage")
    fails(node1, f"{setup} --option proces-max=2", 64, "proces-max")
    expect(not node1.path(FILE).exists() and node1.sql("SHOW archive_mode") == "off", "a failed attempt changed the node")

    node2.run(setup, timeout=600)
    lab.wait_healthy([node1, node2])
    state = "SELECT pg_postmaster_start_time()"
    before = [(node.sql(state), node.read(FILE)) for node in (node1, node2)]
    node1.run("pgbastion backup setup --yes --ssh --repo /store/data --no-drill")
    expect([(node.sql(state), node.read(FILE)) for node in (node1, node2)] == before, "a second setup restarted or rewrote")
    expect(len(backups(node1)) == 1, "a second setup took a backup")
    fails(node1, f"{SETUP} --ssh --repo /store/other", 3, "--replace")

    node3 = lab.machine("node3")
    lab.enable_ssh(node3)
    lab.configure(node3, join=node1)
    node3.run("systemctl enable --now pgbastion")
    lab.wait_healthy([node1, node2, node3])
    expect(node3.run("pgbastion backup --data", check=False).status != 0, "a node that could not archive skipped silently")
    wait("status names the node", 90, lambda: "node3: it could not archive WAL" in node1.run("pgbastion status", log=False), interval=1)
    fails(node3, setup, 3, "another pgBackRest configuration")
    node1.run(f"{SETUP} --ssh --no-drill --retention-full 3")
    wait("node3 can archive", 30, lambda: "could not archive WAL" not in node1.run("pgbastion status", log=False), interval=1)
    node1.run("pgbastion switchover --to node3 --yes")
    expect(data(node3, "pgbastion backup --data --type incr")["data_backup"]["type"] == "incr", "the new node took no backup")
    expect("already has" in node3.run("pgbastion backup --data --once-per 30d"), "--once-per took another backup")

    node3.run("chmod 500 /store/data/backup/main")
    fails(node3, "pgbastion backup --data -q", 1, "Permission denied")
    node3.run("chmod 750 /store/data/backup/main")


def test_repository_host(lab):
    nodes = lab.cluster(2)
    vault = lab.machine("vault")
    lab.enable_ssh(users=("root", "postgres"))
    vault.run("install -d -o postgres /srv/pg")
    lab.write(10)
    output = nodes[0].run(f"{SETUP} --ssh --repo postgres@vault:/srv/pg", timeout=600)
    for node in nodes:
        node.run("pgbastion backup --data")
    expect(len(backups(nodes[0])) == 2, "not one backup of the setup and one of the schedule")
    secret = passphrase(nodes[0])
    expect_hidden([*nodes, vault], secret, output)
    vault.run("head -c 8 /srv/pg/backup/main/backup.info | grep -q Salted__")


@needs(download_minio)
def test_s3(lab):
    (node,) = lab.cluster(1)
    vault = s3_server(lab, tls=True)
    lab.enable_ssh()
    node.write("/etc/ssl/vault.crt", vault.read("/root/.minio/certs/public.crt"))
    setup = f"{SETUP} --repo 's3://backups/pg?endpoint=https://vault:9000' --option repo1-storage-ca-file=/etc/ssl/vault.crt"
    output = fails(node, f"{AWS} AWS_SECRET_ACCESS_KEY=HUSH-wrong {setup}", 1, "403")
    lab.write(10)
    output += node.run(AWS + setup, timeout=600)
    wait("the server accepts writes", 60, lab.writable)
    node.run("pgbastion backup --data")
    expect(len(backups(node)) == 2, "not one backup of the setup and one of the schedule")
    expect_hidden([node], "HUSH-", output)
