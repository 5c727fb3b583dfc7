"""Major upgrades of a three-node cluster under write load.

`upgrade` runs the commands of docs/major-upgrade.md, and compares the pause with a bare pg_upgrade; `rollback` goes back before and after
the promotion; `kills` kills a node or a daemon in each phase; `manual` accepts a pg_upgrade that was run by hand; `runbook` runs the
shipped runbook; `clone` uses --mode clone on XFS.
"""

import os
import re
import shutil
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from Lab import SOURCE, expect
from Lab.clients import longest_pause
from Lab.commands import run
from Lab.loopback import DEBIAN, LONG_LEASE, PRIVATE_SOCKETS, wait
from Lab.marks import loopback, short
from Lab.wire import Session
from Postgres import servers
from Postgres.upgrade_cluster import UpgradeCluster, pair, sql

pytestmark = [loopback, pytest.mark.major_upgrade]
PAGE = (SOURCE / "docs" / "major-upgrade.md").read_text()
PHASES = ["prepare", "hold", "stop", "convert", "replicas", "promote", "analyze", "upgraded"]
# The phase, and who is killed in it: the primary's or a replica's machine or daemon, or the Raft leader's daemon. A lost
# machine returns only after the upgrade has ended.
KILLS = [
    "prepare:primary", "hold:leader-daemon", "stop:primary", "stop:replica", "convert:primary", "convert:primary-daemon", "convert:replica",
    "replicas:replica", "replicas:primary", "replicas:replica-daemon", "promote:primary", "analyze:primary", "undo:primary",
    "convert:primary-lost"]
ALLOWED_OVERHEAD_SECONDS = 10


def run_page(cluster, heading):
    """The shell blocks below a heading, as written; only the version may differ."""
    section = PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    blocks = re.findall(r"```sh\n(.*?)```", section, re.S)
    expect(blocks, f"no commands below {heading}")
    environment = os.environ | {
        "PATH": f"{cluster.program.parent}:{os.environ['PATH']}", "PGBASTION_CONFIG": str(cluster.nodes[0].configuration)}
    script = re.sub(r"(?<=to[ =])18\b", str(cluster.new_version), "".join(blocks))
    done = subprocess.run(
        ["bash", "-e", "-c", script], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        env=environment, timeout=900, cwd=cluster.program.parent)
    print(done.stdout, end="", flush=True)
    expect(done.returncode == 0, f"the commands below {heading} ended with {done.returncode}")


def start_upgrade(cluster, *options):
    return cluster.nodes[0].pgbastion(
        "postgres", "upgrade", "--to", str(cluster.new_version), "--confirm", "main", *options, check=False)


def expect_refusal(done, *texts):
    said = done.stdout + done.stderr
    expect(done.returncode == 3 and all(text in said for text in texts), f"expected a refusal with {texts}: {done.returncode} {said}")


def bare_seconds(cluster):
    """pg_upgrade --link of a copy, from the stopped server to the end of the program."""
    node, home = cluster.nodes[0], cluster.directory / "bare"
    home.mkdir()
    cluster.run("pg_basebackup", "-h", "127.0.0.1", "-p", str(node.port), "-U", "postgres", "-c", "fast", "-D", home / "old",
        "-T", f"{node.home}/tablespace={home}/tablespace")
    (home / "old" / "postgresql.conf").write_text(f"listen_addresses = ''\nunix_socket_directories = '{home}'\n")
    (home / "old" / "pg_hba.conf").write_text("local all all trust\n")
    cluster.run("pg_ctl", "-D", home / "old", "-l", home / "log", "-w", "-t", "300", "start")
    cluster.run("pg_ctl", "-D", home / "old", "-w", "-t", "300", "stop")
    initialize(cluster, home / "new")
    began = time.monotonic()
    link(cluster, home / "old", home / "new")
    seconds = time.monotonic() - began
    shutil.rmtree(home)
    return seconds


def link(cluster, old, new):
    options = "--link", "-b", cluster.programs, "-d", old, "-D", new, "-U", "postgres"
    run(cluster.new_programs / "pg_upgrade", *options, cwd=new.parent, timeout=900)


def initialize(cluster, directory):
    run(cluster.new_programs / "initdb", "-D", directory, "-U", "postgres", "--auth=trust", "-E", "UTF8", "--locale=C",
        *(["--no-data-checksums"] if cluster.new_version >= 18 else []))


def ends_with(session, state):
    with closing(session):
        try:
            session.query("SELECT 1", 30)
        except ConnectionError as error:
            return str(error).startswith(state)
    return False


def upgrade(cluster, is_short):
    first, second, third = cluster.nodes
    first.pgbastion("pgconfig", "set", "work_mem=7MB", "--yes")
    first.pgbastion("token", "create", "deploy", "--role", "read", "--yes")
    archive = cluster.directory / "archive"
    archive.mkdir()
    first.ask(f"ALTER SYSTEM SET archive_command = 'test ! -f {archive}/%f && cp %p {archive}/%f'")
    first.ask("SELECT pg_reload_conf()")
    bare = None if is_short else bare_seconds(cluster)
    inode = (second.data / sql(second, "SELECT pg_relation_filepath('bulk')")).stat().st_ino
    writer = cluster.start_writer(third)
    idle = writer.connect()
    run_page(cluster, "Check")
    run_page(cluster, "Upgrade")
    cluster.finish(writer)
    print(f"-- writes paused for {longest_pause([writer]):.1f} s", f"and bare pg_upgrade --link took {bare:.1f} s" if bare else "")
    # A session that was open at the hold ends, even before its first statement. No later one may fail.
    is_one_open_session = len(writer.errors) == len(writer.session_errors) == 1 and writer.errors[0].startswith("57P01")
    expect(not writer.errors or is_one_open_session, f"the client got errors: {writer.errors[:3]}")
    expect(ends_with(idle, "57P01"), "a session from before the hold did not end with 57P01")
    cluster.verify(cluster.new_version, [first, second])
    expect((second.data / sql(second, "SELECT pg_relation_filepath('bulk')")).stat().st_ino == inode, "node2 has copied the table")
    expect(first.ask("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'") == "1", "commits wait for no replica")
    expect(sql(first, "SELECT last_analyze IS NOT NULL FROM pg_stat_user_tables WHERE relname = 'orders'") == "t", "ANALYZE did not run")
    expect(second.ask("SHOW work_mem") == "7MB" and "deploy" in first.pgbastion("token", "list").stdout, "cluster state was lost")
    expect(third.postmaster() is None and (third.data / "PG_VERSION").read_text().strip() == str(cluster.old_version), "node3 was changed")
    segment = first.ask("SELECT pg_walfile_name(pg_switch_wal())")
    wait("the new version archives to the same place", 60, (archive / segment).exists)
    expect(first.ask("SELECT failed_count FROM pg_stat_archiver") == "0", "a WAL file has the name of an archived one")
    if cluster.debian_name:
        expected = DEBIAN / str(cluster.new_version) / cluster.debian_name / "pg_hba.conf"
        expect(first.ask("SHOW hba_file") == str(expected), "Debian's configuration directory has not moved")
    expect_refusal(first.pgbastion("failover", "node3", "--yes", check=False), "node3")
    # The rest of the switched segment may still count as lag.
    first.pgbastion("switchover", "--to", "node2", "--max-lag", "64MiB", "--yes")
    sql(second, "INSERT INTO cache VALUES (1)")
    expect(int(sql(second, "SELECT nextval('orders_id_seq')")) > 20000, "the sequence went back")
    run_page(cluster, "Finalize")
    cluster.wait_until_whole(cluster.new_version)
    cluster.verify(cluster.new_version, [third])
    cluster.wait_until_clean()
    expect(is_short or longest_pause([writer]) <= bare + ALLOWED_OVERHEAD_SECONDS, "writes paused for too long")


def rollback(cluster):
    first, _, third = cluster.nodes
    sql(first, "INSERT INTO cache VALUES (1)")
    first.ask("ALTER SYSTEM SET vacuum_defer_cleanup_age = 1")
    expect_refusal(start_upgrade(cluster), "upgrade.unlogged_tables", "vacuum_defer_cleanup_age")
    first.ask("ALTER SYSTEM RESET vacuum_defer_cleanup_age")
    sql(first, "TRUNCATE cache")

    writer = cluster.start_writer(third)
    done = start_upgrade(cluster, "--max-pause", "1s")
    expect(done.returncode == 1 and "clients have waited" in done.stderr, f"no automatic rollback: {done.stdout} {done.stderr}")
    cluster.finish(writer)
    restored(cluster)

    done = start_upgrade(cluster)
    expect(done.returncode == 0, done.stderr)
    sql(cluster.primary(), "DELETE FROM orders")
    expect_refusal(first.pgbastion("postgres", "upgrade-rollback", "--confirm", "main", check=False), "--discard-writes")
    run_page(cluster, "Roll back")
    restored(cluster)
    expect(list(first.home.glob("data.quarantine-*")), "the data of the new version was not kept")


def restored(cluster):
    cluster.wait_until_whole(cluster.old_version)
    cluster.verify(cluster.old_version, cluster.nodes)
    cluster.wait_until_clean()


def kills(cluster):
    for kill in KILLS:
        phase, target = kill.split(":")
        primary = cluster.primary()
        replica, kept = (node for node in cluster.nodes if node is not primary)
        leader = next(node for node in cluster.nodes if node.name == primary.status()["raft"]["leader_id"])
        victim = {"primary": primary, "replica": replica, "leader": leader}[target.split("-")[0]]
        observer = kept if victim is not kept else replica
        former, writer = cluster.upgrade(observer).get("operation_id"), cluster.start_writer(observer)
        done = start_upgrade(cluster, "--keep", kept.name, "--no-wait")
        expect(done.returncode == 0, done.stderr)
        awaited = PHASES[PHASES.index("replicas" if phase == "undo" else phase):]

        def is_in(phases, observer=observer, former=former):
            status = cluster.upgrade(observer)
            return status.get("operation_id") != former and status.get("phase") in phases

        wait(f"phase {phase}", 120, lambda awaited=awaited: is_in(awaited))
        if phase == "undo":
            observer.pgbastion("postgres", "upgrade-rollback", "--discard-writes", "--confirm", "main", "--no-wait")
        if phase == "convert" and victim is primary:
            wait("pg_upgrade has started a server", 60, lambda primary=primary: list(primary.home.glob("**/*upgrade-new/postmaster.pid")))
        reached = cluster.upgrade(observer).get("phase")
        if target.endswith("-daemon"):
            victim.stop_daemon(signal.SIGKILL)
        else:
            victim.lose_power()
        if not target.endswith("-lost"):
            victim.start()
        wait("the upgrade ends either way", 180, lambda: is_in(["upgraded", "rolled_back"]))
        if target.endswith("-lost"):
            victim.start()
        status = cluster.upgrade(observer)
        print(f"-- {target} ({victim.name}) killed in {reached}: {status['summary']}", flush=True)
        cluster.finish(writer)
        if status["phase"] == "upgraded":
            cluster.verify(cluster.new_version, [primary, replica])
            observer.pgbastion("postgres", "upgrade-rollback", "--discard-writes", "--confirm", "main")
        restored(cluster)


def manual(cluster):
    first, second, third = cluster.nodes
    first.pgbastion("pgconfig", "set", "work_mem=7MB", "--yes")
    first.pgbastion("pause", "--yes")
    cluster.stop()
    second.data.parent.chmod(0o755)
    old = first.data.rename(first.home / "old")
    initialize(cluster, first.data)
    with open(first.data / "postgresql.conf", "a") as file:
        file.write(PRIVATE_SOCKETS)
    link(cluster, old, first.data)
    first.configuration.write_text(first.configuration.read_text().replace(f" {cluster.programs},", f" {cluster.new_programs},"))
    first.start()
    second.start()
    wait("status names the way", 60, lambda: "resume --accept-primary node1" in first.pgbastion("status", check=False).stdout)
    advice = first.pgbastion("doctor", "postgres", check=False).stdout
    expect("--accept-primary node1" in advice and "move it aside" not in advice, f"doctor advises: {advice}")
    expect_refusal(first.pgbastion("resume", "--yes", check=False), "pg_upgrade")
    # The replica that is to keep the old version has not reported yet when the command begins.
    third.start()
    run_page(cluster, "After pg_upgrade by hand")
    cluster.verify(cluster.new_version, [first, second])
    expect(first.ask("SHOW work_mem") == "7MB", "the settings are lost")
    expect(cluster.upgrade(first).get("retained") == third.name and third.postmaster() is None, "node3 does not keep the old version")


def runbook(cluster):
    run_page(cluster, "The runbook")
    cluster.verify(cluster.new_version, cluster.nodes[:2])
    # For the table of `make test-runbooks`.
    print("runbook result: major-upgrade 0 succeeded", flush=True)


def clone(cluster):
    """Also without a way back, and with the primary in a data directory that cannot be renamed."""
    first, second, _ = cluster.nodes
    cluster.switch_over(second)
    cluster.wait_until_whole(cluster.old_version)
    inode = (first.data / sql(first, "SELECT pg_relation_filepath('bulk')")).stat().st_ino
    done = start_upgrade(cluster, "--mode", "clone", "--keep-none")
    expect(done.returncode == 0, done.stderr)
    cluster.wait_until_whole(cluster.new_version)
    cluster.verify(cluster.new_version, cluster.nodes)
    expect((first.data / sql(first, "SELECT pg_relation_filepath('bulk')")).stat().st_ino == inode, "node1 has copied the table")
    done = second.pgbastion("postgres", "upgrade-rollback", "--discard-writes", "--confirm", "main", check=False)
    expect_refusal(done, "no replica keeps")
    second.pgbastion("postgres", "upgrade-finalize", "--confirm", "main")
    cluster.wait_until_clean()


def create(lab, old, new, megabytes=2, uses_debian_layout=True, has_reflinks=False):
    lab.use_disk(has_reflinks)
    extra = f"{LONG_LEASE}backup: {{dir: {lab.directory}/backups}}\n"
    cluster = lab.cluster(version=servers.pinned(old), extra=extra, kind=UpgradeCluster)
    cluster.create(old, new, megabytes, uses_debian_layout)
    return cluster


@pytest.mark.parametrize("old, new", [pair(15, 18, short)])
def test_small_upgrade(lab, old, new):
    upgrade(create(lab, old, new), is_short=True)


@pytest.mark.parametrize("old, new", [pair(15, 18)])
def test_last_unlogged_write_is_kept(lab, old, new):
    """The last transaction before the stop uses an unlogged sequence, whose file changes only in the shutdown checkpoint."""
    cluster = create(lab, old, new)
    first, _, third = cluster.nodes
    cluster.edit("proxy: {", "proxy: {switchover_drain_timeout: 30s, ")
    first.ask("CREATE UNLOGGED SEQUENCE tickets")
    token = first.status()["primary"]["token"]
    with closing(Session(first.proxy, user="postgres", within=20)) as session, ThreadPoolExecutor() as pool:
        session.query("BEGIN", 20)
        request = pool.submit(start_upgrade, cluster, "--no-wait")

        def is_answered():
            """A transaction is always open, but none for so long that the upgrade is refused."""
            session.query("COMMIT; BEGIN", 20)
            return request.done()

        wait("the upgrade begins", 180, is_answered)
        done = request.result()
        expect(done.returncode == 0, done.stderr)
        wait("phase hold", 120, lambda: cluster.upgrade().get("phase") == "hold")
        session.query("SELECT nextval('tickets'); COMMIT", 20)
    wait("the rollback", 60, lambda: cluster.upgrade().get("phase") == "rolled_back")
    expect("unlogged relations" in cluster.upgrade()["summary"], cluster.upgrade()["summary"])
    restored(cluster)
    expect(first.status()["primary"]["token"] == token, "the primary was promoted again")
    expect(third.through("SELECT nextval('tickets')") == "2", "the sequence has started again")

    done = start_upgrade(cluster, "--override", "upgrade.unlogged_tables")
    expect(done.returncode == 0, done.stderr)


@pytest.mark.alone
@pytest.mark.parametrize("old, new", [pair(14, 18), pair(15, 17)])
def test_pause_with_a_gigabyte(lab, old, new):
    upgrade(create(lab, old, new, megabytes=1024), is_short=False)


@pytest.mark.timeout(3600)
@pytest.mark.parametrize("old, new", [pair(14, 18), pair(15, 17)])
@pytest.mark.parametrize("part", [rollback, kills, manual, pytest.param(runbook, marks=pytest.mark.runbooks), clone])
def test_part(lab, part, old, new):
    part(create(lab, old, new, uses_debian_layout=part is not manual, has_reflinks=part is clone))
