"""What keeps a cluster busy, for the benchmark and for the tests of switchovers. Three nodes on loopback; the caller is user postgres."""

import base64
import hashlib
import hmac
import os
import shutil
import signal
import struct
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path
from typing import Protocol

from .commands import expect, run, wait
from .wire import Session, SQLError

Address = str | tuple[str, int]

ROLE, PASSWORD, SALT = "shop", b"shop", b"s" * 16
ACCESS_RULE = f"host all {ROLE} 127.0.0.1/32 scram-sha-256"
SETTINGS: dict[str, str] = {"shared_buffers": "512MB", "max_connections": "1100", "wal_level": "logical"}
# The table that the subscriber follows; the caller creates and fills it.
LEDGER, LEDGER_COLUMNS = "ledger", "(writer int, number int, PRIMARY KEY (writer, number))"
SLOT = "subscriber"
CREATE_SLOT = f"SELECT pg_create_logical_replication_slot('{SLOT}', 'pgoutput')"
PATIENCE = 120
NOT_YET = (OSError, SQLError)


class Site(Protocol):
    """What the loads need of a cluster."""

    programs: Path
    # For logs and for a plain server.
    scratch: Path
    # The port for writes of one node's proxy.
    entrance: tuple[str, int]

    def primary_session(self) -> Session:
        """As the superuser."""

    def replica_sessions(self) -> list[Session]: ...

    def spare_replica(self) -> Path:
        """The data directory of a replica that a change of primary can do without."""

    def create_slot(self) -> None:
        """Creates the logical slot SLOT so that it survives a change of primary."""

    def has_slot_copies(self) -> bool: ...

    def free_port(self) -> int: ...


def ask(session: Session, *statements: str) -> str | None:
    """Runs each statement in its own transaction, closes the session, and returns the first value of the last one."""
    with closing(session):
        rows = [session.query(statement, within=PATIENCE)[0] for statement in statements][-1]
    return rows[0][0] if rows else None


def scram_keys() -> tuple[bytes, bytes]:
    """The client's and the server's key. They take one iteration, so that thousands of logins cost the client nothing."""
    salted = hashlib.pbkdf2_hmac("sha256", PASSWORD, SALT, 1)
    return hmac.digest(salted, b"Client Key", "sha256"), hmac.digest(salted, b"Server Key", "sha256")


def create_role(session: Session) -> None:
    client_key, server_key = scram_keys()
    salt, stored, server = (base64.b64encode(part).decode() for part in (SALT, hashlib.sha256(client_key).digest(), server_key))
    verifier = f"SCRAM-SHA-256$1:{salt}${stored}:{server}"
    ask(session, f"CREATE ROLE {ROLE} LOGIN REPLICATION PASSWORD '{verifier}'", f"GRANT ALL ON SCHEMA public TO {ROLE}")


class ApplicationSession(Session):
    """A session of ROLE, logged in with SCRAM (RFC 5802)."""

    def __init__(self, address: Address, within: float = 30) -> None:
        self.greeting = b"n=,r=" + base64.b64encode(os.urandom(18))
        super().__init__(address, user=ROLE, within=within)

    def _message(self) -> tuple[bytes, bytes]:
        while True:
            kind, body = super()._message()
            step = struct.unpack("!i", body[:4])[0] if kind == b"R" else None
            if step == 10:
                self._respond(b"SCRAM-SHA-256\0" + struct.pack("!i", len(self.greeting) + 3) + b"n,," + self.greeting)
            elif step == 11:
                self._respond(self._proof(body[4:]))
            elif step != 12:
                return kind, body

    def _proof(self, challenge: bytes) -> bytes:
        key, answer = scram_keys()[0], b"c=biws," + challenge.split(b",")[0]
        signature = hmac.digest(hashlib.sha256(key).digest(), b",".join([self.greeting, challenge, answer]), "sha256")
        return answer + b",p=" + base64.b64encode(bytes(one ^ other for one, other in zip(key, signature, strict=True)))

    def _respond(self, body: bytes) -> None:
        self.socket.sendall(b"p" + struct.pack("!i", len(body) + 4) + body)


def open_sessions(address: Address, count: int) -> list[Session]:
    with ThreadPoolExecutor(4) as pool:
        return list(pool.map(ApplicationSession, [address] * count))


def wait_for_replay(site: Site, count: int = 2) -> None:
    """Until `count` replicas have replayed what the primary has flushed by now."""
    end = ask(site.primary_session(), "SELECT pg_current_wal_flush_lsn()")

    def has_replayed() -> bool:
        return [ask(session, f"SELECT pg_last_wal_replay_lsn() >= '{end}'") for session in site.replica_sessions()].count("t") >= count

    wait(f"{count} replicas have replayed up to {end}", PATIENCE, has_replayed, interval=0.1, not_yet=NOT_YET)


class Repeater(threading.Thread):
    """Calls `turn` until it is stopped."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.is_over = threading.Event()
        self.start()

    def run(self) -> None:
        while not self.is_over.is_set():
            self.turn()

    def turn(self) -> None:
        raise NotImplementedError

    def stop(self) -> None:
        self.is_over.set()
        self.join(PATIENCE)


class Load:
    """No load at all, and the interface of the others: `arm` and `disarm` enclose each event, and `close` follows the last one."""

    def __init__(self, site: Site) -> None:
        self.site = site

    def arm(self) -> None:
        """Returns when the load is in full effect."""

    def disarm(self) -> None:
        """Lets the cluster catch up."""

    def ended_sessions(self) -> int | None:
        """How many of its sessions have ended since `arm`; None if it has none."""
        return None

    def close(self) -> None:
        self.disarm()


class Pgbench(Load):
    """pgbench at a fixed rate, dirty buffers, and a batch job."""

    SCALE, SESSIONS, RATE = 50, 300, 150
    DIRTY_MEGABYTES, ACCOUNTS_PER_PAGE = 256, 61

    def __init__(self, site: Site, scale: int = SCALE) -> None:
        super().__init__(site)
        self.process: subprocess.Popen[bytes] | None = None
        self.job: BatchJob | None = None
        host, port = site.entrance
        self.command = [str(site.programs / "pgbench"), f"host={host} port={port} user={ROLE} dbname=postgres sslmode=disable"]
        self.environment = os.environ | {"PGPASSWORD": PASSWORD.decode()}
        run(*self.command, "--initialize", "--quiet", f"--scale={scale}", environment=self.environment, timeout=900)
        ask(ApplicationSession(site.entrance), "CREATE TABLE batch (number int, digest text) WITH (autovacuum_enabled = off)")

    def arm(self) -> None:
        # Compressed page images spare the replicas 200 MB of WAL, and leave as many buffers dirty.
        accounts = f"generate_series(1, {self.DIRTY_MEGABYTES * 128 * self.ACCOUNTS_PER_PAGE}, {self.ACCOUNTS_PER_PAGE})"
        update = f"UPDATE pgbench_accounts SET abalance = abalance WHERE aid = ANY (ARRAY(SELECT {accounts}))"
        ask(self.site.primary_session(), "TRUNCATE batch", "SET wal_compression = lz4", "SET enable_seqscan = off", update)
        if self.ended_sessions():
            self._restart()
        wait_for_replay(self.site)
        self.job = BatchJob(self.site.entrance)
        wait("the batch job commits", PATIENCE, lambda: self.job and self.job.commits >= 4, interval=0.05)

    def _restart(self) -> None:
        """pgbench never connects again."""
        self._stop()
        wait("the sessions of pgbench end", PATIENCE, lambda: self.ended_sessions() == self.SESSIONS, interval=0.1)
        options = ["--no-vacuum", f"--client={self.SESSIONS}", f"--rate={self.RATE}", "--time=7200"]
        with (self.site.scratch / "pgbench.log").open("ab") as log:
            self.process = subprocess.Popen([*self.command, *options], stdout=log, stderr=log, env=self.environment)
        wait("pgbench has all its sessions", PATIENCE, lambda: self.ended_sessions() == 0)

    def ended_sessions(self) -> int:
        count = ask(self.site.primary_session(), "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbench'")
        return self.SESSIONS - int(count)

    def disarm(self) -> None:
        if self.job:
            self.job.stop()

    def _stop(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait(PATIENCE)

    def close(self) -> None:
        self.disarm()
        self._stop()


class BatchJob(Repeater):
    """Inserts rows in bulk, and connects again after an error."""

    ROWS, PAUSE = 10_000, 0.2

    def __init__(self, address: Address) -> None:
        self.address, self.commits = address, 0
        super().__init__()

    def turn(self) -> None:
        with suppress(*NOT_YET), closing(ApplicationSession(self.address, within=10)) as session:
            while not self.is_over.is_set():
                session.query(f"INSERT INTO batch SELECT n, md5(n::text) FROM generate_series(1, {self.ROWS}) n", within=10)
                self.commits += 1
                self.is_over.wait(self.PAUSE)
        self.is_over.wait(self.PAUSE)


class LaggingReplica(Load):
    """One replica receives WAL as usual, but replays it slowly."""

    MEGABYTES = 60

    def __init__(self, site: Site) -> None:
        super().__init__(site)
        self.throttle: Throttle | None = None
        ask(site.primary_session(), "CREATE TABLE backlog (number int, digest text) WITH (autovacuum_enabled = off)")

    def arm(self) -> None:
        ask(self.site.primary_session(), "TRUNCATE backlog")
        wait_for_replay(self.site)
        self.throttle = Throttle(self.site.spare_replica())
        wait("the replica replays slowly", PATIENCE, lambda: self.throttle and self.throttle.startup, interval=0.01)
        for _ in range(20):
            if self._lag() >= self.MEGABYTES * 2**20:
                return wait_for_replay(self.site, count=1)
            ask(self.site.primary_session(), "INSERT INTO backlog SELECT n, md5(n::text) FROM generate_series(1, 100000) n")
        expect(False, f"the throttled replica is only {self._lag()} bytes behind")

    def _lag(self) -> int:
        return int(ask(self.site.primary_session(), "SELECT max(pg_current_wal_lsn() - replay_lsn) FROM pg_stat_replication"))

    def disarm(self) -> None:
        if self.throttle:
            self.throttle.stop()


class Throttle(Repeater):
    """Lets the startup process of a data directory run for 10 ms a second, also after a restart of its server."""

    def __init__(self, data: Path) -> None:
        self.data = data
        self.startup: int | None = None
        super().__init__()

    def turn(self) -> None:
        with suppress(OSError, ValueError, IndexError):
            postmaster = int((self.data / "postmaster.pid").read_text().split()[0])
            for child in Path(f"/proc/{postmaster}/task/{postmaster}/children").read_text().split():
                if b" startup" in Path(f"/proc/{child}/cmdline").read_bytes():
                    os.kill(int(child), signal.SIGSTOP)
                    self.startup = int(child)
                    self.is_over.wait(0.99)
                    os.kill(int(child), signal.SIGCONT)
                    break
        self.is_over.wait(0.01)


class IdleSessions(Load):
    COUNT = 1000

    def __init__(self, site: Site) -> None:
        super().__init__(site)
        self.sessions: list[Session] = []

    def arm(self) -> None:
        self.sessions += open_sessions(self.site.entrance, self.COUNT - len(self.sessions))

    def ended_sessions(self) -> int:
        for session in list(self.sessions):
            try:
                session.query("SELECT 1", within=30)
            except NOT_YET:
                session.close()
                self.sessions.remove(session)
        return self.COUNT - len(self.sessions)

    def close(self) -> None:
        for session in self.sessions:
            session.close()


class Subscriber(Load):
    """A plain server that subscribes to LEDGER through the proxy."""

    def __init__(self, site: Site) -> None:
        super().__init__(site)
        # pgoutput reads the publication as it was at the position of the slot.
        ask(site.primary_session(), f"CREATE PUBLICATION {SLOT} FOR TABLE {LEDGER}")
        site.create_slot()
        self.server = PlainServer(site, "subscriber", {"wal_retrieve_retry_interval": "500ms"})
        host, port = site.entrance
        source = f"host={host} port={port} user={ROLE} password={PASSWORD.decode()} dbname=postgres sslmode=disable"
        subscription = f"CREATE SUBSCRIPTION {SLOT} CONNECTION '{source}' PUBLICATION {SLOT} WITH (create_slot = off, copy_data = off)"
        ask(self.server.session(), f"CREATE TABLE {LEDGER} {LEDGER_COLUMNS}", subscription)

    def arm(self) -> None:
        is_active = f"SELECT active FROM pg_replication_slots WHERE slot_name = '{SLOT}'"
        wait("the subscriber streams", PATIENCE, lambda: ask(self.site.primary_session(), is_active) == "t", not_yet=NOT_YET)
        wait("both replicas have the slot", PATIENCE, self.site.has_slot_copies, not_yet=NOT_YET)

    def missing(self, writer: int, numbers: set[int], within: float = 30) -> set[int]:
        """Those of a writer's rows that have not arrived in time."""
        end = time.monotonic() + within
        while True:
            text = ask(self.server.session(), f"SELECT string_agg(number::text, ' ') FROM {LEDGER} WHERE writer = {writer}")
            numbers = numbers - set(map(int, (text or "").split()))
            if not numbers or time.monotonic() > end:
                return numbers
            time.sleep(0.1)

    def close(self) -> None:
        self.server.remove()


class PlainServer:
    """PostgreSQL that nothing manages."""

    def __init__(self, site: Site, name: str, settings: dict[str, str]) -> None:
        self.programs, self.data, self.address = site.programs, site.scratch / name, ("127.0.0.1", site.free_port())
        run(self.programs / "initdb", "-D", self.data, "-U", "postgres", "--auth=trust", "--no-sync", "-E", "UTF8", "--locale=C")
        settings = settings | {"port": str(self.address[1]), "listen_addresses": self.address[0], "unix_socket_directories": ""}
        with (self.data / "postgresql.conf").open("a") as file:
            file.writelines(f"{key} = '{value}'\n" for key, value in settings.items())
        run(self.programs / "pg_ctl", "start", "-D", self.data, "-l", site.scratch / f"{name}.log")

    def session(self) -> Session:
        return Session(self.address, user="postgres", within=30)

    def seconds_to_end(self, count: int) -> float:
        """From SIGTERM for `count` idle sessions of ROLE, as in a fast shutdown, until the postmaster has collected the last one."""
        sessions = open_sessions(self.address, count)
        backends = ask(self.session(), f"SELECT string_agg(pid::text, ' ') FROM pg_stat_activity WHERE usename = '{ROLE}'").split()
        expect(len(backends) == count, f"{len(backends)} backends instead of {count}")
        began = time.monotonic()
        for backend in backends:
            os.kill(int(backend), signal.SIGTERM)
        for backend in backends:
            wait("the end of a backend", PATIENCE, lambda path=f"/proc/{backend}": not os.path.exists(path), interval=0.005)
        took = time.monotonic() - began
        for session in sessions:
            session.close()
        return took

    def remove(self) -> None:
        run(self.programs / "pg_ctl", "stop", "-D", self.data, "-m", "immediate")
        shutil.rmtree(self.data)
