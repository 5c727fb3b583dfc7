"""Daemons with servers of one version, on loopback. What is started here is stopped here, by process id."""

import json
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from Lab import invariants
from Lab.wire import SQLError, Session, get

PORTS = 6
# Above them the kernel gives ports to whoever asks for any.
FIRST_PORT, LAST_PORT = 15000, 32000


class Failure(Exception):
    pass


def wait(what, seconds, condition):
    end, last = time.monotonic() + seconds, ""
    while time.monotonic() < end:
        try:
            if condition():
                return
        except (OSError, SQLError) as error:
            last = f", last: {error}"
        time.sleep(0.05)
    raise Failure(f"not within {seconds} s: {what}{last}")


_taken = []


def free_ports(count):
    while True:
        first = random.randrange(FIRST_PORT, LAST_PORT, 100)
        try:
            # Held until this process ends: clusters that begin at the same time, in whatever process, never get the same.
            _taken.append(socket.create_server(("127.0.0.1", first + 99)))
            for port in range(first, first + count):
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", port))
            return first
        except OSError:
            continue


class Node:
    def __init__(self, cluster, number, port):
        self.cluster, self.number, self.name = cluster, number, f"node{number}"
        self.home = cluster.directory / self.name
        self.data, self.run, self.state = self.home / "data", self.home / "run", self.home / "state"
        self.writes, self.api, self.raft, self.port = port, port + 2, port + 4, port + 5
        self.configuration, self.log = self.home / "pgbastion.yaml", self.home / "daemon.log"
        for directory in (self.run, self.state):
            directory.mkdir(parents=True)
        self.configuration.write_text(f"""version: 1
cluster: {{name: {cluster.name}}}
node: {{name: {self.name}, address: 127.0.0.1, state_dir: {self.state}, run_dir: {self.run}}}
raft: {{data_dir: {self.home}/raft, bind_port: {self.raft}, bootstrap: {str(number == 1).lower()}}}
proxy: {{primary_port: {port}, replica_port: {port + 1}}}
api: {{port: {self.api}, bind_address: 127.0.0.1, auth_token: versions}}
metrics: {{port: {port + 3}}}
postgresql: {{bin_dir: {cluster.programs}, data_dir: {self.data}, port: {self.port}, connect_dsn: "host={self.run} dbname=postgres"}}
{cluster.extra}""")

    def start(self):
        with open(self.log, "a") as log:
            subprocess.Popen(
                [self.cluster.program, "serve", "--config", self.configuration], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True, cwd="/", env=os.environ | {invariants.VARIABLE: str(self.cluster.invariant_log)})

    def pgbastion(self, *words, check=True):
        """What the client program says."""
        done = subprocess.run(
            [self.cluster.program, *words, "--config", self.configuration], stdin=subprocess.DEVNULL, capture_output=True, text=True,
            errors="replace", timeout=90)
        if check and done.returncode != 0:
            raise Failure(f"pgbastion {' '.join(words)}: {done.stderr.strip() or done.stdout.strip()}")
        return done

    def status(self):
        answer = get(str(self.run / "api.sock"), "/v1/operations/status")
        return (answer or {}).get("data") or {}

    def ask(self, statement):
        """The first value that the node's own server gives to its superuser."""
        return _first(str(self.run / f".s.PGSQL.{self.port}"), statement)

    def through(self, statement):
        """The same through the port for writes of the node's proxy."""
        return _first(("127.0.0.1", self.writes), statement)

    def column(self, statement):
        """The first value of every row."""
        session = Session(str(self.run / f".s.PGSQL.{self.port}"), user="postgres", within=20)
        try:
            return [row[0] for row in session.query(statement, within=20)[0]]
        finally:
            session.close()

    def slots(self):
        """The replication slots of all nodes, as this one knows them."""
        answer = get(str(self.run / "api.sock"), "/v1/operations/replication.slots")
        return ((answer or {}).get("data") or {}).get("slots") or []

    def postmaster(self):
        try:
            return int((self.data / "postmaster.pid").read_text().split()[0])
        except (OSError, IndexError, ValueError):
            return None

    def processes(self, verb=None):
        """Daemon, guard, proxy and every process of the server: they name the node's directory, or work in it.

        verb: only pgbastion's own, `serve`, `guard` or `proxy`
        """
        home, found = f"{self.home}/", []
        for process in map(int, filter(str.isdigit, os.listdir("/proc"))):
            try:
                words = pathlib.Path(f"/proc/{process}/cmdline").read_bytes().decode(errors="replace").split("\0")
                is_here = any(home in word for word in words) or os.readlink(f"/proc/{process}/cwd").startswith(home)
            except OSError:
                continue
            if is_here and process != os.getpid() and verb in (None, *words[1:2]):
                found.append(process)
        return found

    def lose_power(self):
        """Stopped first, so that nobody sees another die and reacts."""
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for process in self.processes():
                send(process, number)
        wait(f"the end of {self.name}", 10, lambda: not self.processes())


def _first(address, statement):
    session = Session(address, user="postgres", within=5)
    try:
        rows, _ = session.query(statement, within=5)
        return rows[0][0] if rows else None
    finally:
        session.close()


def send(process, number):
    try:
        os.kill(process, number)
    except ProcessLookupError:
        pass


class Cluster:
    def __init__(self, name, directory, program, programs, nodes, extra=""):
        self.name, self.directory, self.program, self.programs = name, directory / name, program, programs
        self.extra = extra
        self.invariant_log = invariants.create_log(directory / f"{name}.invariants")
        first = free_ports(nodes * PORTS)
        self.nodes = [Node(self, number, first + PORTS * (number - 1)) for number in range(1, nodes + 1)]

    def primary(self):
        """The node that serves writes, as every living daemon says."""
        for node in self.nodes:
            primary = node.status().get("primary") or {}
            if primary.get("phase") == "serving":
                return next(other for other in self.nodes if other.name == primary["name"])
        raise OSError("no primary serves")

    def is_whole(self, count=None):
        """Every node is healthy and may take over, and nothing is under way."""
        count = count or len(self.nodes)
        for node in self.nodes[:count]:
            status = node.status()
            able = [other for other in status.get("nodes") or [] if other.get("healthy") and other.get("standing") == "ready"]
            if len(able) < count or status.get("operation") or (status.get("primary") or {}).get("phase") != "serving":
                return False
        return True

    def check_invariants(self):
        if found := invariants.violations(self.invariant_log):
            raise Failure("; ".join(found[:10]))

    def stop(self):
        """The guards end their servers when the daemons are gone."""
        for node in self.nodes:
            for process in node.processes("serve"):
                send(process, signal.SIGKILL)
        for node in self.nodes:
            for process in node.processes("guard") + node.processes("proxy"):
                send(process, signal.SIGTERM)
        end = time.monotonic() + 10
        while time.monotonic() < end and any(node.processes() for node in self.nodes):
            time.sleep(0.05)
        for node in self.nodes:
            node.lose_power()

    def end_of_logs(self):
        print(*invariants.violations(self.invariant_log), sep="\n", flush=True)
        for node in self.nodes:
            if node.log.exists():
                print(f"-- {self.name} {node.name}", *node.log.read_text(errors="replace").splitlines()[-25:], sep="\n", flush=True)
