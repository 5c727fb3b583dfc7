"""A runbook run that is resumed: on another node, after a crash, and while its operation continues in the cluster."""

import pytest
from Lab import expect, wait
from Lab.marks import short
from runbook_runs import last_run, report, run_until_held

pytestmark = [pytest.mark.recovery, pytest.mark.runbooks]
# No later step or postcondition checks which node is the primary.
BARE_SWITCHOVER = """apiVersion: pgbastion.io/v1
kind: Runbook
metadata: { name: bare-switchover, title: Switch over, risk: disruptive }
steps:
  - { id: switch, run: switchover, with: { %s }, timeout: 5m, point_of_no_return: true }
"""


@short
def test_run_moves_between_nodes(lab):
    nodes = node1, node2, node3 = lab.cluster(3)
    lab.write(10)
    run_id = run_until_held(node3, "maintenance-window")
    expect(f"run {run_id} is waiting at work: " in node1.run("pgbastion status"), "status does not show the waiting run")
    node2.run(f"pgbastion runbook resume {run_id}", check=False)
    node1.run(f"pgbastion runbook resume {run_id} --ack work")
    expect(report(node1, "maintenance-window") == 1, "the work was not a manual step")
    hosts = [line["host"] for line in last_run(node1, "maintenance-window")[1] if "host" in line]
    expect(hosts == ["node3", "node2", "node1"], f"the journal has lost a part of the run: {hosts}")
    stale = node3.run(f"pgbastion runbook resume {run_id} --ack work", check=False)
    expect(stale.status == 3 and "ended on another machine" in stale, "an outdated journal was resumed")
    lab.wait_healthy(nodes)


def test_crashed_run_is_taken_over(lab):
    nodes = node1, node2, node3 = lab.cluster(3)
    lab.start_writes()
    timeline = node1.status()["primary"]["timeline"]
    node3.run("pgbastion runbook run switchover -p target=node2 --yes >run.log 2>&1 </dev/null &")
    wait("the switchover has begun", 60, lambda: lab.primary() is node2, interval=0.02)
    node3.power_off()
    run_id, _ = last_run(node3, "switchover")
    expect(node1.run(f"pgbastion runbook resume {run_id}", check=False).status == 8, "a run with a live lock was taken over")
    node3.power_on()
    wait("status shows the abandoned run", 60, lambda: f"`pgbastion runbook resume {run_id}`" in node1.run("pgbastion status"), interval=2)
    node1.run(f"pgbastion runbook resume {run_id}")
    lab.wait_healthy(nodes)
    expect(lab.primary() is node2 and node2.status()["primary"]["timeline"] == timeline + 1, "it switched over twice")


def test_resume_waits_for_its_own_operation(lab, desk):
    nodes = lab.cluster(3)
    desk.run("pgbastion runbook run change-setting -p setting=max_connections=150 --yes >run.log 2>&1 </dev/null & echo $! >runner")
    wait("the rolling restart has begun", 60, lambda: "restart" in desk.run("pgbastion ops", log=False), interval=0.05)
    desk.run("kill -KILL $(cat runner)")
    expect(" running " in desk.run("pgbastion ops"), "the rolling restart ended before the resume")
    desk.run(f"pgbastion runbook resume {last_run(desk, 'change-setting')[0]} --yes", timeout=300)
    expect(all(node.sql("SHOW max_connections") == "150" for node in nodes), "a server has the old setting")


@pytest.mark.parametrize("arguments", ["to: node2", "site: west"], ids=["node", "site"])
@pytest.mark.parametrize("is_vetoed", [False, True], ids=["promoted", "vetoed"])
def test_resumed_switchover_checks_the_new_primary(arguments, is_vetoed, lab, desk):
    nodes = _, node2, _ = lab.nodes(3)
    for node in nodes:
        commands = f"touch /var/lib/pgbastion/asked; sleep 2; exit {int(is_vetoed)}" if node is node2 else "exit 0"
        node.write("/usr/local/bin/hook", f"#!/bin/sh\n{commands}\n", mode=0o755)
    lab.cluster(3, {"node.site": "east", "hooks.before_promotion": "/usr/local/bin/hook"})
    node2.run("sed -i /site:/s/east/west/ /etc/pgbastion/pgbastion.yaml; pgbastion config reload")
    wait("node2 can be promoted", 60, lambda: desk.run("pgbastion switchover --site west --dry-run", log=False))
    desk.run("mkdir own; cat >own/bare-switchover.yaml", stdin=BARE_SWITCHOVER % arguments)
    desk.run("pgbastion runbook run bare-switchover --dir own --yes >run.log 2>&1 </dev/null & echo $! >runner")
    wait("the promotion has begun", 60, node2.path("/var/lib/pgbastion/asked").exists, interval=0.05)
    desk.run("kill -KILL $(cat runner)")
    resumed = desk.run(f"pgbastion runbook resume {last_run(desk, 'bare-switchover')[0]} --dir own --yes", check=False)
    lab.wait_healthy(nodes)
    expect((lab.primary() is node2) != is_vetoed, f"{lab.primary().name} is the primary")
    expect((resumed.status != 0, "was not promoted" in resumed) == (is_vetoed, is_vetoed), f"exit status {resumed.status}: {resumed}")
