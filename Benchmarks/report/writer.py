"""The client that measures every product: a row every 5 ms, and what it saw of an outage."""

import threading
import time

import product  # Makes the next line possible.
from Lab.wire import Session, SQLError

INTERVAL = 0.005
# A client that hears nothing for so long gives up, and connects anew.
PATIENCE = 3.0


class Connection(Session):
    """Remembers whether the server says that it is a standby."""

    is_standby = False

    def _message(self):
        kind, body = super()._message()
        if kind == b"S" and body.startswith(b"in_hot_standby\0"):
            self.is_standby = body.endswith(b"on\0")
        return kind, body


class Writer(threading.Thread):
    """Commits numbered rows in one session, and connects again at once when that ends.

    addresses: tried in turn until one leads to a server that takes writes, as libpq does with `target_session_attrs=read-write`
    """

    def __init__(self, number, addresses):
        super().__init__(daemon=True)
        self.number, self.addresses = number, addresses
        self.acknowledged = []
        # Statements without an acknowledgement, and attempts to connect that led to no session: when they failed.
        self.failed, self.refused = [], []
        self.is_over, self.session = False, None
        self.start()

    def run(self):
        next_row, due = 0, time.monotonic()
        while not self.is_over:
            if not self.session:
                self.session = self._connect()
                if not self.session:
                    time.sleep(INTERVAL)
                continue
            next_row += 1
            try:
                self.session.query(f"INSERT INTO {product.TABLE} VALUES ({self.number}, {next_row})", within=PATIENCE)
                self.acknowledged.append((time.monotonic(), next_row))
            except (OSError, SQLError):
                self.failed.append(time.monotonic())
                self.session.close()
                self.session = None
            due = max(due + INTERVAL, time.monotonic())
            time.sleep(max(0, due - time.monotonic()))
        if self.session:
            self.session.close()

    def _connect(self):
        for address in self.addresses:
            try:
                session = Connection(address, user="bench", within=PATIENCE)
            except (OSError, SQLError):
                self.refused.append(time.monotonic())
                continue
            if not session.is_standby:
                return session
            session.close()
        return None

    def stop(self):
        self.is_over = True
        self.join(2 * PATIENCE + 10)

    def since(self, moment):
        """How many rows were acknowledged since then."""
        return sum(1 for at, _ in reversed(self.acknowledged[-400:]) if at > moment)

    def longest_gap(self, since):
        """Seconds between two acknowledgements, from the last one before `since` on."""
        start, end = self.longest_pause(since)
        return end - start

    def longest_pause(self, since):
        """When those two acknowledgements came."""
        times = [at for at, _ in self.acknowledged]
        first = max((index for index, at in enumerate(times) if at <= since), default=0)
        return max(zip(times[first:], times[first + 1 :]), key=lambda pair: pair[1] - pair[0], default=(since, since))


class MovingSessions(threading.Thread):
    """The pools of an application, spread over the proxies. No session connects again."""

    COUNT, STATEMENTS_PER_SECOND = 150, 1.5

    def __init__(self, addresses):
        super().__init__(daemon=True)
        self.sessions = [Session(addresses[number % len(addresses)], user="bench", within=PATIENCE) for number in range(self.COUNT)]
        for session in self.sessions:
            session.query("SET work_mem = '5MB'")
            session.query("PREPARE twice (int) AS SELECT 2 * $1")
        self.is_over, self.error = False, None
        self.start()

    def run(self):
        try:
            while not self.is_over:
                for session in self.sessions:
                    session.query("EXECUTE twice(21)", within=PATIENCE)
                    time.sleep(1 / (self.COUNT * self.STATEMENTS_PER_SECOND))
        except (OSError, SQLError) as error:
            self.error = error

    def stop(self):
        """Returns the error of a session, if there was one."""
        self.is_over = True
        self.join(2 * PATIENCE + 10)
        for session in self.sessions:
            session.close()
        return self.error
