"""Table data without a backup is a problem on every surface, until the operator declares that another tool backs it up."""

import json

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, wait
from Lab.marks import loopback, short

pytestmark = [loopback, pytest.mark.postgres]

PROBLEM = "the table data has no restorable backup"
DECLARATION = "cluster.data_backups=external"


def names_remedies(text):
    return PROBLEM in text and "pgbastion backup setup" in text and DECLARATION in text


def doctor(node):
    report = json.loads(node.pgbastion("doctor", "backup", "-o", "json", check=False).stdout)["data"]
    return next(check for category in report["categories"] for check in category["checks"] if check["id"] == "backup.data_archived")


def metric(node):
    lines = node.pgbastion("metrics", "--grep", "pgbastion_data_backup_missing").stdout.splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith("pgbastion_data_backup_missing"))


@short
def test_missing_data_backup_is_a_problem_until_declared(lab):
    cluster = lab.cluster(size=1, extra=LONG_LEASE)
    cluster.start()
    (node,) = cluster.nodes
    backup = ("backup", "-q", "--dir", str(cluster.directory / "backups"))
    drill = ("backup", "drill", "--dir", str(cluster.directory / "backups"), "--temp", str(cluster.directory))

    wait("status names the problem", 60, lambda: names_remedies(node.pgbastion("status").stdout))
    wait("the cluster is healthy all the same", 30, lambda: node.pgbastion("status", "--exit-code", check=False).returncode == 0)
    check = doctor(node)
    expect((check["result"], check["severity"]) == ("fail", "error") and DECLARATION in check["hint"], f"doctor: {check}")
    wait("the metric is 1", 30, lambda: metric(node) == 1)
    done = node.pgbastion(*backup)
    expect(not done.stdout and names_remedies(done.stderr), f"backup -q: {done}")
    done = node.pgbastion(*drill, check=False)
    expect(done.returncode == 1 and "matches the backup" in done.stdout and names_remedies(done.stdout), f"drill: {done}")

    node.pgbastion("pgconfig", "set", DECLARATION, "--yes")
    status = node.pgbastion("status").stdout
    expect(PROBLEM not in status and DECLARATION in status, f"status after the declaration: {status}")
    expect(doctor(node)["result"] == "ok", f"doctor after the declaration: {doctor(node)}")
    expect(node.pgbastion("pgconfig", "diff").stdout.startswith("every server"), "the declaration is shown as a difference")
    wait("the metric is 0", 30, lambda: metric(node) == 0)
    done = node.pgbastion(*backup)
    expect(not done.stdout and not done.stderr, f"backup -q after the declaration: {done}")
    node.pgbastion(*drill)
