#!/usr/bin/env python3
"""Nothing that is only slow is taken for dead: no failover and no restart of the primary in a bad network on busy machines.

noise.py [--minutes N] [--lease MILLISECONDS] [--seed S] [--loops N] [--to-the-end]     as root, with PYTHONPATH=Tests
PGBASTION_BINARY names the program.

Three machines with real servers, under load. Of all packets between them 20 % are lost and the others take up to 100 ms; two busy loops
per processor run; every few seconds one process, whichever it is, stands still for 1 s. What is printed besides is how near it came: the
least time that was left when the lease was renewed, and how often the primary was suspended. The last line is JSON for other programs.
"""

import argparse
import json
import os
import random
import re
import signal
import subprocess
import sys
import time

sys.dont_write_bytecode = True

from chaos import Chaos, Failure, in_lab
from segment import join

PAUSE = 1.0
# Between two pauses: the cluster is back in step before the next one, as it would be with faults that have nothing to do with each other.
BETWEEN = (1.5, 4)
FAILED = re.compile(r"event=(failover\.started|agent\.demote)|guard\.state state=(fenc\w+)")
LATE = re.compile(r"event=lease\.renewed_late.*?left_ms=(-?\d+)")


class Noise(Chaos):
    def __init__(self, options, lab):
        super().__init__(options, lab)
        self.dice = random.Random(options.seed)
        self.settings = {"failover.primary_lease": f"{options.lease}ms"} if options.lease else {}
        self.pauses_made = {}

    def appointment(self):
        """Who is the primary, and under which timeline: it changes with every failover and switchover."""
        for machine in self.machines:
            primary = machine.status().get("primary") or {}
            if primary.get("name"):
                return primary["name"], primary.get("timeline")
        return None

    def pause_one(self):
        """One process of the whole cluster stands still: every daemon, guard and process of a server has its turn."""
        kind = self.dice.choice(("daemon", "guard", "server"))
        machine = self.dice.choice(self.machines)
        found = machine.running(kind)
        if not found:
            return
        process = self.dice.choice(found)
        role = "primary" if machine.name == self.first[0] else "other"
        self.pauses_made[f"{kind} ({role})"] = self.pauses_made.get(f"{kind} ({role})", 0) + 1
        self.lab.log(f"{machine.name}: {kind} {process} stands still")
        try:
            os.kill(process, signal.SIGSTOP)
            time.sleep(PAUSE)
        except ProcessLookupError:
            return
        finally:
            try:
                os.kill(process, signal.SIGCONT)
            except ProcessLookupError:
                pass

    def failures(self):
        """What the logs tell since the noise began, and how little of a lease was ever left."""
        found, left = [], []
        for machine in self.machines:
            for line in machine.journal("--unit=pgbastion", f"--since=@{self.since:.6f}").splitlines():
                match = FAILED.search(line)
                # A replica's guard holds no lease; only what serves can be demoted.
                if match and "token=none" not in line:
                    found.append(f"{machine.name}: {line.strip()[:200]}")
                late = LATE.search(line)
                if late:
                    left.append(int(late.group(1)))
        if (postmaster := self.postmaster()) != self.first_postmaster:
            found.append(f"{self.first[0]}: the primary's postmaster has ended: {self.first_postmaster} became {postmaster}")
        return found, left

    def postmaster(self):
        """The PID of the first primary's server."""
        try:
            return self.pid_file.read_text().partition("\n")[0]
        except FileNotFoundError:
            return None

    def go(self):
        self.clock.start()
        loops, seen, pause = [], [], None
        try:
            self.form()
            self.until("the primary leads no longer", 60, lambda: self.target("leader") is not self.target("primary"))
            self.first = self.appointment()
            self.lab.expect_no_failover(self.machines)
            primary = self.lab[self.first[0]]
            self.pid_file = primary.path(primary.sql("SHOW data_directory")) / "postmaster.pid"
            self.first_postmaster = self.postmaster()
            self.since = time.time()
            join(self.machines)
            loops = [
                subprocess.Popen([sys.executable, "-c", "while True: pass"], stdin=subprocess.DEVNULL) for _ in range(self.options.loops * (os.cpu_count() or 1))]
            self.say(f"{self.first[0]} serves; the noise begins: seed {self.options.seed}, lease {self.options.lease or 'default'}")
            begun, rows = time.monotonic(), len(self.load.acknowledged())
            while time.monotonic() - begun < 60 * self.options.minutes:
                self.pause_one()
                time.sleep(self.dice.uniform(*BETWEEN))
                found, _ = self.failures()
                for event in found[len(seen):]:
                    self.say(f"after {time.monotonic() - begun:.0f} s of noise: {event}")
                seen, pause = found, self.load.longest_pause(begun, time.monotonic())
                if found and not self.options.to_the_end:
                    break
            self.say(f"{len(self.load.acknowledged()) - rows} rows, none for {pause:.1f} s at most")
            if seen:
                raise Failure(f"{len(seen)} events of failovers and restarts")
            self.say(f"no failover and no restart in {self.options.minutes:g} minutes")
        finally:
            for loop in loops:
                loop.kill()
            if pause is not None:
                _, left = self.failures()
                self.say(f"renewed late {len(left)} times, least left {min(left, default=None)} ms; {self.clock.starved:.0f} s starved")
                self.say("stood still: " + ", ".join(f"{count} x {kind}" for kind, count in sorted(self.pauses_made.items())))
                suspensions = len(primary.events("primary.suspended"))
                self.say(f"the primary was suspended {suspensions} times")
                print(json.dumps({"events": len(seen), "suspensions": suspensions, "pause": pause}), flush=True)


def main():
    parser = argparse.ArgumentParser(description="a bad network, busy processors and processes that stand still change no primary")
    parser.add_argument("--minutes", type=float, default=2, help="how long the noise lasts (default: 2)")
    parser.add_argument("--lease", type=int, help="milliseconds (default: that of a new cluster)")
    parser.add_argument("--seed", type=int, default=random.randrange(1_000_000), help="repeats the pauses of another run")
    parser.add_argument("--loops", type=int, default=2, help="busy loops for each processor (default: 2)")
    parser.add_argument("--to-the-end", action="store_true", help="go on after a failover")
    options = parser.parse_args()
    return in_lab("noise", lambda lab: Noise(options, lab).go())


if __name__ == "__main__":
    sys.exit(main())
