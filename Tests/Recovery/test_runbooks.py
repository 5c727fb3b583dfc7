"""Every shipped runbook from the operator's workstation, with its effect checked from outside. test_upgrades.py has those for upgrades."""

import functools
import re
import shlex
import signal
import time

import pytest
from Lab import commands, expect, wait
from Lab.machine import Machine, send
from Lab.marks import short
from offsite_cluster import CONFIGURATION, PGBACKREST, archive_wal, archiving_cluster, destroy
from runbook_runs import last_run, run_attended, run_unattended, run_until_held
from test_procedures import lose_majority, lose_state

pytestmark = [pytest.mark.recovery, pytest.mark.runbooks]
HBA = "/var/lib/postgresql/15/main/pg_hba.conf"
SECRETS = "/var/lib/pgbastion/postgresql/secrets.json"


@pytest.fixture(params=[False, True], ids=["undisturbed", "killed"])
def run(request, desk):
    """Runs a runbook from the workstation, once undisturbed and once with the runner killed in every step."""
    return functools.partial(run_unattended, desk, kills=request.param)


def test_membership(lab, desk, run):
    node1 = lab.machine("node1")
    lab.configure(node1, settings={"backup.copy_to": "/store/state"})
    run("bootstrap-first-node --on node1 -p node=node1 -p address=10.0.1.1")
    lab.write(10)
    nodes = [node1]
    for name in ("node2", "node3", "node4"):
        nodes.append(node := lab.machine(name))
        lab.configure(node, join=node1)
        node.run("systemctl enable --now pgbastion")
        wait(f"{name} has joined", 120, lambda: not lab.defect(nodes))
    desk.add_context(nodes[:3])
    run("add-node -p node=node4 -p address=10.0.1.4")
    run("remove-node -p node=node4 -p wipe=true", confirm="main node4")
    node4 = nodes.pop()
    expect(node4.run("pgrep postgres || systemctl is-enabled pgbastion", check=False).status != 0, "node4 still runs, or will at boot")
    expect(not any(node4.path("/var/lib/pgbastion/raft").glob("*.wal")), "node4 still has its Raft log")
    lab.wait_healthy(nodes)
    desk.run("pgbastion secrets rotate --yes")
    for node in nodes:
        node.write("/etc/pgbastion/for-root", "key", mode=0o600)
    nodes[2].destroy()
    nodes[2] = lab.machine("node3")
    desk.run("pgbastion wait 'nodes[name=node3].healthy=false'")
    run("rejoin-node -p node=node3 -p address=10.0.1.3", confirm="node3")
    lab.wait_healthy(nodes)
    expect("synchronous replication: off" not in node1.journal("--unit=pgbastion").partition("replication: quorum")[2], "it was turned off")
    settings = nodes[2].read(CONFIGURATION)
    expect("0.0.0.0" in settings and "/store/state" in settings, f"the replacement lacks its peers' settings:\n{settings}")
    expect(nodes[2].run("stat -c '%U %a' /etc/pgbastion/for-root") == "root 600\n", "a private file was not copied as such")
    # The removed machine has the secrets from before both rotations.
    desk.run("pgbastion secrets rotate --api-token --yes && pgbastion pause && pgbastion resume")
    run("rejoin-node -p node=node4 -p address=10.0.1.4", confirm="node4")
    lab.wait_healthy([*nodes, node4])


def test_maintenance(lab, desk, run):
    nodes = node1, node2, _ = lab.cluster(3, settings={"backup.copy_to": "/store/state"})
    lab.start_writes()
    run("backup-now")
    node1.run("pgbastion backup verify latest --dir /store/state")
    run("backup-drill")
    run("switchover -p target=node2")
    expect(lab.primary() is node2, "node2 is not the primary")
    lab.wait_healthy(nodes)
    run("change-setting -p setting=max_connections=150")
    expect(all(node.sql("SHOW max_connections") == "150" for node in nodes), "a server has the old setting")
    lab.wait_healthy(nodes)
    replica = next(node for node in nodes if node is not lab.primary())
    marker = "/var/lib/postgresql/15/main/only-here"
    replica.write(marker, "", owner="postgres")
    run(f"reinit-replica -p node={replica.name} -p method=basebackup", confirm=f"main {replica.name}")
    expect(not replica.path(marker).exists(), "the data directory was not replaced")
    lab.wait_healthy(nodes)
    run(f"reporting-replica -p node={replica.name}")
    expect(desk.run(f"pgbastion runbook plan switchover -p target={replica.name}", check=False).status != 0, "the plan is feasible")
    expect(desk.run(f"pgbastion switchover {replica.name} --dry-run", check=False).status != 0, "the leader agrees to a switchover")
    for name in ("health", "lag", "logical-slots", "no-leader", "vip"):
        before = (lab.primary(), node1.status()["raft"]["term"])
        run(f"diagnose-{name}" + ("" if name in ("no-leader", "vip") else f" -p node={replica.name}"))
        expect(before == (lab.primary(), node1.status()["raft"]["term"]), f"diagnose-{name} changed the cluster")


def test_incidents(lab, desk, run):
    nodes = _, node2, node3 = lab.cluster(3)
    lab.write(10)
    run("primary-data-corruption -p target=node2", confirm="main node1")
    expect(lab.primary() is node2, "node2 is not the primary")
    lab.wait_healthy(nodes)
    desk.run("pgbastion pause --yes")
    node2.power_off()
    desk.run("pgbastion wait 'nodes[name=node2].reachable=false' && pgbastion wait leader")
    run("failover -p target=node3", confirm="main node3")
    expect(lab.primary() is node3, "node3 is not the primary")
    expect(failover_causes(desk)[0].startswith("requested by an operator"), "history does not say who wanted the failover")


def failover_causes(desk):
    """The newest first."""
    return desk.run("""pgbastion history -o json | jq -r '.data.changes[] | select(.kind == "failover") | .reason'""").splitlines()


def test_history_gives_the_cause_of_a_failover(lab, desk):
    nodes = lab.cluster(3)
    causes = []
    for fault, cause in ((Machine.power_off, "its machine, network or daemon stopped answering"), (kill_guard, "the guard of")):
        lab.write(10)
        old = lab.primary()
        fault(old)
        wait("history lists the failover", 120, lambda: len(failover_causes(desk)) > len(causes), interval=1)
        causes[:] = failover_causes(desk)
        expect(cause in causes[0] and old.name in causes[0], f"the cause is given as {causes[0]!r}")
        expect(causes[0] in desk.run("pgbastion history"), "the table lacks the cause")
        old.power_on()
        lab.wait_healthy(nodes)


def kill_guard(node):
    (guard,) = node.find("guard")
    send(guard, signal.SIGKILL)


def test_maintenance_window(lab, run):
    """A server that was stopped during the pause starts only after it."""
    nodes = lab.cluster(3)
    lab.write(10)

    def reboot():
        expect(nodes[0].status()["paused"]["active"], "automatic failover is on during the window")
        nodes[2].power_off()
        nodes[2].power_on()

    run("maintenance-window", holds={"work": reboot})
    lab.wait_healthy(nodes)


def test_patch_and_reboot(lab, desk, run):
    nodes = lab.cluster(3)
    lab.start_writes()
    failed = desk.run("pgbastion runbook run patch-and-reboot -p 'command=echo no updates >&2; false' --ssh --yes", check=False)
    expect(failed.status == 1 and "no updates" in failed, "the run went on after the command had failed")
    boots = [node.run("cat /proc/sys/kernel/random/boot_id") for node in nodes]
    run("patch-and-reboot -p 'command=cat /proc/sys/kernel/random/boot_id >>/root/patched'")
    lab.wait_healthy(nodes)
    for node, boot in zip(nodes, boots, strict=True):
        expect(node.read("/root/patched") == boot, f"the command did not run on {node.name} exactly once, before its reboot")
        expect(node.run("cat /proc/sys/kernel/random/boot_id") != boot, f"{node.name} was not rebooted")
    kinds = desk.run("pgbastion history -o json | jq -r '.data.changes[].kind'").split()
    expect([kind for kind in kinds if kind != "bootstrap"] == ["switchover"], f"the primary has changed by {kinds}")


def build_other_icu(node):
    """/store/icu.so: a process that preloads it has Swedish rules, and their version, for every locale."""
    name = re.search(rb"ucol_open_\d+", node.path("/usr/lib/postgresql/15/bin/postgres").read_bytes())[0].decode()
    source = f"""#include <dlfcn.h>
        void *{name}(const char *locale, int *status) {{
            return ((void *(*)(const char *, int *))dlsym(RTLD_NEXT, "{name}"))("sv", status);
        }}"""
    commands.run("cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", node.path("/store/icu.so"), "-x", "c", "-", stdin=source)


def test_change_collation(lab, desk, run):
    """One index has a named collation, the other its database's."""
    nodes = node1, node2, _ = lab.cluster(3)
    lab.write(10)
    build_other_icu(node1)
    node1.sql("""CREATE DATABASE "Åsa's shop" LOCALE_PROVIDER icu ICU_LOCALE 'en' TEMPLATE template0""")
    collations = {"postgres": "en-x-icu", shlex.quote("Åsa's shop"): "default"}
    for database, collation in collations.items():
        table = f"""CREATE EXTENSION amcheck; CREATE TABLE people (name text COLLATE "{collation}" PRIMARY KEY);
            INSERT INTO people SELECT initial || n FROM unnest('{{a,ä,b,ö,z}}'::text[]) initial, generate_series(1, 200) n"""
        node1.sql(table, database=database)

    def soundness(node):
        check = """psql -X -p 5434 -c "SELECT bt_index_check('people_pkey', true)" """
        return {node.run(check + database, user="postgres", check=False).status == 0 for database in collations}

    def switch_over():
        expect(soundness(node1) == {True} and soundness(node2) == {False}, "the update has not changed the order of both indexes")
        desk.run("pgbastion switchover node2 --override replica.can_take_over --confirm main")

    def start_applications():
        expect(soundness(node2) == {True}, "the applications would use an unsound index")

    update = "-p 'command=echo /store/icu.so >/etc/ld.so.preload'"
    stopped = desk.run(f"pgbastion runbook run patch-and-reboot {update} --ssh --yes", check=False, timeout=600)
    expect(stopped.status == 1 and "now differs" in stopped, "patch-and-reboot went on")
    run(f"change-collation {update} -p target=node2", holds={"leave": switch_over, "start-applications": start_applications})
    lab.wait_healthy(nodes)
    for node in nodes:
        expect(node.sql("""SELECT 'ä' > 'z' COLLATE "en-x-icu" """) == "t", f"{node.name} was not updated")
        expect(soundness(node) == {True}, f"{node.name} has an unsound index")
        if node is not node2:
            desk.run(f"pgbastion switchover {node.name} --dry-run")


def test_second_primary_is_stopped_by_its_guard(lab, desk):
    """That happens before anyone can type a command, so resolve-split-brain has nothing to do."""
    node3 = lab.machine("node3", watched=False)
    nodes = node1, _, _ = lab.cluster(3)
    lab.write(10)
    started = node3.sql("SELECT pg_postmaster_start_time()")
    # The guard may end the session before it gets its answer.
    node3.run("psql -p 5434 -c 'SELECT pg_promote()'", user="postgres", check=False)
    wait("node3's server was stopped", 60, lambda: node3.sql("SELECT pg_postmaster_start_time()") != started)
    lab.wait_healthy(nodes)
    expect(desk.run("pgbastion runbook run resolve-split-brain -p keep=node1 --confirm main", check=False).status == 3, "it ran")
    expect(lab.primary() is node1, "node1 is not the primary")


def split_brain(lab):
    """While pgbastion is down everywhere, operators start writable servers on node1 and node3. Then they restore the cluster state."""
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
    return nodes


@pytest.mark.parametrize("kills", [False, True], ids=["on_a_terminal", "killed"])
def test_split_brain(lab, desk, kills):
    nodes = node1, _, node3 = split_brain(lab)
    arguments = "resolve-split-brain -p keep=node1 --on node1"
    if kills:
        run_unattended(desk, arguments, confirm="main node1", kills=True)
    else:
        run_attended(desk, f"{arguments} --ssh")
    outputs = {line["key"]: line.get("output") for line in last_run(desk, "resolve-split-brain")[1] if line["kind"] == "step_ended"}
    expect(any("guard_confirmation" in str(output) for output in outputs.values()), f"the fence was not proven: {outputs}")
    lab.wait_healthy(nodes)
    expect(lab.primary() is node1 and node3.sql("SELECT to_regclass('diverged')") == "", "node3 is not a replica of node1")
    expect(any(node3.path("/var/lib/postgresql/15").glob("main.*/*")), "the diverged data of node3 were not kept")


def test_needs_are_checked_before_the_first_change(lab, desk):
    nodes = node1, node2, node3 = lab.cluster(3)
    node3.run("systemctl stop pgbastion")
    desk.run("pgbastion wait 'nodes[name=node3].healthy=false'")
    rejoin = "rejoin-node -p node=node3 -p address=10.0.1.3 --ssh"

    def expect_refusal(options, reason):
        for command in ("plan", "run --confirm node3"):
            refused = desk.run(f"pgbastion runbook {command} {rejoin} {options}", check=False)
            expect(refused.status == 3 and reason in refused, f"{command} was not refused with {reason!r}")
        expect(len(node1.status()["nodes"]) == 3, "the member was removed")

    expect_refusal("--ssh-host node3=node2", "this machine is node node2, not node3")
    impostor = lab.machine("other", watched=False)
    impostor.write(CONFIGURATION, node3.read(CONFIGURATION))
    expect_refusal("--ssh-host node3=other", "it does not have the address 10.0.1.3")
    node3.run("mv /etc/sudoers.d/dba /root")
    expect_refusal("", "no root access to node3")
    desk.run("umask 077; pgbastion token create night --role read --yes -o json >created && jq -r .data.value created >read-token")
    weak = desk.run("pgbastion runbook plan switchover -p target=node2 --token-file read-token", check=False)
    expect(weak.status == 3 and "the role operate" in weak, "the plan did not check the API token")
    # With the override, the step is left to the operator.
    held = run_until_held(desk, f"{rejoin} --override machine-node3 --confirm node3 --confirm main")
    expect(node3.run("systemctl is-active pgbastion", check=False).status != 0, "node3 was started")
    expect(node1.sql("SHOW synchronous_standby_names") and node2.status()["synchronous"]["mode"] == "quorum", "commits are asynchronous")
    node3.run("mv /root/dba /etc/sudoers.d")
    desk.run(f"pgbastion runbook resume {held} --ssh --ssh-host 'dba@{{node}}'")
    lab.wait_healthy(nodes)


def test_lost_connection(lab, desk):
    """The machine goes on, and cannot be asked for a while. Its command runs once."""
    nodes = lab.cluster(3)
    command = "[ -e /store/cut ] || { touch /store/cut; systemctl stop ssh; pkill -u dba sshd; }; echo done >>/root/patched"
    held = desk.run(f"pgbastion runbook run patch-and-reboot -p 'command={command}' --ssh --yes", check=False, timeout=300)
    expect(held.status == 6 and "unknown" in held, "the run is not held with an unknown outcome")
    (cut,) = [node for node in nodes if node.path("/root/patched").exists()]
    cut.run("systemctl start ssh")
    desk.run(f"pgbastion runbook resume {last_run(desk, 'patch-and-reboot')[0]} --ssh", timeout=600)
    expect(all(node.read("/root/patched") == "done\n" for node in nodes), "the command did not run exactly once on each machine")
    lab.wait_healthy(nodes)


def test_recover_lost_quorum(lab, run):
    node2, node3 = lose_majority(lab)
    run("recover-lost-quorum --on node3 -p nodes=node2,node3", confirm="node3")
    expect(lab.primary() is node2, "the survivor with the newest data is not the primary")
    for name in ("node1", "node4", "node5"):
        node2.type(f"pgbastion peer remove {name}")
    lab.wait_healthy([node2, node3])
    wait("commits wait for the one replica", 60, lambda: node2.status()["synchronous"]["members"] == ["node3"])


def test_restore_complete_loss(lab, desk, run):
    nodes = lose_state(lab)
    run("restore-complete-loss --on node1 -p backup=/store/state -p nodes=node1,node2,node3", confirm="node1")
    lab.wait_healthy(nodes)
    desk.run("pgbastion pause && pgbastion resume")


def test_new_machines_from_the_workstation(lab, desk, run):
    archiving_cluster(lab, 3)
    desk.run("pgbastion secrets rotate --api-token --yes")
    lab.write(10)
    destroy(lab)
    nodes = lab.nodes(3)
    run("restore-complete-loss --on node1 -p backup=/store/state -p nodes=node1,node2,node3 -p restore_data=true", confirm="node1")
    lab.wait_healthy(nodes)
    desk.run("pgbastion pause && pgbastion resume")


@short
def test_three_bare_machines(lab):
    """From one of the new machines."""
    archiving_cluster(lab, 3)
    lab.write(10)
    destroy(lab)
    nodes = [lab.machine(f"node{number}") for number in (1, 2, 3)]
    lab.enable_ssh()
    arguments = "restore-complete-loss -p backup=/store/state -p nodes=node1,node2,node3 -p restore_data=true"
    run_unattended(nodes[0], arguments, confirm="node1")
    lab.wait_healthy(nodes)
    expect(all("full backup" in node.run("pgbackrest --stanza=main info", user="postgres") for node in nodes), "a node has no repository")


def test_restore_point_in_time(lab, run):
    nodes = lab.cluster(3)
    nodes[0].run("pgbastion backup")
    moment = time.strftime("%FT%TZ", time.gmtime())
    nodes[0].type("pgbastion token create mistake --role read")
    lab.write(10)
    for node in reversed(nodes):
        node.run("systemctl stop pgbastion")
    run(f"restore-point-in-time --on node1 -p at={moment} -p nodes=node1,node2,node3", confirm=f"main {moment} node1")
    lab.wait_healthy(nodes)
    expect("mistake" not in nodes[1].run("pgbastion token list"), "the change after the backup is still there")


def test_pitr(lab, run):
    nodes = archiving_cluster(lab, 3)
    lab.write(10)
    nodes[0].sql("SELECT pg_create_restore_point('before_migration')")
    mistake = lab.write(10)
    output = run("pitr -p target=name=before_migration -p nodes=node1,node2,node3", confirm="node1")
    lab.reported_lost(mistake, output, "before_migration|restore.bootstrap")
    lab.wait_healthy(nodes)
    expect(not any(lab.rows(node) & mistake for node in nodes), "rows after the target are back")


def test_restore_from_backup(lab, run):
    (old,) = archiving_cluster(lab, 1)
    lab.write(10)
    archive_wal(old)
    old.destroy()
    node = lab.machine("node1")
    node.write("/etc/pgbackrest.conf", PGBACKREST)

    def without_archive():
        wait("the data are recovered", 180, lambda: "does not archive WAL yet" in node.run("pgbastion status", check=False), interval=1)
        node.type("pgbastion pgconfig set archive_mode=off --override pgconfig.allowed")

    run("restore-from-backup -p node=node1 -p address=10.0.1.1 --on node1", holds={"archive": without_archive})
    lab.wait_healthy([node])


def blue_and_green(lab, desk):
    """The only nodes of the cluster main and of its standby cluster green. The workstation has a context for each."""
    (blue,) = lab.cluster(1)
    lab.write(10)
    blue.run(f"echo 'host replication replicator 10.0.1.0/24 scram-sha-256' >>{HBA}")
    blue.sql("SELECT pg_reload_conf()")
    green = lab.machine("node2")
    upstream = {"standby_cluster.host": blue.address, "standby_cluster.port": "5434"}
    lab.configure(green, settings={"cluster.name": "green"} | upstream)
    green.run(f"install -d -o postgres -g postgres -m 0700 $(dirname {SECRETS})")
    green.write(SECRETS, blue.read(SECRETS), mode=0o600, owner="postgres")
    green.run("systemctl enable --now pgbastion && pgbastion wait 'nodes[name=node2].healthy=true' --timeout 2m")
    desk.add_context([green], name="green")
    return blue, green


def test_blue_green_cutover(lab, desk, run):
    _, green = blue_and_green(lab, desk)
    run("blue-green-cutover -p new_context=green -p target=node2", confirm="main green", holds={"redirect": lambda: lab.write(10)})
    expect(lab.primary() is green, "the new cluster is not writable")
