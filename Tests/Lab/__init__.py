"""The multi-machine test lab; README.md shows how to use it."""

from .commands import Failure, expect, wait
from .lab import Lab
from .runner import short

__all__ = ["Failure", "Lab", "expect", "short", "wait"]
