"""Every shipped runbook on separate machines with sshd, with its effect checked from outside. test_upgrades.py has those for upgrades."""

import time

import pytest
from Lab import expect, wait
from Lab.marks import short
from offsite_cluster import CONFIGURATION, PGBACKREST, archive_wal, archiving_cluster, destroy
from runbook_runs import last_run, report, run_attended, run_unattended, run_until_held
from test_procedures import lose_majority, lose_state, point_in_time_recovery

pytestmark = [pytest.mark.recovery, pytest.mark.runbooks]
HBA = "/var/lib/postgresql/15/main/pg_hba.conf"
SECRETS = "/var/lib/pgbastion/postgresql/secrets.json"


def test_membership(lab):
    node1 = lab.machine("node1")
    run_unattended(node1, "bootstrap-first-node -p node=node1 -p address=10.0.1.1")
    lab.write(10)
    nodes = [node1]
    for name in ("node2", "node3", "node4"):
        nodes.append(node := lab.machine(name))
        lab.configure(node, join=node1)
        node.run("systemctl enable --now pgbastion")
        wait(f"{name} has joined", 120, lambda: not lab.defect(nodes))
    run_unattended(node1, "add-node -p node=node4 -p address=10.0.1.4")
    lab.enable_ssh()
    run_attended(node1, "remove-node -p node=node4 -p wipe=true --ssh")
    node4 = nodes.pop()
    expect(node4.run("pgrep postgres || systemctl is-enabled pgbastion", check=False).status != 0, "node4 still runs, or will at boot")
    expect(not any(node4.path("/var/lib/pgbastion/raft").glob("*.wal")), "node4 still has its Raft log")
    lab.wait_healthy(nodes)
    nodes[2].destroy()
    nodes[2] = lab.machine("node3")
    lab.enable_ssh(nodes[2])
    node1.run("pgbastion wait 'nodes[name=node3].healthy=false'")
    run_unattended(node1, "rejoin-node -p node=node3 -p address=10.0.1.3", confirm="node3")
    lab.wait_healthy(nodes)


def test_maintenance(lab):
    nodes = node1, node2, node3 = lab.cluster(3)
    lab.start_writes()
    run_unattended(node1, "backup-now")
    node1.run("pgbastion backup verify latest")
    run_unattended(node1, "backup-drill")
    run_unattended(node3, "switchover -p target=node2")
    expect(lab.primary() is node2, "node2 is not the primary")
    lab.wait_healthy(nodes)
    run_unattended(node1, "change-setting -p setting=max_connections=150")
    expect(all(node.sql("SHOW max_connections") == "150" for node in nodes), "a server has the old setting")
    lab.wait_healthy(nodes)
    replica = next(node for node in nodes if node is not lab.primary())
    marker = "/var/lib/postgresql/15/main/only-here"
    replica.write(marker, "", owner="postgres")
    run_attended(node1, f"reinit-replica -p node={replica.name} -p method=basebackup")
    expect(not replica.path(marker).exists(), "the data directory was not replaced")
    lab.wait_healthy(nodes)
    run_unattended(node1, f"reporting-replica -p node={replica.name}")
    expect(node1.run(f"pgbastion runbook plan switchover -p target={replica.name}", check=False).status != 0, "the plan is feasible")
    expect(node1.run(f"pgbastion switchover {replica.name} --dry-run", check=False).status != 0, "the leader agrees to a switchover")
    for name in ("health", "lag", "logical-slots", "no-leader", "vip"):
        before = (lab.primary(), node1.status()["raft"]["term"])
        run_unattended(node2, f"diagnose-{name}" + ("" if name in ("no-leader", "vip") else f" -p node={replica.name}"))
        expect(before == (lab.primary(), node1.status()["raft"]["term"]), f"diagnose-{name} changed the cluster")


def test_incidents(lab):
    nodes = node1, node2, node3 = lab.cluster(3)
    lab.write(10)
    run_attended(node3, "primary-data-corruption -p target=node2")
    expect(lab.primary() is node2, "node2 is not the primary")
    lab.wait_healthy(nodes)
    node1.run("pgbastion pause --yes")
    node2.power_off()
    node1.run("pgbastion wait 'nodes[name=node2].reachable=false' && pgbastion wait leader")
    run_attended(node1, "failover -p target=node3")
    expect(lab.primary() is node3, "node3 is not the primary")


def test_second_primary_is_stopped_by_its_guard(lab):
    """That happens before anyone can type a command, so resolve-split-brain has nothing to do."""
    node3 = lab.machine("node3", watched=False)
    nodes = node1, _, _ = lab.cluster(3)
    lab.write(10)
    started = node3.sql("SELECT pg_postmaster_start_time()")
    # The guard may end the session before it gets its answer.
    node3.run("psql -p 5434 -c 'SELECT pg_promote()'", user="postgres", check=False)
    wait("node3's server was stopped", 60, lambda: node3.sql("SELECT pg_postmaster_start_time()") != started)
    lab.wait_healthy(nodes)
    expect(node1.run("pgbastion runbook run resolve-split-brain -p keep=node1 --confirm main", check=False).status == 3, "it ran")
    expect(lab.primary() is node1, "node1 is not the primary")


def test_split_brain(lab):
    """While pgbastion is down everywhere, operators start two writable servers by hand. Then they restore the cluster state."""
    node3 = lab.machine("node3", watched=False)
    nodes = node1, node2, _ = lab.cluster(3)
    lab.write(10)
    node1.run("pgbastion backup --copy-to /store/state")
    for node in reversed(nodes):
        node.run("systemctl disable pgbastion")
        node.power_off()
    for node in nodes:
        node.power_on()
    pg_ctl = "/usr/lib/postgresql/15/bin/pg_ctl -D /var/lib/postgresql/15/main"
    for node in (node1, node3):
        node.run(f"{pg_ctl} -l /tmp/log -o '-p 5434 -c listen_addresses=*' start </dev/null >/dev/null", user="postgres")
    node3.run(f"{pg_ctl} promote", user="postgres")
    node3.sql("SET synchronous_commit = local; CREATE TABLE diverged ()")
    node1.run("pgbastion restore latest --dir /store/state --bootstrap --confirm main && systemctl enable --now pgbastion")
    for node in (node2, node3):
        node.run(f"pgbastion node reset --confirm {node.name} && systemctl enable --now pgbastion")
        node1.run(f"pgbastion node rejoin {node.name} {node.address}")
    node1.run("pgbastion wait split_brain=true")
    hint = "pgbastion runbook run resolve-split-brain -p keep=node3"
    wait("status names the runbook", 60, lambda: hint in node1.run("pgbastion status", check=False))
    run_attended(node1, "resolve-split-brain -p keep=node1")
    outputs = {line["key"]: line.get("output") for line in last_run(node1, "resolve-split-brain")[1] if line["kind"] == "step_ended"}
    expect(any("guard_confirmation" in str(output) for output in outputs.values()), f"the fence was not proven: {outputs}")
    lab.wait_healthy(nodes)
    expect(lab.primary() is node1 and node3.sql("SELECT to_regclass('diverged')") == "", "node3 is not a replica of node1")
    expect(any(node3.path("/var/lib/postgresql/15").glob("main.*/*")), "the diverged data of node3 were not kept")


@short
def test_run_moves_between_nodes(lab):
    nodes = node1, node2, node3 = lab.cluster(3)
    lab.write(10)
    run = run_until_held(node3, "maintenance-window")
    expect(f"run {run} is waiting at work: " in node1.run("pgbastion status"), "status does not show the waiting run")
    node2.run(f"pgbastion runbook resume {run}", check=False)
    node1.run(f"pgbastion runbook resume {run} --ack work")
    expect(report(node1, "maintenance-window") == 1, "the work was not a manual step")
    hosts = [line["host"] for line in last_run(node1, "maintenance-window")[1] if "host" in line]
    expect(hosts == ["node3", "node2", "node1"], f"the journal has lost a part of the run: {hosts}")
    stale = node3.run(f"pgbastion runbook resume {run} --ack work", check=False)
    expect(stale.status == 3 and "ended on another machine" in stale, "an outdated journal was resumed")
    lab.wait_healthy(nodes)


def test_crashed_run_is_taken_over(lab):
    nodes = node1, node2, node3 = lab.cluster(3)
    lab.start_writes()
    timeline = node1.status()["primary"]["timeline"]
    node3.run("pgbastion runbook run switchover -p target=node2 --yes >run.log 2>&1 </dev/null &")
    wait("the switchover has begun", 60, lambda: lab.primary() is node2, interval=0.02)
    node3.power_off()
    run, _ = last_run(node3, "switchover")
    expect(node1.run(f"pgbastion runbook resume {run}", check=False).status == 8, "a run with a live lock was taken over")
    node3.power_on()
    wait("status shows the abandoned run", 60, lambda: f"`pgbastion runbook resume {run}`" in node1.run("pgbastion status"), interval=2)
    node1.run(f"pgbastion runbook resume {run}")
    lab.wait_healthy(nodes)
    expect(lab.primary() is node2 and node2.status()["primary"]["timeline"] == timeline + 1, "it switched over twice")


def test_without_ssh_access(lab):
    """A machine with an unknown host key gets nothing, and the step is left to the operator."""
    nodes = node1, _, node3 = lab.cluster(3)
    lab.enable_ssh(node1, node3)
    node1.write("/root/.ssh/config", "StrictHostKeyChecking yes\n", mode=0o600)
    node3.run("systemctl stop pgbastion")
    node1.run("pgbastion wait 'nodes[name=node3].healthy=false'")
    run = run_until_held(node1, "rejoin-node -p node=node3 -p address=10.0.1.3 --ssh --confirm node3")
    expect(node3.run("systemctl is-active pgbastion", check=False).status != 0, "node3 was started")
    node1.write("/root/.ssh/config", "StrictHostKeyChecking accept-new\n", mode=0o600)
    lab.enable_ssh(nodes[1])
    wrong = node1.run(f"pgbastion runbook resume {run} --ssh --ssh-host node3=node2", check=False)
    expect("this machine is node node2, not node3" in wrong and nodes[1].status(), "the step ran on the wrong machine")
    node1.run(f"pgbastion runbook resume {run} --retry-step --ssh --ssh-host 'root@{{node}}'")
    lab.wait_healthy(nodes)


def recover_lost_quorum(lab, kills):
    node2, node3 = lose_majority(lab)
    run_unattended(node3, "recover-lost-quorum -p nodes=node2,node3", confirm="node3", kills=kills)
    expect(lab.primary() is node2, "the survivor with the newest data is not the primary")
    for name in ("node1", "node4", "node5"):
        node2.type(f"pgbastion peer remove {name}")
    lab.wait_healthy([node2, node3])


def restore_complete_loss(lab, kills):
    nodes = lose_state(lab)
    lab.enable_ssh()
    run_unattended(nodes[0], "restore-complete-loss -p backup=/store/state -p nodes=node1,node2,node3", confirm="node1", kills=kills)
    lab.wait_healthy(nodes)


@pytest.mark.parametrize("kills", [False, True], ids=["undisturbed", "killed"])
@pytest.mark.parametrize("procedure", [recover_lost_quorum, restore_complete_loss])
def test_unattended(lab, procedure, kills):
    procedure(lab, kills)


@short
def test_three_bare_machines(lab):
    archiving_cluster(lab, 3)
    lab.write(10)
    destroy(lab)
    nodes = [lab.machine(f"node{number}") for number in (1, 2, 3)]
    lab.enable_ssh()
    arguments = "restore-complete-loss -p backup=/store/state -p nodes=node1,node2,node3 -p restore_data=true"
    run_unattended(nodes[0], arguments, confirm="node1")
    lab.wait_healthy(nodes)
    expect(all("full backup" in node.run("pgbackrest --stanza=main info", user="postgres") for node in nodes), "a node has no repository")


def test_restore_point_in_time(lab):
    nodes = lab.cluster(3)
    lab.enable_ssh()
    nodes[0].run("pgbastion backup")
    moment = time.strftime("%FT%TZ", time.gmtime())
    nodes[0].type("pgbastion token create mistake --role read")
    lab.write(10)
    for node in reversed(nodes):
        node.run("systemctl stop pgbastion")
    run_attended(nodes[0], f"restore-point-in-time -p at={moment} -p nodes=node1,node2,node3 --ssh")
    lab.wait_healthy(nodes)
    expect("mistake" not in nodes[1].run("pgbastion token list"), "the change after the backup is still there")


def test_pitr(lab):
    nodes = point_in_time_recovery(lab, slice(1))
    expect(report(nodes[0], "pitr") == 0, "pitr had a manual step")


def test_restore_from_backup(lab):
    (old,) = archiving_cluster(lab, 1)
    lab.write(10)
    archive_wal(old)
    old.destroy()
    node = lab.machine("node1")
    node.write("/etc/pgbackrest.conf", PGBACKREST)
    run = run_until_held(node, "restore-from-backup -p node=node1 -p address=10.0.1.1 --ssh")
    node.type("pgbastion pgconfig set archive_mode=off --override pgconfig.allowed")
    node.run(f"pgbastion runbook resume {run} --ack archive")
    expect(report(node, "restore-from-backup") == 1, "more than the choice of an archive was manual")
    lab.wait_healthy([node])


def test_blue_green_cutover(lab):
    (blue,) = lab.cluster(1)
    lab.write(10)
    blue.run(f"echo 'host replication replicator 10.0.1.0/24 scram-sha-256' >>{HBA}")
    blue.sql("SELECT pg_reload_conf()")
    green = lab.machine("node2")
    upstream = {"standby_cluster.host": blue.address, "standby_cluster.port": "5434"}
    lab.configure(green, settings={"cluster.name": "green", "api.bind_address": "0.0.0.0"} | upstream)
    green.run(f"install -d -o postgres -g postgres -m 0700 $(dirname {SECRETS})")
    green.write(SECRETS, blue.read(SECRETS), mode=0o600, owner="postgres")
    green.run("systemctl enable --now pgbastion && pgbastion wait 'nodes[name=node2].healthy=true' --timeout 2m")
    blue.write("/root/green-token", green.read("/etc/pgbastion/api-token"), mode=0o600)
    blue.type(f"pgbastion context add green --addr https://{green.address}:8080 --token-file /root/green-token")
    old = f"--config {CONFIGURATION}"
    run = run_until_held(blue, f"blue-green-cutover -p new_context=green -p target=node2 {old} --confirm main --confirm green")
    blue.run(f"pgbastion runbook resume {run} --ack redirect {old}")
    expect(report(blue, "blue-green-cutover") == 1, "more than moving the clients was manual")
    expect(lab.primary() is green, "the new cluster is not writable")
