"""The lab's machine with the faults of a chaos run: processes that die or stand still, links that fail, a disk that fills."""

import os
import shutil
import signal

from Lab.commands import run
from Lab.machine import Machine, is_stopped, send


class FaultyMachine(Machine):
    # More than 1 GiB is free at first: then PostgreSQL's disk gets the headroom that pgbastion keeps for bad days.
    # Beside it lie max_wal_size and, with a logical slot, a WAL gap for each failover since the last restartpoint.
    disk_size = "3000m"

    def __init__(self, lab, name, number):
        super().__init__(lab, name, number)
        self.stopped = []
        self.is_full = self.is_cut = False
        # Until then nothing is said about who can write: the whole machine stood still.
        self.blind_until = 0.0

    # Processes

    def kill(self, what):
        found = self.find(what)
        for process in found:
            send(process, signal.SIGKILL)
        return len(found)

    def running(self, what):
        """Without the processes that the guard has suspended: a SIGCONT from outside would resume them without a lease (AS4)."""
        return [process for process in self.find(what) if not is_stopped(process)]

    def freeze(self, what):
        self.stopped = self.running(what)
        for process in self.stopped:
            send(process, signal.SIGSTOP)
        return len(self.stopped)

    def thaw(self):
        for process in self.stopped:
            send(process, signal.SIGCONT)
        self.stopped = []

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
