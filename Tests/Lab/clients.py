"""Clients of the PostgreSQL servers, which collect the evidence for the closing checks."""

import ctypes
import itertools
import os
import platform
import threading
import time
from contextlib import closing

from .commands import Failure, expect, wait
from .wire import Session, SQLError

SETRESUID = {"x86_64": 117, "aarch64": 147}


def superuser_session(machine) -> Session:
    """Logs in by peer authentication, which needs nothing of the lab in the server: it also works with a cluster that should not exist."""
    socket = os.open(machine.server, os.O_PATH)
    try:
        _set_user_of_thread(os.fstat(socket).st_uid)
        return Session(f"/proc/self/fd/{socket}", user="postgres", within=10)
    finally:
        _set_user_of_thread(0)
        os.close(socket)


def _set_user_of_thread(user: int) -> None:
    """The system call itself: os.seteuid would change all threads."""
    expect(ctypes.CDLL(None).syscall(SETRESUID[platform.machine()], -1, user, -1) == 0, "cannot change the effective user")


class Client(threading.Thread):
    """A loop with one session, which is reopened after every error, and when `turn` returns True."""

    pause = 0.02

    def __init__(self, address):
        super().__init__(daemon=True)
        self.address = address
        self.session = None
        self.is_over = False
        self.error = None
        self.errors: list[str] = []
        # Those of `errors` that came after a login.
        self.session_errors: list[str] = []

    def run(self):
        while not self.is_over:
            is_logged_in = False
            try:
                self.session = self.connect()
                is_logged_in = True
                with closing(self.session):
                    while not self.is_over:
                        is_last = self.turn()
                        time.sleep(self.pause)
                        if is_last:
                            break
            except (OSError, SQLError) as error:
                self.error, self.session = error, None
                self.errors.append(str(error))
                if is_logged_in:
                    self.session_errors.append(str(error))
                time.sleep(max(0.1, 2 * self.pause))

    def connect(self) -> Session:
        return Session(self.address)

    def stop(self):
        self.is_over = True
        self.join(30)


class Watcher(Client):
    """Records when the server of a machine is writable.

    A span lasts from the end of the first positive probe to the start of the last one in the same session: the server was writable all
    that time. So overlapping spans of two servers prove two writers, however slowly the probes run.
    """

    pause = 0.1

    def __init__(self, machine):
        super().__init__(None)
        self.machine = machine
        self.spans: list[list[float]] = []
        self.is_in_span = False
        self.last_writable = self.last_answer = 0.0

    def connect(self) -> Session:
        self.is_in_span = False
        return superuser_session(self.machine)

    def probe(self) -> bool | None:
        """Whether the server is writable; None if this probe does not count."""
        return self.session.query("SHOW transaction_read_only")[0] == [["off"]]

    def turn(self):
        started = time.monotonic()
        is_writable = self.probe()
        ended = time.monotonic()
        if is_writable:
            if not self.is_in_span:
                self.spans.append([ended, started])
            self.spans[-1][1], self.last_writable = started, ended
        self.is_in_span = bool(is_writable)
        if is_writable is not None:
            self.last_answer = ended

    def session_if_writable(self) -> Session:
        if not self.is_writable:
            raise ConnectionError("not writable")
        return superuser_session(self.machine)

    @property
    def is_writable(self) -> bool:
        return self.is_in_span and time.monotonic() - self.last_writable < 1

    @property
    def is_replica(self) -> bool:
        return not self.is_in_span and time.monotonic() - self.last_answer < 1


def two_writers(watchers: list[Watcher]) -> tuple[float, float, str] | None:
    """The longest time in which two servers were writable: its seconds, its start, and their names."""
    overlaps = []
    for one, other in itertools.combinations(watchers, 2):
        for first, second in itertools.product(one.spans, other.spans):
            start, end = max(first[0], second[0]), min(first[1], second[1])
            if start <= end:
                overlaps.append((end - start, start, f"{one.machine.name} and {other.machine.name}"))
    return max(overlaps, default=None)


class Ledger:
    """Numbered rows. A number is used once, since a row that was not acknowledged may or may not exist.

    `table` must exist and have the column `number`; `other_columns` gives values to further ones. By default, lab_rows is created.
    """

    def __init__(self, table: str | None = None, **other_columns: int):
        self.table, self.other_columns = table or "lab_rows", other_columns
        self.creation = "" if table else "CREATE TABLE IF NOT EXISTS lab_rows (number int);"
        self.numbers = itertools.count(1)
        self.acknowledged: set[int] = set()
        self.reported_lost: set[int] = set()

    def insert(self, session: Session, count: int, timeout: float) -> set[int]:
        """Commits `count` rows, and returns them if they were acknowledged."""
        rows = set(itertools.islice(self.numbers, count))
        columns = self.other_columns | {"number": f"unnest(ARRAY{list(rows)})"}
        statement = f"{self.creation} INSERT INTO {self.table} ({', '.join(columns)}) SELECT {', '.join(map(str, columns.values()))}"
        _, notices = session.query(statement, timeout)
        # A cancelled wait for the replicas promises nothing, and PostgreSQL says so.
        if any("synchronous replication" in notice for notice in notices):
            return set()
        self.acknowledged |= rows
        return rows

    def write(self, machine, count: int) -> set[int]:
        try:
            with closing(superuser_session(machine)) as session:
                return self.insert(session, count, timeout=30)
        except (OSError, SQLError) as error:
            raise Failure(f"cannot write on {machine.name}: {error}") from error

    def rows(self, session: Session) -> set[int]:
        if self.creation and session.query("SELECT to_regclass('lab_rows')", 30)[0] == [[None]]:
            return set()
        (text,) = session.query(f"SELECT string_agg(number::text, ' ') FROM {self.table}", 120)[0][0]
        return set(map(int, (text or "").split()))


class Writer(Client):
    """Commits one row of the ledger after another, in the session that `connect` gives, or with `reconnects` each in a new one."""

    def __init__(self, ledger: Ledger, connect, pause: float = Client.pause, timeout: float = 3, reconnects: bool = False):
        super().__init__(None)
        self.ledger, self.connect, self.pause, self.timeout, self.reconnects = ledger, connect, pause, timeout, reconnects
        # When each of its rows was acknowledged, and when the last of them had been sent.
        self.times: dict[int, float] = {}
        self.sent = 0.0

    def turn(self):
        sent = time.monotonic()
        for number in self.ledger.insert(self.session, count=1, timeout=self.timeout):
            self.times[number], self.sent = time.monotonic(), sent
        return self.reconnects

    def wait_for_rows(self, count: int, timeout: float) -> None:
        wanted = len(self.times) + count
        wait(f"{count} more acknowledged rows", timeout, lambda: len(self.times) >= wanted, interval=0.05)


def longest_pause(writers: list[Writer], since: float | None = None, until: float | None = None) -> float:
    """Seconds without any acknowledged row; by default between the first and the last one."""
    times = sorted(at for writer in writers for at in list(writer.times.values()))
    since, until = since or times[0], until or times[-1]
    return max(after - before for before, after in itertools.pairwise([since, *(at for at in times if since <= at <= until), until]))
