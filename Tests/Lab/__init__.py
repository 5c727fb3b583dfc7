"""The system-test harness; README.md shows how to use it."""

from .commands import SOURCE, Failure, expect, wait
from .lab import Lab

__all__ = ["SOURCE", "Failure", "Lab", "expect", "wait"]
