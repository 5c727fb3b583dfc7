"""The clients: writers that remember what was acknowledged, and a look at each server itself, whether it can be written to."""

import time

from Lab.clients import Client, Watcher
from Lab.wire import SQLError, Session

# An insert that never commits. The error tells what would have become of it.
TRY_TO_WRITE = "DO $$ BEGIN INSERT INTO attempts VALUES (1); RAISE EXCEPTION 'writable'; END $$"
RAISED, READ_ONLY = "P0001", "25006"


class Writer(Client):
    """Commits numbered rows through the proxy of one node."""

    def __init__(self, machine):
        super().__init__((machine.address, 5432))
        self.number = machine.number
        self.next = 0
        self.acknowledged = []
        # When the last statement that was acknowledged had been sent, and every acknowledgement that came late.
        self.sent = 0.0

    def turn(self):
        # A number is used once: what became of a row without an answer is unknown.
        self.next += 1
        sent = time.monotonic()
        _, notices = self.session.query(f"INSERT INTO ledger VALUES ({self.number}, {self.next})")
        # A wait for the replicas that somebody cancelled: PostgreSQL says so, and promises nothing.
        if not any("synchronous replication" in notice for notice in notices):
            self.acknowledged.append((time.monotonic(), self.next))
            self.sent = sent


class InsertWatcher(Watcher):
    """Probes with a real insert, and as often as the writers write."""

    pause = Client.pause

    def connect(self):
        self.is_in_span = False
        return Session(self.machine.server)

    def probe(self):
        began = time.monotonic()
        try:
            self.session.query(TRY_TO_WRITE)
        except SQLError as answer:
            if answer.code not in (RAISED, READ_ONLY):
                raise
            return None if began < self.machine.blind_until else answer.code == RAISED


class Load:
    def __init__(self, machines):
        self.writers = [Writer(machine) for machine in machines]
        self.watchers = [InsertWatcher(machine) for machine in machines]
        for client in self.writers + self.watchers:
            client.start()

    def writable(self):
        return [watcher.machine for watcher in self.watchers if watcher.is_writable]

    def acknowledged(self):
        return {(writer.number, number) for writer in self.writers for _, number in list(writer.acknowledged)}

    def longest_pause(self, since, until):
        """Seconds without any acknowledged row."""
        times = sorted(at for writer in self.writers for at, _ in list(writer.acknowledged) if since <= at <= until)
        times = [since] + times + [until]
        return max(after - before for before, after in zip(times, times[1:]))


def missing(machine, expected, patience):
    """The rows of `expected` that the server of `machine` does not have, also not after `patience` seconds."""
    end = time.monotonic() + patience
    while True:
        try:
            session = Session(machine.server, within=10)
            try:
                rows, _ = session.query("SELECT writer, string_agg(number::text, ' ') FROM ledger GROUP BY writer", within=30)
            finally:
                session.close()
            there = {(int(writer), int(number)) for writer, numbers in rows for number in numbers.split()}
            lost = expected - there
        except (OSError, SQLError) as error:
            lost = expected
            if time.monotonic() >= end:
                raise RuntimeError(f"{machine.name} does not tell its rows: {error}") from error
        if not lost or time.monotonic() >= end:
            return lost
        time.sleep(0.2)
