"""The cluster under test: three new nodes on loopback that move sessions, with an application's role and database."""

import json
import re

from Lab import commands, expect
from Lab.loopback import Cluster, query, wait
from protocol import Connection

USER, PASSWORD, DATABASE = "app", "app-password", "shop"
LOAD_BALANCERS = "127.99.0.0/16"
PROXY_SETTINGS = f"load_balancers: [{LOAD_BALANCERS}], "
DEFAULT_RULES = ["host all all all scram-sha-256"]


def run(*command, environment=None):
    return commands.run(*command, timeout=60, environment=environment).strip()


def self_signed_certificate(directory, name="127.0.0.1"):
    """Creates a certificate for 127.0.0.1 that the cluster's CA has not signed. Returns its path and that of its key."""
    directory.mkdir(exist_ok=True)
    certificate, key = directory / "server.crt", directory / "server.key"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1", "-subj", f"/CN={name}",
        "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost", "-out", certificate, "-keyout", key)
    key.chmod(0o600)
    return certificate, key


class Deployment(Cluster):
    max_connections = 200

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.authority = self.nodes[0].state / "certificates/authority.crt"
        self.rule_sets = 0
        self.edit("proxy: {", "proxy: {" + PROXY_SETTINGS, reload=False)

    def start(self):
        first = self.nodes[0]
        first.start()
        wait("the first node serves", 90, lambda: self.is_whole(1))
        # Before the others join, so that only one server has to restart.
        first.pgbastion("pgconfig", "set", f"max_connections={self.max_connections}", "cluster.unlogged_tables=disposable", "--yes")
        first.pgbastion("node", "restart", first.name, "--postgres", "--yes")
        wait("max_connections is raised", 60, lambda: self.is_whole(1) and first.ask("SHOW max_connections") == str(self.max_connections))
        self.sql(f"CREATE ROLE {USER} LOGIN PASSWORD '{PASSWORD}'", f"CREATE DATABASE {DATABASE} OWNER {USER}", database="postgres")
        self.join_others()
        self.wait_until_healthy()
        expect(self.primary() is first, "a failover while the cluster formed")
        for node in self.nodes:
            wait(f"the proxy of {node.name} accepts TLS", 30, lambda node=node: self.connect(node).close() is None)

    def connect(self, node, user=USER, **options):
        """Opens a session with verified TLS through the primary port of the node's proxy."""
        return Connection(node.writes, user=user, database=DATABASE, password=PASSWORD, authority=self.authority, **options)

    def sql(self, *statements, database=DATABASE):
        """Runs the statements on the primary, not through a proxy."""
        return query(self.primary().socket, *statements, database=database, within=30)

    def wait_for_replicas(self):
        position = self.sql("SELECT pg_current_wal_lsn()")[0][0]
        question = f"SELECT NOT pg_is_in_recovery() OR pg_last_wal_replay_lsn() >= '{position}'"
        wait("the replicas have caught up", 30, lambda: all(node.ask(question) == "t" for node in self.nodes))

    def clients(self):
        return json.loads(self.nodes[0].pgbastion("connections", "--clients", "-o", "json").stdout)["data"]["clients"]

    def switchover_sessions(self, *options):
        """Runs a switchover to the next node, and returns its account of the sessions."""
        old = self.primary()
        words = ("switchover", "--to", self.nodes[old.number % len(self.nodes)].name, "--yes", "-o", "json", *options)

        def attempt():
            done = old.pgbastion(*words, check=False)
            expect(not done.returncode or "replica.caught_up" in done.stdout + done.stderr, f"switchover: {done.stdout} {done.stderr}")
            return not done.returncode and json.loads(done.stdout)["data"]["sessions"]

        return wait("the switchover is accepted", 60, attempt)

    def metric(self, name, result):
        """Summed over all nodes."""
        pages = "".join(node.pgbastion("metrics").stdout for node in self.nodes)
        return sum(float(value) for value in re.findall(rf'(?m)^pgbastion_{name}{{.*result="{result}".*}} (\S+)', pages))

    def set_rules(self, rules):
        """Sets the cluster's pg_hba.conf, and returns when both ports of every proxy apply it."""
        # A rule for an address of its own tells this rule set from the previous one.
        self.rule_sets += 1
        marker = f"127.250.{self.rule_sets // 250}.{self.rule_sets % 250 + 1}"
        self.apply_rules([f"host {DATABASE} {USER} {marker}/32 trust", *rules])

        def is_in_force():
            for port in (node.writes + offset for node in self.nodes for offset in (0, 1)):
                Connection(port, user=USER, database=DATABASE, source=marker).close()
            return True

        wait("every proxy applies the new rules", 20, is_in_force)

    def apply_rules(self, rules):
        first, file = self.nodes[0], self.directory / "rules.conf"
        file.write_text("\n".join(["local all all peer", *rules, ""]))
        done = first.pgbastion("hba", "set", "--file", str(file), "--yes")
        wait("`hba diff` reports no difference", 20, lambda: first.pgbastion("hba", "diff", check=False).returncode == 0)
        return done.stdout + done.stderr
