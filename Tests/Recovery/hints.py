"""An operator who knows nothing but what the product prints, and types that until the cluster is healthy."""

import re
import time
from collections import Counter
from dataclasses import dataclass, field

from Lab import Failure, expect

# Seconds for which a hint must be shown before it is followed: a person does not react to what passes at once, and hesitates
# before a step that has a condition or may lose data.
PLAIN_DELAY, RISKY_DELAY = 4, 12
# Seconds without a healthy cluster and without a hint to follow.
DEAD_END = 90
ATTEMPTS_PER_HINT, HINT_LIMIT = 2, 15


@dataclass(frozen=True)
class Hint:
    # Node and command.
    steps: tuple[tuple[str, str], ...]
    text: str = field(compare=False)
    is_conditional: bool = False
    may_lose_data: bool = False

    @property
    def delay(self) -> float:
        return RISKY_DELAY if self.is_conditional or self.may_lose_data else PLAIN_DELAY


def quoted_hints(node_name: str, text: str) -> list[Hint]:
    """The complete commands that `text` quotes: those without a placeholder."""
    commands = re.findall(r"`((?:pgbastion|systemctl) [^`A-Z<]+)`", text)
    return [Hint(((node_name, command),), text, is_conditional=True) for command in commands]


def hints_of(node) -> list[Hint]:
    """From `status`, or from the last words of a daemon that does not answer."""
    if not (status := node.status()):
        return quoted_hints(node.name, node.journal("--identifier=pgbastion", "--lines=4", "--output=cat"))
    return [
        Hint(
            steps=tuple((step["node"], step["command"]) for step in hint["steps"]),
            text=f"{hint['problem']} {hint.get('condition') or ''}",
            is_conditional=bool(hint.get("condition")),
            may_lose_data=hint["may_lose_data"],
        )
        for hint in status.get("hints", [])
        if hint["steps"]
    ]


def follow_hints(lab, nodes, at_risk=set) -> list[Hint]:
    """Returns the hints that it took to make `nodes` a healthy cluster.

    `at_risk()` gives the rows that the faults may have destroyed: a hint that warns of data loss reports the loss of these only.
    """
    followed: Counter[Hint] = Counter()
    shown_since: dict[Hint, float] = {}
    from_errors: list[Hint] = []
    deadline = time.monotonic() + DEAD_END
    while defect := lab.defect(nodes):
        lab.check_single_writer()
        now = time.monotonic()
        if now > deadline or followed.total() >= HINT_LIMIT:
            raise Failure(f"dead end: {defect}; hints followed: {[hint.steps for hint in followed.elements()]}")
        shown = [hint for node in nodes for hint in hints_of(node)] + from_errors
        shown_since = {hint: shown_since.get(hint, now) for hint in shown if followed[hint] < ATTEMPTS_PER_HINT}
        due = [hint for hint, since in shown_since.items() if now - since >= hint.delay]
        if not due:
            time.sleep(1)
            continue
        hint = min(due, key=lambda hint: (followed[hint], hint.may_lose_data, hint.is_conditional))
        lab.log(f"hint{' (may lose data)' if hint.may_lose_data else ''}: {hint.text}")
        if hint.may_lose_data:
            lab.ledger.reported_lost |= at_risk()
        followed[hint] += 1
        from_errors, shown_since = _type_steps(lab, hint), {}
        deadline = time.monotonic() + DEAD_END
    return list(followed.elements())


def _type_steps(lab, hint: Hint) -> list[Hint]:
    """Stops at the first error, and returns what that suggests."""
    for name, command in hint.steps:
        expect(any(machine.name == name for machine in lab.machines), f"the hint names the unknown node {name}: {hint.text}")
        output = lab[name].type(command, check=False)
        # The exit status of `status` describes the cluster.
        if output.status and command != "pgbastion status":
            return quoted_hints(name, output)
    return []
