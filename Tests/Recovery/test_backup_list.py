"""To which times the data can be restored, as `backup list`, runbooks and `status` tell it, also after pgBackRest has dropped WAL."""

import pytest
from Lab import expect, wait
from offsite_cluster import PGBACKREST, archiving_cluster
from test_offsite import data
from test_repeated_recovery import now

pytestmark = pytest.mark.recovery
RUNBOOK = """apiVersion: pgbastion.io/v1
kind: Runbook
metadata: {name: covered, title: Test the backups, risk: read}
parameters:
  - {name: time, type: string, required: true, prompt: Time}
preconditions:
  - {id: fresh, check: backup.data_fresh, with: {max_age: 1h}}
  - {id: present, check: backup.reaches_present}
  - {id: recoverable, check: backup.recoverable, with: {time: "${params.time}"}}
steps:
  - {id: list, run: backup.list}
"""


def passes(node, time):
    return node.run(f"pgbastion runbook run covered -p time={time} --yes", check=False, log=False).status == 0


def archive_commit(node):
    """Returns the segment of a new commit, once archive_command has succeeded for it."""
    node.sql("INSERT INTO marks DEFAULT VALUES")
    name = node.sql("SELECT pg_walfile_name(pg_switch_wal() - 1)")
    wait("the archiver is done", 60, lambda: node.sql(f"SELECT last_archived_wal >= '{name}' FROM pg_stat_archiver") == "t")
    return name


def reaches(machine, options=""):
    """For the data backups and for the periods, newest first."""
    listed = data(machine, f"pgbastion backup list {options}")["data_backups"]
    return [[row["reaches_present"] for row in listed[table]] for table in ("backups", "periods")]


def test_dropped_wal_ends_the_recoverable_period(lab, desk):
    (node,) = archiving_cluster(lab, 1)
    node.write("/etc/pgbastion/runbooks.d/covered.yaml", RUNBOOK)
    node.sql("CREATE TABLE marks ()")
    before = now(node)
    now(node)
    archive_commit(node)
    wait("the time is seen to be recoverable", 180, lambda: passes(node, before), interval=3)
    expect(not passes(node, "2d"), "a time before the first backup is recoverable")
    expect(reaches(node) == reaches(desk) == [[True], [True]], "the backup does not lead to the present")
    copies = data(desk, "pgbastion backup list")["backups"][0]["locations"]
    expect(len(copies) == 2 and copies[0].startswith("node1:") and copies[1] == "/store/state", f"the workstation sees {copies}")
    expect("RECOVERABLE FROM" in desk.run("pgbastion backup list"), "the text has no periods")
    node.run("pgbastion status --exit-code")

    node.write("/etc/pgbackrest.conf", PGBACKREST + "archive-push-queue-max=1\n")
    lost = archive_commit(node)
    node.write("/etc/pgbackrest.conf", PGBACKREST)
    now(node)
    within = now(node)
    archive_commit(node)
    problem = f"lacks WAL segment {lost}"
    wait("status names the segment", 180, lambda: problem in desk.run("pgbastion status", check=False, log=False), interval=3)
    expect(desk.run("pgbastion status --exit-code", check=False).status == 2, "status --exit-code reports no problem")
    expect(problem in node.run("pgbastion doctor postgres -o json", check=False), "doctor does not name the segment")
    expect(reaches(desk) == [[False], [False]] and not passes(node, before), "the backup still leads to the present")

    node.run("pgbastion backup --data", timeout=600)
    wait("a new backup ends the problem", 90, lambda: passes(node, before), interval=3)
    desk.run("pgbastion status --exit-code")
    expect(not passes(node, within), "a time in the gap is recoverable")
    expect(reaches(desk) == [[True, False], [True, False]], "the gap does not divide the periods")

    node.run("systemctl stop pgbastion")
    listed = data(node, "pgbastion backup list")
    expect(listed["backups"] and "data_backups" not in listed and "--data" in listed["warnings"][-1], f"without a daemon: {listed}")
    expect(reaches(node, "--data") == [[True, False], [True, False]], "without a daemon, --data lists other periods")
