"""The faults, and which of them a round has: a function of the seed and the round's number alone.

What the promises of docs/guarantees.md allow: one machine is at fault at a time, the next fault comes when the last one is over, though
perhaps not what it caused. Only a blackout takes more of them, and gives them back. Guard and daemon never stand still both while their
server runs.
"""

import random
import time
from dataclasses import dataclass

from Lab.wire import SQLError, Session


@dataclass(frozen=True)
class Fault:
    kind: str
    # `primary`, `leader` or `replica` as it is when the fault begins; the other machine of a link is `toward`, 0 or 1.
    target: str
    toward: int
    seconds: float
    # Until the next fault of the round.
    pause: float

    def __str__(self):
        return f"{self.kind}, {self.target}, {self.seconds} s"


def kill(what):
    def begin(run):
        if not run.machine.kill(what):
            run.say(f"no {what} runs")
    return begin


def freeze(what):
    def begin(run):
        if not run.machine.freeze(what):
            run.say(f"no {what} runs")
        run.wait()
        run.machine.thaw()
    return begin


def freeze_machine(run):
    """Its server may run for a moment before its guard does (AS2)."""
    run.machine.blind_until = float("inf")
    try:
        with run.machine.frozen():
            run.wait()
    finally:
        run.machine.blind_until = time.monotonic() + 1


def stutter(run):
    """The daemon stands still again and again, each time for less than a lease."""
    while run.left() > 0:
        run.machine.freeze("daemon")
        time.sleep(min(1.5, run.left()))
        run.machine.thaw()
        time.sleep(0.3)


def power(run):
    run.machine.power_off()
    run.wait()
    run.machine.power_on(wait_for_units=False)


def blackout(run):
    for machine in run.machines:
        machine.power_off()
    run.wait()
    for machine in run.machines:
        machine.power_on(wait_for_units=False)
        time.sleep(0.5)


def deaf(run):
    for other in run.others:
        run.machine.deafen(other)
    run.wait()


def mute(run):
    for other in run.others:
        other.deafen(run.machine)
    run.wait()


def one_link(run):
    run.machine.deafen(run.other)
    run.other.deafen(run.machine)
    run.wait()


def half_link(run):
    run.machine.deafen(run.other)
    run.wait()


def null_route(run):
    run.machine.lose_route(run.other)
    run.wait()


def unplugged(run):
    run.machine.plug(False)
    run.wait()


def flapping(run):
    while run.left() > 0:
        run.machine.plug(False)
        time.sleep(min(1.2, max(0, run.left())))
        run.machine.plug(True)
        time.sleep(min(1.2, max(0, run.left())))


def flapping_link(run):
    while run.left() > 0:
        run.machine.deafen(run.other)
        run.other.deafen(run.machine)
        time.sleep(min(0.8, max(0, run.left())))
        run.machine.hear_all()
        run.other.hear_all()
        time.sleep(min(0.8, max(0, run.left())))


def full_disk(run):
    run.machine.fill()
    run.wait()
    run.machine.make_room()


def hold_replay_up(primary, replicas, sessions):
    """Reports on the replicas read what the primary then removes: replay waits for them until their `sessions`, added here, are closed."""
    for replica in replicas:
        sessions.append(Session(replica.server))
        sessions[-1].query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM reports")
    writer = Session(primary.server)
    sessions.append(writer)
    writer.query("DELETE FROM reports; INSERT INTO reports SELECT generate_series(1, 1000)")
    writer.query("VACUUM reports")
    writer.query("TRUNCATE reports; INSERT INTO reports SELECT generate_series(1, 1000)")


def long_queries(run):
    """Reports on both replicas keep replay from going on; then the primary's server dies, and one of the replicas is needed."""
    primary = run.machine
    readers = []
    try:
        hold_replay_up(primary, run.others, readers)
    except (OSError, SQLError) as error:
        run.say(f"not every report runs: {error}")
    time.sleep(1)
    primary.kill("postmaster")
    run.wait()
    for session in readers:
        session.close()


# What it does, whom it may hit, and how many seconds it takes; (0, 0): it is over at once.
ANY = ("primary", "primary", "leader", "replica")
KINDS = {
    "kill daemon": (kill("daemon"), ANY, (0, 0)),
    "kill guard": (kill("guard"), ANY, (0, 0)),
    "kill postmaster": (kill("postmaster"), ANY, (0, 0)),
    "power loss": (power, ANY, (1, 12)),
    "blackout": (blackout, ("primary",), (1, 5)),
    "freeze daemon": (freeze("daemon"), ANY, (1, 12)),
    "freeze guard": (freeze("guard"), ANY, (1, 12)),
    "freeze postmaster": (freeze("postmaster"), ANY, (1, 12)),
    "freeze server": (freeze("server"), ANY, (1, 12)),
    "freeze machine": (freeze_machine, ANY, (1, 12)),
    "stuttering daemon": (stutter, ANY, (4, 10)),
    "deaf": (deaf, ANY, (3, 12)),
    "mute": (mute, ANY, (3, 12)),
    "one link cut": (one_link, ANY, (3, 12)),
    "one link cut one way": (half_link, ANY, (3, 12)),
    "null route": (null_route, ANY, (3, 12)),
    "unplugged": (unplugged, ANY, (3, 12)),
    "flapping": (flapping, ANY, (5, 12)),
    "flapping link": (flapping_link, ANY, (5, 12)),
    "full disk": (full_disk, ANY, (5, 15)),
    "long queries": (long_queries, ("primary",), (10, 20)),
}


def round_of(seed, number):
    """The faults of a round. The first ones of consecutive rounds go through all kinds before one comes again."""
    kinds = list(KINDS)
    random.Random(f"{seed} order {number // len(kinds)}").shuffle(kinds)
    dice = random.Random(f"{seed} round {number}")
    chosen = [kinds[number % len(kinds)]] + dice.choices(list(KINDS), k=dice.choice((0, 0, 1, 1, 2)))
    faults = []
    for kind in chosen:
        _, targets, (least, most) = KINDS[kind]
        seconds, pause = round(dice.uniform(least, most), 1), round(dice.uniform(0.2, 6), 1)
        faults.append(Fault(kind, dice.choice(targets), dice.randrange(2), seconds, pause))
    return faults


class Run:
    """One fault under way."""

    def __init__(self, fault, machine, machines, say):
        self.fault, self.machine, self.machines, self.say = fault, machine, machines, say
        self.others = [other for other in machines if other is not machine]
        self.other = self.others[fault.toward]
        self.end = time.monotonic() + fault.seconds

    def left(self):
        return self.end - time.monotonic()

    def wait(self):
        time.sleep(max(0, self.left()))

    def carry_out(self):
        try:
            KINDS[self.fault.kind][0](self)
        finally:
            for machine in self.machines:
                machine.thaw()
                machine.make_room()
                machine.heal()
