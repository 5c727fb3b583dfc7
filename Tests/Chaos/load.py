"""The clients: writers that remember what was acknowledged, and a look at each server itself, whether it can be written to."""

import time
from contextlib import closing
from functools import partial

from Lab.clients import Client, Ledger, Watcher, Writer, longest_pause
from Lab.wire import SQLError, Session

# An insert that never commits. The error tells what would have become of it.
TRY_TO_WRITE = "DO $$ BEGIN INSERT INTO attempts VALUES (1); RAISE EXCEPTION 'writable'; END $$"
RAISED, READ_ONLY = "P0001", "25006"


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
        self.ledger = Ledger("ledger")
        # In the order of the machines, each through the proxy of its own.
        self.writers = [Writer(self.ledger, partial(Session, (machine.address, 5432))) for machine in machines]
        self.watchers = [InsertWatcher(machine) for machine in machines]
        for client in self.writers + self.watchers:
            client.start()

    def writable(self):
        return [watcher.machine for watcher in self.watchers if watcher.is_writable]

    def acknowledged(self):
        return self.ledger.acknowledged.copy()

    def longest_pause(self, since, until):
        return longest_pause(self.writers, since, until)


def missing(machine, expected, patience):
    """The rows of `expected` that the server of `machine` does not have, also not after `patience` seconds."""
    end = time.monotonic() + patience
    while True:
        try:
            with closing(Session(machine.server, within=10)) as session:
                lost = expected - Ledger("ledger").rows(session)
        except (OSError, SQLError) as error:
            lost = expected
            if time.monotonic() >= end:
                raise RuntimeError(f"{machine.name} does not tell its rows: {error}") from error
        if not lost or time.monotonic() >= end:
            return lost
        time.sleep(0.2)
