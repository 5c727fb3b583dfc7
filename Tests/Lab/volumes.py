"""A machine whose writes can be stalled, as they are while its volume is frozen for a snapshot."""

import os
from contextlib import contextmanager

from .commands import run
from .machine import VOLUMES, Machine


class MachineWithVolume(Machine):
    """Its state and data directories are on one ext4 file system, because the disk of a plain machine cannot be frozen."""

    def __init__(self, lab, name: str, number: int):
        super().__init__(lab, name, number)
        image, self.volume = self.disk / "volume.image", self.disk / "volume"
        self.volume.mkdir()
        run("mkfs.ext4", "-q", image, "4g")
        run("mount", "-o", "loop,noinit_itable", image, self.volume)
        for part in ("state", "data"):
            directory = self.path(VOLUMES[part])
            directory.mkdir(exist_ok=True)
            run("cp", "--archive", directory, self.volume / part)
            run("mount", "--bind", self.volume / part, directory)

    @contextmanager
    def volume_full(self):
        """Leaves less room than a WAL segment needs."""
        filler, space = self.volume / "filler", os.statvfs(self.volume)
        run("fallocate", "--length", str(space.f_bavail * space.f_frsize - (4 << 20)), filler)
        try:
            yield
        finally:
            filler.unlink()

    @contextmanager
    def volume_frozen(self):
        run("fsfreeze", "--freeze", self.volume)
        try:
            yield
        finally:
            run("fsfreeze", "--unfreeze", self.volume)
