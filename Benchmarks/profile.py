#!/usr/bin/env python3
"""profile.py PROGRAM [--clients N] [--seconds N] [--least PERCENT]: in which functions daemons spend their processor time.

Three nodes on loopback; N clients change the state without a pause, and without any the cluster is idle. Needs `perf` (Debian: linux-perf)
and a program with its symbols, such as .build/install/pgbastion.linked. Prints a tree of calls, each with its share.
"""
import argparse
import bisect
import collections
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
from lanes import drive
from pgbastion import Pgbastion
from processes import processor_seconds
from records import records


class Symbols:
    """Functions by their place in the file: `perf` does not find them in a program that runs from a copy."""

    def __init__(self, program):
        told = subprocess.run(["nm", "--defined-only", "-n", program], capture_output=True, text=True, check=True).stdout
        found = [line.split() for line in told.splitlines()]
        self.functions = [(int(words[0], 16), words[2]) for words in found if len(words) == 3 and words[1] in "tTwW"]
        self.places = [place for place, _ in self.functions]
        headers = subprocess.run(["readelf", "-lW", program], capture_output=True, text=True, check=True).stdout
        self.parts = [tuple(int(number, 16) for number in part) for part in re.findall(r"LOAD\s+(\S+)\s+(\S+)\s+\S+\s+(\S+)", headers)]

    def name(self, offset):
        for start, address, size in self.parts:
            if start <= offset < start + size:
                return self.functions[bisect.bisect_right(self.places, offset - start + address) - 1][1]
        return "?"


class Call:
    def __init__(self):
        self.count, self.calls = 0, collections.defaultdict(Call)


def stacks(data, program, symbols):
    """Each sample as the names of its functions, the outermost first."""
    told = subprocess.run(["perf", "script", "-i", data, "-F", "comm,ip,dso"], capture_output=True, text=True, check=True).stdout
    for sample in told.split("\n\n"):
        thread, *frames = [line.strip() for line in sample.strip().splitlines()] or [""]
        if not frames:
            continue
        names = [thread]
        for offset, file in reversed([re.match(r"([0-9a-f]+) \((.*)\)", frame).groups() for frame in frames]):
            name = symbols.name(int(offset, 16)) if file.endswith("/" + program.name) else f"[{file.rpartition('/')[2]}]"
            if name != names[-1]:
                names.append(name)
        yield names


def show(call, total, least, words, depth=0):
    for name, inner in sorted(call.calls.items(), key=lambda item: -item[1].count):
        share = 100 * inner.count / total
        if share < least:
            continue
        # What only hands on says nothing.
        hands_on = any(further.count > 0.93 * inner.count for further in inner.calls.values())
        if not hands_on:
            print(f"{share:5.1f} {'  ' * depth}{words.get(name, name)[:110]}")
        show(inner, total, least, words, depth + (not hands_on))


def measure(cluster, options, data):
    daemons = [int((cluster.home(number) / "daemon.pid").read_text()) for number in cluster.numbers]
    lanes = records(cluster, options.clients)
    watched = daemons if not lanes else [daemons[cluster.raft_leader() - 1]]
    before = processor_seconds(watched)
    watcher = subprocess.Popen(
        ["perf", "record", "-F", "2999", "-g", "-o", data, "-p", ",".join(map(str, watched)), "--", "sleep", str(options.seconds)],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    if lanes:
        took, passed = drive(lanes, options.seconds)
        used = processor_seconds(watched) - before
        print(f"{len(took) / passed:.0f} changes a second; the leader takes {1000 * used / len(took):.2f} ms for one")
    watcher.wait()
    if not lanes:
        print(f"{60 * (processor_seconds(watched) - before) / options.seconds:.2f} s of processor time a minute for three daemons")


def main(options):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="pgbastion-profile-"))
    folder.chmod(0o755)
    data = folder / "perf.data"
    try:
        cluster = Pgbastion(folder / "cluster", options.program)
        try:
            # Waits until the primary has handed leadership over: it stays where it is from now on.
            cluster.raft_leader()
            measure(cluster, options, data)
        finally:
            cluster.stop()
        whole = Call()
        for names in stacks(data, options.program, Symbols(options.program)):
            whole.count += 1
            call = whole
            for name in names:
                call = call.calls[name]
                call.count += 1
        names = sorted({name for names in walk(whole) for name in names})
        told = subprocess.run(["swift", "demangle", "--simplified"], input="\n".join(names), capture_output=True, text=True, check=True).stdout
        show(whole, whole.count, options.least, dict(zip(names, told.splitlines())))
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def walk(call):
    yield call.calls.keys()
    for inner in call.calls.values():
        yield from walk(inner)


if __name__ == "__main__":
    reader = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    reader.add_argument("program", type=lambda text: pathlib.Path(text).resolve())
    reader.add_argument("--clients", type=int, default=0)
    reader.add_argument("--seconds", type=int, default=20)
    reader.add_argument("--least", type=float, default=2, metavar="PERCENT")
    main(reader.parse_args())
