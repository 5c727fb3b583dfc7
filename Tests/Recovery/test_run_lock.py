"""The lock of a run, when its runner dies at the very end or its daemon restarts."""

import json
import re
import subprocess

import pytest
from Lab import expect, wait
from Lab.commands import run
from Lab.loopback import LONG_LEASE
from Lab.marks import loopback, short

pytestmark = [loopback, pytest.mark.runbooks]

LOCKS_THE_PRIMARY = """\
apiVersion: pgbastion.io/v1
kind: Runbook
metadata: { name: inspect, title: Inspect the primary, description: Waits for the operator., risk: disruptive }
lock: "node:${state.primary.name}"
steps:
  - { id: work, manual: { instructions: Inspect it., timeout: 1h }, undo: none }
"""


def post(node, operation, **fields):
    options = ("--fail", "--unix-socket", node.run / "api.sock", "--header", "Content-Type: application/json")
    run("curl", *options, "--data", json.dumps(fields), f"http://localhost/v1/operations/{operation}")


def finished_run(lab, setting, check=True):
    cluster = lab.cluster(extra=LONG_LEASE)
    node = cluster.nodes[0]
    cluster.start()
    finished = node.pgbastion("runbook", "run", "change-setting", "-p", f"setting={setting}", "--yes", check=check)
    (summary,) = node.operation("run.list")["runs"]
    expect(summary["id"] == re.search(r"run (\S+); its journal", finished.stderr)[1], f"the cluster has {summary}")
    return node, summary


def forget_the_end(node, summary, is_locked, **changes):
    """Restores what the cluster knew when the runner died."""
    if is_locked:
        post(node, "run.lock", run_id=summary["id"], runbook=summary["runbook"], holder=summary["user"])
    unfinished = {"status": "running", "exit_status": None, "ended_at": None, "message": ""}
    post(node, "run.record", summary=json.dumps(summary | unfinished | changes))


def expect_completed(node, summary):
    listed = node.operation("run.list")
    (recorded,) = listed["runs"]
    expect(listed["locks"] == [] and recorded | {"ended_at": 0} == summary | {"ended_at": 0}, f"the cluster has {listed}, not {summary}")
    # The journal's end precedes the release of the lock.
    expect(summary["started_at"] < recorded["ended_at"] <= summary["ended_at"], f"the end time of {recorded} is wrong")


@short
def test_resume_completes_an_ended_run(lab):
    node, summary = finished_run(lab, "work_mem=8MB")
    for is_locked in (True, False):
        forget_the_end(node, summary, is_locked)
        if is_locked:
            expect(node.pgbastion("pause", check=False).returncode == 8, "the cluster is not locked")
        resumed = node.pgbastion("runbook", "resume", summary["id"], check=False)
        expect(resumed.returncode == 3 and "has ended: succeeded" in resumed.stderr, f"exit status {resumed.returncode}: {resumed.stderr}")
        expect(("released the lock" in resumed.stderr) == is_locked, f"wrong report of the release: {resumed.stderr}")
        expect_completed(node, summary)
    node.pgbastion("pause")


def test_lock_of_a_failed_run_is_kept_while_it_is_live(lab):
    node, summary = finished_run(lab, "work_mem=plenty", check=False)
    expect((summary["status"], summary["step"]) == ("failed", "set"), f"the run ended as {summary}")
    forget_the_end(node, summary, is_locked=True, step=None)
    resumed = node.pgbastion("runbook", "resume", summary["id"], check=False)
    expect(resumed.returncode == 3 and "released the lock" not in resumed.stderr, f"exit status {resumed.returncode}: {resumed.stderr}")
    wait("the lock is orphaned", 60, lambda: [lock["live"] for lock in node.operation("run.list")["locks"]] == [False], interval=1)
    resumed = node.pgbastion("runbook", "resume", summary["id"], check=False)
    expect(resumed.returncode == 3 and "released the lock" in resumed.stderr, f"exit status {resumed.returncode}: {resumed.stderr}")
    expect_completed(node, summary)


def test_journal_gives_the_outcome_without_a_daemon(lab):
    node, summary = finished_run(lab, "work_mem=plenty", check=False)
    expect((summary["status"], summary["step"]) == ("failed", "set"), f"the run ended as {summary}")
    node.stop_daemon()
    (listed,) = json.loads(node.pgbastion("runbook", "history", "-o", "json").stdout)["data"]["runs"]
    shown = json.loads(node.pgbastion("runbook", "status", summary["id"], "-o", "json").stdout)["data"]["run"]
    expect(shown == listed, f"status has {shown}, and history has {listed}")
    for field in ("id", "status", "exit_status", "step", "message"):
        expect(listed[field] == summary[field], f"the journal has another {field} than the cluster: {listed}, not {summary}")
    expect(summary["started_at"] < listed["ended_at"] <= summary["ended_at"], f"the end time of {listed} is wrong")


@short
def test_resume_waits_for_a_restarting_daemon(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    node = cluster.nodes[0]
    cluster.start()
    held = node.pgbastion("runbook", "run", "maintenance-window", "-p", "reason=test", "--yes", check=False)
    expect(held.returncode == 7, f"exit status {held.returncode}: {held.stderr}")
    (summary,) = node.operation("run.list")["runs"]
    node.stop_daemon()
    log = cluster.directory / "resume.log"
    with log.open("w") as output:
        command = [cluster.program, "runbook", "resume", summary["id"], "--ack", "work", "--yes", "--config", node.configuration]
        resumed = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    wait("the run asks for its lock", 30, lambda: "lock: " in log.read_text())
    node.start()
    expect(resumed.wait(timeout=120) == 0 and log.read_text().count("; retrying") == 1, log.read_text())
    wait("the lock is released", 10, lambda: node.operation("run.list").get("locks") == [])


@short
def test_lock_that_depends_on_the_state_needs_a_daemon(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    node = cluster.nodes[0]
    cluster.start()
    directory = cluster.directory / "runbooks"
    directory.mkdir()
    (directory / "inspect.yaml").write_text(LOCKS_THE_PRIMARY)
    held = node.pgbastion("runbook", "run", "inspect", "--dir", directory, "--yes", check=False)
    expect(held.returncode == 7, f"exit status {held.returncode}: {held.stderr}")
    (summary,) = node.operation("run.list")["runs"]
    resume = ("runbook", "resume", summary["id"], "--dir", directory, "--ack", "work", "--yes")
    node.stop_daemon()
    refused = node.pgbastion(*resume, check=False)
    output = refused.stdout + refused.stderr
    expect(refused.returncode != 0 and "lock: no daemon answered" in output and "retrying" not in output, output)
    node.start()
    cluster.wait_until_healthy()
    expect([lock["node"] for lock in node.operation("run.list")["locks"]] == [node.name], "the lock has changed")
    expect(node.pgbastion(*resume, check=False).returncode == 0, "the run cannot be resumed")
