"""Fault sequences, each a function of its seed alone."""

import random
from dataclasses import dataclass

DAMAGE = ("wipe state", "wipe data", "revert machine", "revert state", "revert data")


@dataclass(frozen=True)
class Step:
    # `power off`, `power on`, or one of DAMAGE, which leaves the nodes off.
    action: str
    nodes: tuple[int, ...]
    # Seconds until the next step.
    pause: float = 0

    def __str__(self) -> str:
        return f"{self.action} {'+'.join(map(str, self.nodes))}" + (f" ({self.pause} s)" if self.pause else "")


@dataclass(frozen=True)
class Sequence:
    size: int
    has_raft_snapshot: bool
    # The primary at the first fault. Node 1 bootstraps, and is the primary when the volume snapshots are taken.
    primary: int
    steps: list[Step]

    def __str__(self) -> str:
        age = "old" if self.has_raft_snapshot else "young"
        return f"{self.size} nodes, {age}, primary {self.primary}: {', '.join(map(str, self.steps))}"

    def nodes_with(self, *actions: str) -> set[int]:
        return {node for step in self.steps if step.action in actions for node in step.nodes}


def draw(seed: int) -> Sequence:
    dice = random.Random(seed)
    size, has_raft_snapshot = 5 if seed % 3 == 0 else 3, seed % 2 == 0
    nodes = range(1, size + 1)
    for _ in range(1000):
        steps = [step for _ in range(dice.randint(2, 4)) for step in _draw_fault(dice, nodes)]
        steps += [Step("power on", (node,), dice.choice((0, 0, 0, 4))) for node in dice.sample(nodes, size)]
        sequence = Sequence(size, has_raft_snapshot, dice.choice((1, dice.choice(nodes))), list(_effective(steps, nodes)))
        if is_recoverable(sequence):
            return sequence
    raise ValueError(f"seed {seed} gives no sequence")


def _draw_fault(dice: random.Random, nodes: range) -> list[Step]:
    kind = dice.choice(("power off", "blackout", "alone", *DAMAGE))
    count = len(nodes) if kind == "blackout" else dice.choice((1, 1, dice.choice(nodes)))
    victims, pauses = tuple(sorted(dice.sample(nodes, count))), (0, 1, 3, 7)
    if kind == "alone":
        steps = [Step("power off", tuple(nodes))]
        for node in dice.sample(nodes, dice.randint(1, 3)):
            steps += [Step("power on", (node,), 2), Step("power off", (node,))]
        return steps
    steps = [Step("power off", victims)] if kind in DAMAGE else []
    steps.append(Step("power off" if kind == "blackout" else kind, victims, dice.choice(pauses)))
    return steps + ([Step("power on", victims, dice.choice(pauses))] if dice.random() < 0.6 else [])


def _effective(steps: list[Step], nodes: range):
    """Leaves out switches that change nothing, and pauses in which nothing runs."""
    running = set(nodes)
    for step in steps:
        before, running = running, running | set(step.nodes) if step.action == "power on" else running - set(step.nodes)
        if affected := step.nodes if step.action in DAMAGE else tuple(sorted(before ^ running)):
            yield Step(step.action, affected, step.pause if running else 0)


def is_recoverable(sequence: Sequence) -> bool:
    """Excludes what no software can handle without a backup or a person's knowledge.

    That is the loss of every copy of the data, and two situations in which no running node has its own state: a majority with
    reverted state looks like the cluster after a power cut, and an entirely blank node 1 looks like its first start.
    """
    running = set(range(1, sequence.size + 1))
    history: dict[str, set[int]] = {action: set() for action in DAMAGE}
    for step in sequence.steps:
        running = running | set(step.nodes) if step.action == "power on" else running - set(step.nodes)
        history.get(step.action, set()).update(step.nodes)
        reverted = history["revert machine"] | history["revert state"]
        is_misleading = 2 * len(running & reverted) > sequence.size or 1 in running & history["wipe state"] & history["wipe data"]
        if is_misleading and not running - reverted - history["wipe state"]:
            return False
    return len(history["wipe data"]) < sequence.size
