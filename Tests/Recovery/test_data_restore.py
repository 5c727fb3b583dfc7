"""Restores of PostgreSQL's data with real pgBackRest and real Barman. Every cluster has a tablespace."""

import re

import pytest
from Lab import expect, wait

pytestmark = pytest.mark.recovery
DATA = "/var/lib/postgresql/15/main"
SPACE = "/var/lib/postgresql/space"
STOP = f"systemctl stop pgbastion; runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_ctl -D {DATA} stop || true"
PGBACKREST = f"""[global]
repo1-path=/store/repo
repo1-retention-full=2
compress-type=lz4
log-level-file=off
start-fast=y
[main]
pg1-path={DATA}
pg1-port=5434
"""
BARMAN = """[orders]
description = named differently from the cluster
conninfo = host=node1 port=5434 user=barman password=secret dbname=postgres
path_prefix = /usr/lib/postgresql/15/bin
backup_method = postgres
immediate_checkpoint = true
streaming_archiver = on
slot_name = barman
create_slot = auto
"""


def create_tablespace(node):
    node.run(f"mkdir {SPACE}", user="postgres")
    node.sql(f"CREATE TABLESPACE space LOCATION '{SPACE}'")
    node.sql("CREATE TABLE orders (id int) TABLESPACE space")


def orders(node):
    return int(node.sql("SELECT count(*) FROM orders"))


def pgbackrest(node, command):
    return node.run(f"pgbackrest --stanza=main {command}", user="postgres")


def new_machine(lab, name="node1"):
    node = lab.machine(name)
    node.write("/etc/pgbackrest.conf", PGBACKREST)
    return node


def archiving_cluster(lab):
    """Has a full backup of the empty table."""
    node = new_machine(lab)
    lab.cluster(1)
    create_tablespace(node)
    pgbackrest(node, "stanza-create")
    wait("the archive settings", 30, lambda: lab.follow("docs/backups-of-data.md", "The archive", on=node, part=slice(1)))
    lab.follow("docs/backups-of-data.md", "The archive", on=node, part=slice(1, 2))
    pgbackrest(node, "--type=full backup")
    return node


def archive_orders(node, count):
    """Commits one row per WAL segment, and returns the names of the segments."""
    segments = []
    for number in range(count):
        node.sql(f"INSERT INTO orders VALUES ({number})")
        segments.append(node.sql("SELECT pg_walfile_name(pg_switch_wal())").strip())
    pgbackrest(node, "check")
    return segments


def status_shows(node, pattern):
    return wait(f"status with {pattern!r}", 120, lambda: re.search(pattern, node.run("pgbastion status", log=False)), interval=1)


def expect_recovered(lab, node, count):
    lab.wait_healthy([node])
    expect(orders(node) == count, f"{orders(node)} rows instead of {count}")
    summary = status_shows(node, r"recovered to LSN \S+ on timeline \d+, last commit at \S+Z")[0]
    expect(summary in node.journal("--unit=pgbastion"), "the log lacks the recovered position")


def go_without_archive(node):
    status_shows(node, "does not archive WAL yet")
    node.run("pgbastion pgconfig set archive_mode=off --yes")


def set_postgresql_key(node, line):
    path = "/etc/pgbastion/pgbastion.yaml"
    node.run(f"cat >{path}", stdin=re.sub(r"(?m)^postgresql:.*\n", rf"\g<0>  {line}\n", node.read(path)))


def test_point_in_time_on_a_former_node(lab):
    node = archiving_cluster(lab)
    archive_orders(node, 2)
    target = node.sql("SELECT clock_timestamp()").strip()
    archive_orders(node, 1)
    node.run(f"{STOP}; mv {DATA} {DATA}.old")
    checksums = node.run(f"find {SPACE} -type f -exec sha256sum {{}} +")
    set_postgresql_key(node, f"bootstrap: {{method: pgbackrest, recovery_target: 'time={target}'}}")
    node.type("pgbastion node reset --bootstrap --override only_voter")
    node.run("systemctl start pgbastion")
    go_without_archive(node)
    expect_recovered(lab, node, 2)
    node.run("sha256sum --check --quiet", stdin=checksums)


def test_target_of_a_manual_restore_and_a_second_restore(lab):
    node = archiving_cluster(lab)
    archive_orders(node, 2)
    node.sql("SELECT pg_create_restore_point('before-import')")
    archive_orders(node, 3)
    lab.follow("docs/backups-of-data.md", "Restoring the data yourself", on=node)
    expect_recovered(lab, node, 2)

    # The same backup must lead to the new timeline, even without the history files of the skipped ones.
    archive_orders(node, 1)
    node.destroy()
    for history in sorted(lab.store.glob("repo/archive/main/*/*.history"))[:-1]:
        history.unlink()
    node = new_machine(lab)
    lab.configure(node, settings={"postgresql.bootstrap.method": "pgbackrest"})
    node.run("systemctl start pgbastion")
    go_without_archive(node)
    expect_recovered(lab, node, 3)


def test_archive_error_gap_and_power_cut(lab):
    node = archiving_cluster(lab)
    segments = archive_orders(node, 5)
    node.destroy()
    unreadable, lost = (next(lab.store.glob(f"repo/archive/main/*/*/{segments[index]}-*")) for index in (1, 3))
    unreadable.chmod(0)
    lost.unlink()
    node = new_machine(lab)
    lab.configure(node)
    pgbackrest(node, "restore")
    node.run("systemctl enable --now pgbastion")
    status_shows(node, f"reading the WAL archive failed.*{segments[1]}.*Permission denied")

    wait("the next attempt", 60, node.path(f"{DATA}/postmaster.pid").exists)
    node.power_off()
    unreadable.chmod(0o640)
    node.power_on()
    setting = status_shows(node, f"{segments[3]} is missing, but the archive has {segments[4]}.*(recovery_target_lsn = '\\S+')")[1]
    expect(not lab.writable(), "promoted with a part of the archive")
    node.run(f"cat >>{DATA}/postgresql.auto.conf", stdin=setting + "\n")
    expect_recovered(lab, node, 3)


def test_bootstrap_method_after_a_state_restore(lab):
    node = archiving_cluster(lab)
    lab.write(10)
    archive_orders(node, 2)
    node.run(f"{STOP}; rm -r {DATA} {SPACE}")
    node.type("pgbastion backup --offline && pgbastion restore latest --bootstrap --no-data")
    set_postgresql_key(node, "bootstrap: {method: pgbackrest}")
    node.run("systemctl start pgbastion")
    node.type("pgbastion resume --accept-primary node1")
    expect_recovered(lab, node, 2)
    pgbackrest(node, "check")


def test_restored_member_becomes_a_replica(lab):
    for number in (2, 3):
        new_machine(lab, f"node{number}")
    node1 = archiving_cluster(lab)
    nodes = [node1, lab["node2"], lab["node3"]]
    for node in nodes[1:]:
        lab.configure(node, join=node1, settings={"postgresql.clone.methods": "pgbackrest"})
        node.run("systemctl enable --now pgbastion")
    lab.wait_healthy(nodes)
    expect("clone by pgbackrest complete" in node1.run("pgbastion node show node3"), "node3 was not cloned from the backup")
    archive_orders(node1, 2)
    lab.write(10)
    node1.run(STOP)
    pgbackrest(node1, "--delta restore")
    node1.run("systemctl start pgbastion")
    lab.wait_healthy(nodes)
    expect(lab.primary() is not node1 and orders(node1) == 2, "the restored member is not a complete replica")
    status_shows(node1, "node1 recovered to LSN")


def test_barman_clone_and_last_segment(lab):
    method = "{name: barman, source: barman@backup/orders}"
    node1, node2 = lab.cluster(2)
    backup = lab.machine("backup", watched=False)
    lab.enable_ssh(users=("postgres", "barman"))
    node2.run(f"mkdir {SPACE}", user="postgres")
    create_tablespace(node1)
    node1.sql("CREATE ROLE barman SUPERUSER REPLICATION LOGIN PASSWORD 'secret'")
    node1.run(f"echo 'host replication barman all scram-sha-256' >>{DATA}/pg_hba.conf")
    node1.sql("SELECT pg_reload_conf()")
    backup.write("/etc/barman.d/orders.conf", BARMAN)
    backup.run("systemd-run --uid=barman barman receive-wal orders")
    received = "SELECT write_lsn >= pg_current_wal_flush_lsn() FROM pg_stat_replication WHERE usename = 'barman'"
    wait("Barman streams", 60, lambda: node1.sql(received).strip() == "t")
    backup.run("barman switch-wal --force --archive orders && barman backup --wait orders", user="barman")

    node1.sql("INSERT INTO orders SELECT generate_series(1, 100)")
    table = node1.sql("SELECT pg_relation_filepath('orders')").strip()
    set_postgresql_key(node2, f"clone: {{methods: [{method}, none]}}")
    node2.run("pgbastion config reload && pgbastion node reinit node2 --method basebackup --yes")
    lab.wait_healthy([node1, node2])
    expect("clone by barman complete" in node2.run("pgbastion node show node2"), "node2 was not cloned by Barman")
    expect(orders(node2) == 100, "the clone lacks rows")
    node2.run(f"test -s {DATA}.quarantine-*/{table}")

    lab.write(10)
    wait("Barman has the last commit", 60, lambda: node1.sql(received).strip() == "t")
    node2.destroy()
    node1.destroy()
    node3 = lab.machine("node3")
    lab.enable_ssh(node3, users=("postgres",))
    lab.configure(node3)
    set_postgresql_key(node3, f"bootstrap: {{method: {method}}}")
    node3.run("systemctl start pgbastion")
    go_without_archive(node3)
    expect_recovered(lab, node3, 100)
