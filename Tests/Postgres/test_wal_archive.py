"""D46: the WAL archive across failovers, and restores that would leave out archived commits."""

import json

import pytest
from Lab import expect
from Lab.commands import run
from Lab.loopback import LONG_LEASE, query, wait
from Lab.marks import loopback
from Lab.replication import parse_lsn

pytestmark = [loopback, pytest.mark.postgres]


def create_archive(cluster):
    """Its command refuses to overwrite, as PostgreSQL's manual demands, and fails while the file `outage` exists."""
    archive = cluster.directory / "archive"
    archive.mkdir()
    return archive, f"archive_mode = on\narchive_command = 'test ! -e {archive}/outage && test ! -f {archive}/%f && cp %p {archive}/%f'\n"


def archiving_cluster(lab, can_read):
    cluster = lab.cluster(extra=LONG_LEASE)
    archive, settings = create_archive(cluster)
    first = cluster.nodes[0]
    first.initdb("--data-checksums", "--wal-segsize=1", settings=settings + "min_wal_size = 2MB\nwal_keep_size = 0\n")
    cluster.start()
    if can_read:
        first.pgbastion("pgconfig", "set", f"restore_command=cp {archive}/%f %p", "--override", "pgconfig.allowed", "--confirm", "main")
    first.ask("CREATE TABLE marks ()")
    wait("the archive works", 60, (archive / finish_segment(first)).exists)
    ledgers = [node.state / "postgresql/archive-progress.json" for node in cluster.nodes]
    wait("every node knows the archive's position", 60, lambda: all(path.exists() for path in ledgers))
    return cluster, archive


def finish_segment(node):
    node.ask("INSERT INTO marks DEFAULT VALUES")
    return node.ask("SELECT pg_walfile_name(pg_switch_wal() - 1)")


def fail_over(cluster, archive):
    """The primary is lost, and the archive's outage ends."""
    first, *others = cluster.nodes
    first.lose_power()
    (archive / "outage").unlink()
    return wait("a new primary", 90, lambda: [node for node in others if node.ask("SELECT pg_is_in_recovery()") == "f"])[0]


def archive_problems(node):
    return [finding for finding in node.status().get("findings", ["no answer on the archive"]) if "archiv" in finding]


def reclone(cluster, node):
    cluster.primary().pgbastion("node", "reinit", node.name, "--method", "basebackup", "--yes")
    cluster.wait_until_healthy()


def wait_for_synchronous(primary, replicas):
    def is_settled():
        synchronous = primary.status()["synchronous"]
        return {node.name for node in replicas} <= set(synchronous["members"]) and not synchronous.get("changing")

    wait("the replicas confirm commits", 60, is_settled)


def base_backup(cluster, node):
    backup = cluster.directory / "backup"
    cluster.run("pg_basebackup", "-h", node.run, "-p", str(node.port), "-U", "postgres", "-N", "-c", "fast", "-D", backup)
    return backup


def test_successor_archives_retained_wal_without_restore_command(lab):
    cluster, archive = archiving_cluster(lab, can_read=False)
    first, *replicas = cluster.nodes
    (archive / "outage").touch()
    pending = [finish_segment(first) for _ in range(8)]
    first.ask("CHECKPOINT")
    end = first.ask("SELECT pg_current_wal_flush_lsn()")
    held = f"SELECT pg_last_wal_replay_lsn() >= '{end}' AND restart_lsn > '0/0' FROM pg_replication_slots WHERE slot_name ~ 'node1'"
    wait("the outage is a problem", 60, lambda: archive_problems(first))
    for node in replicas:
        wait(f"{node.name} has replayed the checkpoint", 60, lambda node=node: node.ask(held) == "t")
        node.ask("CHECKPOINT")
    # The primary has archived one more than it could report.
    (archive / pending[0]).write_bytes((first.data / "pg_wal" / pending[0]).read_bytes())

    successor = fail_over(cluster, archive)
    pending.append(finish_segment(successor))
    wait("the archive has no gap", 120, lambda: all((archive / name).exists() for name in pending))
    first.start()
    cluster.wait_until_healthy()
    wait("nothing waits for the archive", 120, lambda: not archive_problems(successor))


def test_replica_fills_the_gap_of_a_later_clone(lab):
    cluster, archive = archiving_cluster(lab, can_read=True)
    first, second, third = cluster.nodes
    (archive / "outage").touch()
    pending = [finish_segment(first) for _ in range(3)]
    reclone(cluster, second)
    first.pgbastion("node", "tag", third.name, "nofailover=true", "--yes")
    wait("node3 confirms no commit", 60, lambda: third.name not in first.status()["synchronous"]["members"])
    wait_for_synchronous(first, [second])
    expect(fail_over(cluster, archive) is second and not (second.data / "pg_wal" / pending[0]).exists(), "the successor has the WAL itself")
    wait("the archive has no gap", 120, lambda: all((archive / name).exists() for name in pending))
    wait("the gap is seen to be filled", 120, lambda: not archive_problems(second))


def test_gap_is_a_problem_until_a_base_backup(lab):
    cluster, archive = archiving_cluster(lab, can_read=False)
    first, *replicas = cluster.nodes
    (archive / "outage").touch()
    lost = finish_segment(first)
    for node in replicas:
        reclone(cluster, node)
    wait_for_synchronous(first, replicas)
    successor = fail_over(cluster, archive)
    (other,) = (node for node in replicas if node is not successor)

    def has_gap(node):
        return any("the WAL archive has a gap" in problem for problem in archive_problems(node))

    wait("status reports the gap", 60, lambda: has_gap(successor))
    expect(not (archive / lost).exists() and "has a gap" in successor.pgbastion("doctor", check=False).stdout, "doctor is silent")
    successor.stop_daemon()
    successor.start()
    wait("the gap outlasts the daemon", 90, lambda: has_gap(successor) and has_gap(other))
    primary = cluster.primary()
    base_backup(cluster, primary)
    wait("the backup closes the gap", 120, lambda: not has_gap(primary))


def test_node_without_archive_mode_is_a_problem_before_and_after_a_failover(lab):
    """As one that has joined a cluster whose configuration is in /etc/postgresql."""
    cluster = lab.cluster(size=2, extra=LONG_LEASE)
    archive, settings = create_archive(cluster)
    first, second = cluster.nodes
    first.initdb("--wal-segsize=1", settings=settings)
    cluster.start()
    first.ask("CREATE TABLE marks ()")

    def reports(node, text):
        return any(text in problem for problem in archive_problems(node))

    query(second.socket, "ALTER SYSTEM SET archive_mode = off")
    first.pgbastion("node", "restart", second.name, "--yes")
    wait("status names the replica", 60, lambda: reports(first, "node2: archive_mode is off"))
    expect("archive_mode is off" in first.pgbastion("switchover", "--yes", check=False).stderr, "the switchover is not refused")

    first.pgbastion("switchover", "--override", "replica.can_take_over", "--confirm", "main")
    wait("status names the primary", 60, lambda: second.status()["primary"]["name"] == "node2" and reports(second, "archive_mode is off"))
    lost = finish_segment(second)
    ledger = second.state / "postgresql/archive-progress.json"
    wait("the interruption is stored", 30, lambda: json.loads(ledger.read_text()).get("wasInterrupted"))
    second.pgbastion("pgconfig", "set", "archive_mode=on", "--yes")
    second.pgbastion("node", "restart", second.name, "--yes")
    wait(f"status reports the gap at {lost}", 60, lambda: reports(second, "has a gap") and not reports(second, "archive_mode is off"))
    base_backup(cluster, cluster.primary())
    wait("the backup closes the gap", 120, lambda: not archive_problems(second))


def backup_and_archive(lab):
    """Of a plain server: a base backup, and later rows that are only in the archive."""
    cluster = lab.cluster(size=1, extra=LONG_LEASE)
    (node,) = cluster.nodes
    archive, settings = create_archive(cluster)
    node.initdb("--wal-segsize=1", settings=node.own_settings + settings)
    cluster.run("pg_ctl", "-D", node.data, "-l", node.home / "plain.log", "-w", "start")
    node.ask("CREATE TABLE marks ()")
    backup = base_backup(cluster, node)
    for _ in range(8):
        wait("the row is archived", 30, (archive / finish_segment(node)).exists)
    cluster.run("pg_ctl", "-D", node.data, "-w", "stop")
    node.data.rename(node.home / "original")
    return cluster, node, archive, backup


def restore_by_hand(cluster, node, backup, settings):
    run("cp", "-a", backup, node.data)
    with (node.data / "postgresql.auto.conf").open("a") as file:
        file.write(settings)
    (node.data / "recovery.signal").touch()


def expect_held(node, reason):
    wait(f"status says: {reason}", 90, lambda: reason in node.pgbastion("status", check=False).stdout)
    expect(not node.status()["primary"], "the node was promoted")


def rows_of_primary(cluster):
    return int(wait("a primary", 90, cluster.primary).ask("SELECT count(*) FROM marks"))


@pytest.mark.parametrize("remedy", ["mount", "accept"])
def test_restore_that_finds_no_wal_waits(lab, remedy):
    cluster, node, archive, backup = backup_and_archive(lab)
    mount = cluster.directory / "mount"
    restore_by_hand(cluster, node, backup, f"archive_mode = off\nrestore_command = 'cp {mount}/%f %p'\n")
    node.start()
    expect_held(node, "found no WAL at all")
    if remedy == "mount":
        mount.symlink_to(archive)
    else:
        node.pgbastion("resume", "--accept-primary", node.name, "--yes")
    expect(rows_of_primary(cluster) == (8 if remedy == "mount" else 0), "the primary has other rows")


def test_restore_does_not_follow_a_test_restore(lab):
    cluster, node, archive, backup = backup_and_archive(lab)
    reads = f"restore_command = 'cp {archive}/%f %p'\n"
    restore_by_hand(cluster, node, backup, reads + "recovery_target = immediate\nrecovery_target_action = promote\n")
    cluster.run("pg_ctl", "-D", node.data, "-l", node.home / "plain.log", "-w", "start")
    wait("the test restore is promoted", 60, lambda: node.ask("SELECT pg_is_in_recovery()") == "f")
    wait("the test restore archives", 30, (archive / finish_segment(node)).exists)
    cluster.run("pg_ctl", "-D", node.data, "-w", "stop")
    node.data.rename(node.home / "test")

    restore_by_hand(cluster, node, backup, reads + "archive_mode = off\n")
    node.start()
    expect_held(node, "more than one history")
    node.stop_daemon()
    node.lose_power()
    node.data.rename(node.home / "wrong")
    restore_by_hand(cluster, node, backup, reads + "archive_mode = off\nrecovery_target_timeline = 1\n")
    node.start()
    expect(rows_of_primary(cluster) == 8, "the primary lacks archived rows")


def test_cluster_from_a_backup_needs_a_decision_about_its_archive(lab):
    cluster, node, archive, backup = backup_and_archive(lab)
    method = f'{{name: own, command: [cp, -a, {backup}/., "{{data_dir}}"], restore_command: "cp {archive}/%f %p"}}'
    cluster.edit("postgresql: {", f"postgresql: {{bootstrap: {{method: {method}}}, ", reload=False)
    node.start()
    wait("the data can be read", 90, lambda: node.ask("SELECT count(*) FROM marks") == "8")
    expect_held(node, "does not archive WAL yet")
    wait("the Raft leader has passed it over", 30, lambda: "archive_mode has not been set" in node.pgbastion("explain", check=False).stdout)
    node.pgbastion("pgconfig", "set", "archive_mode=off", "--yes")
    expect(rows_of_primary(cluster) == 8, "the primary lacks archived rows")


def lose_data(lab):
    """Of a cluster with 8 archived rows. Its configuration names the base backup."""
    cluster = lab.cluster(size=1, extra=LONG_LEASE)
    (node,) = cluster.nodes
    archive, settings = create_archive(cluster)
    node.initdb("--wal-segsize=1", settings=settings)
    cluster.start()
    node.ask("CREATE TABLE marks ()")
    backup = base_backup(cluster, node)
    last = archive / [finish_segment(node) for _ in range(8)][-1]
    ledger = node.state / "postgresql/archive-progress.json"
    wait("the node knows that", 60, lambda: json.loads(ledger.read_text())["nextSegment"] > int(last.name[16:], 16))
    # Reports follow the file within a health check.
    marker = parse_lsn(node.ask("SELECT pg_logical_emit_message(true, 'lab', '')"))
    wait("a newer report", 30, lambda: parse_lsn(node.status()["primary"]["lsn"]) >= marker)
    node.pgbastion("backup", "--dir", cluster.directory)
    node.stop_daemon()
    node.lose_power()
    node.data.rename(node.home / "lost")
    method = f'{{name: own, command: [cp, -a, {backup}/., "{{data_dir}}"], restore_command: "cp {archive}/%f %p"}}'
    cluster.edit("postgresql: {", f"postgresql: {{bootstrap: {{method: {method}}}, ", reload=False)
    return cluster, node, last


def test_restore_notices_the_loss_of_the_newest_segments(lab):
    cluster, node, last = lose_data(lab)
    last.rename(cluster.directory / "last")
    drill = ("backup", "drill", "--dir", cluster.directory, "--data", "--temp", cluster.directory)
    restore = ("restore", "latest", "--dir", cluster.directory, "--bootstrap", "--confirm", "main")
    for words in (drill, restore):
        done = node.pgbastion(*words, check=False)
        expect(done.returncode != 0 and "ends too early" in done.stderr, f"{words[0]}: {done.stdout} {done.stderr}")
    (cluster.directory / "last").rename(last)
    node.pgbastion(*drill)


def test_recovery_target_in_the_file_needs_consent(lab):
    cluster, node, _ = lose_data(lab)
    node.pgbastion("restore", "latest", "--dir", cluster.directory, "--bootstrap", "--no-data", "--confirm", "main")
    cluster.edit("bootstrap: {method", "bootstrap: {recovery_target: immediate, method", reload=False)
    node.start()
    expect_held(node, "may be left over")
    for _ in ("the node", "the target"):
        expect(not node.data.exists(), "the data were restored without consent")
        node.pgbastion("resume", "--accept-primary", node.name, "--yes", "--no-wait")
    expect(rows_of_primary(cluster) == 0, "the target was ignored")
