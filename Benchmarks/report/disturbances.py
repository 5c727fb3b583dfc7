"""Disturbances that end by themselves, and what each product loses in them."""

import contextlib
import ctypes
import dataclasses
import itertools
import math
import os
import pathlib
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

from figures import row
from patroni import Patroni, version
from pgbastion import Pgbastion
from processes import Failure, become, run, send, together, wait
from sections import Context
from writer import Connection, Writer

TITLE = "Disturbances"
SECONDS = 2400
# It makes namespaces and volumes as root, and then becomes postgres itself.
KEEPS_USER = True
METHOD = """Every disturbance ends by itself, and hits both products at the same time: all packets are dropped, a volume is frozen as for a
snapshot, or all processes are stopped as when their host is migrated. The primary has {sessions} idle sessions on each route, an unlogged
table with {rows} rows, and the client of the section above. Patroni is version {patroni}. Losses are summed over all
disturbances and rounds."""
IDLE_SESSIONS, UNLOGGED_ROWS = 10, 100
# A product may still react for so many seconds after a disturbance.
AFTERMATH = 5
# The node whose data directory has a volume of its own.
PRIMARY = 2
NEW_MOUNTS, NEW_NETWORK = 0x00020000, 0x40000000
Subject = Pgbastion | Patroni
writer_numbers = itertools.count(1)


@dataclasses.dataclass(frozen=True)
class Loss:
    """What one disturbance cost the clients of one route."""

    write_gap: float
    restarts: int
    sessions: int
    unlogged_rows: int
    acknowledged_rows: int


def measure(context: Context) -> dict[str, Any]:
    site = Site(context)
    disturbances = {
        "all links dropped for 2 s": (links_dropped, 2),
        "all links dropped for 8 s": (links_dropped, 8),
        "all links dropped for 30 s": (links_dropped, 30),
        "primary's volume frozen for 8 s": (site.primary_volumes_frozen, 8),
        "all volumes frozen for 8 s": (site.all_volumes_frozen, 8),
        "all processes stopped for 10 s": (site.processes_stopped, 10),
    }
    losses: dict[str, dict[str, list[Loss]]] = {}
    for _ in range(context.rounds):
        for name, (disturbance, seconds) in disturbances.items():
            if context.is_quick and seconds > 10:
                continue
            clients = site.for_each(Clients)
            with disturbance():
                time.sleep(seconds)
            time.sleep(AFTERMATH)
            for found in together(*[one.losses for one in clients]):
                for route, loss in found.items():
                    losses.setdefault(name, {}).setdefault(route, []).append(loss)
                    context.say(f"{name}: {route}: {loss}")
    method = METHOD.format(sessions=IDLE_SESSIONS, rows=UNLOGGED_ROWS, patroni=version() if context.has_rivals else "")
    return {"rows": list(rows(losses)), "method": method}


def rows(losses: dict[str, dict[str, list[Loss]]]) -> Iterator[dict[str, Any]]:
    by_route: dict[str, list[Loss]] = {}
    for name, routes in losses.items():
        gaps = {route: [loss.write_gap for loss in found] for route, found in routes.items()}
        yield row(f"write downtime, {name}", "s", gaps.pop("pgbastion"), gaps)
        for route, found in routes.items():
            by_route.setdefault(route, []).extend(found)
    for field, label in (
        ("restarts", "restarts and failovers"),
        ("sessions", "sessions lost"),
        ("unlogged_rows", "unlogged rows lost"),
        ("acknowledged_rows", "acknowledged rows lost"),
    ):
        sums = {route: sum(getattr(loss, field) for loss in found) for route, found in by_route.items()}
        yield row(label, "", sums.pop("pgbastion"), sums, must=0)


def as_root(*command: object) -> None:
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, preexec_fn=lambda: os.setresuid(0, 0, 0))
    if done.returncode != 0:
        raise Failure(f"{' '.join(map(str, command))}: {done.stderr.strip()}")


@contextlib.contextmanager
def links_dropped() -> Iterator[None]:
    rule = ("INPUT", "--in-interface", "lo", "--jump", "DROP")
    as_root("iptables", "--append", *rule)
    try:
        yield
    finally:
        as_root("iptables", "--delete", *rule)


@contextlib.contextmanager
def frozen(volumes: list[pathlib.Path]) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for volume in volumes:
            as_root("fsfreeze", "--freeze", volume)
            stack.callback(as_root, "fsfreeze", "--unfreeze", volume)
        yield


class Site:
    """The products, in a network and on volumes that belong to this process alone."""

    def __init__(self, context: Context) -> None:
        if ctypes.CDLL(None).unshare(NEW_MOUNTS | NEW_NETWORK) != 0:
            raise Failure("links and volumes are disturbed in namespaces: run it as root")
        run("mount", "--make-rprivate", "/")
        run("ip", "link", "set", "lo", "up")
        self.folder: pathlib.Path = context.folder
        shutil.chown(self.folder, "postgres", "postgres")
        become("postgres", keeps_root=True)
        self.shared = self.folder / "shared"
        self.mount_volume("shared", self.shared)
        makers: list[Callable[[], Subject]] = [lambda: Pgbastion(self.shared / "pgbastion", context.program)]
        if context.has_rivals:
            makers.append(lambda: Patroni(self.shared / "patroni"))
        context.say("clusters")
        self.subjects: list[Subject] = together(*makers)
        self.for_each(self.prepare)

    def for_each(self, body: Callable[[Subject], Any]) -> Any:
        return together(*[lambda subject=subject: body(subject) for subject in self.subjects])

    def mount_volume(self, name: str, directory: pathlib.Path) -> None:
        image = self.folder / f"{name}.image"
        directory.mkdir()
        as_root("mkfs.ext4", "-q", "-E", f"root_owner={os.getuid()}:{os.getgid()}", image, "8g")
        as_root("mount", "-o", "loop,noinit_itable", image, directory)
        (directory / "lost+found").rmdir()

    def prepare(self, subject: Subject) -> None:
        """Moves the data of the later primary to its volume."""
        subject.prepare()
        subject.lose(PRIMARY)
        data = subject.data(PRIMARY)
        former = data.rename(data.with_name("moved"))
        self.mount_volume(subject.name, data)
        run("cp", "--archive", "--no-target-directory", former, data)
        shutil.rmtree(former)
        subject.start_node(PRIMARY)

    def primary_volumes_frozen(self) -> contextlib.AbstractContextManager[None]:
        return frozen([subject.data(PRIMARY) for subject in self.subjects])

    def all_volumes_frozen(self) -> contextlib.AbstractContextManager[None]:
        return frozen([self.shared, *(subject.data(PRIMARY) for subject in self.subjects)])

    @contextlib.contextmanager
    def processes_stopped(self) -> Iterator[None]:
        processes = [pid for one in self.subjects for number in one.numbers for pid in one.managers(number) + one.servers(number)]
        for process in processes:
            send(process, signal.SIGSTOP)
        try:
            yield
        finally:
            for process in processes:
                send(process, signal.SIGCONT)


class Clients:
    """The clients of one product during one disturbance."""

    def __init__(self, subject: Subject) -> None:
        self.subject = subject
        subject.wait_whole()
        if subject.primary() != PRIMARY:
            subject.switch_over(to=PRIMARY)
            subject.wait_whole()
        self.ask(f"DROP TABLE IF EXISTS cache; CREATE UNLOGGED TABLE cache AS SELECT generate_series(1, {UNLOGGED_ROWS})")
        self.started = self.ask("SELECT pg_postmaster_start_time()")
        routes = subject.entrances(PRIMARY)
        self.writers = {route: Writer(next(writer_numbers), addresses) for route, addresses in routes.items()}
        self.await_commits(60)
        self.idle = {route: [self.connect(addresses) for _ in range(IDLE_SESSIONS)] for route, addresses in routes.items()}
        self.began = time.monotonic()

    def ask(self, statement: str) -> Any:
        with contextlib.closing(self.subject.primary_session()) as session:
            return session.query(statement, within=30)[0]

    @staticmethod
    def connect(addresses: list[tuple[str, int]]) -> Connection:
        for address in addresses:
            session = Connection(address, user="bench")
            if not session.is_standby:
                return session
            session.close()
        raise Failure(f"no primary at {addresses}")

    @staticmethod
    def close(session: Connection) -> bool:
        """Returns whether the session was lost already."""
        with contextlib.closing(session):
            try:
                session.query("SELECT 1", within=10)
            except OSError:
                return True
        return False

    def await_commits(self, timeout: float) -> None:
        now = time.monotonic()
        wait(f"commits on {self.subject.name}", timeout, lambda: all(writer.since(now) for writer in self.writers.values()))

    def losses(self) -> dict[str, Loss]:
        ended = time.monotonic()
        with contextlib.suppress(Failure):
            self.await_commits(90)
        for writer in self.writers.values():
            writer.stop()
        is_restarted = self.ask("SELECT pg_postmaster_start_time()") != self.started
        unlogged_rows = int(self.ask("SELECT count(*) FROM cache")[0][0])
        return {
            route: Loss(
                write_gap=writer.longest_gap(self.began) if writer.since(ended) else math.inf,
                restarts=int(is_restarted),
                sessions=sum(map(self.close, self.idle[route])),
                unlogged_rows=UNLOGGED_ROWS - unlogged_rows,
                acknowledged_rows=len({number for _, number in writer.acknowledged} - self.subject.rows(writer.number)),
            )
            for route, writer in self.writers.items()
        }
