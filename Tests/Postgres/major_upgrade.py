#!/usr/bin/env -S python3 -B
"""major_upgrade.py PROGRAM OLD:NEW...: major upgrades of a three-node cluster under write load.

Parts: `upgrade` runs the commands of docs/major-upgrade.md, and compares the pause with a bare pg_upgrade; `rollback` goes back before
and after the promotion; `kills` kills a node or a daemon in each phase; `manual` accepts a pg_upgrade that was run by hand; `runbook`
runs the shipped runbook; `clone` uses --mode clone on XFS (root, xfsprogs). Only `upgrade` uses --megabytes. As root, the servers run as
user postgres, and see a private /etc/postgresql.
"""

import argparse
import ctypes
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback

import servers
from cluster import Failure, send, wait
from upgrade_cluster import DEBIAN, UpgradeCluster, Writer, expect, run, sql
from versions import become

PAGE = (servers.ROOT / "docs" / "major-upgrade.md").read_text()
PHASES = ["prepare", "hold", "stop", "convert", "replicas", "promote", "analyze", "upgraded"]
# The phase, and who is killed in it: the primary's or a replica's machine or daemon, or the Raft leader's daemon. A lost
# machine returns only after the upgrade has ended.
KILLS = [
    "prepare:primary", "hold:leader-daemon", "stop:primary", "stop:replica", "convert:primary", "convert:primary-daemon", "convert:replica",
    "replicas:replica", "replicas:primary", "replicas:replica-daemon", "promote:primary", "analyze:primary", "undo:primary",
    "convert:primary-lost"]
ALLOWED_OVERHEAD_SECONDS = 10
CLONE_NEWNS = 0x20000


def run_page(cluster, heading):
    """The shell blocks below a heading, as written; only the version may differ."""
    section = PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    blocks = re.findall(r"```sh\n(.*?)```", section, re.S)
    expect(blocks, f"no commands below {heading}")
    environment = os.environ | {
        "PATH": f"{cluster.program.parent}:{os.environ['PATH']}", "PGBASTION_CONFIG": str(cluster.nodes[0].configuration)}
    script = re.sub(r"(?<=to[ =])18\b", str(cluster.new_version), "".join(blocks))
    # The program finds ./runbooks, as it would the installed ones.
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
    run(cluster.programs, "pg_basebackup", "-h", "127.0.0.1", "-p", str(node.port), "-U", "postgres", "-c", "fast", "-D", home / "old",
        "-T", f"{node.home}/tablespace={home}/tablespace")
    (home / "old" / "postgresql.conf").write_text(f"listen_addresses = ''\nunix_socket_directories = '{home}'\n")
    (home / "old" / "pg_hba.conf").write_text("local all all trust\n")
    run(cluster.programs, "pg_ctl", "-D", home / "old", "-l", home / "log", "-w", "-t", "300", "start")
    run(cluster.programs, "pg_ctl", "-D", home / "old", "-w", "-t", "300", "stop")
    initialize(cluster, home / "new")
    began = time.monotonic()
    link(cluster, home / "old", home / "new")
    seconds = time.monotonic() - began
    shutil.rmtree(home)
    return seconds


def link(cluster, old, new):
    run(cluster.new_programs, "pg_upgrade", "--link", "-b", cluster.programs, "-d", old, "-D", new, "-U", "postgres", cwd=new.parent)


def initialize(cluster, directory):
    run(cluster.new_programs, "initdb", "-D", directory, "-U", "postgres", "--auth=trust", "-E", "UTF8", "--locale=C",
        *(["--no-data-checksums"] if cluster.new_version >= 18 else []))


def upgrade(cluster, options):
    first, second, third = cluster.nodes
    first.pgbastion("pgconfig", "set", "work_mem=7MB", "--yes")
    first.pgbastion("token", "create", "deploy", "--role", "read", "--yes")
    archive = cluster.directory / "archive"
    archive.mkdir()
    first.ask(f"ALTER SYSTEM SET archive_command = 'test ! -f {archive}/%f && cp %p {archive}/%f'")
    first.ask("SELECT pg_reload_conf()")
    bare = None if options.short else bare_seconds(cluster)
    inode = (second.data / sql(second, "SELECT pg_relation_filepath('bulk')")).stat().st_ino
    writer = Writer(third)
    run_page(cluster, "Check")
    run_page(cluster, "Upgrade")
    writer.finish()
    print(f"-- writes paused for {writer.longest_gap:.1f} s", f"and bare pg_upgrade --link took {bare:.1f} s" if bare else "", flush=True)
    expect(not writer.errors, f"the client got errors: {writer.errors[:3]}")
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
    expect(options.short or writer.longest_gap <= bare + ALLOWED_OVERHEAD_SECONDS, "writes paused for too long")


def rollback(cluster, _):
    first, _, third = cluster.nodes
    sql(first, "INSERT INTO cache VALUES (1)")
    first.ask("ALTER SYSTEM SET vacuum_defer_cleanup_age = 1")
    expect_refusal(start_upgrade(cluster), "upgrade.unlogged_tables", "vacuum_defer_cleanup_age")
    first.ask("ALTER SYSTEM RESET vacuum_defer_cleanup_age")
    sql(first, "TRUNCATE cache")

    writer = Writer(third)
    done = start_upgrade(cluster, "--max-pause", "1s")
    expect(done.returncode == 1 and "clients have waited" in done.stderr, f"no automatic rollback: {done.stdout} {done.stderr}")
    writer.finish()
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


def kills(cluster, options):
    for kill in options.kills:
        phase, target = kill.split(":")
        primary = cluster.primary()
        replica, kept = (node for node in cluster.nodes if node is not primary)
        leader = next(node for node in cluster.nodes if node.name == primary.status()["raft"]["leader_id"])
        victim = {"primary": primary, "replica": replica, "leader": leader}[target.split("-")[0]]
        observer = kept if victim is not kept else replica
        former, writer = cluster.upgrade(observer).get("operation_id"), Writer(observer)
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
            for process in victim.processes("serve"):
                send(process, signal.SIGKILL)
            wait("the end of the daemon", 10, lambda victim=victim: not victim.processes("serve"))
        else:
            victim.lose_power()
        if not target.endswith("-lost"):
            victim.start()
        wait("the upgrade ends either way", 180, lambda: is_in(["upgraded", "rolled_back"]))
        if target.endswith("-lost"):
            victim.start()
        status = cluster.upgrade(observer)
        print(f"-- {target} ({victim.name}) killed in {reached}: {status['summary']}", flush=True)
        writer.finish()
        if status["phase"] == "upgraded":
            cluster.verify(cluster.new_version, [primary, replica])
            observer.pgbastion("postgres", "upgrade-rollback", "--discard-writes", "--confirm", "main")
        restored(cluster)


def manual(cluster, _):
    first, second, third = cluster.nodes
    first.pgbastion("pgconfig", "set", "work_mem=7MB", "--yes")
    first.pgbastion("pause", "--yes")
    cluster.stop()
    old = first.data.rename(first.home / "old")
    initialize(cluster, first.data)
    link(cluster, old, first.data)
    first.configuration.write_text(first.configuration.read_text().replace(f" {cluster.programs},", f" {cluster.new_programs},"))
    for node in cluster.nodes:
        node.start()
    wait("status names the way", 60, lambda: "resume --accept-primary node1" in first.pgbastion("status", check=False).stdout)
    advice = first.pgbastion("doctor", "postgres", check=False).stdout
    expect("--accept-primary node1" in advice and "move it aside" not in advice, f"doctor advises: {advice}")
    expect_refusal(first.pgbastion("resume", "--yes", check=False), "pg_upgrade")
    run_page(cluster, "After pg_upgrade by hand")
    cluster.verify(cluster.new_version, [first, second])
    expect(first.ask("SHOW work_mem") == "7MB" and third.postmaster() is None, "the settings or the way back are lost")


def runbook(cluster, _):
    run_page(cluster, "The runbook")
    cluster.verify(cluster.new_version, cluster.nodes[:2])
    # For the table of `make runbooks`.
    print("runbook result: major-upgrade 0 succeeded", flush=True)


def clone(cluster, _):
    """Also without a way back, and with the primary in a data directory that cannot be renamed."""
    first, second, _ = cluster.nodes
    first.pgbastion("switchover", "--to", "node2", "--yes")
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


PARTS = {part.__name__: part for part in (upgrade, rollback, kills, manual, runbook, clone)}


def hide_debian_directory():
    """In a mount namespace of this process."""
    if os.geteuid() != 0 or not DEBIAN.is_dir() or ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        return False
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=0755", "none", DEBIAN], check=True)
    shutil.chown(DEBIAN, "postgres", "postgres")
    return True


def mount_reflink_disk():
    """Its image has no name, so it ends with the mount namespace."""
    place = DEBIAN / "reflinks"
    place.mkdir()
    with tempfile.NamedTemporaryFile() as image:
        image.truncate(8 << 30)
        subprocess.run(["mkfs.xfs", "-q", "-m", "reflink=1", image.name], check=True)
        subprocess.run(["mount", "-o", "loop", image.name, place], check=True)
    place.chmod(0o1777)
    return place


def run_part(name, program, old, new, options, has_debian_layout):
    directory = pathlib.Path(tempfile.mkdtemp(prefix="pgb-major-", dir=options.reflink_disk if name == "clone" else None))
    megabytes = options.megabytes if name == "upgrade" else 2
    cluster = UpgradeCluster(directory, program, old, new, megabytes, has_debian_layout and name != "manual")
    began = time.monotonic()
    try:
        cluster.create()
        PARTS[name](cluster, options)
        cluster.check_invariants()
        print(f"PostgreSQL {old[0]} to {new[0]}: {name}: passed in {time.monotonic() - began:.0f} s", flush=True)
        return True
    except Exception as error:
        if not isinstance(error, Failure):
            traceback.print_exc()
        print(cluster.nodes[0].pgbastion("status", check=False).stdout)
        cluster.end_of_logs()
        print(f"PostgreSQL {old[0]} to {new[0]}: {name}: FAILED: {error}", flush=True)
        return False
    finally:
        cluster.stop()
        if not options.keep_files:
            shutil.rmtree(directory, ignore_errors=True)


def main(options):
    pairs = [[(int(version), servers.programs(version).resolve()) for version in pair.split(":")] for pair in options.versions]
    program = pathlib.Path(tempfile.mkdtemp(prefix="pgb-major-program-")) / "pgbastion"
    shutil.copy(options.program, program)
    shutil.copytree(servers.ROOT / "runbooks", program.parent / "runbooks")
    has_debian_layout = hide_debian_directory()
    options.reflink_disk = mount_reflink_disk() if has_debian_layout and "clone" in options.parts else None
    if os.geteuid() == 0:
        shutil.chown(program.parent, "postgres")
        become("postgres")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        results = [run_part(name, program, old, new, options, has_debian_layout) for old, new in pairs for name in options.parts]
    finally:
        shutil.rmtree(program.parent, ignore_errors=True)
    return 0 if all(results) else 1


if __name__ == "__main__":
    reader = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    reader.add_argument("--parts", type=str.split, default=list(PARTS))
    reader.add_argument("--kills", type=str.split, default=KILLS, help="PHASE:TARGET ...")
    reader.add_argument("--megabytes", type=int, default=2)
    reader.add_argument("--short", action="store_true", help="no comparison of the pause, for a machine that runs other tests")
    reader.add_argument("--keep-files", action="store_true")
    reader.add_argument("program", type=pathlib.Path)
    reader.add_argument("versions", nargs="+")
    sys.exit(main(reader.parse_args()))
