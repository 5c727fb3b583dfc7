"""What the products have in common: nodes with a PostgreSQL each, which are killed, frozen and given back."""

import os
import signal
import time

from processes import Failure, below, is_server, kill, send, wait
from Lab.loads import LEDGER, LEDGER_COLUMNS
from Lab.wire import Session, SQLError

TABLE = LEDGER
TRUST = "host all all 127.0.0.1/32 trust"


class Product:
    """Three nodes on loopback, numbered from 1.

    A subclass says: name; data(n), server_port(n), managers(n): the processes of a node that are no servers; primary(); is_whole();
    start_node(n); switch_over(); entrances(away): how clients enter when the node `away` is lost, as addresses by name.
    """

    numbers = (1, 2, 3)

    def postmaster(self, number):
        try:
            return int((self.data(number) / "postmaster.pid").read_text().split()[0])
        except (OSError, ValueError, IndexError):
            return None

    def servers(self, number):
        """The postmaster of a node and its children."""
        postmaster = self.postmaster(number)
        return [postmaster, *below(postmaster)] if postmaster and is_server(postmaster) else []

    def session(self, number, within=5):
        """The superuser at the server of a node itself."""
        return Session(("127.0.0.1", self.server_port(number)), user="postgres", within=within)

    def admit(self, first_rules=()):
        """Clients of this machine need no password, unless one of `first_rules` matches."""
        for number in self.numbers:
            rules = self.data(number) / "pg_hba.conf"
            rules.write_text("\n".join([*first_rules, TRUST, rules.read_text()]))
            send(self.postmaster(number), signal.SIGHUP)

    def prepare(self, first_rules=()):
        """A role, and a table for the rows of the clients."""
        self.admit(first_rules)
        session = wait("a session with the primary", 10, lambda: self._writable(self.primary()))
        session.query("CREATE ROLE bench LOGIN")
        session.query(f"CREATE TABLE {TABLE} {LEDGER_COLUMNS}")
        session.query(f"GRANT ALL ON {TABLE} TO bench")
        session.close()

    def _writable(self, number):
        if not number:
            return None
        try:
            session = self.session(number)
        except (OSError, SQLError):
            return None
        if session.query("SELECT pg_is_in_recovery()")[0] == [["f"]]:
            return session
        session.close()
        return None

    def primary_session(self, within=90):
        return wait(f"a session with {self.name}'s primary", within, lambda: self._writable(self.primary()))

    def rows(self, writer, within=90):
        """The numbers of a writer's rows at the present primary."""
        session = self.primary_session(within)
        try:
            rows, _ = session.query(f"SELECT number FROM {TABLE} WHERE writer = {writer}", within=within)
        finally:
            session.close()
        return {int(number) for (number,) in rows}

    def wait_whole(self, within=150):
        """Until every node takes part again, and did so for a moment."""
        since = None

        def is_steady():
            nonlocal since
            since = (since or time.monotonic()) if self.is_whole() else None
            return since is not None and time.monotonic() - since > 1
        wait(f"{self.name} is whole", within, is_steady, pause=0.2)

    # What happens to a node

    def lose(self, number):
        """The whole machine: all its processes at once."""
        kill(self.managers(number) + self.servers(number))

    def crash(self, number):
        postmaster = self.postmaster(number)
        if not postmaster:
            raise Failure(f"{self.name}: no PostgreSQL runs on node {number}")
        os.kill(postmaster, signal.SIGKILL)

    def freeze(self, number):
        self.frozen = self.servers(number)
        for process in self.frozen:
            send(process, signal.SIGSTOP)

    def thaw(self):
        for process in self.frozen:
            send(process, signal.SIGCONT)
