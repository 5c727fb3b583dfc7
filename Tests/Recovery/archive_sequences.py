"""Sequences of recoveries in a cluster that archives its WAL, each a function of its seed alone."""

import random
from dataclasses import dataclass

# Each action's variant is described in archive_steps.py.
ACTIONS = ("failover", "abandoned_promotion", "quorum_recovery", "state_restore", "bare_restore", "pitr")


@dataclass(frozen=True)
class Step:
    action: str
    is_variant: bool
    # From 0 to 1: selects the step's node, and the earlier state of the archive that is restored after it.
    choice: float

    def __str__(self) -> str:
        return self.action + (" (variant)" if self.is_variant else "")


@dataclass(frozen=True)
class Kill:
    """When all machines lose power in the last step: after `count` `seconds` or archived `files`, or while a `job` is staged."""

    trigger: str
    count: float = 1

    def __str__(self) -> str:
        return "at the first rewind or clone" if self.trigger == "job" else f"after {self.count} {self.trigger}"


@dataclass(frozen=True)
class Sequence:
    version: int
    has_restore_command: bool
    steps: list[Step]
    kill: Kill

    def __str__(self) -> str:
        setting = "with" if self.has_restore_command else "without"
        return f"PostgreSQL {self.version} {setting} restore_command: {', '.join(map(str, self.steps))}, killed {self.kill}"


def draw(seed: int) -> Sequence:
    dice = random.Random(f"archive {seed}")
    steps = [Step(dice.choice(ACTIONS), dice.random() < 0.5, dice.random()) for _ in range(dice.randint(2, 4))]
    kills = (Kill("seconds", round(dice.uniform(0, 12), 1)), Kill("files", dice.choice((1, 1, 2, 3, dice.randint(4, 20)))), Kill("job"))
    return Sequence(15 if seed % 2 else 18, dice.random() < 0.5, steps, dice.choice(kills))
