#!/usr/bin/env python3
"""versions.py [--short] PROGRAM VERSION...: does pgbastion do its work with each of these versions of PostgreSQL?

For each version the adapter's tests run against the real server, then a short story of a cluster. The table at the end has the versions
across and the steps down: seconds, or what failed. With --short the stories alone are told, all at the same time, and a version that
cannot be had here is left out. As root the servers run as the user postgres.
"""

import argparse
import json
import os
import pathlib
import pwd
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback

sys.dont_write_bytecode = True
HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))

import servers
import standalone
from cluster import Cluster, Failure, send, wait


class Story:
    """Each step leaves a whole cluster to the next one."""

    def __init__(self, directory, program, programs):
        self.directory, self.program, self.programs = directory, program, programs
        self.cluster = Cluster("main", directory, program, programs, nodes=3)
        self.clusters = [self.cluster]
        self.rows = 0

    def write(self):
        """One acknowledged row, through the proxy of any node that lives."""
        self.rows += 1
        statement = f"INSERT INTO story VALUES ({self.rows}) ON CONFLICT DO NOTHING"

        def is_written():
            for node in self.cluster.nodes:
                try:
                    node.through(statement)
                    return True
                except OSError as error:
                    last = error
            raise last

        wait("a row is written", 30, is_written)

    def is_whole(self):
        wait("the cluster is whole", 60, self.cluster.is_whole)
        wait(f"{self.rows} rows on every node", 20, lambda: all(self.count(node) == self.rows for node in self.cluster.nodes))

    @staticmethod
    def count(node):
        return int(node.ask("SELECT count(*) FROM story"))

    def run(self, name, *arguments):
        done = subprocess.run(
            [self.programs / name, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            errors="replace", timeout=60, cwd="/")
        if done.returncode != 0:
            raise Failure(f"{name}: {done.stdout.strip()}")

    # Steps

    def adoption(self):
        """A server that runs already becomes the first node without a restart."""
        node = self.cluster.nodes[0]
        self.run("initdb", "-D", node.data, "-U", "postgres", "--auth=trust", "--no-sync", "--encoding=UTF8", "--locale=C")
        with open(node.data / "postgresql.conf", "a") as file:
            file.write(f"port = {node.port}\nlisten_addresses = '127.0.0.1'\nunix_socket_directories = '{node.run}'\n")
            # Killed servers leave nothing in /dev/shm. The copies have the same file.
            file.write("dynamic_shared_memory_type = mmap\n")
        self.run("pg_ctl", "-D", node.data, "-l", node.home / "server.log", "-w", "start")
        node.ask("CREATE TABLE story (row int PRIMARY KEY)")
        before = node.postmaster()
        node.start()
        wait("the server is taken over", 30, lambda: self.cluster.primary() is node)
        self.write()
        if node.postmaster() != before:
            raise Failure("the server was restarted")

    def clones(self):
        """Two nodes join and copy the data."""
        first = self.cluster.nodes[0]
        for node in self.cluster.nodes[1:]:
            node.start()
        for node in self.cluster.nodes[1:]:
            wait(f"{node.name} is a member", 30, lambda: first.pgbastion(
                "peer", "add", node.name, f"127.0.0.1:{node.raft}", check=False).returncode == 0)
        self.is_whole()

    def synchronous(self):
        """Commits wait for a replica, which is proven before it is said."""
        def is_proven():
            state = self.cluster.nodes[0].status().get("synchronous") or {}
            return state.get("mode") == "quorum" and not state.get("degraded") and len(state.get("members") or []) == 2
        wait("commits wait for a replica", 30, is_proven)
        self.write()
        waited = self.cluster.primary().ask("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'")
        if waited != "2":
            raise Failure(f"{waited} replicas count for commits")

    def switchover(self):
        old = self.cluster.primary()
        target = next(node for node in self.cluster.nodes if node is not old)
        old.pgbastion("switchover", "--to", target.name, "--yes")
        self.write()
        self.is_whole()
        if self.cluster.primary() is not target:
            raise Failure(f"{target.name} is not the primary")

    def crash(self):
        """The postmaster of the primary is killed."""
        send(self.cluster.primary().postmaster(), signal.SIGKILL)
        self.write()
        self.is_whole()

    def loss(self):
        """The primary's machine is lost, with a record that no replica has."""
        self.lost = self.cluster.primary()
        for process in self.lost.ask("SELECT string_agg(pid::text, ' ') FROM pg_stat_replication").split():
            send(int(process), signal.SIGSTOP)
        self.lost.ask("SET synchronous_commit = local; CREATE TABLE lost AS SELECT 1 AS row")
        self.lost.lose_power()
        self.write()
        if self.cluster.primary().ask("SELECT to_regclass('lost')"):
            raise Failure("the record reached a replica: nothing is to be rewound")

    def rewind(self):
        """The lost node comes back, and its data are not copied anew."""
        before = self.lost.data.stat().st_ino
        self.lost.start()
        self.is_whole()
        if self.lost.data.stat().st_ino != before:
            raise Failure("the data were copied, not rewound")
        if self.lost.ask("SELECT to_regclass('lost')"):
            raise Failure("the lost record is there")

    def logical(self):
        """`wal_level` and `max_connections` are raised for all nodes, in the order that is asked for, and changes can be decoded."""
        primary = self.cluster.primary()
        wait("wal_level is taken", 30, lambda: primary.pgbastion(
            "pgconfig", "set", "wal_level=logical", "max_connections=120", "--yes", check=False).returncode == 0)
        for node in [node for node in self.cluster.nodes if node is not primary] + [primary]:
            wait(f"{node.name} waits for a restart", 15, lambda: node.name in primary.pgbastion(
                "pgconfig", "pending-restart", "-o", "name").stdout.split())
            primary.pgbastion("node", "restart", node.name, "--yes")
            self.is_whole()
        if {node.ask("SHOW wal_level") for node in self.cluster.nodes} != {"logical"}:
            raise Failure("a node has another wal_level")
        primary.ask("SELECT pg_create_logical_replication_slot('story', 'test_decoding')")
        self.write()
        changes = primary.ask("SELECT string_agg(data, ' ') FROM pg_logical_slot_get_changes('story', NULL, NULL)")
        primary.ask("SELECT pg_drop_replication_slot('story')")
        if f"[integer]:{self.rows} " not in changes:
            raise Failure(f"the row is not among the changes: {changes}")

    def standby(self):
        """A second cluster follows the first one, and becomes one of its own."""
        source = self.cluster.primary()
        other = Cluster(
            "other", self.directory, self.program, self.programs, nodes=1,
            extra=f"standby_cluster: {{host: 127.0.0.1, port: {source.port}}}\n")
        self.clusters.append(other)
        node = other.nodes[0]
        secrets = node.state / "postgresql"
        secrets.mkdir()
        shutil.copy(source.state / "postgresql" / "secrets.json", secrets)
        node.start()
        self.write()
        wait("it follows", 60, lambda: [found.get("standing") for found in node.status().get("nodes") or []] == ["ready"])
        wait("it has every row", 20, lambda: self.count(node) == self.rows)
        node.pgbastion("standby", "promote", "--confirm", other.name)
        wait("it can be written to", 30, lambda: node.through("INSERT INTO story VALUES (0)") is None)

    STEPS = {
        "adoption": adoption, "clones": clones, "synchronous proof": synchronous, "switchover": switchover,
        "crash of PostgreSQL": crash, "lost node": loss, "rejoin by rewind": rewind, "wal_level": logical, "standby cluster": standby,
        "base backups": standalone.back_up, "leaving": standalone.leave, "start without pgbastion": standalone.start_backups,
    }


def tell(program, programs, report):
    """In a process of its own, which becomes the user that PostgreSQL accepts. Says of each step how it ended."""
    if os.geteuid() == 0:
        become("postgres")
    os.chdir("/")
    if not os.access(programs / "postgres", os.X_OK):
        report("adoption", f"user {pwd.getpwuid(os.geteuid()).pw_name} cannot reach {programs}")
        return
    directory = pathlib.Path(tempfile.mkdtemp(prefix="pgbastion-versions-", dir=place()))
    story = None
    try:
        story = Story(directory, program, programs)
        for name, step in Story.STEPS.items():
            began = time.monotonic()
            step(story)
            for cluster in story.clusters:
                cluster.check_invariants()
            report(name, time.monotonic() - began)
    except BaseException as error:
        if not isinstance(error, Failure):
            traceback.print_exc()
        report(name if story else "adoption", str(error) or type(error).__name__)
        for cluster in story.clusters if story else []:
            cluster.end_of_logs()
    finally:
        for cluster in story.clusters if story else []:
            cluster.stop()
        shutil.rmtree(directory, ignore_errors=True)


def place():
    """In memory when there is room."""
    memory = pathlib.Path("/dev/shm")
    disk = os.statvfs(memory) if memory.is_dir() else None
    return memory if disk and disk.f_bavail * disk.f_frsize > 4 << 30 else None


def become(user):
    entry = pwd.getpwnam(user)
    os.initgroups(user, entry.pw_gid)
    os.setgid(entry.pw_gid)
    os.setuid(entry.pw_uid)
    os.environ["HOME"] = entry.pw_dir


def begin(version, program, programs):
    """Gives a function that waits for the end and returns step -> seconds or what failed."""
    receiving, sending = os.pipe()
    child = os.fork()
    if child == 0:
        os.close(receiving)

        def report(step, result):
            text = f"{result:.1f} s" if isinstance(result, float) else f"FAILED: {result}"
            print(f"PostgreSQL {version}: {step}: {text}", flush=True)
            os.write(sending, json.dumps([step, result]).encode() + b"\n")

        status = 1
        try:
            tell(program, programs, report)
            status = 0
        finally:
            sys.stdout.flush()
            os._exit(status)
    os.close(sending)

    def end():
        with open(receiving) as lines:
            results = dict(json.loads(line) for line in lines)
        os.waitpid(child, 0)
        return results

    return end


def test_adapter(version, programs):
    began = time.monotonic()
    command = [
        servers.ROOT / ".build/install/release/pgbastionPackageTests.xctest", "--testing-library", "swift-testing", "--no-parallel",
        "--filter", r"^PostgresControlTests\."]
    done = subprocess.run(
        command, cwd=servers.ROOT, env=os.environ | {"PGBASTION_POSTGRES": str(programs)}, stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    if done.returncode == 0:
        return time.monotonic() - began
    failed = [line for line in done.stdout.splitlines() if line.startswith(("✘", "error:")) or "recorded an issue" in line]
    print(f"-- PostgreSQL {version}: the adapter's tests", *(failed or done.stdout.splitlines()[-20:]), sep="\n", flush=True)
    return f"{len([line for line in failed if line.startswith('✘ Test ') and ' recorded ' not in line]) or 'some'} tests failed"


def table(versions, results):
    steps = list(dict.fromkeys(["adapter tests", *Story.STEPS]))
    rows = [["", *map(str, versions)]]
    for step in steps:
        cells = [results[version].get(step) for version in versions]
        if any(cell is not None for cell in cells):
            rows.append([step] + [
                "-" if cell is None else f"{cell:.1f} s" if isinstance(cell, float) else "FAILED" for cell in cells])
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    return "\n".join("  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip() for row in rows)


def main(options):
    program = pathlib.Path(tempfile.mkdtemp(prefix="pgbastion-versions-program-")) / "pgbastion"
    # Where user postgres can reach it.
    program.parent.chmod(0o755)
    shutil.copy(options.program, program)
    program.chmod(0o755)
    results, missing, running = {version: {} for version in options.versions}, [], {}
    try:
        for version in options.versions:
            try:
                programs = servers.programs(version)
            except servers.Missing as error:
                missing.append(str(error))
                continue
            if not options.short:
                results[version]["adapter tests"] = test_adapter(version, programs)
            running[version] = begin(version, program, programs)
            if not options.short:
                results[version] |= running[version]()
        if options.short:
            for version, end in running.items():
                results[version] |= end()
    finally:
        shutil.rmtree(program.parent, ignore_errors=True)
    failures = [f"PostgreSQL {version}, {step}: {cell}" for version in options.versions for step, cell in results[version].items()
                if not isinstance(cell, float)]
    print("\n" + table([version for version in options.versions if version in running], results) if running else "")
    print(*missing, *failures, sep="\n")
    is_told = all(Story.STEPS.keys() <= results[version].keys() for version in running)
    return 0 if running and is_told and not failures and (options.short or not missing) else 1


if __name__ == "__main__":
    reader = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    reader.add_argument("--short", action="store_true")
    reader.add_argument("program", type=pathlib.Path)
    reader.add_argument("versions", type=int, nargs="+")
    sys.exit(main(reader.parse_args()))
