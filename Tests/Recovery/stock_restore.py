"""What a machine with only PostgreSQL and pgBackRest gets from the repository. Nothing here asks pgbastion."""

import json
import os
import re
import shutil
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import pytest
from Lab import Failure, expect, wait
from Lab.clients import superuser_session
from Lab.commands import run
from Lab.marks import needs, needs_postgres
from Lab.replication import parse_lsn
from Lab.wire import SQLError
from offsite_cluster import PGBACKREST, base_backup, install
from Postgres import pgbackrest

REPOSITORY, COPY = "/store/data", "/store/copy"
LOG = "/var/lib/postgresql/recovery.log"
# Small segments are quick to archive and to restore.
SEGMENT_MEGABYTES = 1
SEGMENT_BYTES = SEGMENT_MEGABYTES << 20
POSITION = """SELECT lsn, timeline, pg_read_file('pg_wal/' || timeline || '.history', 0, 1000000, true)
    FROM pg_current_wal_flush_lsn() lsn, left(pg_walfile_name(lsn), 8) timeline"""


@dataclass(frozen=True)
class Software:
    """A major version of PostgreSQL, and a pgBackRest that works with it."""

    version: int

    @property
    def programs(self) -> str:
        return f"/usr/lib/postgresql/{self.version}/bin"

    @property
    def data(self) -> str:
        return f"/var/lib/postgresql/{self.version}/main"

    @property
    def settings(self) -> dict[str, str]:
        initdb = f"--wal-segsize={SEGMENT_MEGABYTES}"
        return {"postgresql.bin_dir": self.programs, "postgresql.data_dir": self.data, "postgresql.initdb": initdb}

    def configuration(self, repository: str = REPOSITORY) -> str:
        return PGBACKREST.replace("/15/", f"/{self.version}/").replace(REPOSITORY, repository) + "repo1-bundle=y\n"

    def case(self, seed: int):
        """The parameter of a seeded test that installs it."""
        marks = [] if self.version == 15 else [needs(pgbackrest.download), *needs_postgres(self.version)]
        return pytest.param(seed, id=f"{seed}-pg{self.version}", marks=marks)

    def install(self, machine) -> None:
        if self.version != 15:
            install(machine, self.version)
            shutil.copy(pgbackrest.PROGRAM, machine.path("/usr/bin/pgbackrest"))


@dataclass(frozen=True)
class Commit:
    # Every row that the primary had then.
    rows: frozenset[int]
    # The WAL from the base backup up to this commit, along the primary's timeline history.
    segments: frozenset[str]


def _segment_number(lsn: str) -> int:
    return parse_lsn(lsn) // SEGMENT_BYTES


def _segment_names(primary, first: int | None = None) -> dict[int, str]:
    """The segments from `first` to the current one. The segment of a fork belongs to the new timeline."""
    try:
        with closing(superuser_session(primary)) as session:
            [[lsn, current, history]], _ = session.query(POSITION, 30)
    except (OSError, SQLError) as error:
        raise Failure(f"cannot read the WAL position on {primary.name}: {error}") from error
    ends = [(int(timeline), _segment_number(end)) for timeline, end in re.findall(r"(?m)^(\d+)\t(\S+)", history or "")]
    names, last = {}, _segment_number(lsn)
    for number in range(last if first is None else first, last + 1):
        timeline = next((timeline for timeline, end in ends if number < end), int(current, 16))
        names[number] = "{:08X}{:08X}{:08X}".format(timeline, *divmod(number, (1 << 32) // SEGMENT_BYTES))
    return names


class StockRestore:
    """To be created right after the base backup.

    A commit is archived once the repository has all its WAL segments. Whether it has the history files is what a restore tests.
    """

    def __init__(self, lab, software: Software):
        self.lab, self.software = lab, software
        self.commits: list[Commit] = []
        self.arrivals: dict[Path, int] = {}
        # A base backup made under 1.1.0 needs the edit that docs/leaving-pgbastion.md describes.
        self.has_old_backup = False
        self.first_segment = min(_segment_names(lab.primary()))
        self.machine = lab.machine("stock", watched=False)
        self.machine.run("rm -rf /usr/bin/pgbastion /{etc,run,usr/share,var/lib}/pgbastion", log=False)
        software.install(self.machine)
        self.machine.write("/etc/pgbackrest.conf", software.configuration(COPY))

    def record(self, primary) -> Commit:
        """To be called after each commit."""
        rows = frozenset(self.lab.rows(primary))
        self.commits.append(Commit(rows, frozenset(_segment_names(primary, self.first_segment).values())))
        return self.commits[-1]

    def files(self) -> list[Path]:
        """The archive's segments and history files, in the order of their arrival. Each earlier state of the archive is a prefix."""
        archive = self.machine.path(f"{REPOSITORY}/archive")
        found = [path for path in archive.rglob("*") if re.fullmatch(r"\w{8}\.history|\w{24}-\w{40}\.lz4", path.name)]
        # A node whose promotion was abandoned may later replace the placeholder of its timeline with the real history file.
        return sorted(found, key=lambda path: (self.arrivals.setdefault(path, path.stat().st_mtime_ns), path.name))

    def archived_rows(self, files: list[Path]) -> set[int]:
        names = {path.name.partition("-")[0] for path in files}
        return {row for commit in self.commits if commit.segments <= names for row in commit.rows}

    def lost_segments(self, primary, kept: set[str]) -> set[str]:
        """Segments of earlier timelines that are neither archived nor `kept`. Only a new base backup makes up for them."""
        needed = set(_segment_names(primary, self.first_segment).values())
        inherited = {name for name in needed if name[:8] != max(needed)[:8]}
        return inherited - kept - {path.name.partition("-")[0] for path in self.files()}

    def take_base_backup(self, primary) -> None:
        base_backup(primary)
        self.first_segment = min(_segment_names(primary))

    def check(self, moment: str, files: list[Path] | None = None) -> set[int]:
        """Restores the repository, or its state when it had only `files`, and returns the rows.

        Every archived row must be there, unless a PITR or a lossy recovery has abandoned it.
        """
        files = self.files() if files is None else files
        expected = self.archived_rows(files) - self.lab.ledger.reported_lost
        listing = " ".join(path.name.partition("-")[0] for path in files)
        self.lab.log(f"stock restore {moment}: expects {len(expected)} rows from {listing}")
        try:
            rows = self.restore(files)
            expect(expected <= rows, f"it lacks the archived rows {sorted(expected - rows)}")
        except Failure as failure:
            log = self.machine.run(f"grep -v 'archive-get command\\|INFO: ' {LOG} | tail -n 15", check=False)
            raise Failure(f"a plain `pgbackrest restore` {moment}: {failure}\narchive: {listing}\n{log}") from failure
        return rows

    def restore(self, files: list[Path]) -> set[int]:
        """The restored server does not archive: its new timeline would become the latest."""
        self._copy_repository(files)
        data, control = self.software.data, f"{self.software.programs}/pg_ctl --silent -D {self.software.data}"
        edit = f"sed -i '$d' {data}/postgresql.conf" if self.has_old_backup else ""
        script = f"""set -e; rm -rf {data} {LOG}; pgbackrest --stanza=main {self._earlier_backup(files)} restore; {edit}
            {control} -l {LOG} -o '-p 5434 -k /run/postgresql -c archive_mode=off' --timeout 170 start"""
        self.machine.run(script, user="postgres", log=False)
        signal, lock = self.machine.path(f"{data}/recovery.signal"), self.machine.path(f"{data}/postmaster.pid")
        wait("the end of recovery", 180, lambda: not signal.exists() or not lock.exists())
        expect(lock.exists(), "the server has stopped during recovery")
        wait("the promotion", 60, lambda: self.machine.sql("SELECT pg_is_in_recovery()") == "f")
        rows = self.lab.rows(self.machine)
        self.machine.run(f"{control} --mode immediate stop", user="postgres", log=False)
        return rows

    def _earlier_backup(self, files: list[Path]) -> str:
        """The option that hides a backup which the repository cannot have had when its archive was `files`."""
        backups = json.loads(self.machine.run("pgbackrest --stanza=main --output=json info", user="postgres", log=False))[0]["backup"]
        names = {path.name.partition("-")[0] for path in files}
        complete = [backup for backup in backups if backup["archive"]["stop"] in names]
        return f"--set={complete[-1]['label']}" if complete and complete[-1] is not backups[-1] else ""

    def _copy_repository(self, files: list[Path]) -> None:
        source, copy = self.machine.path(REPOSITORY), self.machine.path(COPY)
        shutil.rmtree(copy, ignore_errors=True)
        # Without the archive's files, to which the cluster may be adding.
        skipped = ("--exclude=/archive/*/*/*/*", "--exclude=/archive/*/*/*.history*")
        run("rsync", "--archive", f"--link-dest={source}", *skipped, f"{source}/", copy)
        for path in files:
            os.link(path, copy / path.relative_to(source))
