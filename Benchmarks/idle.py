#!/usr/bin/env python3
"""idle.py PROGRAM [OTHER ...] [--seconds N] [--threads]: what a cluster of three nodes costs while nobody does anything.

Each program gets a cluster of its own, and all are measured in the same minute, so that the load of the machine meets all of them.
PostgreSQL is not counted. As root it goes on as the user postgres.
"""
import argparse
import collections
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time

from sandbox_cluster import Cluster, become, wait

ROLES = {"daemon": b"serve", "guard": b"guard", "proxy": b"proxy"}


class Thread:
    """Processor time in ns, and how often the kernel woke it."""

    def __init__(self, path):
        self.name = (path / "comm").read_text().strip()
        self.time = int((path / "schedstat").read_text().split()[0])
        self.wakeups = int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", (path / "status").read_text(), re.M)[1])


class Subject(Cluster):
    def __init__(self, folder, program):
        subprocess.run([program, "sandbox", "start", "--nodes", "3", "--dir", folder, "--detach"], check=True, stdout=subprocess.DEVNULL)
        super().__init__(folder, program)

    def is_calm(self):
        """Healthy, with the leader elsewhere than the primary, where it stays."""
        leader = (self.status(1).get("raft") or {}).get("leader_id")
        return bool(leader) and self.is_healthy(1) and leader != self.primary()

    def processes(self):
        found = {}
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                words = (process / "cmdline").read_bytes().split(b"\0")
            except OSError:
                continue
            for role, verb in ROLES.items():
                if len(words) > 1 and words[1] == verb and any(word.startswith(os.fsencode(self.directory)) for word in words):
                    found[process] = role
        return found

    def look(self):
        threads = {}
        for process, role in self.processes().items():
            for path in (process / "task").iterdir():
                try:
                    threads[path] = (role, Thread(path))
                except OSError:
                    continue  # it ended meanwhile
        return threads

    def memory(self):
        """PSS in MiB of a node, by role; the program's pages are shared by the three nodes of one machine."""
        sums = collections.Counter()
        for process, role in self.processes().items():
            sums[role] += int(re.search(r"^Pss:\s*(\d+)", (process / "smaps_rollup").read_text(), re.M)[1]) / 1024 / 3
        return sums


def compare(before, after):
    """Seconds and wake-ups of each role and each name of a thread between two looks."""
    sums = collections.defaultdict(lambda: [0, 0, 0])
    for path, (role, now) in after.items():
        then = before[path][1] if path in before else None
        for key in [(role, ""), (role, now.name)]:
            sums[key][0] += (now.time - (then.time if then else 0)) / 1e9
            sums[key][1] += now.wakeups - (then.wakeups if then else 0)
            sums[key][2] += 1
    return sums


def report(name, sums, memory, seconds, threads):
    print(f"\n{name}")
    print(f"{'three nodes':24} {'s a minute':>10} {'wake-ups/s':>10} {'threads':>8} {'MiB PSS, one node':>18}")
    for (role, thread), (cost, wakeups, count) in sorted(sums.items()):
        if thread and not threads:
            continue
        weight = "" if thread else f"{memory[role]:.1f}"
        print(f"{'  ' + thread if thread else role:24} {cost * 60 / seconds:10.2f} {wakeups / seconds:10.0f} {count:8} {weight:>18}")
    whole = [sum(values[at] for (_, thread), values in sums.items() if not thread) for at in range(3)]
    print(f"{'together':24} {whole[0] * 60 / seconds:10.2f} {whole[1] / seconds:10.0f} {whole[2]:8} {sum(memory.values()):18.1f}")


def main(arguments):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="pgbastion-idle-"))
    subjects = {}
    try:
        for number, source in enumerate(arguments.programs):
            program = folder / f"pgbastion{number}"
            shutil.copy(source, program)
            subjects[source] = Subject(folder / f"cluster{number}", program)
        for subject in subjects.values():
            wait("a calm cluster", 90, subject.is_calm)
        time.sleep(5)  # what follows the last change: settings, access rules, certificates
        before, began = [subject.look() for subject in subjects.values()], time.monotonic()
        time.sleep(arguments.seconds)
        after, seconds = [subject.look() for subject in subjects.values()], time.monotonic() - began
        print(f"load {' '.join(pathlib.Path('/proc/loadavg').read_text().split()[:3])} on {os.cpu_count()} processors, {seconds:.0f} s")
        for (source, subject), then, now in zip(subjects.items(), before, after):
            report(source, compare(then, now), subject.memory(), seconds, arguments.threads)
    finally:
        for subject in subjects.values():
            subprocess.run([subject.program, "sandbox", "stop", "--dir", subject.directory], stdout=subprocess.DEVNULL, check=False)
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--threads", action="store_true", help="each thread of its own")
    chosen = parser.parse_args()
    chosen.programs = [os.path.abspath(program) for program in chosen.programs]
    if os.geteuid() == 0:
        become("postgres")
    main(chosen)
