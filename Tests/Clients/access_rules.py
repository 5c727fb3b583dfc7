"""The proxy admits exactly the clients that PostgreSQL would admit directly, and knows who they are."""

import collections
import contextlib
import dataclasses
import os
import random

from deployment import DATABASE, DEFAULT_RULES, PASSWORD, USER, run, self_signed_certificate
from Lab import Failure, expect
from Lab.loopback import free_ports, query, wait
from protocol import Connection, Refused, proxy_header

ADMITTED = "admitted"
# Created on the cluster and on the reference server. The role `nobody` and the database `nowhere` do not exist.
OBJECTS = [
    "CREATE ROLE staff",
    "CREATE ROLE interns IN ROLE staff",
    f"CREATE ROLE alice LOGIN PASSWORD '{PASSWORD}' IN ROLE staff",
    f"CREATE ROLE carol LOGIN PASSWORD '{PASSWORD}' IN ROLE interns",
    "CREATE ROLE dave LOGIN",
    f"CREATE ROLE chief LOGIN SUPERUSER PASSWORD '{PASSWORD}'",
    f"CREATE ROLE expired LOGIN PASSWORD '{PASSWORD}' VALID UNTIL '2001-01-01'",
    "SET password_encryption = md5",
    f"CREATE ROLE bob LOGIN PASSWORD '{PASSWORD}'",
    "CREATE DATABASE alice",
    "CREATE DATABASE staff",
]
ROLES = ["alice", "alice", "bob", "bob", "carol", "chief", "dave", "expired", "staff", "nobody"]
DATABASES = ["postgres", "postgres", "alice", "alice", "staff", "staff", "nowhere"]
# The nodes, and so the proxies as the servers see them, have 127.0.0.1.
SOURCES = ["127.1.0.5", "127.1.1.5", "127.2.0.9", "127.200.3.4"]
RULE_FIELDS = [
    ["host", "host", "hostssl", "hostnossl"],
    ["all", "all", "all", "postgres", "alice,staff", "postgres,nowhere", "sameuser", "samerole", "replication", '"all"'],
    ["all", "all", "all", "alice", "bob,chief", "carol,dave,nobody", "+staff", "+interns", "+interns,bob", '"all"'],
    ["all", "127.0.0.0/8", "127.1.0.0/16", "127.1.1.0/24", "127.2.0.9/32", "127.128.0.0/9", "127.1.0.0 255.255.255.0", "127.0.0.1/32",
     "samehost", "::1/128"],
    ["trust", "md5", "scram-sha-256", "reject"],
]
# Rules that a proxy gets wrong if the server judges the proxy's address: the first would admit everybody, the second nobody.
FIXED_RULE_SETS = [
    ["host all all 127.0.0.1/32 trust", "host all all samehost trust", "host all all 127.1.0.0/16 scram-sha-256"],
    ["host all +staff,bob,chief 127.0.0.1/32 reject", "hostssl all all 127.1.0.0/16 md5", "hostnossl all all 127.0.0.0/8 trust"],
]


@dataclasses.dataclass(frozen=True)
class Attempt:
    source: str
    uses_tls: bool
    user: str
    database: str
    password: str | None = None

    def outcome(self, port, authority, header=b""):
        """ADMITTED, the reason for the refusal, or how the connection broke."""
        try:
            connection = Connection(
                port, user=self.user, database=self.database, password=self.password, source=self.source, header=header,
                authority=authority if self.uses_tls else None)
            with contextlib.closing(connection):
                identity = connection.value("SELECT session_user || ' ' || current_database()")
            return ADMITTED if identity == f"{self.user} {self.database}" else f"admitted as {identity}"
        except Refused as refusal:
            return refusal.reason
        except TimeoutError:
            raise Failure(f"no answer on port {port} to {self}") from None
        except OSError as error:
            return f"connection failed: {error}"


class ReferenceServer:
    """A plain PostgreSQL with TLS, which clients reach directly."""

    def __init__(self, directory, programs):
        self.programs, self.data, self.port = programs, directory / "data", free_ports()
        self.certificate, key = self_signed_certificate(directory)
        self.socket = directory / f".s.PGSQL.{self.port}"
        run(programs / "initdb", "-D", self.data, "-U", "postgres", "--auth=trust", "--no-sync", "--locale=C")
        with open(self.data / "postgresql.conf", "a") as file:
            file.write(
                f"port = {self.port}\nlisten_addresses = '127.0.0.1'\nunix_socket_directories = '{directory}'\nfsync = off\n"
                f"dynamic_shared_memory_type = mmap\nssl = on\nssl_cert_file = '{self.certificate}'\nssl_key_file = '{key}'\n")

    def __enter__(self):
        run(self.programs / "pg_ctl", "-D", self.data, "-l", self.data / "server.log", "-w", "start")
        return self

    def __exit__(self, *_):
        run(self.programs / "pg_ctl", "-D", self.data, "-m", "immediate", "stop")

    def sql(self, *statements):
        return query(str(self.socket), *statements, within=30)

    def set_rules(self, rules):
        (self.data / "pg_hba.conf").write_text("\n".join(["local all all trust", *rules, ""]))
        errors = self.sql("SELECT error FROM pg_hba_file_rules WHERE error IS NOT NULL")
        expect(not errors, f"PostgreSQL rejects the generated rules: {errors}")
        loaded = self.sql("SELECT pg_conf_load_time()")
        self.sql("SELECT pg_reload_conf()")
        wait("the reference server reloads", 20, lambda: self.sql("SELECT pg_conf_load_time()") != loaded)


def differential(deployment, options):
    generator = random.Random(options.seed)
    generated, clients_per_set = (3, 25) if options.short else (40, 60)
    rule_sets = FIXED_RULE_SETS + [generate_rules(generator) for _ in range(generated)]
    ports = [node.writes + offset for node in deployment.nodes for offset in (0, 1)]
    outcomes = collections.Counter()
    with ReferenceServer(deployment.directory / "reference", deployment.programs) as reference, restored_rules(deployment):
        reference.sql(*OBJECTS)
        deployment.sql(*OBJECTS, database="postgres")
        deployment.wait_for_replicas()
        for rules in rule_sets:
            reference.set_rules(rules)
            deployment.set_rules(rules)
            differences = []
            for _ in range(clients_per_set):
                client = Attempt(*(generator.choice(values) for values in (SOURCES, [True, False], ROLES, DATABASES)))
                port = generator.choice(ports)
                for password in (None, "wrong", PASSWORD):
                    attempt = dataclasses.replace(client, password=password)
                    direct, proxied = attempt.outcome(reference.port, reference.certificate), attempt.outcome(port, deployment.authority)
                    outcomes[direct] += 1
                    if direct != proxied:
                        differences.append(f"{attempt}: directly {direct}, through port {port} {proxied}")
                    # Nobody asked for a password, so its value cannot matter.
                    if password is None and Refused.PASSWORD_REQUIRED not in (direct, proxied):
                        break
            expect(not differences, "\n  ".join([f"{len(differences)} outcomes differ under these rules:", *rules, *differences[:10]]))
    missing = {ADMITTED, Refused.PASSWORD_REQUIRED, "28000", "28P01"} - set(outcomes)
    expect(not missing, f"no attempt had the outcome {sorted(missing)}")
    return f"seed {options.seed}, {len(rule_sets)} rule sets, {outcomes.total()} equal outcomes: {dict(outcomes.most_common())}"


def generate_rules(generator):
    rules = [" ".join(generator.choice(values) for values in RULE_FIELDS) for _ in range(generator.randint(3, 10))]
    # Without a broad last rule, most attempts would match nothing.
    return rules + generator.choice([[], ["host all all all md5"], ["hostssl all all all scram-sha-256"], ["host all all all trust"]])


@contextlib.contextmanager
def restored_rules(deployment):
    try:
        yield
    finally:
        deployment.set_rules(DEFAULT_RULES)


def client_identity(deployment, _options):
    check_channel_binding(deployment)
    check_client_list(deployment)
    with restored_rules(deployment):
        check_proxy_protocol(deployment)
    return "channel binding, `connections --clients`, PROXY protocol versions 1 and 2"


def check_channel_binding(deployment):
    for port in (node.writes + offset for node in deployment.nodes for offset in (0, 1)):
        string = f"postgresql://{USER}@localhost:{port}/{DATABASE}?channel_binding=require&sslmode=verify-full"
        is_encrypted = run(
            deployment.programs / "psql", "-XAtw", "-c", "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", string,
            environment=os.environ | {"PGPASSWORD": PASSWORD, "PGSSLROOTCERT": str(deployment.authority)})
        expect(is_encrypted == "t", f"the connection from the proxy on port {port} to the server is not encrypted")


def check_client_list(deployment):
    for node, source, authority in zip(deployment.nodes, SOURCES, (deployment.authority, None, deployment.authority), strict=False):
        connection = Connection(node.writes, user=USER, database=DATABASE, password=PASSWORD, authority=authority, source=source)
        with contextlib.closing(connection):
            expect_listed(deployment, connection, node, address=connection.socket.getsockname(), uses_tls=bool(authority))


def expect_listed(deployment, connection, node, address, uses_tls):
    pid = int(connection.value("SELECT pg_backend_pid()"))
    expected = {
        "proxy": node.name, "backend": deployment.primary().name, "client_address": address[0], "client_port": address[1], "user": USER,
        "database": DATABASE, "tls": uses_tls}
    found = [{key: client.get(key) for key in expected} for client in deployment.clients() if client.get("pid") == pid]
    expect(found == [expected], f"`connections --clients` for backend {pid}: expected {expected}, found {found}")


def check_proxy_protocol(deployment):
    node, balancer, allowed, forbidden = deployment.nodes[1], "127.99.0.1", "127.1.0.5", "127.2.0.9"
    # The balancer's own address is trusted, so any use of it in place of the client's shows as an admission.
    deployment.set_rules([f"host all {USER} {balancer}/32 trust", f"host all {USER} {allowed}/32 scram-sha-256"])

    def outcome(source, header, password, uses_tls):
        return Attempt(source, uses_tls, USER, DATABASE, password).outcome(node.writes, deployment.authority, header)

    for version, uses_tls in ((1, True), (1, False), (2, True), (2, False)):
        for client, password, expected in (
            (allowed, PASSWORD, ADMITTED), (allowed, None, Refused.PASSWORD_REQUIRED), (forbidden, PASSWORD, "28000"),
        ):
            found = outcome(balancer, proxy_header(version, client, 40000), password, uses_tls)
            expect(found == expected, f"PROXY version {version} for {client}, TLS {uses_tls}: expected {expected}, got {found}")
        header = proxy_header(version, allowed, 40000)
        expect(outcome(forbidden, header, PASSWORD, uses_tls) != ADMITTED, "a PROXY header was accepted from an ordinary client")
        expect(outcome(balancer, b"", PASSWORD, uses_tls) != ADMITTED, "a load balancer was admitted without a PROXY header")
    with contextlib.closing(deployment.connect(node, source=balancer, header=proxy_header(2, allowed, 40001))) as connection:
        expect_listed(deployment, connection, node, address=(allowed, 40001), uses_tls=True)
