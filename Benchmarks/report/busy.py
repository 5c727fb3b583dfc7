"""Crashes and switchovers of a cluster that has work to do."""

import collections
import dataclasses
import datetime
import statistics
import time
from collections.abc import Callable, Iterator
from concurrent import futures
from typing import Any

from availability import EVENTS as EVENT_NAMES
from availability import Outage
from busy_sites import BusyPatroni, BusyPgbastion, BusySite
from figures import row
from Lab import commands, loads
from Lab.wire import SQLError
from patroni import version
from processes import Failure
from sections import Context

TITLE = "Write downtime of a busy cluster"
SECONDS = 3600
METHOD = """Each product has one cluster with 512 MB of shared buffers, 1,100 connections and `wal_level = logical`; they run one after
the other. A client commits a row every 5 ms and reconnects at once after an error; write downtime is its longest time between two
acknowledged rows. Every event follows a checkpoint, and no switchover names a target.{rival} "pgbench" is scale {scale} with {sessions}
sessions at {rate} transactions a second, after an update that dirties {dirty} MB of buffers, beside a batch job that inserts {rows:,} rows
at a time with pauses of {pause} s. The lagging replica is {lag} MB behind, and replays for 10 ms a second; the other one keeps up. The
subscriber follows the client's table. These loads log in with SCRAM through one proxy. Lost rows are summed over all rounds."""
RIVAL = """ Patroni {version} has `synchronous_mode`, HAProxy, default timings and a permanent logical slot. Its lagging replica is
never the synchronous one, and the crashes of a scenario are spread evenly over its `loop_wait`."""
SCENARIOS: dict[str, str] = {
    "idle": "idle",
    "lag": "lagging replica",
    "sessions": f"{loads.IdleSessions.COUNT:,} idle sessions",
    "pgbench": f"pgbench with {loads.Pgbench.SESSIONS} sessions",
    # Last, because its slot stays.
    "logical": "logical subscriber",
}
EVENTS: tuple[str, ...] = ("crash", "switch")
OURS: str = "pgbastion"
# Limits: of Patroni's downtime, of an idle switchover, and in seconds beyond what PostgreSQL needs to end the sessions.
BUSY_RATIO, IDLE_RATIO_GOAL, TIMES_IDLE, BEYOND_POSTGRES = 0.2, 0.02, 2, 0.5
QUICK_SCALE: int = 10
ERRORS = (Failure, commands.Failure, OSError, SQLError)
# Measured values by product.
Values = dict[str, list[float]]


@dataclasses.dataclass
class Results:
    """`gaps` and `ended` are by scenario and event."""

    gaps: dict[tuple[str, str], Values] = dataclasses.field(default_factory=dict)
    ended: dict[tuple[str, str], Values] = dataclasses.field(default_factory=dict)
    lost: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    missing: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    plain_seconds: list[float] = dataclasses.field(default_factory=list)


class BusyOutage(Outage):
    """phase: the part of the product's `period` after which the event happens"""

    def __init__(self, site: BusySite, load: loads.Load, phase: float | None) -> None:
        super().__init__(site, loads.PATIENCE, self.arm)
        self.load, self.phase = load, phase
        self.pool: futures.ThreadPoolExecutor = futures.ThreadPoolExecutor(1)
        self.command: futures.Future[None] | None = None

    def arm(self) -> None:
        self.load.arm()
        if self.phase is not None:
            self.subject.wait_for_phase(self.phase)

    def switch(self, primary: int) -> None:
        """Returns once there is another primary. The command may go on until the replicas follow, which the load can prevent."""
        self.command = self.pool.submit(self.subject.switch_over)
        while futures.wait([self.command], timeout=1).not_done:
            if self.subject.primary() not in (None, primary):
                return
        self.command.result()


def measure(context: Context) -> dict[str, Any]:
    results: Results = Results()
    scale: int = QUICK_SCALE if context.is_quick else loads.Pgbench.SCALE
    makers: list[Callable[[], BusySite]] = [lambda: BusyPgbastion(context.folder / "pgbastion", context.program)]
    if context.has_rivals:
        makers.append(lambda: BusyPatroni(context.folder / "patroni"))
    for make in makers:
        site: BusySite = make()
        context.say(f"{site.name} runs")
        try:
            for scenario in SCENARIOS:
                if scenario in (context.scenarios or SCENARIOS):
                    measure_scenario(context, site, scenario, scale, results)
        except ERRORS as failure:
            context.note(f"{site.name}: {failure}")
        site.shut_down()
        if site.name == OURS and ("sessions", "switch") in results.gaps:
            results.plain_seconds = plain_seconds(site, context.rounds)
    method: str = METHOD.format(
        rival=RIVAL.format(version=version()) if context.has_rivals else "", scale=scale, sessions=loads.Pgbench.SESSIONS,
        rate=loads.Pgbench.RATE, dirty=loads.Pgbench.DIRTY_MEGABYTES, rows=loads.BatchJob.ROWS, pause=loads.BatchJob.PAUSE,
        lag=loads.LaggingReplica.MEGABYTES)  # fmt: skip
    tables = {"Sessions and rows lost": list(loss_rows(results))}
    return {"method": method, "rows": [*downtime_rows(results), *switchover_rows(results)], "tables": tables, "shows_limits": True}


def measure_scenario(context: Context, site: Any, scenario: str, scale: int, results: Results) -> None:
    """A failed event ends only its round, unless the cluster does not recover."""
    kinds = {"idle": loads.Load, "lag": loads.LaggingReplica, "sessions": loads.IdleSessions, "logical": loads.Subscriber}
    site.wait_whole()
    wait_for_entrance(site)
    load: loads.Load = loads.Pgbench(site, scale) if scenario == "pgbench" else kinds[scenario](site)
    try:
        for number in range(context.rounds):
            for event in context.events or EVENTS:
                settle(site)
                try:
                    seen: str = measure_event(site, load, (scenario, event), (number + 0.5) / context.rounds, results)
                    context.say(f"{site.name}, {label(scenario, event)}: {seen}")
                except ERRORS as failure:
                    context.note(f"{site.name}, {label(scenario, event)}: {failure}")
    finally:
        load.close()


def wait_for_entrance(site: Any) -> None:
    """For some seconds, HAProxy sends every other session to the former primary."""

    def is_writable() -> bool:
        return all(loads.ask(loads.ApplicationSession(site.entrance), "SELECT pg_is_in_recovery()") == "f" for _ in range(3))

    commands.wait(f"{site.name} leads only to the primary", 60, is_writable, interval=0.2, not_yet=loads.NOT_YET)


def settle(site: Any) -> None:
    """So that no event pays for the one before."""
    commands.wait(f"{site.name} is whole", 150, site.is_whole, interval=0.1, not_yet=loads.NOT_YET)
    wait_for_entrance(site)
    loads.ask(site.primary_session(), "CHECKPOINT")
    loads.wait_for_replay(site)
    for session in site.replica_sessions():
        loads.ask(session, "CHECKPOINT")


def measure_event(site: BusySite, load: loads.Load, key: tuple[str, str], phase: float, results: Results) -> str:
    """Records one outage, and describes it."""
    outage: BusyOutage = BusyOutage(site, load, phase if key[1] == "crash" else None)
    with outage.pool:
        try:
            outage.happen(key[1])
        finally:
            load.disarm()
    if outage.command:
        outage.command.result()
    ((way, writer),) = outage.writers.items()
    results.gaps.setdefault(key, {}).setdefault(way, []).append(outage.gaps[way])
    results.lost[way] += outage.lost[way]
    start, end = map(wall_clock, writer.longest_pause(outage.began))
    seen: str = f"{outage.gaps[way]:.3f} s, from {start} to {end} UTC; the event began at {wall_clock(outage.began)}"
    if (ended := load.ended_sessions()) is not None:
        results.ended.setdefault(key, {}).setdefault(way, []).append(ended)
        seen += f"; {ended} sessions ended"
    if isinstance(load, loads.Subscriber):
        results.missing[way] += len(load.missing(writer.number, {number for _, number in writer.acknowledged}))
    return seen


def wall_clock(moment: float) -> str:
    return datetime.datetime.fromtimestamp(time.time() - time.monotonic() + moment, datetime.UTC).strftime("%H:%M:%S.%f")[:-3]


def plain_seconds(site: Any, rounds: int) -> list[float]:
    server: loads.PlainServer = loads.PlainServer(site, "plain", loads.SETTINGS)
    try:
        loads.create_role(server.session())
        return [server.seconds_to_end(loads.IdleSessions.COUNT) for _ in range(rounds)]
    finally:
        server.remove()


def label(scenario: str, event: str) -> str:
    return f"{SCENARIOS[scenario]}, {EVENT_NAMES[event]}"


def beside(figure: str, unit: str, values: dict[str, Any], **limits: Any) -> Any:
    return row(figure, unit, values.get(OURS, []), {name: theirs for name, theirs in values.items() if name != OURS}, **limits)


def downtime_rows(results: Results) -> Iterator[Any]:
    for (scenario, event), gaps in results.gaps.items():
        limit: dict[str, float] = {"goal": IDLE_RATIO_GOAL} if scenario == "idle" else {"must": BUSY_RATIO}
        yield beside(label(scenario, event), "s", gaps, limits="ratio", **limit)


def switchover_rows(results: Results) -> Iterator[Any]:
    """The limits that do not depend on the rival."""
    ours = {name: statistics.median(gaps[OURS]) for (name, event), gaps in results.gaps.items() if event == "switch" and OURS in gaps}
    if "idle" in ours and "pgbench" in ours:
        yield row("switchover with pgbench, divided by the idle one", "", ours["pgbench"] / ours["idle"], must=TIMES_IDLE)
    if "sessions" in ours and results.plain_seconds:
        yield row(f"plain PostgreSQL ends {SCENARIOS['sessions']}", "s", results.plain_seconds)
        beyond: float = ours["sessions"] - statistics.median(results.plain_seconds)
        yield row(f"switchover with {SCENARIOS['sessions']}, less that time", "s", beyond, must=BEYOND_POSTGRES)


def loss_rows(results: Results) -> Iterator[Any]:
    for key, ended in results.ended.items():
        yield beside(f"sessions ended: {label(*key)}", "", ended)
    yield beside("acknowledged rows lost", "", results.lost, must=0)
    if results.missing:
        yield beside("acknowledged rows that the subscriber lacks after 30 s", "", results.missing, must=0)
