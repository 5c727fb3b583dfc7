"""A repository belongs to one cluster, and what endangers its backups is reported until it ends."""

import json

import pytest
from Lab import expect, wait
from offsite_cluster import archive_wal
from test_data_backups import FILE, backups
from test_offsite import fails

pytestmark = pytest.mark.recovery
SETUP = "pgbastion backup setup --yes --no-drill --no-encryption"
FILES = "find /store/data -type f | sort"


def status(node):
    return node.run("pgbastion status --exit-code", check=False, log=False)


def test_a_copy_cannot_write_to_the_repository_of_its_original(lab):
    (node,) = lab.cluster(1, settings={"backup.copy_to": "/store/state"})
    node.run(f"{SETUP} --repo /store/data", timeout=600)
    lab.write(10)
    archive_wal(node)

    node.run("chmod 500 /store/data/backup/main")
    fails(node, "pgbastion backup --data", 1, "Permission denied")
    node.run("chmod 750 /store/data/backup/main && pgbastion backup --if-leader")
    wait("a state backup does not hide the failure", 90, lambda: "the data backup failed" in status(node), interval=1)
    node.run("pgbastion backup --data")
    wait("a data backup ends it", 60, lambda: status(node).status == 0, interval=1)

    node.run("rm -r /backup/pgbastion/*")
    expect("/store/state" in node.run("pgbastion backup list"), "the backups in backup.copy_to are not listed")

    node.sql("ALTER SYSTEM SET archive_command = '/bin/true'")
    node.sql("SELECT pg_reload_conf()")
    wait("status names the override", 60, lambda: "overrides the managed archive_command" in status(node), interval=1)
    differences = json.loads(fails(node, "pgbastion pgconfig diff -o json", 2))["data"]["differences"]
    expect([row["setting"] for row in differences] == ["archive_command"], f"pgconfig diff: {differences}")

    configuration, files = node.read(FILE), node.run(FILES)
    node.destroy()
    copy = lab.machine("node2")
    copy.run("mkdir -p /etc/pgbackrest")
    copy.write(FILE, configuration, mode=0o640, owner="postgres")
    fails(copy, "pgbastion backup --data", 78, "on a node")
    lab.configure(copy, settings={"postgresql.bootstrap.method": "pgbackrest"})
    copy.run("systemctl start pgbastion")
    wait("the copy is recovered", 180, lambda: "recovered to LSN" in status(copy), interval=1)
    copy.run("pgbastion pgconfig set archive_mode=off --yes && pgbastion wait healthy --timeout 2m")
    fails(copy, SETUP, 3, "not the archive of this cluster")
    fails(copy, f"{SETUP} --repo /store/data --replace --dry-run", 3, "--take-over")
    copy.run(f"{SETUP} --repo /store/stage", timeout=600)
    expect(len(backups(copy)) == 1, "the copy has no repository of its own")
    expect(copy.run(FILES) == files, "the copy wrote to the original's archive")
