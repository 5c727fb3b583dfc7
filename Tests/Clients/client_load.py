"""Clients that insert numbered rows into the table `ledger`, and report which ones were acknowledged.

A writer is one sequence of transactions. The programs in drivers/ take the number of their first writer, the number of writers for each
connection string, and the strings. They print `ack WRITER NUMBER` or `error TEXT`, and exit at the end of standard input.
"""

import collections
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from deployment import PASSWORD
from Lab import SOURCE, Failure, expect
from Lab.clients import Ledger, Writer
from Lab.loopback import wait

# Their rows in the table of docs/clients.md.
LIBPQ = "libpq, psql, psycopg"
ROWS = {"pgbench": LIBPQ, "psycopg": LIBPQ, "asyncpg": "asyncpg", "pgjdbc": "pgjdbc", "node-postgres": "node-postgres"}
DOCUMENTED_HOSTS = r"node1:5432,node2:5432,node3:5432|db\.example\.com:5432"
DOCUMENTED_AUTHORITY = "/etc/ssl/pgbastion-ca.crt"
JARS = [f"/usr/share/java/{name}.jar" for name in ("postgresql", "HikariCP", "slf4j-api", "slf4j-nop")]
NODE_PACKAGES = ["node-pg", "node-split2", "node-xtend"]
PGBENCH_SCRIPT = """\\set number :number + 1
\\set writer :first + :client_id
BEGIN;
INSERT INTO ledger (writer, number) VALUES (:writer, :number);
END;
"""
PGBENCH_TRANSACTIONS_PER_CLIENT_SECOND = 1.5


class Drivers:
    """The drivers of this run, and their connection strings from docs/clients.md."""

    def __init__(self, directory, programs, is_short):
        self.directory, self.programs = directory / "drivers", programs
        self.names = ["pgbench", "psycopg", "asyncpg"] + ([] if is_short else ["pgjdbc", "node-postgres"])
        self.page = (SOURCE / "docs/clients.md").read_text()

    def install(self):
        shutil.copytree(Path(__file__).with_name("drivers"), self.directory)
        if "pgjdbc" in self.names:
            subprocess.run(["javac", "-cp", ":".join(JARS), self.directory / "PgjdbcLoad.java"], check=True, timeout=300)
        if "node-postgres" in self.names:
            shutil.copytree(node_modules(), self.directory / "node_modules", ignore_dangling_symlinks=True)
        subprocess.run(["chmod", "-R", "a+rX", self.directory], check=True)

    def connection_string(self, name, ports, authority):
        """The documented string with these loopback ports; a string with a single host gets the first one."""
        row = re.search(rf"(?m)^\| {ROWS[name]} \| `([^`]+)` \|", self.page)
        expect(row, f"docs/clients.md has no connection string for {ROWS[name]}")
        hosts = re.search(DOCUMENTED_HOSTS, row[1])
        expect(hosts and DOCUMENTED_AUTHORITY in row[1], f"{row[1]} must contain {DOCUMENTED_HOSTS} and {DOCUMENTED_AUTHORITY}")
        addresses = [f"127.0.0.1:{port}" for port in ports[: hosts[0].count(",") + 1]]
        return row[1].replace(hosts[0], ",".join(addresses)).replace(DOCUMENTED_AUTHORITY, str(authority))

    def command(self, name):
        return {
            "psycopg": ["/usr/bin/python3", self.directory / "psycopg_load.py"],
            "asyncpg": ["/usr/bin/python3", self.directory / "asyncpg_load.py"],
            "pgjdbc": ["java", "-XX:TieredStopAtLevel=1", "-cp", ":".join([*JARS, str(self.directory)]), "PgjdbcLoad"],
            "node-postgres": ["node", self.directory / "node_postgres_load.js"],
        }[name]


def node_modules():
    """Debian's node-postgres, unpacked rather than installed: its dependencies conflict with a Node.js that is not Debian's."""
    directory = SOURCE / ".build/clients/node"
    if not (directory / "complete").exists():
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        subprocess.run(["apt-get", "download", "-qq", *NODE_PACKAGES], cwd=directory, check=True, timeout=300)
        for package in directory.glob("*.deb"):
            subprocess.run(["dpkg-deb", "--extract", package, directory], check=True, timeout=60)
        (directory / "complete").touch()
    return directory / "usr/share/nodejs"


class DriverProcess:
    def __init__(self, name, command, output):
        self.name, self.output, self.is_stopped = name, output, False
        with open(output, "w") as file:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=file, stderr=file, env=os.environ | {"PGPASSWORD": PASSWORD})

    def request_stop(self):
        self.is_stopped = True
        self.process.stdin.close()

    def join(self):
        try:
            self.process.wait(timeout=30)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()

    def acknowledged(self):
        return [(int(writer), int(number)) for writer, number in re.findall(r"(?m)^ack (\d+) (\d+)$", self.output.read_text())]

    def errors(self):
        status, text = self.process.poll(), self.output.read_text(errors="replace")
        found = re.findall(r"(?m)^(?:pgbench: )?error:? (.*)$", text)
        if status is not None and (status != 0 or not self.is_stopped) and not found:
            found.append(f"exit status {status}: {text[-500:]}")
        return found


class Pgbench(DriverProcess):
    def __init__(self, programs, first, clients, connection_string, mode, directory):
        self.first, self.log = first, directory / f"pgbench-{first}-transactions"
        script = directory / f"pgbench-{first}.sql"
        script.write_text(PGBENCH_SCRIPT)
        rate = max(10, clients * PGBENCH_TRANSACTIONS_PER_CLIENT_SECOND)
        super().__init__("pgbench", [
            programs / "pgbench", "--no-vacuum", f"--protocol={mode}", f"--client={clients}", f"--rate={rate}", "--time=86400",
            f"--file={script}", f"--define=first={first}", "--define=number=0", "--log", f"--log-prefix={self.log}", connection_string,
        ], directory / f"pgbench-{first}.out")

    def request_stop(self):
        """SIGALRM is how pgbench learns that its time is over: it finishes the open transactions and writes its log."""
        self.is_stopped = True
        self.process.send_signal(signal.SIGALRM)

    def acknowledged(self):
        log = self.log.with_suffix(f".{self.process.pid}")
        counts = collections.Counter(int(line.split()[0]) for line in (log.read_text().splitlines() if log.exists() else []))
        return [(self.first + client, number) for client, count in counts.items() for number in range(1, count + 1)]


class Probe:
    """The lab's writer in the place of a driver."""

    def __init__(self, number, connect, reconnects):
        self.name, self.number = "reconnecting client" if reconnects else "probe", number
        self.writer = Writer(Ledger("ledger", writer=number), connect, 0.05 if reconnects else 0.02, timeout=30, reconnects=reconnects)
        self.request_stop = self.join = self.writer.stop
        self.writer.start()

    def acknowledged(self):
        return [(self.number, row) for row in self.writer.times]

    def errors(self):
        return list(self.writer.errors)

    def longest_pause(self, began, ended):
        """The longest time between two acknowledgements, among the intervals that overlap this period."""
        times = list(self.writer.times.values())
        return max(later - earlier for earlier, later in zip(times, times[1:], strict=False) if later > began and earlier < ended)


class Load:
    """A set of writers on an empty ledger. Leaving the context stops them."""

    def __init__(self, deployment, drivers):
        self.deployment, self.drivers = deployment, drivers
        self.directory = deployment.directory / "load"
        self.clients, self.writers = [], 0

    def __enter__(self):
        shutil.rmtree(self.directory, ignore_errors=True)
        self.directory.mkdir()
        # No unique key on writer and number: a repeated transaction must show as a second row.
        self.deployment.sql(
            "SET ROLE app", "DROP TABLE IF EXISTS ledger", "CREATE TABLE ledger (id bigserial PRIMARY KEY, writer int, number int)")
        return self

    def __exit__(self, *_):
        self.stop()

    def add_driver(self, name, connection_strings, writers_each, mode="prepared"):
        if name == "pgbench":
            for string in connection_strings:
                self.clients.append(Pgbench(self.drivers.programs, self.writers, writers_each, string, mode, self.directory))
                self.writers += writers_each
        else:
            command = [*self.drivers.command(name), str(self.writers), str(writers_each), *connection_strings]
            self.clients.append(DriverProcess(name, command, self.directory / f"{name}-{self.writers}.out"))
            self.writers += writers_each * len(connection_strings)

    def add_probe(self, connect, reconnects=False):
        self.clients.append(Probe(self.writers, connect, reconnects))
        self.writers += 1
        return self.clients[-1]

    def expect_no_errors(self, when):
        errors = collections.defaultdict(list)
        for client in self.clients:
            errors[client.name] += client.errors()
        lines = [f"\n  {name}: {len(found)}, the first: {found[0]}" for name, found in errors.items() if found]
        expect(not lines, f"{sum(map(len, errors.values()))} errors {when}{''.join(lines)}")

    def wait_for_progress(self, when, transactions=1):
        """Returns when every writer has committed further transactions; fails if a client has reported an error."""
        last = self.deployment.sql("SELECT coalesce(max(id), 0) FROM ledger")[0][0]
        question = f"SELECT writer FROM ledger WHERE id > {last} GROUP BY writer HAVING count(*) >= {transactions}"
        missing = set(range(self.writers))

        def has_progressed():
            self.expect_no_errors(when)
            missing.difference_update(int(writer) for (writer,) in self.deployment.sql(question))
            return not missing

        try:
            wait(f"every writer commits {when}", 90, has_progressed)
        except Failure as failure:
            self.expect_no_errors(when)
            raise Failure(f"{failure}; writers without progress: {sorted(missing)}") from None

    def stop(self):
        for client in self.clients:
            client.request_stop()
        for client in self.clients:
            client.join()

    def finish(self):
        """Stops the writers, and checks that the ledger has each acknowledged row once and no other. Returns the number of rows."""
        self.stop()
        self.expect_no_errors("at the end")
        acknowledged = collections.Counter(row for client in self.clients for row in client.acknowledged())
        stored = collections.Counter(tuple(map(int, row)) for row in self.deployment.sql("SELECT writer, number FROM ledger"))
        lost, surplus = sorted(acknowledged - stored), sorted(stored - acknowledged)
        expect(not lost, f"{len(lost)} acknowledged rows are missing, as (writer, number): {lost[:10]}")
        expect(not surplus, f"{len(surplus)} rows are duplicated or were never acknowledged, as (writer, number): {surplus[:10]}")
        return acknowledged.total()
