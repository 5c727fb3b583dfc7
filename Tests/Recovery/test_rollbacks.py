"""Runs from the workstation that are killed in each step and then rolled back. What they list as done, undone and remaining must be so."""

import functools
import json

import pytest
from Lab import expect, wait
from offsite_cluster import archiving_cluster
from runbook_runs import consent, kill_in_step, last_run, run_unattended
from test_procedures import lose_majority, lose_state
from test_runbooks import blue_and_green
from test_upgrades import NEW, copy_programs, old_cluster
from Upgrade.released import needs_release

pytestmark = [pytest.mark.recovery, pytest.mark.runbooks]
INVERSES = {"node.drain": "node.undrain", "node.fence": "node.unfence", "node.tag": "node.tag", "pause": "resume"}
MOST_RUNS = 40


def state(desk, context="main"):
    """The state document, once no operation runs. An operation outlives the runner that has started it."""

    def settled():
        document = json.loads(desk.run(f"pgbastion state export --context {context} -o json", log=False))["data"]
        return not document["operations"]["active"] and document

    return wait("the end of every operation", 120, settled, interval=0.5)


def cluster_facts(desk, promotion="switchover"):
    """For each operation, the part of the cluster that it changes. `promotion` is the one that may change the primary."""
    document = state(desk)
    nodes = document["nodes"]
    return {
        "node.drain": [node["name"] for node in nodes if node["drained"]],
        "node.fence": [node["name"] for node in nodes if node["fenced"]],
        "node.tag": [node["name"] for node in nodes if node["tags"].get("nofailover")],
        "pause": document["paused"]["active"],
        "peer.remove": sorted(node["name"] for node in nodes),
        promotion: document["primary"]["name"],
    }


def differences(before, after):
    return {operation for operation in before if before[operation] != after[operation]}


def expect_done(journal, changed, observed):
    """Each change that the journal lists as done has its effect, unless its inverse was started later or its node is removed."""
    started, done = {}, set()
    for line in journal:
        if line["kind"] == "step_started":
            started[line["key"]] = line["operation"]
            done -= {operation for operation, inverse in INVERSES.items() if inverse == line["operation"]}
        elif line["kind"] == "step_ended" and line["outcome"] == "succeeded" and line["effect"]:
            done.add(started.get(line["key"]))
    if "peer.remove" in changed:
        done.discard("node.drain")
    expect(done & observed <= changed, f"the run lists {done & observed} as done, but the changes are {changed}")


def roll_back(desk, name, facts, before):
    """Rolls the newest run back, compares its report with the `facts` now and `before` it, and returns the report."""
    run, journal = last_run(desk, name)
    expect_done(journal, differences(before, facts()), before.keys())
    desk.run(f"pgbastion runbook rollback {run} --ssh --yes --report json=report.json", check=False, timeout=600)
    expect(last_run(desk, name)[1][-1]["kind"] == "ended", "the rollback has not ended the run")
    report = json.loads(desk.run("cat report.json && rm report.json", log=False))
    changed = differences(before, facts())
    remaining = {effect["what"] for effect in report["remaining"]}
    expect(remaining & before.keys() == changed, f"the run is {report['status']} and lists {remaining} as remaining, but {changed} remain")
    undone = {line["operation"] for line in journal if line["kind"] == "step_started" and line["id"] in report["undone"]}
    expect(not undone & changed, f"the run lists {report['undone']} as undone, but {changed} remain")
    expected = ("failed", 7) if remaining else ("rolled_back", 1)
    expect((report["status"], report["exit"]) == expected, f"{report['status']} with exit status {report['exit']}, and {remaining} remain")
    return report


def roll_back_from_every_step(desk, arguments, last, confirm=None, facts=None):
    """Starts a run for each step up to the first whose key begins with `last`. Returns the reports of the rollbacks.

    An operation that changes one of the `facts` is interrupted twice: as it starts, and when it has taken effect.
    """
    name, facts = arguments.split()[0], facts or functools.partial(cluster_facts, desk)
    before, reports, passed, delay = facts(), [], set(), 0
    for _ in range(MOST_RUNS):
        journal = kill_in_step(desk, f"{arguments} {consent(confirm)}", delay, passed=passed)
        keys = [line["key"] for line in journal if line["kind"] == "step_started"]
        reports.append(roll_back(desk, name, facts, before))
        is_final = bool(reports[-1]["remaining"])
        if not is_final and delay == 0 and journal[-1].get("operation") in before:
            passed, delay = passed | set(keys[:-1]), None
        elif any(key.startswith(last) for key in keys):
            return reports
        else:
            expect(not is_final, f"the run could not be rolled back from {keys[-1]}")
            passed, delay = passed | set(keys), 0
    return expect(False, f"{name} does not reach the step {last}")


def undone(reports):
    return {step for report in reports for step in report["undone"]}


@pytest.mark.parametrize(
    ("arguments", "last", "step"),
    [
        pytest.param("maintenance-window", "work", "pause", id="maintenance-window"),
        pytest.param("reporting-replica -p node=node3", "unawaited", "tag", id="reporting-replica"),
        pytest.param("reinit-replica -p node=node3", "streams", "drain", id="reinit-replica"),
    ],
)
def test_reversible_runbook(lab, desk, arguments, last, step):
    nodes = lab.cluster(3)
    lab.start_writes()
    expect(undone(roll_back_from_every_step(desk, arguments, last, confirm="main node3")) == {step}, f"{step} was not undone")
    lab.wait_healthy(nodes)
    lab.expect_no_failover(nodes)


def test_patch_and_reboot(lab, desk):
    """Up to the end of the first machine: the steps repeat for the others."""
    nodes = lab.cluster(3)
    lab.start_writes()

    def facts():
        wait("every node runs", 180, lambda: all(node.is_on and node.status() for node in nodes))
        lab.wait_healthy(nodes)
        return cluster_facts(desk)

    reports = roll_back_from_every_step(desk, "patch-and-reboot -p command=true --ssh", last="redundant", facts=facts)
    expect(undone(reports) == {"drain"}, "the drain was not undone")
    lab.expect_no_failover(nodes)


@pytest.mark.parametrize(
    ("arguments", "last", "operation"),
    [
        pytest.param("switchover -p target=node2", "switch", "switchover", id="switchover"),
        pytest.param("remove-node -p node=node3", "remove", "peer.remove", id="remove-node"),
        pytest.param("primary-data-corruption -p target=node2", "promote", "failover", id="primary-data-corruption"),
    ],
)
def test_point_of_no_return(lab, desk, arguments, last, operation):
    lab.cluster(3)
    lab.start_writes()
    facts = functools.partial(cluster_facts, desk, "failover" if operation == "failover" else "switchover")
    remaining = roll_back_from_every_step(desk, arguments, last, confirm="main node1", facts=facts)[-1]["remaining"]
    expect(operation in [effect["what"] for effect in remaining], f"the last rollback has left {remaining}")


def test_blue_green_cutover(lab, desk):
    """The closing checks find a rollback that lets the old cluster write beside the new one."""
    blue, green = blue_and_green(lab, desk)

    def facts():
        old, new = state(desk), state(desk, "green")
        if not old["nodes"][0]["fenced"]:
            wait("the old primary serves", 120, lambda: blue in lab.writable())
            desk.run("pgbastion wait healthy --timeout 2m", log=False)
        return {
            "node.fence": old["nodes"][0]["fenced"],
            "pause": (old["paused"]["active"], new["paused"]["active"]),
            "standby.promote": new["standby"]["active"],
        }

    arguments = "blue-green-cutover -p new_context=green -p target=node2 --ssh"
    reports = roll_back_from_every_step(desk, arguments, last="promote", confirm="main green", facts=facts)
    expect(undone(reports) == {"pause-old", "pause-new", "fence-old"}, f"only {undone(reports)} were undone")
    expect(lab.primary() is green, "the new cluster is not writable")


def restored_state(node, operation):
    return lambda: {operation: node.path("/var/lib/pgbastion/raft/RESTORED.json").exists()}


def test_restore_complete_loss(lab, desk):
    """Until the restored node starts. The cluster is then still restorable."""
    nodes = lose_state(lab)
    arguments = "restore-complete-loss --on node1 -p backup=/store/state -p nodes=node1,node2,node3"
    facts = restored_state(nodes[0], "restore.bootstrap")
    reports = roll_back_from_every_step(desk, f"{arguments} --ssh", last="stop-other/node3", confirm="node1", facts=facts)
    expect(undone(reports) - {"stop"} == {"restore"}, "the restore was not undone")
    run_unattended(desk, arguments, confirm="node1")
    lab.wait_healthy(nodes)


# Every rollback starts two daemons that find no quorum, and waits for each.
@pytest.mark.timeout(3600)
def test_recover_lost_quorum(lab, desk):
    """Until the recovered node starts. The cluster is then still recoverable."""
    node2, node3 = lose_majority(lab)
    arguments = "recover-lost-quorum --on node3 -p nodes=node2,node3"
    facts = restored_state(node3, "raft.recover")
    reports = roll_back_from_every_step(desk, f"{arguments} --ssh", last="recover", confirm="node3", facts=facts)
    expect(undone(reports) >= {"recover", "report"}, f"only {undone(reports)} were undone")
    for node in (node2, node3):
        node.run("systemctl is-active pgbastion")
    run_unattended(desk, arguments, confirm="node3")
    expect(lab.primary() is node2, "the survivor with the newest data is not the primary")


def test_pitr(lab, desk):
    """Until the data are set aside, a rollback brings the stopped cluster back with all its rows."""
    nodes = archiving_cluster(lab, 3)
    nodes[0].sql("SELECT pg_create_restore_point('before_migration')")
    lab.write(10)

    def facts():
        stopped = [node.name for node in nodes if node.run("systemctl is-active pgbastion", check=False, log=False).status]
        if not stopped:
            lab.wait_healthy(nodes)
        return {"machine.stop": stopped}

    before = facts()
    arguments = f"pitr -p target=name=before_migration -p nodes=node1,node2,node3 -p drill=false --ssh {consent('node1 node2 node3')}"
    # A run for each of its many steps would take 20 minutes. These two leave no quorum, and no daemon.
    for key in ("remote.stop-other/node3", "verify"):
        kill_in_step(desk, arguments, delay=None, key=key)
        report = roll_back(desk, "pitr", facts, before)
        expect(report["status"] == "rolled_back" and "stop-other" in report["undone"], f"the run is {report['status']}")
        lab.write(10)
        desk.run("pgbastion pause && pgbastion resume")


@needs_release()
def test_upgrades(lab, desk):
    """Up to the first installation, which a rollback does not take back, and so lists as remaining."""
    nodes, version = old_cluster(lab)
    copy_programs(desk)
    reports = roll_back_from_every_step(desk, f"container-upgrade -p to={version} -p target=node2", last="replace")
    expect(undone(reports) == {"drain"}, "the drain was not undone")
    reports = roll_back_from_every_step(desk, f"rolling-upgrade -p to={version} -p binary={NEW} --ssh", last="remote.install")
    expect("install" in [effect["step"] for effect in reports[-1]["remaining"]], "the installation is not listed as remaining")
    lab.wait_healthy(nodes)
    lab.expect_no_failover(nodes)
