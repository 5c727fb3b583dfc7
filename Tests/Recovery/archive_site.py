"""Three nodes that archive, their operator, and a power cut that may interrupt the operator at any moment."""

import re
import threading
import time
from contextlib import ExitStack, suppress
from pathlib import Path

from archive_sequences import Kill
from Lab import Failure, expect, pages, wait
from Lab.commands import run
from offsite_cluster import PAGE, archiving_cluster
from Postgres import servers
from stock_restore import Software, StockRestore

JOB = "/var/lib/pgbastion/postgresql/job.json"
RESTORE_COMMAND = "pgbastion pgconfig set 'restore_command=pgbackrest --stanza=main archive-get %f \"%p\"' --override pgconfig.allowed"


class PowerCut(Exception):
    """Ends the operator's wait."""


class Site:
    def __init__(self, lab, software: Software, size: int = 3, has_restore_command: bool = False):
        self.lab, self.software = lab, software
        for node in lab.nodes(size):
            software.install(node)
        self.nodes = archiving_cluster(lab, size, software.configuration(), software.settings)
        if has_restore_command:
            self.nodes[0].type(RESTORE_COMMAND)
            self.nodes[0].run("pgbastion backup")
        self.stock = StockRestore(lab, software)
        # Held while a machine's power is switched.
        self.switch = threading.RLock()
        self.kill: Kill | None = None
        self.is_dark = False
        # At the power cut: the nodes whose data were being overwritten or swapped, and those that had begun a rewind or a clone.
        self.swapping, self.replacing = [], []
        self.earlier_stages: set[Path] = set()

    # The operator

    def wait(self, what: str, condition, timeout: float = 180, interval: float = 0.2):
        def unless_dark():
            if self.is_dark:
                raise PowerCut
            return condition()

        return wait(what, timeout, unless_dark, interval)

    def wait_healthy(self) -> None:
        self.wait("a healthy cluster", lambda: expect(not (defect := self.lab.defect(self.nodes)), defect) or True, interval=0.5)

    def primary(self):
        return self.wait("a writable server", self.lab.writable)[0]

    def replicas(self) -> list:
        primary = self.primary()
        return [node for node in self.nodes if node is not primary]

    def commit(self, is_archived: bool = True) -> set[int]:
        rows = self.wait("an acknowledged commit", lambda: self.lab.ledger.write(self.primary(), 1))
        self.wait("the commit's WAL position", lambda: self.stock.record(self.primary()))
        if is_archived:
            self.primary().sql("SELECT pg_switch_wal()")
            self.wait("the archive has all WAL up to the last commit", lambda: rows <= self.stock.archived_rows(self.stock.files()))
        return rows

    def abandon(self, rows: set[int]) -> None:
        """The operator knowingly gives these rows up."""
        self.lab.ledger.reported_lost |= rows

    def follow(self, heading: str, first=None, part: slice = slice(None), words: dict[str, str] | None = None) -> None:
        """Types a section of the disaster recovery page, in which `first` and node1 trade places, and `words` are replaced."""
        number = str(first.number if first else 1)
        numbers = {"1": number, number: "1"}

        def renamed(text):
            for word, replacement in (words or {}).items():
                text = text.replace(word, replacement)
            return re.sub(r"\b(node|10\.0\.1\.)(\d)\b", lambda found: found[1] + numbers.get(found[2], found[2]), text)

        for block in pages.blocks(PAGE, heading)[part]:
            for name in block.machines:
                self.lab[renamed(name)].type(f"set -eo pipefail\n{renamed(block.text)}", timeout=600)

    def replace_machines(self, size: int) -> None:
        for node in self.nodes:
            node.destroy()
        self.nodes = self.lab.nodes(size)
        for node in self.nodes:
            self.software.install(node)

    # Power

    def set_power(self, node, is_on: bool) -> None:
        with self.switch:
            if self.is_dark:
                raise PowerCut
            node.power_on(wait_for_units=False) if is_on else node.power_off()

    def begin_recovery(self) -> None:
        """A step calls this when its disaster has happened. If it is to be killed, the power cut may come from now on."""
        if self.kill:
            self.earlier_stages = {path for node in self.nodes for path in self._stages(node)}
            arguments = self.kill, time.monotonic(), len(self.stock.files())
            threading.Thread(target=self._cut_power_when_due, args=arguments, daemon=True).start()

    def interrupt(self, step, kill: Kill) -> None:
        """Runs `step()` until the power cut, which comes at its end at the latest."""
        self.kill = kill
        try:
            step()
        except (Failure, PowerCut):
            if not self.is_dark:
                raise
        self._cut_power()
        for node in self.nodes:
            node.power_off()
        self.kill, self.is_dark = None, False

    def _cut_power_when_due(self, kill: Kill, start: float, files: int) -> None:
        progress = {
            "seconds": lambda: time.monotonic() - start,
            "files": lambda: len(self.stock.files()) - files,
            "job": lambda: sum(bool(self._stages(node)) for node in self.nodes),
        }[kill.trigger]
        while self.kill and not self.is_dark:
            is_due = progress() >= kill.count
            with self.switch:
                if is_due and self.kill:
                    self._cut_power()
            time.sleep(0.02)

    def _cut_power(self) -> None:
        with self.switch, ExitStack() as frozen:
            if self.is_dark:
                return
            self.is_dark = True
            running = [node for node in self.nodes if node.is_on]
            for node in running:
                frozen.enter_context(node.frozen())
            self.swapping = [node for node in running if _is_swapping(node)]
            self.replacing = [node for node in self.nodes if self._stages(node)]
            for node in running:
                node.kill_while_frozen()
            self.lab.log("power cut of all machines")

    def _stages(self, node) -> set[Path]:
        """What this step's rewinds and clones have created before their point of no return."""
        data = node.path(self.software.data)
        return {path for kind in ("lost", "clone") for path in data.parent.glob(f"{data.name}.{kind}-*")} - self.earlier_stages

    def is_intact(self, node) -> bool:
        """After the power cut, by PostgreSQL's own files: it has data that is neither half rewound nor a backup that needs more WAL."""
        data = node.path(self.software.data)
        if node in self.swapping or any((data / name).exists() for name in ("backup_label", "recovery.signal")):
            return False
        control = run(servers.programs(self.software.version) / "pg_controldata", data, check=False, environment={"LC_ALL": "C"})
        return bool(re.search(r"Backup start location: +0/0+\n", control))


def _is_swapping(node) -> bool:
    """The point of no return is journaled a moment before pg_rewind starts or the directory is renamed. An older entry excuses nothing."""
    if "pg_rewind" in map(_program, node.find("everything")):
        return True
    job = node.path(JOB)
    return job.exists() and '"isComplete":false' in job.read_text() and time.time() - job.stat().st_mtime < 2


def _program(process: int) -> str:
    with suppress(OSError):
        return Path(f"/proc/{process}/comm").read_text().strip()
    return ""
