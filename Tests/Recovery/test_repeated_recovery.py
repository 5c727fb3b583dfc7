"""Repeated recoveries to a time: each returns exactly the commits of the chosen history up to its target.

SEED selects other seeds than 1 to 5.
"""

import json
import re
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

import pytest
from archive_sequences import INITDB, LOCALE, PASSWORD_FILE, Recoveries, Recovery, draw_recoveries
from Lab import SOURCE, Failure, expect, wait
from Lab.marks import numbers, short
from offsite_cluster import PGBACKREST, archiving_cluster, base_backup
from stock_restore import Software

pytestmark = pytest.mark.recovery
SECOND_REPOSITORY = "repo2-path=/store/second\nrepo2-retention-full=9\n"
TICK = timedelta(microseconds=1)
# What the options of initdb decide.
PROPERTIES = """SELECT name, setting FROM pg_settings
      WHERE name ~ '^(lc_|data_checksums|data_directory_mode|default_text_search_config|wal_segment_size)' ORDER BY 1;
    SELECT to_jsonb(d) - 'datfrozenxid' - 'datminmxid' FROM pg_database d ORDER BY oid;
    SELECT DISTINCT type, auth_method FROM pg_hba_file_rules ORDER BY 1, 2;
    SELECT md5(rolpassword) FROM pg_authid WHERE rolname = 'postgres'"""


def labels(node, repository):
    info = node.run(f"pgbackrest --stanza=main --repo={repository} --output=json info", user="postgres", log=False)
    return [backup["label"] for backup in json.loads(info)[0]["backup"]]


def status(node):
    return node.run("pgbastion status", check=False, log=False)


def now(node):
    """In a later second than all that came before, because pgBackRest's times are whole seconds."""
    second = "SELECT date_trunc('second', clock_timestamp())"
    before = node.sql(second)
    wait("the next second", 10, lambda: node.sql(second) != before)
    return node.sql("""SELECT to_char(clock_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')""").strip()


def recover(node, time, options=""):
    node.run("systemctl stop pgbastion && pgbastion archive push --stop")
    node.type("pgbastion postgres set-aside")
    node.run("pgbastion backup --offline")
    node.run(f"pgbastion restore latest --bootstrap --target time={time} {options} --confirm main", timeout=600)
    node.type(f"systemctl start pgbastion && pgbastion resume --accept-primary {node.name}")
    node.run("pgbastion wait primary --timeout 3m", timeout=200)


def drill(node, count, options=""):
    node.run("pgbastion archive push && pgbastion backup --no-data")
    node.run(f"pgbastion backup drill --data {options} --query 'SELECT count(*) = {count} FROM orders'", timeout=600)


def test_second_recovery_follows_the_history_of_its_target(lab):
    (node,) = archiving_cluster(lab, 1, pgbackrest=PGBACKREST + SECOND_REPOSITORY, settings={"postgresql.initdb": "--wal-segsize=64"})
    wait("the daemon sees the base backup", 90, lambda: " in repo" in status(node), interval=1)
    node.run("pgbastion backup", timeout=600)
    expect([len(labels(node, repository)) for repository in (1, 2)] == [1, 1], "only the empty repository was due")
    node.sql("CREATE TABLE orders AS SELECT 1 AS id")
    early = now(node)
    node.sql("INSERT INTO orders SELECT generate_series(2, 100)")
    node.run("pgbastion backup --data", timeout=600)
    expect([len(labels(node, repository)) for repository in (1, 2)] == [2, 2], "a repository got no backup")
    right = now(node)
    drill(node, 100, f"--target time={right}")  # no commit follows the target

    node.sql("DROP TABLE orders")
    recover(node, early)
    expect(node.sql("SELECT count(*) FROM orders") == "1", "the first recovery has other rows")
    first = labels(node, 1)[0]
    wait("only the backup before the fork counts", 90, lambda: f"({first} in repo1)" in status(node), interval=1)
    node.sql("INSERT INTO orders VALUES (0)")
    drill(node, 2)
    recover(node, right)
    expect(node.sql("SELECT count(*) FROM orders") == "100", "the second recovery has not the rows of its target")


@dataclass
class History:
    """The oracle: the commits from which a timeline began, and its own, each with the time in its commit record."""

    timeline: int
    inherited: dict[datetime, set[int]]
    own: dict[datetime, set[int]] = field(default_factory=dict)
    # When it was last seen live.
    end: datetime | None = None

    def until(self, target: datetime) -> dict[datetime, set[int]]:
        return {time: rows for time, rows in (self.inherited | self.own).items() if time <= target}

    def target(self, step: Recovery) -> datetime:
        times = [*(self.inherited if step.names_timeline else ()), *self.own, self.end]
        index = int(step.commit * (len(times) - 1))
        return times[index] + (times[index + 1] - TICK - times[index]) * step.delay


def time_of(node, query: str) -> datetime:
    return datetime.fromisoformat(node.sql(f"SELECT to_json(({query}))").strip('"')).astimezone(UTC)


def begin_history(node, inherited: dict[datetime, set[int]]) -> History:
    return History(int(node.sql("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)"), 16), inherited)


def commit(node, history: History) -> None:
    for _ in range(2):
        rows = node.lab.write()
        history.own[time_of(node, f"SELECT pg_xact_commit_timestamp(xmin) FROM lab_rows WHERE number = {min(rows)}")] = rows
    history.end = time_of(node, "SELECT clock_timestamp()")


def create_cluster(lab, sequence: Recoveries):
    software, (node,) = Software(sequence.version), lab.nodes(1)
    software.install(node)
    node.write(PASSWORD_FILE, "of the superuser\n", mode=0o600, owner="postgres")
    if any(LOCALE in option for option in sequence.initdb):
        node.run(f"localedef --no-archive -i de_DE -f UTF-8 {LOCALE}")
    configuration = software.configuration()
    if sequence.retention is not None:
        configuration = re.sub(r"repo1-retention-full=.*\n", sequence.retention, configuration)
    configuration += SECOND_REPOSITORY * sequence.has_second_repository
    settings = software.settings | {"postgresql.initdb": "[" + ", ".join(sequence.initdb) + "]"}
    archiving_cluster(lab, 1, configuration, settings, parameters="track_commit_timestamp=on")
    if sequence.has_second_repository and not labels(node, 2):
        node.run("pgbackrest --stanza=main --repo=2 --type=full backup", user="postgres")
    now(node)
    return node


def age_repositories(node, sequence: Recoveries, history: History) -> None:
    """Afterwards only the second repository, if there is one, reaches the first commits."""
    commit(node, history)
    if sequence.has_second_repository:
        oldest = labels(node, 1)[0]
        base_backup(node)
        node.run(f"pgbackrest --stanza=main --repo=1 --set={oldest} expire", user="postgres")
    if sequence.retention is not None:
        while len(labels(node, 1)) < 3:
            base_backup(node)


def take(node, step: Recovery, histories: list[History]) -> None:
    commit(node, histories[-1])
    if step.backup:
        node.run(f"pgbastion backup --data --type {step.backup}", timeout=600)
    commit(node, histories[-1])
    chosen = histories[int(step.history * len(histories))]
    target = chosen.target(step)
    time = f"{target:%Y-%m-%dT%H:%M:%S.%fZ}"
    listing = "".join(f"\n  {at:%T.%f} on timeline {one.timeline}: {rows}" for one in histories for at, rows in one.own.items())
    node.lab.log(f"{step}: to {time} in the history of timeline {chosen.timeline}{listing}")
    if step.is_by_runbook:
        timeline = f"-p target_timeline={chosen.timeline}" * step.names_timeline
        node.type(f"pgbastion runbook run pitr -p target=time={time} {timeline} -p nodes=node1 --ssh", timeout=900)
    else:
        recover(node, time, f"--target-timeline {chosen.timeline}" * step.names_timeline)
    histories.append(begin_history(node, chosen.until(target)))


@pytest.mark.parametrize("seed", [Software(draw_recoveries(seed).version).case(seed) for seed in numbers("SEED", range(1, 6))])
def test_sequence_of_times(seed: int, lab) -> None:
    sequence = draw_recoveries(seed)
    lab.log(str(sequence))
    try:
        node = create_cluster(lab, sequence)
        first_rows, histories = lab.rows(node), [begin_history(node, {})]
        age_repositories(node, sequence, histories[0])

        def backups() -> set[tuple[int, str]]:
            return {(number, label) for number in range(1, 2 + sequence.has_second_repository) for label in labels(node, number)}

        kept = backups()
        if sequence.retention is not None:
            node.type("pgbastion backup setup --no-drill", timeout=600)
        properties = node.sql(PROPERTIES)
        for step in sequence.steps:
            take(node, step, histories)
            rows, expected = lab.rows(node), first_rows.union(*histories[-1].inherited.values())
            expect(rows == expected, f"the recovery lacks the rows {sorted(expected - rows)}, and has {sorted(rows - expected)} in excess")
            lab.ledger.reported_lost = lab.ledger.acknowledged - expected
            # A new cluster's own access rules require TLS only once it has tested that.
            wait(f"the recovered cluster has\n{properties}", 60, lambda: node.sql(PROPERTIES) == properties, interval=1)
            expect(kept <= (present := backups()), f"backups were deleted: {sorted(kept - present)}")
            kept = present
    except Failure as failure:
        raise Failure(f"{failure}\n{sequence}\nagain: make test-recovery K=sequence_of_times SEED={seed}") from failure


@short
@pytest.mark.source
def test_sequences_have_every_option_of_initdb() -> None:
    source = (SOURCE / "Sources/ConfigFiles/Keys/ValueKind+Postgres.swift").read_text()
    allowed = set(re.findall(r'"(--[a-z-]+)=?"', source.partition("enum InitdbOption")[2]))
    drawn = {option.partition("=")[0] for _, options in INITDB for option in options.split()}
    expect(drawn == allowed, f"the sequences and postgresql.initdb differ in {sorted(drawn ^ allowed)}")
