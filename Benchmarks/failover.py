#!/usr/bin/env python3
"""What makes a failover slower: each condition beside the same run without it.

failover.py [--rounds N] [--program FILE]     as root; three machines made of namespaces, under load

The primary's machine loses its power, or all processes of its server stand still. What is printed is the longest time without an
acknowledged row, as the clients see it.
"""

import argparse
import glob
import os
import statistics
import sys
import time

sys.dont_write_bytecode = True
os.environ["LAB_INVARIANTS"] = "off"

from chaos import Chaos, in_lab
from faults import hold_replay_up


class Quiet(Chaos):
    """A cluster under load without the rounds of the chaos run."""

    def __init__(self, lab, has_checksums):
        super().__init__(argparse.Namespace(seed=0, minutes=0, first=0), lab)
        self.has_checksums = has_checksums

    def say(self, text):
        self.lab.log(text)

    def prepare(self, machine):
        if not self.has_checksums:
            programs = sorted(glob.glob("/usr/lib/postgresql/*/bin"), key=lambda path: int(path.split("/")[4]))[-1]
            version = int(programs.split("/")[4])
            option = "--no-data-checksums" if version >= 18 else ""
            machine.run(f"{programs}/initdb -D {version}/main --auth-local=peer --auth-host=scram-sha-256 {option}", user="postgres")

    def outage(self, has_reports=False, hangs=False):
        """Seconds without an acknowledged row after the primary's machine lost its power, or its server began to hang."""
        self.until("the cluster is whole", 120, lambda: not self.flaw(0))
        primary = self.target("primary")
        readers = []
        if has_reports:
            hold_replay_up(primary, [machine for machine in self.machines if machine is not primary], readers)
            time.sleep(1)
        begun = time.monotonic()
        if hangs:
            primary.freeze("server")
        else:
            primary.power_off()
        self.until("another server takes writes", 60, lambda: any(
            one is not primary for one in self.load.writable()) and all(writer.sent > begun + 1 for writer in self.others(primary)))
        pause = self.load.longest_pause(begun, time.monotonic())
        for session in readers:
            session.close()
        if hangs:
            primary.thaw()
        else:
            primary.power_on()
        return pause

    def others(self, primary):
        return [writer for machine, writer in zip(self.machines, self.load.writers) if machine is not primary]


def measure(rounds, program):
    for has_checksums in (True, False):
        def body(lab):
            cluster = Quiet(lab, has_checksums)
            plain, reports, hanging = [], [], []
            cluster.form()
            # In turns, so that both meet the same machine.
            for _ in range(rounds):
                plain.append(cluster.outage())
                reports.append(cluster.outage(has_reports=True))
                hanging.append(cluster.outage(hangs=True))
            name = "with checksums" if has_checksums else "without checksums"
            for condition, pauses in (("", plain), (", a long query on each replica", reports), (", a server that hangs", hanging)):
                print(f"{name}{condition}: {statistics.median(pauses):.2f} s ({min(pauses):.2f}-{max(pauses):.2f})", flush=True)

        # A process can enter such namespaces once.
        child = os.fork()
        if child == 0:
            os._exit(in_lab("failover", body, program))
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        if status:
            return status
    return 0


def main():
    parser = argparse.ArgumentParser(description="failovers with and without what could hold them up")
    parser.add_argument("--rounds", type=int, default=5, help="failovers of each kind (default: 5)")
    parser.add_argument("--program", default=os.environ.get("PGBASTION_BINARY", ".build/install/pgbastion"))
    options = parser.parse_args()
    if os.geteuid() != 0:
        sys.exit("failover: machines are made of namespaces: run it as root")
    return measure(options.rounds, os.path.realpath(options.program))


if __name__ == "__main__":
    sys.exit(main())
