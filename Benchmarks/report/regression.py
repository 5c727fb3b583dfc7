#!/usr/bin/env python3
"""Compares the failover times of this program with those of an older one, and fails if a median is more than 10 % longer.

Each program has a cluster of three nodes on loopback. The two take turns in every event, and the order changes with each round. An event
begins when both clusters are whole. As root it goes on as the user postgres.
"""

import argparse
import json
import lzma
import math
import pathlib
import random
import shutil
import sys
import time
import types
from collections.abc import Sequence
from typing import Any

import sections
from availability import EVENTS, Outage
from figures import is_kept, row
from page import source, table
from pgbastion import Pgbastion
from processes import Failure, adopt_orphans, together, wait

ROOT: pathlib.Path = pathlib.Path(__file__).resolve().parents[2]
TITLE: str = "Failover times beside an older program"
SECONDS: int = 7200
LIMIT: float = 1.10
# Outages of each kind in a round: the short ones vary most, and cost least.
REPEATS: dict[str, int] = {"lose": 1, "crash": 2, "freeze": 1, "switch": 2}
PATIENCE_SECONDS: int = 30


def compare(context: sections.Context, events: Sequence[str], minutes: float) -> dict[str, Any]:
    context.say("two clusters")
    present, older = together(
        lambda: Pgbastion(context.folder / "present", context.program),
        lambda: Pgbastion(context.folder / "older", context.program.with_name("older")))
    order: list[Pgbastion] = [present, older]
    for cluster in order:
        cluster.prepare()
    gaps: dict[str, dict[Pgbastion, list[float]]] = {event: {present: [], older: []} for event in events}
    rounds: int = 0
    round_seconds: float = 0
    while rounds == 0 or (rounds < context.rounds and time.monotonic() + round_seconds < context.began + 60 * minutes):
        began: float = time.monotonic()
        for event in events:
            repeats: int = REPEATS[event]
            for cluster in order * repeats:
                gaps[event][cluster].append(downtime(cluster=cluster, event=event))
            latest: dict[Pgbastion, str] = {one: " ".join(f"{gap:.3f}" for gap in gaps[event][one][-repeats:]) for one in order}
            context.say(f"{EVENTS[event]}: {latest[present]}, older {latest[older]}")
        order.reverse()
        rounds, round_seconds = rounds + 1, time.monotonic() - began
    return {"rounds": rounds, "rows": [
        row(f"{EVENTS[event]}, s", "", gaps[event][present], {"older": gaps[event][older]}, must=LIMIT, limits="ratio")
        for event in events]}


def downtime(cluster: Pgbastion, event: str) -> float:
    """Seconds without an acknowledged row. Returns when the cluster is whole again, so that its rewind does not slow the other one."""
    # Health checks and lease renewals have a period of a second; without the pause, an event could keep hitting the same phase.
    outage: Outage = Outage(cluster, PATIENCE_SECONDS, prepare=lambda: time.sleep(random.random())).happen(event)
    gap: float = outage.gaps["pgbastion"]
    if outage.lost["pgbastion"]:
        raise Failure(f"{cluster.folder.name}, {EVENTS[event]}: {outage.lost['pgbastion']} acknowledged rows are lost")
    if gap == math.inf:
        raise Failure(f"{cluster.folder.name}, {EVENTS[event]}: no writes within {PATIENCE_SECONDS} s")
    wait(f"the {cluster.folder.name} cluster is whole", 150, cluster.is_whole, pause=0.2)
    return gap


def install(program: pathlib.Path, destination: pathlib.Path) -> None:
    content: bytes = program.read_bytes()
    destination.write_bytes(lzma.decompress(content) if program.suffix == ".xz" else content)
    destination.chmod(0o755)


def main(arguments: Sequence[str]) -> int:
    parser: argparse.ArgumentParser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("older", type=pathlib.Path, help="the program to compare with; it may be packed with xz")
    parser.add_argument("--program", type=pathlib.Path, default=ROOT / ".build/install/pgbastion", help="the program that is measured")
    parser.add_argument("--rounds", type=int, default=10, help="the most rounds (default: 10)")
    parser.add_argument("--minutes", type=float, default=20, help="no further round begins that would end later (default: 20)")
    parser.add_argument("--events", nargs="+", choices=list(REPEATS), default=list(REPEATS), help="only these (default: all)")
    parser.set_defaults(quick=False, alone=True)
    options: argparse.Namespace = parser.parse_args(arguments)
    if not 1 <= options.rounds <= 50:
        parser.error("--rounds is a number from 1 to 50")
    if not 0 < options.minutes <= 100:
        parser.error("--minutes is a number above 0, up to 100")
    adopt_orphans()
    folder: pathlib.Path = sections.work_folder()
    try:
        for program, name in ((options.program, "pgbastion"), (options.older, "older")):
            try:
                install(program=program, destination=folder / name)
            except (OSError, lzma.LZMAError) as error:
                parser.error(f"cannot use {program}: {error}")
        results: pathlib.Path = folder / "results"
        results.mkdir()
        section: types.SimpleNamespace = types.SimpleNamespace(
            TITLE=TITLE, SECONDS=SECONDS, measure=lambda context: compare(context=context, events=options.events, minutes=options.minutes))
        status: int = sections.run(section, sections.Context("regression", options, folder, None), "", results)
        if status:
            return abs(status)
        found: dict[str, Any] = json.loads((results / "regression.json").read_text())
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    print(table(found["rows"]), source(found), sep="\n")
    return 0 if all(is_kept(one, LIMIT) for one in found["rows"]) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
