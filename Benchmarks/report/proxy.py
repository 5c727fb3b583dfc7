"""What the proxy costs, beside HAProxy and PgBouncer in front of the same server."""

import collections
import re
import resource
import select
import time

from figures import row
from pgbastion import Pgbastion
from processes import Failure, exact_processor_seconds, free_ports, postgres_programs, resident_memory, run, start, together, wait
from Lab.wire import Session, SQLError

TITLE = "Proxy"
SECONDS = 900
METHOD = """One PostgreSQL server is reached through pgbastion's proxy, HAProxy (mode `tcp`) and PgBouncer (session mode), in an order
that reverses with each round. The load has a fixed rate, because the cost of a transaction depends on it: `pgbench -S -M prepared` at
{transaction_rate:,} transactions a second over {clients} sessions, and {connection_rate} new connections a second with one transaction
each, all logged in with SCRAM. With TLS, both sides of the proxy use `verify-full` and the node's certificate. PgBouncer reuses its
server connections, which the proxy does not; "no reuse" is PgBouncer with `server_lifetime = 0`. CPU time is the scheduler's count for
all threads, less what the idle processes use in the same time; for pgbastion it covers the proxy, the daemon and the guard. The `COPY`
has {megabytes} MB. Idle sessions are logged in, and were held for {hold} s."""
LEAST_ROUNDS = 5
CLIENTS, TRANSACTION_RATE, TRANSACTION_SECONDS = 16, 4000, 3
CONNECTION_RATE, CONNECTION_SECONDS = 32, 2.5
USER, PASSWORD = "bench", "bench-password"
NO_REUSE = "PgBouncer, no reuse"
HAPROXY = """
global
    maxconn 4000
defaults
    mode tcp
    timeout client 30m
    timeout connect 4s
    timeout server 30m
listen postgres
    bind 127.0.0.1:{port}
    server postgres 127.0.0.1:{server}
"""
PGBOUNCER = """
[databases]
postgres = host=localhost port={server}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {port}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = {users}
pool_mode = session
default_pool_size = 100
log_connections = 0
log_disconnections = 0
client_tls_sslmode = require
client_tls_cert_file = {certificates}/node.crt
client_tls_key_file = {certificates}/node.key
server_tls_sslmode = verify-full
server_tls_ca_file = {certificates}/authority.crt
"""
# What an idle session takes of the server's machine, with a margin.
BYTES_A_SESSION = 1_700_000
# The proxy keeps these back when it derives its session limit from the limit of open files.
RESERVED_FILES = 1024


class Way:
    """A port in front of the server, and the processes behind it. With `authority`, clients use TLS and verify against that file."""

    def __init__(self, name, port, processes, authority=None):
        self.name, self.port, self.processes, self.has_tls = name, port, processes, bool(authority)
        security = f"sslmode=verify-full sslrootcert={authority}" if authority else "sslmode=disable"
        self.target = f"host=127.0.0.1 port={port} dbname=postgres user={USER} gssencmode=disable {security}"
        # CPU seconds a second without clients.
        self.idle_share = 0

    def client(self, program, *options):
        return run(f"{postgres_programs()}/{program}", *options, self.target, within=120, environment={"PGPASSWORD": PASSWORD})

    def is_open(self):
        try:
            return self.client("psql", "-XAtwc", "SELECT 1").strip() == "1"
        except Failure:
            return False

    def cost(self, program, *options):
        """The CPU seconds that a client costs the proxy, and the seconds that it ran."""
        began, before = time.monotonic(), exact_processor_seconds(self.processes)
        self.client(program, *options)
        used, seconds = exact_processor_seconds(self.processes) - before, time.monotonic() - began
        return used - self.idle_share * seconds, seconds


def measure(context):
    context.say("a server and its proxies")
    cluster = Pgbastion(context.folder / "pgbastion", context.program, nodes=1)
    cluster.admit([f"host all {USER} 127.0.0.1/32 scram-sha-256"])
    ways = proxies(context, cluster)
    ours, haproxy = ways[:2]
    direct = Way("direct", cluster.server_port(1), [])
    direct.client("pgbench", "-i", "-q", "-s", "1")
    measure_idle_shares(ways)
    rounds = 1 if context.is_quick else max(LEAST_ROUNDS, context.rounds)
    megabytes, hold = (50, 1) if context.is_quick else (300, 10)
    # By figure and whether TLS is used, then by proxy.
    found = collections.defaultdict(lambda: collections.defaultdict(list))
    steps = (
        ("transaction", [way for way in ways if way.name != NO_REUSE], lambda way: transaction_microseconds(context, way)),
        ("connection", ways, lambda way: connection_microseconds(context, way)),
        ("copy", [ours, haproxy], lambda way: copy_seconds(way, megabytes)),
        ("throughput", [ours, haproxy, direct], throughput))
    for number in range(rounds):
        context.say(f"round {number + 1} of {rounds}")
        for figure, measured, step in steps:
            for way in reversed(measured) if number % 2 else measured:
                found[figure, way.has_tls][way.name].append(step(way))
    context.say("idle sessions")
    count = make_room(cluster, wanted=300 if context.is_quick else 10_000)
    rival_memory = idle_memory(haproxy, min(count, 1000))
    memory, lost, grown = hold_sessions(context, ours, count, hold)

    def compared(title, figure, has_tls, must=None, goal=None, higher=False):
        rivals = dict(found[figure, has_tls])
        return row(title, "", rivals.pop("pgbastion", []), rivals, must, goal, "ratio", higher)

    rows = [
        compared("CPU time per transaction, µs", "transaction", False, must=1.0),
        compared("CPU time per connection, µs", "connection", False, must=1.0),
        compared("CPU time per GB of `COPY`, s", "copy", False, must=1.0, goal=0.65),
        compared("transactions a second, rate not limited", "throughput", False, higher=True),
        row("memory for 1,000 idle sessions, MB", "", memory, {"HAProxy": rival_memory}, 40, 15),
        row(f"{count:,} idle sessions: refused or lost", "", lost, None, 0, 0),
        row(f"{count:,} idle sessions: growth while held, MB", "", grown),
    ]
    encrypted = [
        compared("CPU time per transaction with TLS, µs", "transaction", True, must=1.0),
        compared("CPU time per connection with TLS, µs", "connection", True, must=1.0),
    ]
    method = METHOD.format(
        transaction_rate=TRANSACTION_RATE, clients=CLIENTS, connection_rate=CONNECTION_RATE, megabytes=megabytes, hold=hold)
    return {"rows": rows, "tables": {"With TLS": encrypted}, "method": method, "rounds": rounds}


def proxies(context, cluster):
    """pgbastion and HAProxy without TLS, then pgbastion and PgBouncer with it."""
    folder, certificates = context.folder, cluster.home(1) / "state/certificates"
    authority, users = certificates / "authority.crt", folder / "users.txt"
    session = wait("a session with the server", 10, lambda: try_session(cluster.server_port(1)))
    session.query(f"CREATE ROLE {USER} LOGIN PASSWORD '{PASSWORD}'; GRANT ALL ON SCHEMA public TO {USER}")
    # With the stored secret rather than the password, PgBouncer does not derive a key at each login.
    secret = session.query(f"SELECT rolpassword FROM pg_authid WHERE rolname = '{USER}'")[0][0][0]
    session.close()
    users.write_text(f'"{USER}" "{secret}"\n')

    def rival(name, command, text, authority=None):
        (port,) = free_ports(1)
        file = folder / f"{port}.conf"
        file.write_text(text.format(port=port, server=cluster.server_port(1), users=users, certificates=certificates))
        way = Way(name, port, [start([*command, file], folder / f"{port}.log").pid], authority)
        wait(f"{name} admits a client", 20, way.is_open)
        return way

    plain, encrypted = (Way("pgbastion", cluster.proxy(1)[1], cluster.managers(1), file) for file in (None, authority))
    wait("the proxy admits a client", 20, plain.is_open)
    ways = [plain, rival("HAProxy", ["/usr/sbin/haproxy", "-db", "-f"], HAPROXY)]
    if encrypted.is_open():
        ways.append(encrypted)
    else:
        context.note("this program's proxy does not accept TLS")
    pgbouncer = ["/usr/sbin/pgbouncer"]
    return ways + [
        rival("PgBouncer", pgbouncer, PGBOUNCER, authority), rival(NO_REUSE, pgbouncer, PGBOUNCER + "server_lifetime = 0\n", authority)]


def measure_idle_shares(ways):
    """The least of several periods: one that includes a rare background task would flatter its proxy."""
    shares = []
    for _ in range(3):
        began, before = time.monotonic(), [exact_processor_seconds(way.processes) for way in ways]
        time.sleep(2)
        seconds = time.monotonic() - began
        shares.append([(exact_processor_seconds(way.processes) - then) / seconds for way, then in zip(ways, before, strict=True)])
    for way, measured in zip(ways, zip(*shares, strict=True), strict=True):
        way.idle_share = min(measured)


def transaction_microseconds(context, way):
    each = TRANSACTION_RATE * TRANSACTION_SECONDS // CLIENTS
    options = ("-S", "-n", "-M", "prepared", "-c", CLIENTS)
    # The same sessions with one transaction each: what their logins cost is no part of this figure.
    logins, login_seconds = way.cost("pgbench", *options, "-t", 1)
    used, seconds = way.cost("pgbench", *options, "-R", TRANSACTION_RATE, "-t", each + 1)
    check_pace(context, way, "transactions", seconds - login_seconds, TRANSACTION_SECONDS)
    return (used - logins) / (each * CLIENTS) * 1e6


def connection_microseconds(context, way):
    clients = 2
    each = int(CONNECTION_RATE * CONNECTION_SECONDS) // clients
    used, seconds = way.cost("pgbench", "-S", "-n", "-C", "-c", clients, "-j", clients, "-R", CONNECTION_RATE, "-t", each)
    check_pace(context, way, "connections", seconds, CONNECTION_SECONDS)
    # pgbench opens one more connection to look at its tables.
    return used / (each * clients + 1) * 1e6


def check_pace(context, way, what, seconds, planned):
    """pgbench spaces transactions randomly, so only a much longer run shows that the machine could not keep the rate."""
    problem = f"{way.name}{' with TLS' if way.has_tls else ''} fell behind the rate of {what}"
    if seconds > 1.75 * planned and problem not in context.problems:
        context.note(problem)


def copy_seconds(way, megabytes):
    query = f"COPY (SELECT repeat('x', 999) FROM generate_series(1, {megabytes * 1000})) TO STDOUT"
    return way.cost("psql", "-XAtq", "-c", query, "-o", "/dev/null")[0] / megabytes * 1000


def throughput(way):
    return float(re.search(r"tps = ([\d.]+)", way.client("pgbench", "-S", "-n", "-M", "prepared", "-c", CLIENTS, "-j", 2, "-T", 1))[1])


# Idle sessions


def available():
    """Bytes of memory that programs may still take."""
    with open("/proc/meminfo") as file:
        return next(int(line.split()[1]) * 1024 for line in file if line.startswith("MemAvailable"))


def make_room(cluster, wanted):
    """Restarts the server with room for as many of the wanted sessions as this machine holds, and returns their number."""
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    count = min(wanted, int((available() - 4e9) / BYTES_A_SESSION), (files - RESERVED_FILES) // 2 - 10)
    cluster.ask("pgconfig", "set", f"max_connections={count + 200}", "--yes")
    cluster.ask("node", "restart", "node1", "--postgres", "--yes", within=120)
    cluster.wait_whole()
    return count


def try_session(port):
    try:
        return Session(("127.0.0.1", port), user="postgres", within=30)
    except (OSError, SQLError):
        return None


def open_sessions(port, count):
    """Logged in, by eight clients at once; those that were refused are missing."""
    shares = together(*[lambda first=first: [try_session(port) for _ in range(first, count, 8)] for first in range(8)])
    return [session for share in shares for session in share if session]


def are_silent(sessions):
    """How many still stand: the others would have been told something, or been closed."""
    poll = select.poll()
    for session in sessions:
        poll.register(session.socket, select.POLLIN)
    return len(sessions) - len(poll.poll(0))


def megabytes_used(way):
    return resident_memory(way.processes) * 1.048576


def idle_memory(way, count):
    """The proxy's MB for a thousand idle sessions."""
    before = megabytes_used(way)
    sessions = open_sessions(way.port, count)
    if len(sessions) < count:
        raise Failure(f"{way.name} held {len(sessions)} of {count} sessions")
    memory = (megabytes_used(way) - before) * 1000 / count
    for session in sessions:
        session.close()
    return memory


def hold_sessions(context, way, count, seconds):
    """MB for a thousand sessions, how many were refused or lost, and the MB by which the proxy grew while it held them."""
    before, sessions = megabytes_used(way), []
    for opened in range(0, count, 1000):
        sessions += open_sessions(way.port, min(1000, count - opened))
        context.say(f"{len(sessions):,} of {count:,} idle sessions")
    full = megabytes_used(way)
    time.sleep(seconds)
    grown, lost = megabytes_used(way) - full, count - are_silent(sessions)
    for session in sessions:
        session.close()
    return (full - before) * 1000 / count, lost, max(0, grown)
