"""A runner dies after it has journaled its end, and before it has released its lock."""

import json
import re

import pytest
from Lab import expect
from Lab.commands import run
from Lab.loopback import LONG_LEASE
from Lab.marks import loopback, short

pytestmark = [loopback, pytest.mark.runbooks]


@short
def test_resume_releases_the_lock_of_an_ended_run(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    node = cluster.nodes[0]
    cluster.start()
    finished = node.pgbastion("runbook", "run", "change-setting", "-p", "setting=work_mem=8MB", "--yes")
    run_id = re.search(r"run (\S+); its journal", finished.stderr)[1]

    def post(operation, **fields):
        options = ("--fail", "--unix-socket", node.run / "api.sock", "--header", "Content-Type: application/json")
        run("curl", *options, "--data", json.dumps(fields), f"http://localhost/v1/operations/{operation}")

    # What the cluster knew at that moment.
    (summary,) = node.operation("run.list")["runs"]
    post("run.lock", run_id=run_id, runbook="change-setting", holder=summary["user"])
    post("run.record", summary=json.dumps(summary | {"status": "running", "exit_status": None}))
    expect(node.pgbastion("pause", check=False).returncode == 8, "the cluster is not locked")

    resumed = node.pgbastion("runbook", "resume", run_id, check=False)
    expect(resumed.returncode == 3 and "has ended: succeeded" in resumed.stderr, f"exit status {resumed.returncode}: {resumed.stderr}")
    expect("released the lock" in resumed.stderr, f"the release is not reported: {resumed.stderr}")
    listed = node.operation("run.list")
    expect(listed["locks"] == [] and listed["runs"] == [summary], f"the cluster has {listed}")
    node.pgbastion("pause")
