"""Patroni with etcd and HAProxy, as its documentation joins them: one of each on every node."""

import base64
import json
import pathlib
import shutil
import urllib.error
import urllib.request

from etcd import Etcd
from processes import Failure, below, free_ports, postgres_programs, run, start, wait
from product import Product

# The virtual environment that install.sh makes, and the Python of the copy that `install` makes of it.
ENVIRONMENT = pathlib.Path(__file__).resolve().parents[2] / ".build/bench-patroni"
python = ENVIRONMENT / "bin/python"
CONFIGURATION = """
scope: bench
name: node{number}
restapi: {{listen: "127.0.0.1:{rest}", connect_address: "127.0.0.1:{rest}"}}
etcd3: {{hosts: "{etcd}"}}
bootstrap:
  dcs:
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    maximum_lag_on_failover: 1048576
    synchronous_mode: {synchronous}
    postgresql: {{use_pg_rewind: true, parameters: {parameters}}}
  initdb: [{{encoding: UTF8}}, data-checksums]
  pg_hba: [local all all trust, host all all 127.0.0.1/32 trust, host replication all 127.0.0.1/32 trust]
postgresql:
  listen: "127.0.0.1:{server}"
  connect_address: "127.0.0.1:{server}"
  data_dir: {folder}/data{number}
  bin_dir: {programs}
  pgpass: {folder}/pgpass{number}
  authentication:
    superuser: {{username: postgres, password: bench}}
    replication: {{username: replicator, password: bench}}
    rewind: {{username: rewinder, password: bench}}
  parameters: {{unix_socket_directories: {folder}}}
"""
# The file that Patroni's documentation gives.
PROXY = """
global
    maxconn {connections}
defaults
    mode tcp
    retries 2
    timeout client 30m
    timeout connect 4s
    timeout server 30m
    timeout check 5s
listen primary
    bind 127.0.0.1:{port}
    option httpchk OPTIONS /primary
    http-check expect status 200
    default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
"""
# The least that the documentation allows.
TIGHTENED = {"ttl": 20, "loop_wait": 1, "retry_timeout": 3}
STANDBY_ROLES = ("replica", "sync_standby")


class Patroni(Product):
    name = "Patroni"
    is_synchronous = False
    # Settings of PostgreSQL, and the limit of HAProxy.
    parameters, connections = {}, 100

    def __init__(self, folder):
        folder.mkdir()
        self.folder, self.running = folder, {}
        self.etcd = Etcd(folder)
        ports = free_ports(9)
        self.rest, self.ports, self.proxies = ports[:3], ports[3:6], ports[6:]
        hosts = ",".join(f"127.0.0.1:{port}" for port in self.etcd.clients)
        servers = "".join(
            f"    server node{at + 1} 127.0.0.1:{self.ports[at]} maxconn {self.connections} check port {self.rest[at]}\n" for at in range(3))
        for number in self.numbers:
            (folder / f"patroni{number}.yml").write_text(CONFIGURATION.format(
                number=number, rest=self.rest[number - 1], server=self.ports[number - 1], etcd=hosts, folder=folder, programs=postgres_programs(),
                synchronous=self.is_synchronous, parameters=json.dumps(self.parameters)))
            (folder / f"haproxy{number}.cfg").write_text(PROXY.format(port=self.proxies[number - 1], connections=self.connections) + servers)
        self._start_agents(1)
        wait("Patroni's first primary", 60, self.primary)
        for number in (2, 3):
            self._start_agents(number)
        self.wait_whole()

    def _start_agents(self, number):
        agent = start([python, "-m", "patroni", self.folder / f"patroni{number}.yml"], self.folder / f"patroni{number}.log")
        proxy = start(["/usr/sbin/haproxy", "-db", "-f", self.folder / f"haproxy{number}.cfg"], self.folder / f"haproxy{number}.log")
        self.running[number] = [agent.pid, proxy.pid]

    def start_node(self, number):
        self.etcd.start(number - 1)
        self._start_agents(number)

    def data(self, number):
        return self.folder / f"data{number}"

    def server_port(self, number):
        return self.ports[number - 1]

    def managers(self, number):
        """Patroni, HAProxy and the member of etcd, without the servers that Patroni started."""
        roots = [*self.running[number], self.etcd.processes[number - 1].pid]
        servers = self.servers(number)
        return [process for root in roots for process in [root, *below(root)] if process not in servers]

    def ask(self, number, method, route, body=None):
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.rest[number - 1]}{route}", method=method, data=json.dumps(body).encode() if body else None)
        with urllib.request.urlopen(request, timeout=30) as answer:
            return answer.read()

    def members(self):
        for number in self.numbers:
            try:
                return json.loads(self.ask(number, "GET", "/cluster"))["members"]
            except (OSError, urllib.error.URLError, ValueError, KeyError):
                continue
        return []

    def primary(self):
        return next((int(member["name"][-1]) for member in self.members() if member["role"] in ("leader", "master")), None)

    def is_whole(self):
        members = self.members()
        replicas = [member for member in members if member["role"] in STANDBY_ROLES and member["state"] in ("running", "streaming")]
        timelines = {member.get("timeline") for member in members}
        return len(replicas) == 2 and len(members) == 3 and len(timelines) == 1 and self._streams() == 2

    def _streams(self):
        try:
            session = self.session(self.primary())
        except (OSError, TypeError):
            return 0
        rows, _ = session.query("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND application_name LIKE 'node%'")
        session.close()
        return int(rows[0][0])

    def switch_over(self, to=None):
        primary = self.primary()
        self.ask(primary, "POST", "/switchover", {"leader": f"node{primary}", "candidate": f"node{to}" if to else self.candidate(primary)})

    def candidate(self, primary):
        return f"node{primary % 3 + 1}"

    def tighten(self):
        self.ask(self.primary(), "PATCH", "/config", TIGHTENED)

    def entrances(self, away):
        return {
            "Patroni, HAProxy": [("127.0.0.1", self.proxies[away % 3])],
            "Patroni, host list": [("127.0.0.1", port) for port in self.ports]}


class SynchronousPatroni(Patroni):
    """With `synchronous_mode`: like pgbastion's default, a commit waits for one replica."""

    name = "Patroni, synchronous"
    is_synchronous = True

    def candidate(self, primary):
        return next((member["name"] for member in self.members() if member["role"] == "sync_standby"), None)

    def is_whole(self):
        return super().is_whole() and self.candidate(self.primary()) is not None

    def wait_whole(self, within=150):
        """After the loss of an etcd member, Patroni 3.0 can keep a stale copy of its `sync` key, and then never records a synchronous
        standby again. Deleting the key repairs that, between two measurements."""
        try:
            super().wait_whole(45)
        except Failure:
            self.etcd.ask(0, "/v3/kv/deleterange", {"key": base64.b64encode(b"/service/bench/sync").decode()})
            super().wait_whole(within)

    def entrances(self, away):
        return {self.name: super().entrances(away)["Patroni, HAProxy"]}


def install(folder):
    """Copies the virtual environment into `folder`: user postgres may be unable to read the source tree."""
    global python
    python = shutil.copytree(ENVIRONMENT, folder / "environment", symlinks=True) / "bin/python"


def control(*words):
    """The command line of `patronictl`, whose script names the original environment's Python."""
    return [python, python.with_name("patronictl"), *words]


def version():
    return run(python, "-m", "patroni", "--version").split()[1]
