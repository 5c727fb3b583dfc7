"""docs/leaving-pgbastion.md, typed as it is printed."""

import pytest
from Lab import expect, wait
from offsite_cluster import PGBACKREST, archiving_cluster, base_backup, destroy

pytestmark = pytest.mark.recovery
PAGE = "docs/leaving-pgbastion.md"


def test_leave_for_good(lab):
    node1, node2, node3 = lab.cluster(3)
    lab.write(10)
    # The page deletes pgbastion's directories, with the notes that the lab left there.
    for node in (node1, node2, node3):
        node.operator_files.clear()
    lab.follow(PAGE, "Leave for good")
    rows = lab.write(10)
    wait("the replicas follow", 60, lambda: all(rows <= lab.rows(node) for node in (node2, node3)))


def test_backup_starts_after_sizes_were_raised(lab):
    primary = archiving_cluster(lab, 1)[0]
    for connections in (150, 200):
        primary.run(f"pgbastion pgconfig set max_connections={connections} --yes")
        wait("a pending restart", 60, lambda: primary.name in primary.run("pgbastion pgconfig pending-restart -o name"))
        primary.run(f"pgbastion node restart {primary.name} --yes && pgbastion wait primary")
        if connections == 150:
            base_backup(primary)
    lab.write(10)
    destroy(lab)

    plain = lab.machine("plain1")
    plain.write("/etc/pgbackrest.conf", PGBACKREST)
    plain.run("dpkg --purge pgbastion")
    plain.run("pgbackrest --stanza=main restore", user="postgres")
    # Where the lab looks for the acknowledged rows.
    plain.run("echo 'port = 5434' >>/var/lib/postgresql/15/main/postgresql.auto.conf")
    lab.follow(PAGE, "Start a backup without pgbastion", on=plain)
    lab.write(1)
    expect(plain.sql("SHOW max_connections") == "150", "the backup lacks the cluster's max_connections")
