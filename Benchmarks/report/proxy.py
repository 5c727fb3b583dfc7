"""What the proxy costs, beside HAProxy and PgBouncer in front of the same server."""

import re
import resource
import select
import time

from figures import curve, row
from pgbastion import Pgbastion
from processes import Failure, free_ports, is_alive, postgres_programs, processor_seconds, resident_memory, run, start, together, wait
from Lab.wire import Session, SQLError

TITLE = "Proxy"
SECONDS = 900
METHOD = """One PostgreSQL server, reached through pgbastion's proxy, HAProxy (mode `tcp`) and PgBouncer (session mode) in turn; `pgbench -S` on
one million rows with 16 sessions, then with 8 that connect for each transaction, then a `COPY` of {megabytes} MB. Processor time is that of the
proxy's process, which steadies on a busy machine; for pgbastion it includes the rest of the daemon. Idle sessions are logged in, and were held
for {hold} s."""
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
postgres = host=127.0.0.1 port={server} user=postgres
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {port}
unix_socket_dir =
auth_type = any
pool_mode = session
max_client_conn = 4000
default_pool_size = 100
"""
# What an idle session takes of the server's machine, with a margin.
BYTES_A_SESSION = 1_700_000


class Way:
    """A port in front of the server, and the process behind it."""

    def __init__(self, name, port, process):
        self.name, self.port, self.process = name, port, process

    def cost(self, body):
        """Processor seconds of the proxy while `body` works, and what that gives."""
        before = processor_seconds([self.process])
        result = body()
        return processor_seconds([self.process]) - before, result


def measure(context):
    context.say("a server and three proxies")
    wanted = 300 if context.is_quick else 10_000
    cluster = Pgbastion(context.folder / "pgbastion", context.program, nodes=1)
    cluster.admit()
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    count = min(wanted, int((available() - 4e9) / BYTES_A_SESSION), files // 2 - 300)
    cluster.ask("pgconfig", "set", f"max_connections={count + 200}", "--yes")
    cluster.ask("node", "restart", "node1", "--postgres", "--yes", within=120)
    cluster.wait_whole()
    ways = proxies(context.folder, cluster)
    direct = cluster.server_port(1)
    run(f"{postgres_programs()}/pgbench", "-i", "-q", "-s", "1" if context.is_quick else "10", *target(direct), within=120)
    megabytes, seconds = (50, 1) if context.is_quick else (500, 4)
    names = [way.name for way in ways]
    work, rates, connections, copies = ({name: [] for name in [*names, "direct"]} for _ in range(4))
    for number in range(context.rounds):
        context.say(f"round {number + 1} of {context.rounds}")
        rates["direct"].append(pgbench(direct, seconds, "-M", "prepared", "-c", "16", "-j", "2") / seconds)
        for way in ways:
            used, done = way.cost(lambda: pgbench(way.port, seconds, "-M", "prepared", "-c", "16", "-j", "2"))
            work[way.name].append(used / done * 100_000)
            rates[way.name].append(done / seconds)
        for way in ways:
            used, done = way.cost(lambda: pgbench(way.port, seconds, "-C", "-c", "8", "-j", "2"))
            connections[way.name].append(used / done * 1000)
        for way in ways:
            used, _ = way.cost(lambda: copy(way.port, megabytes))
            copies[way.name].append(used / megabytes * 1000)
    context.say("idle sessions")
    hold = 5 if context.is_quick else 30
    ours, haproxy, pgbouncer = ways
    few = min(count, 1000)
    memory = {way.name: idle_memory(way, few) for way in (pgbouncer, haproxy)}
    growth, lost, grown, memory["pgbastion"] = crowd(context, ours, direct, few, count, hold)

    def rivals(values, *more):
        return {name: values[name] for name in ("HAProxy", "PgBouncer", *more)}

    rows = [
        row("processor time for 100,000 transactions, s", "", work["pgbastion"], rivals(work), 1.2, 0.85, "ratio"),
        row("transactions a second", "", rates["pgbastion"], rivals(rates, "direct"), higher=True),
        row("processor time for a connection, ms", "", connections["pgbastion"], rivals(connections), 1.5, 0.75, "ratio"),
        row("processor time for a GB of `COPY`, s", "", copies["pgbastion"], rivals(copies), 1.0, 0.65, "ratio"),
        row("memory for 1,000 idle sessions, MB", "", memory["pgbastion"], rivals(memory), 40, 15),
        row(f"{count:,} idle sessions: refused or lost", "", lost, None, 0, 0),
        row(f"{count:,} idle sessions: growth while held, MB", "", grown),
    ]
    return {"rows": rows, "method": METHOD.format(megabytes=megabytes, hold=hold), "plots": [growth]}


def proxies(folder, cluster):
    """pgbastion's own, HAProxy and PgBouncer."""
    found = [Way("pgbastion", cluster.proxy(1)[1], next(one for one in cluster.managers(1) if cluster.is_daemon(one)))]
    for name, program, text, port in zip(("HAProxy", "PgBouncer"), (["haproxy", "-db", "-f"], ["pgbouncer"]), (HAPROXY, PGBOUNCER), free_ports(2)):
        file = folder / f"{name}.conf"
        file.write_text(text.format(port=port, server=cluster.server_port(1)))
        found.append(Way(name, port, start([f"/usr/sbin/{program[0]}", *program[1:], file], folder / f"{name}.log").pid))
        wait(f"{name} listens", 10, lambda: is_open(port))
    return found


def is_open(port):
    try:
        Session(("127.0.0.1", port), user="postgres").close()
        return True
    except (OSError, SQLError):
        return False


def target(port):
    return ["-h", "127.0.0.1", "-p", port, "-U", "postgres", "postgres"]


def pgbench(port, seconds, *options):
    """Transactions that it finished."""
    answer = run(f"{postgres_programs()}/pgbench", "-S", "-n", "-T", seconds, *options, *target(port), within=seconds + 60)
    return int(re.search(r"actually processed: (\d+)", answer).group(1))


def copy(port, megabytes):
    query = f"COPY (SELECT repeat('x', 999) FROM generate_series(1, {megabytes * 1000})) TO STDOUT"
    run(f"{postgres_programs()}/psql", "-XAtq", "-c", query, "-o", "/dev/null", *target(port), within=120)


# Idle sessions


def available():
    """Bytes of memory that programs may still take."""
    with open("/proc/meminfo") as file:
        return next(int(line.split()[1]) * 1024 for line in file if line.startswith("MemAvailable"))


def open_sessions(port, count):
    """Logged in, by eight clients at once; those that were refused are missing."""
    def some(number):
        found = []
        for _ in range(number, count, 8):
            try:
                found.append(Session(("127.0.0.1", port), user="postgres", within=30))
            except (OSError, SQLError):
                continue
        return found
    return [session for sessions in together(*[lambda number=number: some(number) for number in range(8)]) for session in sessions]


def are_silent(sessions):
    """How many still stand: the others would have been told something, or been closed."""
    poll = select.poll()
    for session in sessions:
        poll.register(session.socket, select.POLLIN)
    return len(sessions) - len(poll.poll(0))


def idle_memory(way, count):
    """MB of the proxy for a thousand sessions."""
    before = resident_memory([way.process])
    sessions = open_sessions(way.port, count)
    after = resident_memory([way.process])
    for session in sessions:
        session.close()
    if len(sessions) < count:
        raise Failure(f"{way.name} held {len(sessions)} of {count} sessions")
    return (after - before) * 1.048576 * 1000 / count


def crowd(context, way, direct, few, most, hold):
    """More and more idle sessions: what the same work costs beside them, and what became of them."""
    sessions, points, memory, empty = [], [], None, resident_memory([way.process])
    for level in sorted({10, 100, few, most}):
        sessions += open_sessions(way.port, level - len(sessions))
        if level == few:
            memory = (resident_memory([way.process]) - empty) * 1.048576 * 1000 / few
        context.say(f"{len(sessions):,} idle sessions")
        costs = []
        for _ in range(context.rounds):
            used, done = way.cost(lambda: pgbench(way.port, 2, "-M", "prepared", "-c", "16", "-j", "2"))
            costs.append(used / done * 100_000)
        points.append((level, costs))
    full = resident_memory([way.process])
    time.sleep(hold)
    grown = (resident_memory([way.process]) - full) * 1.048576
    lost = most - are_silent(sessions)
    for session in sessions:
        session.close()
    if not is_alive(way.process):
        raise Failure("the daemon did not survive its idle sessions")
    plot = curve(
        "proxy", "Processor time of the proxy beside idle sessions", "idle sessions", "seconds for 100,000 transactions", {"pgbastion": points},
        logarithmic=True)
    return plot, lost, max(0, grown), memory
