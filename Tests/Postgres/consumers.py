#!/usr/bin/env python3
"""consumers.py PROGRAM VERSION...: does everybody who reads changes get every one of them, whoever is the primary?

A client writes through the proxies; a subscription and `pg_recvlogical` read through them. Meanwhile the primary moves SWITCHOVERS times
(3) and its machine loses power KILLS times (1). In the end both have every acknowledged row, the subscription has it once, and no node
keeps WAL for a slot that moved on. As root the servers run as the user postgres.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))

import servers
from cluster import Cluster, Failure, free_ports, wait
from versions import become, place
from Lab.wire import SQLError, Session

SWITCHOVERS, KILLS = int(os.environ.get("SWITCHOVERS", 3)), int(os.environ.get("KILLS", 1))


class Writer(threading.Thread):
    """One row after the other; a number is used once, whatever became of its row."""

    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.nodes, self.acknowledged, self.tried, self.ends = nodes, [], 0, False

    def run(self):
        session, turn = None, 0
        while not self.ends:
            self.tried += 1
            try:
                session = session or Session(("127.0.0.1", self.nodes[turn % len(self.nodes)].writes), user="postgres")
                session.query(f"INSERT INTO changes VALUES ({self.tried})", within=10)
                self.acknowledged.append(self.tried)
            except (OSError, SQLError):
                if session:
                    session.close()
                session, turn = None, turn + 1
            time.sleep(0.01)

    def goes_on(self):
        before = len(self.acknowledged)
        wait("20 more rows are acknowledged", 60, lambda: len(self.acknowledged) >= before + 20)


class Consumers:
    """A subscription on a server of its own, and a program that writes changes into a file."""

    def __init__(self, directory, programs, nodes, carries):
        self.home, self.programs, self.port = directory / "consumers", programs, free_ports(1)
        self.home.mkdir()
        self.file, self.log = self.home / "changes", self.home / "recvlogical.log"
        ports = ",".join(str(node.writes) for node in nodes)
        self.source = f"host={','.join(['127.0.0.1'] * len(nodes))} port={ports} dbname=postgres user=postgres connect_timeout=3"
        self.receiver, self.ends = None, False
        self.run("initdb", "-D", self.home / "data", "-U", "postgres", "--auth=trust", "--no-sync", "--locale=C")
        settings = f"-p {self.port} -c listen_addresses= -c unix_socket_directories={self.home} -c wal_retrieve_retry_interval=500ms " \
            "-c dynamic_shared_memory_type=mmap -c fsync=off"
        self.run("pg_ctl", "-D", self.home / "data", "-l", self.home / "server.log", "-o", settings, "-w", "start")
        self.ask("CREATE TABLE changes (row int PRIMARY KEY)")
        # From version 17 on PostgreSQL carries this one itself; the other slot is always copied.
        options = " WITH (failover = true)" if carries else ""
        self.ask(f"CREATE SUBSCRIPTION story CONNECTION '{self.source}' PUBLICATION story{options}")

    def run(self, name, *arguments):
        done = subprocess.run(
            [self.programs / name, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            errors="replace", timeout=60, cwd="/")
        if done.returncode != 0:
            raise Failure(f"{name}: {done.stdout.strip()}")

    def ask(self, statement):
        session = Session(str(self.home / f".s.PGSQL.{self.port}"), user="postgres", within=20)
        try:
            rows, _ = session.query(statement, within=20)
            return [row[0] for row in rows]
        finally:
            session.close()

    def receive(self):
        threading.Thread(target=self.keep_receiving, daemon=True).start()

    def keep_receiving(self):
        """As a supervisor would: the program ends when its connection does."""
        with open(self.log, "a") as log:
            while not self.ends:
                self.receiver = subprocess.Popen(
                    [self.programs / "pg_recvlogical", "-d", self.source, "--slot", "changes", "--start", "--no-loop", "-f", self.file,
                     "-F", "1", "-s", "1", "-o", "skip-empty-xacts=1"], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/")
                self.receiver.wait()
                time.sleep(0.2)

    def subscribed(self):
        return [int(row) for row in self.ask("SELECT row FROM changes")]

    def received(self):
        text = self.file.read_text(errors="replace") if self.file.exists() else ""
        return [int(row) for row in re.findall(r'INSERT: "row"\[integer\]:(\d+)$', text, re.M)]

    def stop(self):
        self.ends = True
        if self.receiver:
            self.receiver.terminate()
        subprocess.run(
            [self.programs / "pg_ctl", "-D", self.home / "data", "-m", "immediate", "stop"], stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL, cwd="/")


class Story:
    def __init__(self, directory, program, programs, version):
        self.cluster = Cluster("changes", directory, program, programs, nodes=3)
        self.programs, self.carries = programs, version >= 17
        self.writer = self.consumers = None
        self.directory = directory

    def begin(self):
        first, *others = self.cluster.nodes
        done = subprocess.run(
            [self.programs / "initdb", "-D", first.data, "-U", "postgres", "--auth=trust", "--no-sync", "--locale=C", "-k"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, cwd="/")
        if done.returncode != 0:
            raise Failure(done.stdout)
        with open(first.data / "postgresql.conf", "a") as file:
            file.write("wal_level = logical\ndynamic_shared_memory_type = mmap\n")
        for node in self.cluster.nodes:
            node.start()
        for node in others:
            wait(f"{node.name} is a member", 60, lambda: first.pgbastion(
                "peer", "add", node.name, f"127.0.0.1:{node.raft}", check=False).returncode == 0)
        self.is_whole()
        first.through("CREATE TABLE changes (row int PRIMARY KEY)")
        first.through("CREATE PUBLICATION story FOR TABLE changes")
        self.consumers = Consumers(self.directory, self.programs, self.cluster.nodes, self.carries)
        first.through("SELECT pg_create_logical_replication_slot('changes', 'test_decoding')")
        self.consumers.receive()
        self.writer = Writer(self.cluster.nodes)
        self.writer.start()
        self.writer.goes_on()

    def is_whole(self):
        wait("the cluster is whole", 90, self.cluster.is_whole)

    def have_slots(self):
        """Both replicas could take over without a consumer noticing."""
        def are_ready():
            slots = self.cluster.primary().slots()
            ready = {slot["name"]: len(slot["ready_on"] or []) for slot in slots if slot["type"] == "logical" and slot["ready_on"] is not None}
            return {"story", "changes"} <= ready.keys() and min(ready.values()) == 2
        try:
            wait("every replica has every slot", 120, are_ready)
        except Failure as failure:
            told = self.cluster.primary().pgbastion("doctor", "replication", check=False).stdout
            raise Failure(f"{failure}\n{self.cluster.primary().slots()}\n{told}") from None

    def switchover(self, number):
        old = self.cluster.primary()
        target = next(node for node in self.cluster.nodes[number % 3:] + self.cluster.nodes if node is not old)

        def is_done():
            done = old.pgbastion("switchover", "--to", target.name, "--yes", check=False)
            # A replica that restarts for its copies of slots cannot take over for a moment; it says so, and nothing was changed.
            if done.returncode and "replica.caught_up" not in done.stderr:
                raise Failure(f"switchover to {target.name}: {done.stderr.strip()}")
            return not done.returncode
        wait(f"{target.name} takes over", 60, is_done)
        names = set(target.column("SELECT slot_name FROM pg_replication_slots"))
        if not {"story", "changes"} <= names:
            raise Failure(f"{target.name} took over with these slots alone: {sorted(names)}")
        self.writer.goes_on()
        self.is_whole()

    def kill(self):
        self.have_slots()
        lost = self.cluster.primary()
        lost.lose_power()
        self.writer.goes_on()
        lost.start()
        self.is_whole()

    def end(self):
        """Everybody has everything, and nobody keeps anything for somebody who is gone."""
        self.writer.ends = True
        self.writer.join()
        wanted = set(self.writer.acknowledged)
        missing = {}

        def have_all():
            missing["the subscription"] = wanted.difference(self.consumers.subscribed())
            missing["pg_recvlogical"] = wanted.difference(self.consumers.received())
            return not any(missing.values())
        try:
            wait("both have every row", 60, have_all)
        except Failure as failure:
            raise Failure(f"{failure}: " + "; ".join(f"{who} lacks {len(rows)}: {sorted(rows)[:10]}" for who, rows in missing.items()))
        self.have_slots()
        kept = []

        def is_wal_released():
            kept[:] = [slot for node in self.cluster.nodes for slot in node.slots()
                       if slot["node"] == node.name and (slot["wal_bytes"] or 0) > 96 << 20]
            return not kept
        try:
            wait("the slots have passed the WAL gaps", 90, is_wal_released)
        except Failure as failure:
            raise Failure(f"{failure}: {kept}")
        rows, there = self.consumers.received(), {int(row) for row in self.cluster.primary().column("SELECT row FROM changes")}
        ghosts = set(rows).union(self.consumers.subscribed()).difference(there)
        return f"{len(wanted)} rows, {len(rows) - len(set(rows))} of them read twice by pg_recvlogical, {len(ghosts)} that the last primary lacks"

    def stop(self):
        if self.writer:
            self.writer.ends = True
        if self.consumers:
            self.consumers.stop()
        self.cluster.stop()


def tell(version, program, programs):
    directory = pathlib.Path(tempfile.mkdtemp(prefix="pgbastion-consumers-", dir=place()))
    story = Story(directory, program, programs, version)
    began = time.monotonic()
    try:
        story.begin()
        # Power is lost in between, not at the end only.
        kills = {round((number + 1) * SWITCHOVERS / (KILLS + 1)) for number in range(KILLS)}
        for number in range(SWITCHOVERS):
            story.switchover(number)
            if number + 1 in kills:
                story.kill()
        for _ in range(KILLS - len(kills & set(range(1, SWITCHOVERS + 1)))):
            story.kill()
        summary = story.end()
        story.cluster.check_invariants()
        print(f"PostgreSQL {version}: {SWITCHOVERS} switchovers, {KILLS} lost machines: {summary}; {time.monotonic() - began:.0f} s")
        return True
    except (Failure, OSError, SQLError, subprocess.SubprocessError) as failure:
        print(f"✘ PostgreSQL {version}: {failure}")
        story.cluster.end_of_logs()
        for log in (directory / "consumers").glob("*.log"):
            print(f"-- {log.name}", *log.read_text(errors="replace").splitlines()[-15:], sep="\n")
        return False
    finally:
        story.stop()
        shutil.rmtree(directory, ignore_errors=True)


def tell_all(program, found):
    """All versions at the same time: they mostly wait."""
    with ThreadPoolExecutor() as pool:
        return all(list(pool.map(lambda version: tell(version, program, found[version]), found)))


def main(program, versions):
    copy = pathlib.Path(tempfile.mkdtemp(prefix="pgbastion-consumers-program-")) / "pgbastion"
    # Where user postgres can reach it.
    copy.parent.chmod(0o755)
    shutil.copy(program, copy)
    copy.chmod(0o755)
    found = {}
    for version in versions:
        try:
            found[version] = servers.programs(version)
        except servers.Missing as missing:
            print(missing)
    try:
        if not found:
            return 1
        if os.geteuid() == 0:
            child = os.fork()
            if child:
                return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
            become("postgres")
            status = 0 if tell_all(copy, found) else 1
            sys.stdout.flush()
            os._exit(status)
        return 0 if tell_all(copy, found) else 1
    finally:
        shutil.rmtree(copy.parent, ignore_errors=True)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main(pathlib.Path(sys.argv[1]), [int(version) for version in sys.argv[2:]]))
