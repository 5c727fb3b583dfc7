"""Whether the machine has room for one more test.

One cluster that is being formed keeps several processes runnable. Where the processors are always busy, a further test makes nothing end
sooner, but delays lease renewals until the product rightly fails over.
"""

import os
import time
from collections import deque
from pathlib import Path

# Longer than most pauses within a test.
WINDOW_SECONDS = 8
# Half a processor.
NEEDED_IDLE = 0.5


def idle_seconds() -> float:
    """Of all processors since the boot, including waits for a disk."""
    idle, waiting = Path("/proc/stat").read_text().split()[4:6]
    return (int(idle) + int(waiting)) / os.sysconf("SC_CLK_TCK")


class Processors:
    def __init__(self, count: int):
        self.count = count
        self.readings: deque[tuple[float, float]] = deque()

    def note(self, now: float, idle: float) -> None:
        self.readings.append((now, idle))
        while len(self.readings) > 1 and now - self.readings[1][0] >= WINDOW_SECONDS:
            self.readings.popleft()

    def measure(self) -> None:
        self.note(time.monotonic(), idle_seconds())

    def forget(self) -> None:
        """When a test starts: earlier readings do not include its load."""
        self.readings.clear()

    def have_room(self, running: int) -> bool:
        """There is always room for one test on each."""
        if running < self.count:
            return True
        if not self.readings:
            return False
        (began, before), (ended, after) = self.readings[0], self.readings[-1]
        return ended - began >= WINDOW_SECONDS and after - before >= NEEDED_IDLE * (ended - began)
