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


# Repeated recoveries to a time

LOCALE = "de_DE.UTF-8"
PASSWORD_FILE = "/etc/initdb-password"
# With their major versions. Together they have every option that `postgresql.initdb` allows.
INITDB = (
    (15, f"--wal-segsize=64 --allow-group-access --data-checksums --locale={LOCALE} --lc-collate=C --lc-ctype=C.UTF-8"),
    (15, f"--no-locale --encoding=LATIN1 --auth=md5 --auth-local=peer --pwfile={PASSWORD_FILE} --text-search-config=german"),
    (15, "--wal-segsize=1 --locale-provider=icu --icu-locale=sv --auth-local=trust --auth-host=md5"),
    (18, f"--wal-segsize=2 --no-data-checksums --locale-provider=builtin --builtin-locale=C.UTF-8 --lc-numeric={LOCALE}"),
    (18, f"--locale-provider=icu --icu-locale=und --icu-rules=&z<a --lc-messages={LOCALE} --lc-monetary={LOCALE} --lc-time={LOCALE}"),
)
# Lines of pgbackrest.conf before `backup setup`; each keeps every backup of a sequence. None: the setup does not run.
RETENTIONS = ("", None, "repo1-retention-full=9\n", "repo1-retention-full-type=time\nrepo1-retention-full=30\n")


@dataclass(frozen=True)
class Recovery:
    """Some commits, then a recovery to a time."""

    # The type of a backup among the commits.
    backup: str | None
    # From 0 to 1, these select one of the histories so far, one of its commits, and the time from there until just before the next.
    history: float
    commit: float
    delay: float
    # Then the target may be any time of that history, also one at which another was live.
    names_timeline: bool
    is_by_runbook: bool


@dataclass(frozen=True)
class Recoveries:
    version: int
    initdb: list[str]
    has_second_repository: bool
    retention: str | None
    steps: list[Recovery]


def draw_recoveries(seed: int) -> Recoveries:
    """The cluster and its repositories take turns, so that any five seeds in a row have every option and every kind of retention."""
    dice = random.Random(f"recoveries {seed}")

    def step() -> Recovery:
        backup, delay = dice.choice((None, "diff", "full")), dice.choice((0, 1, dice.random(), dice.random()))
        names_timeline = dice.random() < 0.25
        # The first history inherits nothing, so naming it would show little.
        history = dice.uniform(0.5 if names_timeline else 0, 1)
        return Recovery(backup, history, dice.random(), delay, names_timeline, dice.random() < 0.4)

    version, options = INITDB[(seed - 1) % len(INITDB)]
    return Recoveries(version, options.split(), seed % 3 != 0, RETENTIONS[(seed - 1) % len(RETENTIONS)], [step() for _ in range(3)])
