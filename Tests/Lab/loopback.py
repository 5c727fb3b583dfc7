"""The lab's other back end: one machine in namespaces, whose daemons differ in their ports and run as user postgres."""

import functools
import itertools
import os
import pathlib
import pwd
import shutil
import signal
import subprocess
from contextlib import closing, contextmanager, suppress

from Postgres import servers

from . import commands, invariants
from .commands import SOURCE, Failure, expect, run
from .machine import send
from .namespaces import make_reachable
from .replication import HAS_RECONNECTED, parse_lsn
from .wire import SQLError, Session, get

PORTS = 6
DEBIAN = pathlib.Path("/etc/postgresql")
# So that a busy machine causes no failover.
LONG_LEASE = "failover: {primary_lease: 10s}\n"
# Debian's default. Other builds use /tmp, which all labs share, with the same ports.
PRIVATE_SOCKETS = "unix_socket_directories = '/run/postgresql'\n"

# A server that does not answer means "not yet", and a Failure ends the wait.
wait = functools.partial(commands.wait, interval=0.05, not_yet=(OSError, SQLError))
_blocks_of_ports = itertools.count(15000, 100)


def free_ports():
    """The first of a hundred. Nobody else has this network."""
    return next(_blocks_of_ports)


def query(address, *statements, database="postgres", within=20):
    """Runs each statement in its own transaction, as the superuser, and returns the rows of the last one."""
    with closing(Session(address, user="postgres", database=database, within=min(within, 30))) as session:
        return [session.query(statement, within=within)[0] for statement in statements][-1]


def first_value(rows):
    return rows[0][0] if rows else None


class LoopbackLab:
    """To be used in `namespaces.inside`. Between `open` and `close` this process is user postgres."""

    def __init__(self, program, results):
        self.original, self.results = program, results
        self.directory = pathlib.Path("/run/lab")
        self.program = self.directory / "bin/pgbastion"
        self.clusters = []

    def open(self):
        run("ip", "link", "set", "lo", "up")
        run("install", "-d", "-o", "postgres", "-g", "postgres", self.directory, "/run/postgresql")
        run("install", "-D", self.original, self.program)
        # The program finds ./runbooks, as it would the installed ones.
        shutil.copytree(SOURCE / "runbooks", self.program.parent / "runbooks")
        # conda-forge's PostgreSQL lies in the source tree, and finds its files only there.
        make_reachable(SOURCE / ".build")
        if DEBIAN.is_dir():
            run("mount", "-t", "tmpfs", "-o", "mode=0755", "none", DEBIAN)
            shutil.chown(DEBIAN, "postgres", "postgres")
        os.chdir("/")
        self._leave_root()

    def close(self, error):
        os.setresuid(0, 0, 0)
        try:
            for cluster in self.clusters:
                cluster.check_invariants()
        finally:
            for cluster in self.clusters:
                if error:
                    cluster.end_of_logs()
                for node in cluster.nodes:
                    node.lose_power()
                    if error and node.log.exists():
                        shutil.copy(node.log, self.results / f"{cluster.name}-{node.name}.log")
            shutil.rmtree(self.results / "disk", ignore_errors=True)

    @staticmethod
    def _leave_root():
        """The saved user ID stays root; a program that is started cannot use it."""
        entry = pwd.getpwnam("postgres")
        os.initgroups("postgres", entry.pw_gid)
        os.setgid(entry.pw_gid)
        os.setresuid(entry.pw_uid, entry.pw_uid, 0)
        os.environ["HOME"] = entry.pw_dir

    @contextmanager
    def as_root(self):
        os.setresuid(0, 0, 0)
        try:
            yield
        finally:
            self._leave_root()

    def use_disk(self, has_reflinks=False):
        """Later clusters lie on the disk of the source tree instead of in memory; with `has_reflinks`, on XFS."""
        disk, self.directory = self.results / "disk", self.directory / "disk"
        with self.as_root():
            run("mkdir", disk, self.directory)
            if has_reflinks:
                run("truncate", "--size=8G", disk / "image")
                run("mkfs.xfs", "-q", "-m", "reflink=1", disk / "image")
            run("mount", *(["-o", "loop", disk / "image"] if has_reflinks else ["--bind", disk]), self.directory)
            shutil.chown(self.directory, "postgres", "postgres")

    def cluster(self, size=3, name="main", version=15, extra="", kind=None):
        """Its nodes are configured, and not started yet. `extra` is appended to their files."""
        self.clusters.append((kind or Cluster)(self, size, name, version, extra))
        return self.clusters[-1]

    def run_steps(self, steps, *arguments):
        """Each step builds on the one before."""
        for step in steps:
            print(f"-- {step.__name__}")
            if summary := step(*arguments):
                print(summary)
            for cluster in self.clusters:
                cluster.check_invariants()


class Node:
    def __init__(self, cluster, number, port):
        self.cluster, self.number, self.name = cluster, number, f"node{number}"
        self.home = cluster.directory / self.name
        self.data, self.run, self.state = self.home / "data", self.home / "run", self.home / "state"
        self.writes, self.api, self.raft, self.port = port, port + 2, port + 4, port + 5
        self.socket, self.proxy = str(self.run / f".s.PGSQL.{self.port}"), ("127.0.0.1", self.writes)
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

    def start(self, program=None):
        with open(self.log, "a") as log:
            subprocess.Popen(
                [program or self.cluster.program, "serve", "--config", self.configuration], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True, cwd="/", env=os.environ | {invariants.VARIABLE: str(self.cluster.invariant_log)})

    def stop_daemon(self, number=signal.SIGTERM):
        for process in self.processes("serve"):
            send(process, number)
        wait(f"the daemon of {self.name} exits", 30, lambda: not self.processes("serve"))

    def initdb(self, *options, settings=""):
        """Data that the node finds at its first start. A killed server leaves nothing in /dev/shm."""
        self.cluster.run("initdb", "-D", self.data, "-U", "postgres", "--auth=trust", "--no-sync", "-E", "UTF8", "--locale=C", *options)
        with open(self.data / "postgresql.conf", "a") as file:
            file.write(f"dynamic_shared_memory_type = mmap\n{PRIVATE_SOCKETS}{settings}")

    @property
    def own_settings(self):
        """With which its server runs without pgbastion."""
        return f"port = {self.port}\nlisten_addresses = '127.0.0.1'\nunix_socket_directories = '{self.run}'\n"

    def pgbastion(self, *words, check=True):
        """What the client program says."""
        done = subprocess.run(
            [self.cluster.program, *words, "--config", self.configuration], stdin=subprocess.DEVNULL, capture_output=True, text=True,
            errors="replace", timeout=90)
        if check and done.returncode != 0:
            raise Failure(f"pgbastion {' '.join(words)}: {done.stderr.strip() or done.stdout.strip()}")
        return done

    def operation(self, name):
        """The data of an operation that only reads; empty if the daemon does not answer."""
        return (get(str(self.run / "api.sock"), f"/v1/operations/{name}") or {}).get("data") or {}

    def status(self):
        return self.operation("status")

    def ask(self, statement):
        """The first value that the node's own server gives to its superuser."""
        return first_value(query(self.socket, statement, within=5))

    def through(self, statement):
        """The same through the port for writes of the node's proxy."""
        return first_value(query(self.proxy, statement, within=5))

    def column(self, statement):
        """The first value of every row."""
        return [row[0] for row in query(self.socket, statement)]

    def slots(self):
        """The replication slots of all nodes, as this one knows them."""
        return self.operation("replication.slots").get("slots") or []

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
        """Stopped first, so that nobody sees another die and reacts. Both signals are repeated: a process can fork before it gets one."""
        stopped = set()

        def are_all_stopped():
            found = set(self.processes()) - stopped
            for process in found:
                send(process, signal.SIGSTOP)
            stopped.update(found)
            return not found

        def have_all_ended():
            left = self.processes()
            for process in left:
                send(process, signal.SIGKILL)
            return not left

        wait(f"the processes of {self.name} are stopped", 10, are_all_stopped, interval=0)
        for process in stopped:
            send(process, signal.SIGKILL)
        try:
            wait(f"the end of {self.name}", 10, have_all_ended)
        except Failure as failure:
            left = run("ps", "-o", "pid,stat,wchan,args", "-p", ",".join(map(str, self.processes())), check=False)
            raise Failure(f"{failure}\n{left}") from None


class Cluster:
    def __init__(self, lab, size, name, version, extra):
        self.name, self.directory, self.program, self.programs = name, lab.directory / name, lab.program, servers.programs(version)
        self.extra = extra
        self.invariant_log = invariants.create_log(lab.directory / f"{name}.invariants")
        first = free_ports()
        self.nodes = [Node(self, number, first + PORTS * (number - 1)) for number in range(1, size + 1)]

    def run(self, name, *arguments):
        """One of PostgreSQL's programs."""
        return run(self.programs / name, *arguments, timeout=900)

    def start(self, expects_tls=True):
        """expects_tls: false where the replicas never reconnect with TLS"""
        self.nodes[0].start()
        wait("the first node serves", 120, lambda: self.is_whole(1))
        self.join_others(expects_tls)
        self.wait_until_healthy()

    def join_others(self, expects_tls=True):
        first, *others = self.nodes
        for node in others:
            node.start()
        for node in others:
            words = ("peer", "add", node.name, f"127.0.0.1:{node.raft}")
            wait(f"{node.name} is a member", 60, lambda words=words: first.pgbastion(*words, check=False).returncode == 0)
        if expects_tls:
            self.wait_for_replication_tls()

    def wait_for_replication_tls(self):
        """Until no report from before the end of the reconnection is left, which new WAL proves."""
        first, *others = self.nodes
        if not others:
            return
        wait("every replica requires TLS", 180, lambda: all(node.ask(HAS_RECONNECTED) == "t" for node in others), interval=0.2)
        marker = first_value(query(first.socket, "SET synchronous_commit = local", "SELECT pg_logical_emit_message(true, 'lab', '')"))

        def has_newer_reports(node):
            positions = [each.get("lsn") or "0/0" for each in node.status().get("nodes") or []]
            return positions and min(map(parse_lsn, positions)) >= parse_lsn(marker)

        wait("every daemon has reports from after the reconnection", 60, lambda: all(map(has_newer_reports, self.nodes)))

    def wait_until_healthy(self, timeout=90):
        wait("every node is healthy", timeout, self.is_whole)

    def edit(self, old, new, nodes=None, reload=True):
        """Replaces a text in the configuration files."""
        for node in nodes or self.nodes:
            text = node.configuration.read_text()
            expect(old in text, f"{node.configuration} lacks {old}")
            node.configuration.write_text(text.replace(old, new))
            if reload:
                node.pgbastion("config", "reload")

    def switch_over(self, target=None, retried=("replica.caught_up",)):
        """Makes `target` the primary, by default the next node. The `retried` refusals change nothing, and pass by themselves."""
        old = self.primary()
        target = target or self.nodes[old.number % len(self.nodes)]

        def has_switched():
            done = old.pgbastion("switchover", "--to", target.name, "--yes", check=False)
            expect(not done.returncode or any(text in done.stderr for text in retried), f"switchover to {target.name}: {done.stderr.strip()}")
            return done.returncode == 0

        wait(f"{target.name} takes over", 60, has_switched)
        return target

    def restart_daemon(self, node, program=None):
        node.stop_daemon()
        node.start(program)
        self.wait_until_healthy()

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
        with suppress(Failure):
            wait("the servers end", 10, lambda: not any(node.processes() for node in self.nodes))
        for node in self.nodes:
            node.lose_power()

    def end_of_logs(self):
        print(*invariants.violations(self.invariant_log), sep="\n", flush=True)
        for node in self.nodes:
            if node.log.exists():
                print(f"-- {self.name} {node.name}", *node.log.read_text(errors="replace").splitlines()[-25:], sep="\n", flush=True)
