"""Finds lab tests and runs them side by side, each in a lab of its own."""

import argparse
import importlib
import os
import re
import shutil
import signal
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from pathlib import Path

from . import image
from .commands import Failure
from .lab import Lab
from .namespaces import inside

TEST_TIMEOUT = 1800


def short(test: Callable) -> Callable:
    """Marks a test that `make test` runs too."""
    test.is_short = True
    return test


def needs(download: Callable, test: Callable) -> Callable:
    """A lab has no network: `download()` is called before the first one starts, if `test` is selected."""
    test.download = download
    return test


def discover(directory: Path) -> dict[str, Callable]:
    """The functions test_NAME(lab) of the files test_FILE.py, as FILE.NAME, and those in a file's dictionary GENERATED_TESTS."""
    tests = {}
    for file in sorted(directory.glob("test_*.py")):
        members = vars(importlib.import_module(file.stem))
        named = {name.removeprefix("test_"): test for name, test in members.items() if name.startswith("test_") and callable(test)}
        tests |= {f"{file.stem.removeprefix('test_')}.{name}": test for name, test in (named | members.get("GENERATED_TESTS", {})).items()}
    return tests


def run_test(test: Callable, layers: list[Path], results: Path, verbose: bool = False, timeout: int = 0) -> int:
    """Runs `test(lab)` in new namespaces, and returns an exit status. Only a failure leaves `results` behind. Once per process."""

    def time_out(*_):
        raise SystemExit(f"the test did not end within {timeout} s")

    def body():
        signal.signal(signal.SIGALRM, time_out)
        signal.alarm(timeout)
        try:
            with Lab(layers, results, verbose) as lab:
                test(lab)
        except Failure as failure:
            frames = [frame for frame in traceback.extract_tb(failure.__traceback__) if Path(frame.filename).parent.name != "Lab"]
            message = "".join(f"{Path(frame.filename).name}:{frame.lineno}: " for frame in frames) + f"{failure}\n"
            (results / "failure").write_text(message)
            diagnosis = results / "diagnosis"
            print(f"{results.name}: {message}{diagnosis.read_text() if diagnosis.exists() else ''}logs: {results}", file=sys.stderr)
            return 1
        except KeyboardInterrupt:
            print(f"interrupted; logs: {results}", file=sys.stderr)
            return 130
        shutil.rmtree(results)
        return 0

    return inside(body)


def run_alone(name: str, test: Callable, make_image: Callable[[Path], list[Path]]) -> int:
    """For programs with a single lab. `make_image` gets a directory to work in. Once per process."""
    return _with_results(lambda results: run_test(test, make_image(results / "image"), results / name))


def _with_results(body: Callable[[Path], int]) -> int:
    if os.geteuid() != 0:
        sys.exit("lab: machines are made of namespaces: run it as root")
    sys.stdout.reconfigure(line_buffering=True)
    os.umask(0o022)
    results = Path(tempfile.mkdtemp(prefix="pgbastion-lab-"))
    status = inside(lambda: body(results))
    if status == 0:
        shutil.rmtree(results)
    return status


def _run_all(tests: dict[str, Callable], options: argparse.Namespace, results: Path) -> int:
    layers = image.with_package(results / "image", options.package, options.program)
    waiting, running, failed, started = list(tests), {}, [], time.monotonic()
    try:
        while waiting or running:
            while waiting and len(running) < options.jobs:
                name = waiting.pop(0)
                if (process := os.fork()) == 0:
                    os._exit(run_test(tests[name], layers, results / name, options.verbose, TEST_TIMEOUT))
                running[process] = name, time.monotonic()
            process, status = os.wait()
            name, since = running.pop(process)
            failed += [name] if status else []
            print(f"{'✘' if status else '✔'} Test {name} ({time.monotonic() - since:.0f} s)", flush=True)
    except KeyboardInterrupt:
        for process in running:
            os.kill(process, signal.SIGTERM)
        for process in running:
            os.waitpid(process, 0)
        return 130
    print(f"{'✘' if failed else '✔'} Test run: {len(tests) - len(failed)} of {len(tests)} passed in {time.monotonic() - started:.0f} s")
    return 1 if failed else 0


def main(directory: Path) -> int:
    parser = argparse.ArgumentParser(description="Runs tests on machines that have the package installed. Needs root.")
    parser.add_argument("filter", nargs="?", default="", help="regular expression for the names (FILE.TEST) of the tests to run")
    parser.add_argument("--package", type=Path, help="the .deb to install")
    parser.add_argument("--program", type=Path, help="replaces the program of the package, for example with a debug build")
    parser.add_argument("--jobs", "-j", type=int, default=1, help="labs that run at the same time")
    parser.add_argument("--short", action="store_true", help="only the tests marked @short")
    parser.add_argument("--list", action="store_true", help="print the names and exit")
    parser.add_argument("--verbose", "-v", action="store_true", help="print every command with its output")
    options = parser.parse_args()
    tests = {name: test for name, test in discover(directory).items() if re.search(options.filter, name)}
    tests = {name: test for name, test in tests.items() if not options.short or hasattr(test, "is_short")}
    if not tests:
        parser.error("no test matches; --list prints their names")
    if options.list:
        print(*tests, sep="\n")
        return 0
    if not options.package or not options.package.is_file():
        parser.error("--package must name a package; `make deb` builds one")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    for download in {test.download for test in tests.values() if hasattr(test, "download")}:
        download()
    return _with_results(lambda results: _run_all(tests, options, results))
