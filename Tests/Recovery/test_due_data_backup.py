"""Plain `pgbastion backup` takes a data backup when one is due."""

import json

import pytest
from Lab import expect, wait
from offsite_cluster import CONFIGURATION, archiving_cluster
from test_offsite import fails, ids

pytestmark = pytest.mark.recovery


def count(node):
    return len(json.loads(node.run("pgbackrest --stanza=main --output=json info", user="postgres"))[0]["backup"])


def test_plain_backup_takes_the_data_backup_that_is_due(lab):
    primary, replica = nodes = archiving_cluster(lab, 2)
    wait("the daemon sees the base backup", 90, lambda: "last data backup" in primary.run("pgbastion status", log=False), interval=1)
    expect(not primary.run("pgbastion backup -q") and count(primary) == 1, "a data backup was taken although the last is recent")

    for node in nodes:
        node.run(f"sed -i 's/^backup:/&\\n  data_max_age: 0s/' {CONFIGURATION}")
    replica.run("pgbastion backup -q")
    for options in ("--no-data", "--series other", "--all-nodes", "--dir /store/other"):
        primary.run(f"pgbastion backup -q {options}")
    primary.run("pgbastion runbook run backup-now -p series=default --yes")
    expect(count(primary) == 1, "a replica, an option or a runbook took a data backup")
    expect(not primary.run("pgbastion backup -q") and count(primary) == 2, "the data backup that was due is missing")

    before = set(ids(primary, "pgbastion backup list"))
    primary.run("chmod 500 /store/data/backup/main")
    fails(primary, "pgbastion backup -q", 7, "the table data could not be backed up")
    primary.run("chmod 750 /store/data/backup/main")
    expect(set(ids(primary, "pgbastion backup list")) - before, "no state backup was stored after the data backup failed")
