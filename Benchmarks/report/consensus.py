"""Durable changes through pgbastion and through etcd: three members each, on one disk, in turn."""

import os
import socket
import statistics
import threading
import time

from etcd import Etcd, PutLane, version
from figures import row
from lanes import drive
from pgbastion import Pgbastion
from processes import processor_seconds, wait
from records import records
from step import Step

TITLE = "Consensus"
NEEDS_STEP = True
SECONDS = 900
METHOD = """A change is a small record written through the Raft leader's API; etcd {etcd} stores 100 bytes under a key. Clients wait
for each answer before the next request. A flush is an `fdatasync` of 4 KiB. The restart and the message rate are those of the core and its
store alone, and of a single etcd member."""
CLIENTS = 64


def measure(context):
    ours = Pgbastion(context.folder / "cluster", context.program)
    theirs = Etcd(context.folder) if context.has_rivals else None
    clusters = [("ours", ours), *([("theirs", theirs)] if theirs else [])]
    quiet = Quiet(ours)
    step = Step(context.step, context.folder)
    seconds = 0.5 if context.is_quick else 2
    rates = {(name, clients): [] for name in ("ours", "theirs") for clients in (1, CLIENTS)}
    delays = {"ours": [], "theirs": []}
    for number in range(context.rounds):
        context.say(f"round {number + 1} of {context.rounds}")
        floor = flush(context.folder) + round_trip()
        for clients in (1, CLIENTS):
            for name, cluster in clusters:
                lanes = records(ours, clients) if name == "ours" else cluster.lanes(clients)
                took, passed = drive(lanes, seconds)
                for lane in lanes:
                    lane.close()
                rates[name, clients].append(len(took) / passed)
                if clients == 1:
                    delays[name].append(statistics.median(took) / floor)
    context.say("an idle cluster, a long log, the core alone")
    quiet.begin()
    writes = theirs and Written(theirs)
    entries = 20_000 if context.is_quick else 1_000_000
    first_vote = restart(step, entries)
    rival_vote = restart_etcd(context, entries) if theirs else None
    messages = [storm(step, 300_000 if context.is_quick else 3_000_000) for _ in range(context.rounds)]
    step.close()
    quiet.last(10 if context.is_quick else 60)
    rows = [
        row("changes a second, one client", "", rates["ours", 1], {"etcd": rates["theirs", 1]}),
        row(f"changes a second, {CLIENTS} clients", "", rates["ours", CLIENTS], {"etcd": rates["theirs", CLIENTS]}),
        row("time of a change, in flushes with one round trip each", "", delays["ours"], {"etcd": delays["theirs"]}),
        row(f"restart with {entries:,} entries, to the first vote", "s", first_vote, {"etcd": rival_vote}),
        row(
            "written by an idle cluster to `raft.db` and `stable.db`", "B/min", quiet.bytes_a_minute(),
            {"etcd": writes and writes.bytes_a_minute()}, 0, 0),
        row("messages a second through the core, one processor", "", messages),
    ]
    return {"rows": rows, "method": METHOD.format(etcd=version())}


def flush(folder, count=200):
    """Seconds until 4 KiB are on the disk, in a file that has its size already: the least that a durable change can take."""
    path, took = folder / "flushed", []
    with open(path, "wb", buffering=0) as file:
        file.write(bytes(4096 * count))
        os.fsync(file.fileno())
        file.seek(0)
        for _ in range(count):
            began = time.perf_counter()
            file.write(b"." * 4096)
            os.fdatasync(file.fileno())
            took.append(time.perf_counter() - began)
    path.unlink()
    return statistics.median(took)


def round_trip(count=500):
    """Seconds until a byte came back over loopback."""
    server = socket.create_server(("127.0.0.1", 0))

    def echo():
        there, _ = server.accept()
        with there:
            there.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := there.recv(1):
                there.sendall(data)

    threading.Thread(target=echo, daemon=True).start()
    took = []
    with server, socket.create_connection(server.getsockname(), timeout=10) as here:
        here.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for _ in range(count):
            began = time.perf_counter()
            here.sendall(b".")
            here.recv(1)
            took.append(time.perf_counter() - began)
    return statistics.median(took)


def restart(step, entries):
    """Seconds from the start on a log of so many entries until the node has voted: for itself, being alone."""
    step.lead_alone()
    step.ask("fill", node=1, entries=entries)
    step.ask("crash", node=1)
    began = time.perf_counter()
    step.ask("restart", node=1)
    step.ask("campaign", node=1)
    return time.perf_counter() - began


def restart_etcd(context, entries):
    """The same of a member that is alone and makes no snapshot meanwhile: until it hears others."""
    folder = context.folder / "alone"
    folder.mkdir()
    alone = Etcd(folder, members=1, options=["--snapshot-count", 10 * entries])
    lane = PutLane(alone.clients[0], 0, flight=512)
    end = time.monotonic() + 300
    while lane.count < entries:
        lane.ask()
        lane.receive()
        if time.monotonic() > end:
            return context.note(f"etcd took {lane.count:,} of {entries:,} entries in 300 s")
    lane.close()
    alone.processes[0].kill()
    alone.processes[0].wait()
    began = time.perf_counter()
    alone.start(0)
    wait("etcd is back", 120, lambda: alone.is_heard(0), pause=0.005)
    took = time.perf_counter() - began
    alone.processes[0].kill()
    alone.processes[0].wait()
    return took


def storm(step, messages):
    """Messages that the core takes in a second of processor time."""
    before = processor_seconds([step.process.pid])
    count = step.ask("storm", messages=messages)["messages"]
    return count / (processor_seconds([step.process.pid]) - before)


class Quiet:
    """What an idle cluster writes to its Raft files, by their sizes and times."""

    def __init__(self, cluster):
        self.homes = [cluster.home(number) / "raft" for number in cluster.numbers]
        self.written = 0

    def files(self):
        found = {}
        for home in self.homes:
            for path in [*home.glob("raft.db*"), *home.glob("stable.db*")]:
                state = path.stat()
                found[path] = (state.st_mtime_ns, state.st_size)
        return found

    def begin(self):
        # The end of the load is applied and noted everywhere.
        time.sleep(3)
        self.began, self.before = time.monotonic(), self.files()

    def last(self, seconds):
        """Waits until so much time has passed since the beginning."""
        time.sleep(max(0, self.began + seconds - time.monotonic()))
        self.passed = time.monotonic() - self.began
        after = self.files()
        # A file that was changed in place counts a page at least.
        self.written = sum(
            max(4096, size - self.before.get(path, (0, 0))[1]) for path, (time_, size) in after.items()
            if self.before.get(path, (0, 0))[0] != time_)

    def bytes_a_minute(self):
        return self.written * 60 / self.passed


class Written:
    """What the processes of a rival hand to the disk."""

    def __init__(self, etcd):
        self.processes = [process.pid for process in etcd.processes]
        self.began, self.before = time.monotonic(), self.bytes()

    def bytes(self):
        total = 0
        for process in self.processes:
            with open(f"/proc/{process}/io") as file:
                total += sum(int(line.split()[1]) for line in file if line.startswith("write_bytes"))
        return total

    def bytes_a_minute(self):
        return (self.bytes() - self.before) * 60 / (time.monotonic() - self.began)
