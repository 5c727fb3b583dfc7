"""Outages, as a client sees them: each product loses, crashes, freezes and hands over its primary."""

import collections
import itertools
import math
import time

from autofailover import AutoFailover
from figures import row, summary
from patroni import Patroni, SynchronousPatroni, version
from pgbastion import Pgbastion
from processes import Failure, together
from Lab.wire import SQLError
from writer import MovingSessions, Writer

TITLE = "Write downtime and client errors"
SECONDS = 2400
METHOD = """A client commits a row every 5 ms through a surviving node and reconnects at once after an error. Write downtime is its longest
time between two acknowledged rows. Patroni's clients use HAProxy, or list all hosts in the connection string, as pg_auto_failover's do.
Patroni {patroni} replicates asynchronously by default; "synchronous" has `synchronous_mode` and HAProxy, and is the one to compare lost
rows with. A lost node loses all its processes at once; a frozen server has all its processes stopped, and resumes after the failover. "Not
in time" means not within {lose} s of a loss, or {freeze} s of a freeze. Lost rows are summed over all rounds. Each moving session
has a setting and a prepared statement, which it runs 1.5 times a second."""
EVENTS = {
    "lose": "node lost", "crash": "PostgreSQL crashed", "freeze": "PostgreSQL frozen", "switch": "planned switchover",
    "move": f"planned switchover with {MovingSessions.COUNT} moving sessions", "restart": "daemon restarted"}
# (must, goal) in seconds. What is below a row every 5 ms on a busy machine is no interruption.
LIMITS = {
    "lose": (4.0, None), "crash": (1.0, 0.4), "freeze": (6.0, 4.0), "switch": (0.8, 0.25), "move": (0.5, None), "restart": (None, None)}
# Rows after an outage that prove its end.
ENOUGH = 200
numbers = itertools.count(1)


def prepared_series(context):
    patience = {"lose": 30, "freeze": 30} if context.is_quick else {"lose": 75, "freeze": 40}
    context.say("clusters")
    makers = [lambda: Pgbastion(context.folder / "pgbastion", context.program)]
    if context.has_rivals:
        makers += [
            lambda: SynchronousPatroni(context.folder / "synchronous"), lambda: Patroni(context.folder / "patroni"),
            lambda: AutoFailover(context.folder / "autofailover")]
    subjects = together(*makers)
    subjects[0].raise_max_connections(200)
    for subject in subjects:
        subject.prepare()
    return Series(context, subjects, patience)


def measure(context):
    plain = prepared_series(context)
    for _ in range(context.rounds):
        plain.at_once("lose")
        plain.in_turn("crash")
        plain.at_once("freeze")
        plain.in_turn("switch")
        plain.in_turn("move", plain.subjects[:1])
        plain.in_turn("restart", plain.subjects[:1])
    method = METHOD.format(**plain.patience, patroni=version() if context.has_rivals else "")
    return {"rows": plain.rows(LIMITS) + plain.losses(), "method": method, "plots": [plain.plot()]}


class Series:
    """The outages of one configuration."""

    def __init__(self, context, subjects, patience):
        self.context, self.subjects, self.patience = context, subjects, patience
        self.gaps, self.failed = {}, {}
        # By whether the event was a freeze, after which the old primary comes back writable.
        self.lost = {False: collections.Counter(), True: collections.Counter()}

    def at_once(self, event):
        """All products wait for timeouts: then they can do so at the same time."""
        self._note(event, together(*[lambda subject=subject: self._outage(event, subject) for subject in self.subjects]))

    def in_turn(self, event, subjects=None):
        self._note(event, [self._outage(event, subject) for subject in subjects or self.subjects])

    def _outage(self, event, subject):
        """A product that does not come back ends nothing but this round."""
        outage = Outage(subject, self.patience.get(event, 60))
        try:
            return outage.happen(event)
        except (Failure, OSError, SQLError) as failure:
            self.context.note(f"{subject.name}, {EVENTS[event]}: {failure}")
            return outage

    def _note(self, event, outages):
        for outage in outages:
            for way, gap in outage.gaps.items():
                self.lost[event == "freeze"][way] += outage.lost.get(way, 0)
                self.gaps.setdefault(event, {}).setdefault(way, []).append(gap)
                self.failed.setdefault(event, {}).setdefault(way, []).append(outage.failed[way])
        seen = ", ".join(f"{way} {gap:.2f}" for outage in outages for way, gap in outage.gaps.items())
        self.context.say(f"{EVENTS[event]}: {seen}")

    def rows(self, limits):
        found = []
        for event, ways in self.gaps.items():
            found.append(row(f"{EVENTS[event]}, s", "", ways.get("pgbastion", []), without_ours(ways), *limits[event]))
        return found

    def losses(self):
        """Statements that failed where none has to, and rows that are missing."""
        found = []
        for event, limits in (("switch", (None, 0)), ("restart", (0, 0))):
            ways = self.failed.get(event, {})
            found.append(row(f"{EVENTS[event]}, failed statements", "", ways.get("pgbastion", []), without_ours(ways), *limits))
        for is_freeze, label in ((False, "after node losses, crashes and switchovers"), (True, "after freezes")):
            ways = self.lost[is_freeze]
            found.append(row(f"acknowledged rows lost {label}", "", ways.get("pgbastion", []), without_ours(ways), 0, 0))
        return found

    def plot(self):
        compared = {event: ways for event, ways in self.gaps.items() if event not in ("move", "restart")}
        groups = {EVENTS[event]: {way: summary(gaps) for way, gaps in ways.items()} for event, ways in compared.items()}
        return {"name": "outages", "title": "Write downtime", "unit": "seconds", "groups": groups}


def without_ours(ways):
    return {way: values for way, values in ways.items() if way != "pgbastion"}


class Outage:
    """One event at one product, with a client for every way in.

    prepare: what is done when the clients are at work, before it happens
    """

    def __init__(self, subject, patience, prepare=None):
        self.subject, self.patience, self.prepare = subject, patience, prepare
        # By the way in.
        self.gaps, self.failed, self.lost, self.writers = {}, {}, {}, {}
        self.began = 0.0

    def happen(self, event):
        subject = self.subject
        subject.wait_whole()
        primary = subject.primary()
        self.writers = writers = {way: Writer(next(numbers), addresses) for way, addresses in subject.entrances(primary).items()}
        crowd = MovingSessions([subject.proxy(number) for number in subject.numbers]) if event == "move" else None
        try:
            self._await(writers, time.monotonic(), 20)
            if self.prepare:
                self.prepare()
            self.began = began = time.monotonic()
            getattr(self, event)(primary)
            is_over = self._await(writers, time.monotonic(), self.patience)
            if event == "freeze":
                subject.thaw()
                self._await(writers, time.monotonic(), 60)
            for way, writer in writers.items():
                self.gaps[way] = writer.longest_gap(began) if is_over[way] else math.inf
                self.failed[way] = sum(at > began for at in writer.failed)
        finally:
            for writer in writers.values():
                writer.stop()
            if crowd and (error := crowd.stop()):
                self.gaps.clear()
                raise Failure(f"a session has not moved: {error}")
        if event == "lose":
            subject.start_node(primary)
        for way, writer in writers.items():
            self.lost[way] = len({number for _, number in writer.acknowledged} - subject.rows(writer.number))
        return self

    def _await(self, writers, since, within):
        """Whether each writer got enough rows through in time."""
        end, is_done = time.monotonic() + within, dict.fromkeys(writers, False)
        while not all(is_done.values()) and time.monotonic() < end:
            time.sleep(0.05)
            is_done = {way: done or writers[way].since(since) >= ENOUGH for way, done in is_done.items()}
        return is_done

    # Events

    def lose(self, primary):
        self.subject.lose(primary)

    def crash(self, primary):
        self.subject.crash(primary)

    def freeze(self, primary):
        self.subject.freeze(primary)

    def switch(self, _):
        self.subject.switch_over()

    move = switch

    def restart(self, primary):
        """The daemon alone: the server goes on."""
        before = self.subject.postmaster(primary)
        self.subject.restart_daemon(primary)
        if self.subject.postmaster(primary) != before:
            raise Failure("PostgreSQL did not survive the restart of the daemon")
