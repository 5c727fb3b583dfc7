"""The cluster under test: three new nodes on loopback that move sessions, with an application's role and database."""

import json
import signal
import subprocess

from cluster import Cluster, Failure, send, wait
from Lab.wire import Session
from protocol import Connection

USER, PASSWORD, DATABASE = "app", "app-password", "shop"
LOAD_BALANCERS = "127.99.0.0/16"
PROXY_SETTINGS = f"move_sessions: true, load_balancers: [{LOAD_BALANCERS}], "
DEFAULT_RULES = ["host all all all scram-sha-256"]
MAX_CONNECTIONS = 200


def expect(condition, problem):
    if not condition:
        raise Failure(problem)


def run(*command, environment=None):
    done = subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", timeout=60, env=environment)
    expect(done.returncode == 0, f"{command[0]}: {done.stderr.strip() or done.stdout.strip()}")
    return done.stdout.strip()


def self_signed_certificate(directory):
    """Creates a certificate for 127.0.0.1 that the cluster's CA has not signed. Returns its path and that of its key."""
    directory.mkdir(exist_ok=True)
    certificate, key = directory / "server.crt", directory / "server.key"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1", "-subj", "/CN=127.0.0.1",
        "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost", "-out", certificate, "-keyout", key)
    key.chmod(0o600)
    return certificate, key


def as_superuser(socket_path, statements, database="postgres"):
    """Runs each statement in its own transaction, and returns the rows of the last one."""
    session = Session(str(socket_path), user="postgres", database=database, within=30)
    try:
        return [session.query(statement, within=30)[0] for statement in statements][-1]
    finally:
        session.close()


class Deployment(Cluster):
    def __init__(self, directory, programs):
        super().__init__("clients", directory, (directory / "pgbastion").resolve(), programs, nodes=3)
        self.authority = self.nodes[0].state / "certificates/authority.crt"
        self.rule_sets = 0
        for node in self.nodes:
            node.configuration.write_text(node.configuration.read_text().replace("proxy: {", "proxy: {" + PROXY_SETTINGS))

    def start(self):
        first, *others = self.nodes
        first.start()
        wait("the first node serves", 90, lambda: self.is_whole(1))
        # Before the others join, so that only one server has to restart.
        first.pgbastion("pgconfig", "set", f"max_connections={MAX_CONNECTIONS}", "--yes")
        first.pgbastion("node", "restart", first.name, "--postgres", "--yes")
        wait("max_connections is raised", 60, lambda: self.is_whole(1) and first.ask("SHOW max_connections") == str(MAX_CONNECTIONS))
        self.sql(f"CREATE ROLE {USER} LOGIN PASSWORD '{PASSWORD}'", f"CREATE DATABASE {DATABASE} OWNER {USER}", database="postgres")
        for node in others:
            node.start()
        for node in others:
            words = ("peer", "add", node.name, f"127.0.0.1:{node.raft}")
            wait(f"{node.name} is a member", 60, lambda words=words: first.pgbastion(*words, check=False).returncode == 0)
        self.wait_until_healthy()
        expect(self.primary() is first, "a failover while the cluster formed")
        for node in self.nodes:
            wait(f"the proxy of {node.name} accepts TLS", 30, lambda node=node: self.connect(node).close() is None)

    def stop(self):
        for node in self.nodes:
            for process in node.processes("serve"):
                send(process, signal.SIGKILL)
            for process in node.processes("proxy"):
                send(process, signal.SIGTERM)
        super().stop()

    def wait_until_healthy(self):
        wait("every node is healthy", 90, self.is_whole)

    def connect(self, node, user=USER, **options):
        """Opens a session with verified TLS through the primary port of the node's proxy."""
        return Connection(node.writes, user=user, database=DATABASE, password=PASSWORD, authority=self.authority, **options)

    def sql(self, *statements, database=DATABASE):
        """Runs the statements on the primary, not through a proxy."""
        primary = self.primary()
        return as_superuser(primary.run / f".s.PGSQL.{primary.port}", statements, database)

    def wait_for_replicas(self):
        position = self.sql("SELECT pg_current_wal_lsn()")[0][0]
        question = f"SELECT NOT pg_is_in_recovery() OR pg_last_wal_replay_lsn() >= '{position}'"
        wait("the replicas have caught up", 30, lambda: all(node.ask(question) == "t" for node in self.nodes))

    def clients(self):
        return json.loads(self.nodes[0].pgbastion("connections", "--clients", "-o", "json").stdout)["data"]["clients"]

    def switch_over(self):
        """Makes the next node the primary, and returns it."""
        old = self.primary()
        target = self.nodes[old.number % len(self.nodes)]

        def has_switched():
            done = old.pgbastion("switchover", "--to", target.name, "--yes", check=False)
            # This refusal changes nothing, and passes when the target has caught up.
            expect(done.returncode == 0 or "replica.caught_up" in done.stderr, f"switchover to {target.name}: {done.stderr.strip()}")
            return done.returncode == 0

        wait(f"{target.name} takes over", 60, has_switched)
        return target

    def restart_daemon(self, node):
        (daemon,) = node.processes("serve")
        send(daemon, signal.SIGTERM)
        wait(f"the daemon of {node.name} exits", 30, lambda: daemon not in node.processes("serve"))
        node.start()
        self.wait_until_healthy()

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
        first.pgbastion("hba", "set", "--file", str(file), "--yes")
        wait("`hba diff` reports no difference", 20, lambda: first.pgbastion("hba", "diff", check=False).returncode == 0)
