"""A cluster that keeps off-site what docs/disaster-recovery.md asks for: data in pgBackRest, state backups in /store/state."""

from Lab import wait
from Lab.commands import run
from Lab.workstation import Workstation
from Postgres import servers

PAGE = "docs/disaster-recovery.md"
DATA = "/var/lib/postgresql/15/main"
CONFIGURATION = "/etc/pgbastion/pgbastion.yaml"
RUNBOOK = "/etc/pgbastion/runbooks.d/site.yaml"
# Without free text, so that an unencrypted backup keeps it whole.
RUNBOOK_TEXT = """apiVersion: pgbastion.io/v1
kind: Runbook
metadata: {name: site, title: Look at the cluster, risk: disruptive}
steps:
  - {id: look, manual: {instructions: Read the dashboard.}}
postconditions:
  - {id: healthy, check: cluster.healthy}
"""
RESTORE = "pgbastion restore latest --dir /store/state --bootstrap --confirm main"
PGBACKREST = f"""[main]
pg1-path={DATA}
pg1-port=5434
[global]
repo1-path=/store/data
repo1-retention-full=9
log-level-file=off
compress-type=lz4
start-fast=y
"""


def archiving_cluster(lab, size, pgbackrest=PGBACKREST, settings=None, parameters=""):
    """Has one base backup. The state backup is made by the last node. `parameters` are further arguments of `pgconfig set`."""
    nodes = lab.nodes(size)
    first = nodes[0]
    for node in nodes:
        node.write("/etc/pgbackrest.conf", pgbackrest)
        node.write(RUNBOOK, RUNBOOK_TEXT)
        lab.configure(node, join=None if node is first else first, settings={"backup.copy_to": "/store/state"} | (settings or {}))
        node.run("systemctl enable --now pgbastion")
        if node is first:
            enable_archiving(first, parameters)
    lab.write(10)
    base_backup(first)
    lab.wait_healthy(nodes)
    nodes[-1].run("pgbastion backup")
    if lab.has_workstation:
        lab.workstation.add_context(nodes)
    return nodes


def enable_archiving(node, parameters=""):
    node.run("pgbastion wait primary --timeout 2m")
    node.run("pgbackrest --stanza=main stanza-create", user="postgres")
    settings = "archive_mode=on 'archive_command=pgbackrest --stanza=main archive-push %p'"
    node.type(f"pgbastion pgconfig set {settings} {parameters} --override pgconfig.allowed")
    wait("the setting is written", 60, lambda: node.sql("SELECT count(*) > 0 FROM pg_file_settings WHERE name = 'archive_mode'") == "t")
    node.run(f"pgbastion node restart {node.name} --yes && pgbastion wait primary")


def base_backup(primary):
    primary.run("pgbackrest --stanza=main --type=full backup", user="postgres", timeout=900)


def archive_wal(primary):
    """Returns when every commit is in the WAL archive."""
    primary.run("pgbackrest --stanza=main check", user="postgres")


def destroy(lab):
    """Destroys every machine but the workstation, the primary last, so that no replica is promoted meanwhile."""
    primary = lab.primary()
    archive_wal(primary)
    others = [machine for machine in lab.machines if not isinstance(machine, Workstation)]
    for machine in sorted(others, key=lambda machine: machine is primary):
        machine.destroy()


def install(node, version):
    """Puts conda-forge's programs where Debian's package has them. They look for time zones at the place of their first installation."""
    source, target = servers.programs(version).resolve().parent, f"/usr/lib/postgresql/{servers.major(version)}"
    if not node.path(target).exists():
        run("cp", "--archive", source, node.path(target))
        # Made at each boot, because that place may be below /tmp.
        rule = f"/etc/tmpfiles.d/postgresql-{version}.conf"
        node.run(f"cat >{rule} && systemd-tmpfiles --create {rule}", stdin=f'L "{source}" - - - - {target}\n', log=False)
