"""Runs pytest's tests side by side, each in a process of its own; a test that uses `lab` also gets namespaces."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
from _pytest.runner import runtestprotocol

from . import image
from .commands import SOURCE
from .inputs import Record, keys_of
from .namespaces import inside, make_mounts_private
from .processors import Processors

RESULTS = SOURCE / ".build/test-results"
DEFAULT_TIMEOUT = 1800
SHOWN_LINES = 120
# Who has started the tests with sudo, and keeps owning what is built and recorded.
IS_UNDER_SUDO = os.geteuid() == 0 and SOURCE.stat().st_uid == int(os.environ.get("SUDO_UID", -1))
CALLER = {"user": SOURCE.stat().st_uid, "group": SOURCE.stat().st_gid} if IS_UNDER_SUDO else {}


class Scheduler:
    IMAGE = pytest.StashKey[list[Path]]()

    def __init__(self, session: pytest.Session):
        self.session, self.config, self.options = session, session.config, session.config.option
        self.terminal = self.config.pluginmanager.get_plugin("terminalreporter")
        self.running: dict[int, tuple[pytest.Item, float]] = {}
        self.build: subprocess.Popen | None = None
        self.processors = Processors(os.cpu_count())
        # Tests that are selected as `short` must tolerate a busy machine.
        self.keeps_alone = self.options.markexpr != "short"

    @staticmethod
    def results_of(item: pytest.Item) -> Path:
        """Its output and, after a failure, the logs of its nodes."""
        return RESULTS / re.sub(r"[^\w.-]+", "_", item.nodeid.replace(".py::", ".")).strip("_")

    @staticmethod
    def timeout_of(item: pytest.Item) -> int:
        mark = item.get_closest_marker("timeout")
        return mark.args[0] if mark else DEFAULT_TIMEOUT

    def run(self) -> None:
        os.umask(0o022)
        RESULTS.mkdir(parents=True, exist_ok=True)
        keys = keys_of(self.session.items, SOURCE, [self.options.program, self.options.package]) if self.options.resume else {}
        self.record = Record(RESULTS / "passed.jsonl", keys)
        waiting = [item for item in self.session.items if item.nodeid not in self.record.passed]
        # The longest first, so that none is left running beside idle cores. Until it is measured, its timeout stands for its duration.
        waiting.sort(key=lambda item: (not item.get_closest_marker("swift"), -self.record.seconds.get(item.nodeid, self.timeout_of(item))))
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        try:
            if self.options.resume or self.options.list:
                self.announce(waiting)
            if self.options.list:
                return
            if self.options.build and any(item.get_closest_marker("swift") for item in waiting):
                self.build = subprocess.Popen(self.options.build, shell=True, cwd=SOURCE, stdin=subprocess.DEVNULL, **CALLER)
            self.prepare(waiting)
            while waiting or self.running:
                while item := self.next_of(waiting):
                    waiting.remove(item)
                    self.start(item)
                self.collect()
                self.processors.measure()
        finally:
            for process in [*self.running, *([self.build.pid] if self.build and self.build.poll() is None else [])]:
                os.kill(process, signal.SIGTERM)
            for process in self.running:
                os.waitpid(process, 0)
            for path in [RESULTS, *RESULTS.glob("Suites_*")] if CALLER else []:
                shutil.chown(path, **CALLER)

    def announce(self, waiting: list[pytest.Item]) -> None:
        seconds = self.record.seconds
        for item in waiting if self.options.list else []:
            self.terminal.write_line(f"{seconds.get(item.nodeid, '?'):>6} s  {item.nodeid}{'  (alone)' if self.is_alone(item) else ''}")
        measured = [item for item in waiting if item.nodeid in seconds]
        minutes = sum(seconds[item.nodeid] / (1 if self.is_alone(item) else self.options.jobs) for item in measured) / 60
        self.terminal.write_line(
            f"{len(self.record.passed)} tests have passed with the same inputs, and {len(waiting)} remain; "
            f"the {len(measured)} with a recorded duration add up to {minutes:.0f} minutes with {self.options.jobs} jobs"
        )

    def prepare(self, items: list[pytest.Item]) -> None:
        for download in dict.fromkeys(mark.args[0] for item in items for mark in item.iter_markers("needs")):
            download()
        with_lab = [item for item in items if "lab" in item.fixturenames]
        if with_lab and os.geteuid() != 0:
            raise pytest.UsageError("a lab is made of namespaces: run the tests as root")
        if any(not item.get_closest_marker("loopback") for item in with_lab):
            if not (package := self.options.package or next(SOURCE.glob(".build/lab-package/pgbastion_*.deb"), None)):
                raise pytest.UsageError("there is no package: run `make lab-package`, or name one with --package")
            make_mounts_private()
            self.config.stash[self.IMAGE] = image.with_package(RESULTS / "image", package)

    def next_of(self, waiting: list[pytest.Item]) -> pytest.Item | None:
        if len(self.running) >= self.options.jobs or any(self.is_alone(item) for item, _ in self.running.values()):
            return None
        if not self.processors.have_room(len(self.running)):
            return None
        if self.build and self.build.poll():
            pytest.exit(f"the build has failed: {self.options.build}", returncode=1)
        is_building = self.build and self.build.returncode is None
        ready = [item for item in waiting if not (is_building and (item.get_closest_marker("swift") or self.is_alone(item)))]
        return next((item for item in ready if not (self.running and self.is_alone(item))), None)

    def is_alone(self, item: pytest.Item) -> bool:
        return self.keeps_alone and bool(item.get_closest_marker("alone"))

    def start(self, item: pytest.Item) -> None:
        results = self.results_of(item)
        shutil.rmtree(results, ignore_errors=True)
        results.mkdir()
        self.terminal.flush()
        if process := os.fork():
            self.running[process] = item, time.monotonic()
            self.processors.forget()
            return
        try:
            with (results / "output").open("a") as output:
                for descriptor in (1, 2):
                    os.dup2(output.fileno(), descriptor)
            sys.stdout.reconfigure(line_buffering=True)
            inside(lambda: self.execute(item)) if "lab" in item.fixturenames else self.execute(item)
        finally:
            os._exit(0)

    def execute(self, item: pytest.Item) -> int:
        timeout = self.timeout_of(item)
        signal.signal(signal.SIGALRM, lambda *_: pytest.fail(f"the test did not end within {timeout} s"))
        signal.alarm(timeout)
        reports = runtestprotocol(item, log=False)
        data = [self.config.hook.pytest_report_to_serializable(config=self.config, report=report) for report in reports]
        (self.results_of(item) / "reports.json").write_text(json.dumps(data))
        return 0

    def collect(self) -> None:
        """Reports the tests that have ended."""
        ended = [process for process in self.running if os.waitpid(process, os.WNOHANG)[0]]
        if not ended:
            time.sleep(0.1)
        for item, began in map(self.running.pop, ended):
            reports = self.reports_of(item)
            for report in reports:
                self.config.hook.pytest_runtest_logreport(report=report)
            outcomes = {report.outcome for report in reports}
            outcome = next(name for name in ("failed", "skipped", "passed") if name in outcomes)
            self.terminal.write_line(f"\r{outcome:7} {time.monotonic() - began:5.0f} s  {item.nodeid}")
            if self.options.resume and outcome == "passed":
                self.record.add(item.nodeid, time.monotonic() - began)

    def reports_of(self, item: pytest.Item) -> list[pytest.TestReport]:
        results = self.results_of(item)
        if (results / "reports.json").exists():
            data = json.loads((results / "reports.json").read_text())
            reports = [self.config.hook.pytest_report_from_serializable(config=self.config, data=each) for each in data]
            for report in reports:
                # JSON has no tuples, and pytest's summary insists on one.
                if report.skipped:
                    report.longrepr = tuple(report.longrepr)
        else:
            reports = [pytest.TestReport(item.nodeid, item.location, {}, "failed", "its process ended without a result", "call")]
        for report in [report for report in reports if report.failed][:1]:
            for file in filter(Path.exists, (results / "output", results / "diagnosis")):
                lines = file.read_text(errors="replace").splitlines()[-SHOWN_LINES:]
                report.sections.append((f"end of {file}", "\n".join(line[:700] for line in lines)))
        return reports
