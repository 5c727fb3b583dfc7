"""The multi-machine test lab; README.md shows how to use it."""

from .commands import Failure, expect, wait
from .lab import Lab
from .runner import needs, short

__all__ = ["Failure", "Lab", "expect", "needs", "short", "wait"]
