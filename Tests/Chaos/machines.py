"""The lab's machine with the faults of a chaos run: processes that die or stand still, links that fail, a disk that fills."""

import os
import shutil
import signal
import time
from contextlib import suppress
from pathlib import Path

from Lab.commands import run
from Lab.machine import Machine


class FaultyMachine(Machine):
    # More than 1 GiB is free at first: then PostgreSQL's disk gets the headroom that pgbastion keeps for bad days.
    # Beside it lie max_wal_size and, with a logical slot, a WAL gap for each failover since the last restartpoint.
    disk_size = "3000m"

    def __init__(self, lab, name, number):
        super().__init__(lab, name, number)
        self.frozen = []
        self.is_full = self.is_cut = False
        # Until then nothing is said about who can write: the whole machine stood still.
        self.blind_until = 0.0

    # Processes

    def processes(self):
        """Process id and arguments of daemon, guard and server."""
        found = {}
        with suppress(FileNotFoundError):
            for process in (self.cgroup / "payload/system.slice/pgbastion.service/cgroup.procs").read_text().split():
                with suppress(OSError):
                    found[int(process)] = Path(f"/proc/{process}/cmdline").read_text().split("\0")
        return found

    def find(self, what):
        """The ids of `daemon`, `guard`, `postmaster`, or of everything in the order in which it may go on after a standstill."""
        running = self.processes()
        verb = {"daemon": "serve", "guard": "guard"}
        if what == "server":
            # Each process of a server has the name that it gave itself.
            return [process for process, words in running.items() if words[0].startswith("postgres") or words[0].endswith("/postgres")]
        if what == "postmaster":
            return [process for process, words in running.items() if words[0].endswith("/postgres")]
        if what in verb:
            return [process for process, words in running.items() if "pgbastion" in words[0] and words[1:2] == [verb[what]]]
        order = self.find("guard") + self.find("daemon")
        return order + [process for process in running if process not in order]

    def kill(self, what):
        found = self.find(what)
        for process in found:
            _send(process, signal.SIGKILL)
        return len(found)

    def freeze(self, what):
        # The servers stand still before those who watch them.
        self.frozen = self.find(what)
        for process in reversed(self.frozen):
            _send(process, signal.SIGSTOP)
        if what == "everything":
            self.blind_until = float("inf")
        return len(self.frozen)

    def thaw(self):
        for process in self.frozen:
            _send(process, signal.SIGCONT)
        self.frozen = []
        if self.blind_until > time.monotonic():
            self.blind_until = time.monotonic() + 1

    # Network and disk

    def deafen(self, other):
        """What `other` sends does not arrive here."""
        self.is_cut = True
        run("ip", "netns", "exec", self.name, "iptables", "-w", "-A", "INPUT", "-s", other.address, "-j", "DROP")

    def lose_route(self, other):
        self.is_cut = True
        run("ip", "-n", self.name, "route", "add", "blackhole", f"{other.address}/32")

    def plug(self, is_in):
        self.is_cut = True
        super().plug(is_in)

    def hear_all(self):
        run("ip", "netns", "exec", self.name, "iptables", "-w", "-F", "INPUT")

    def heal(self):
        if not self.is_cut:
            return
        self.hear_all()
        run("ip", "-n", self.name, "route", "flush", "type", "blackhole", check=False)
        self.plug(True)
        self.is_cut = False

    def fill(self):
        """No room is left, as if another program had taken it. Files that are removed make room."""
        self.is_full = True
        # What is in use changes meanwhile; less than that is refused.
        for _ in range(50):
            disk = os.statvfs(self.disk)
            try:
                run("mount", "-o", f"remount,size={(disk.f_blocks - disk.f_bfree) * disk.f_frsize}", self.disk)
                return
            except RuntimeError:
                continue
        raise RuntimeError(f"the disk of {self.name} could not be filled")

    def make_room(self):
        if self.is_full:
            run("mount", "-o", f"remount,size={self.disk_size}", self.disk)
        self.is_full = False

    def keep(self, directory):
        """Copies what explains a failure off the disk, which vanishes: all but the rows and old WAL."""
        def boring(folder, names):
            segments = sorted(name for name in names if folder.endswith("/pg_wal") and len(name) == 24)
            return segments[:-4] + [
                name for name in names
                if name in ("base", "reserve", "pgbastion.headroom") or os.path.islink(f"{folder}/{name}")]
        shutil.copytree(self.disk / "changes/var/lib", directory, ignore=boring, ignore_dangling_symlinks=True, dirs_exist_ok=True)


def _send(process, number):
    try:
        os.kill(process, number)
    except ProcessLookupError:
        pass
