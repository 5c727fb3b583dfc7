#!/usr/bin/env python3
"""`make check`: lints the changed files, and builds and runs the Swift tests of the changed modules."""

import argparse
import os
import re
import shlex
import statistics
import subprocess
import sys
import time
from collections.abc import Iterable
from pathlib import Path

from Lint.lint import REPOSITORY, changed_files

# Tests with sockets, processes and servers measure time, so a process runs one at a time.
ADAPTERS: str = r"^(Host|Secrecy|ProxyServer|BackupArchive|Bastion|RaftIO|HTTPAPI|Operations|PostgresControl|Guard|Telemetry)Tests\."
# They take many minutes, so only TESTS selects them.
SLOW: set[str] = {"ScenarioTests", "GuideTests", "SimulationTests"}
NEED_PROGRAM: set[str] = {"GoldenTests", "ScenarioTests", "GuideTests"}
# These need none of the programs that `make setup` installs.
SELF_CONTAINED: str = r"(ClusterModel|\w+Core|AccessRules|Tidy)Tests|Simulate"
# The swarm runs when one of these changes.
SIMULATED: set[str] = {"ClusterModel", "RaftCore", "FailoverCore", "NodeCore", "DataCore", "SimulationKit", "Simulate"}
SEEDS: int = 50
# Any other module has the test target of its name, or else all those that import it.
TESTED_BY: dict[str, set[str]] = {
    "pgbastion": {"GoldenTests"},
    "Bastion": {"GoldenTests"},
    "LocalSandbox": {"BastionTests"},
    "Host": {"HostTests", "RaftIOTests"},
    "Digests": {"SecrecyTests"},
    "CEmbedded": {"HTTPAPITests", "RunbooksTests", "TelemetryTests"},
    "CLibPQ": {"PostgresControlTests"},
    "CLibYAML": {"ConfigFilesTests"},
    "COpenSSL": {"SecrecyTests"},
}


def tests_of(module: str) -> set[str]:
    if module in TESTED_BY:
        return TESTED_BY[module]
    if (REPOSITORY / f"Tests/{module}Tests").is_dir():
        return {f"{module}Tests"}
    tests = REPOSITORY / "Tests"
    importers = [path for path in tests.glob("*Tests/**/*.swift") if re.search(rf"(?m)\bimport {module}$", path.read_text())]
    return {path.relative_to(tests).parts[0] for path in importers} - SLOW


def select(changed: Iterable[str]) -> set[str]:
    """The test targets for these files; `Simulate` stands for the swarm."""
    targets, modules = {"TidyTests"}, set()
    for name in changed:
        if found := re.match(r"(?:Sources|Tests/Support)/(\w+)/", name):
            modules.add(found[1])
        elif (found := re.match(r"Tests/(\w+Tests)/", name)) and (REPOSITORY / found[0]).is_dir():
            targets.add(found[1])
        elif name.startswith("runbooks/"):
            targets.add("RunbooksTests")
    return targets.union(*map(tests_of, modules), {"Simulate"} if modules & SIMULATED else ())


def build(targets: set[str], options: argparse.Namespace) -> None:
    if not all(re.fullmatch(SELF_CONTAINED, target) for target in targets):
        subprocess.run(["make", "--no-print-directory", "setup"], check=True)
    names = targets | ({"pgbastion"} if targets & NEED_PROGRAM else set())
    command = [*shlex.split(options.build), "--scratch-path", options.scratch_path, "--build-tests"]
    subprocess.run(command, env=os.environ | {"PGBASTION_TARGETS": " ".join(sorted(names))}, check=True)


def check(targets: set[str], options: argparse.Namespace) -> None:
    print(f"check: {' '.join(sorted(targets))}", flush=True)
    subprocess.run(["Tests/Lint/lint.py", "--changed", *(["--base", options.base] if options.base else [])], check=True)
    build(targets, options)
    products = options.scratch_path / "debug"
    command = [products / "pgbastionPackageTests.xctest", "--testing-library", "swift-testing", "--verbosity", "-1"]
    serial = {target for target in targets if re.match(ADAPTERS, f"{target}.") or target in {"VirtualIPTests", *NEED_PROGRAM}}
    if "VirtualIPTests" in targets:
        # AddressScenarios runs the program, which is not built for this target.
        left_out = "AddressScenarios" if os.geteuid() == 0 else "(Address|LostRoute)"
        print(f"check: left out for `make test`: the suites {left_out} of VirtualIPTests", flush=True)
        command += ["--skip", rf"^VirtualIPTests\.{left_out}"]
    for group, flags in ((targets - serial - {"Simulate"}, []), (serial, ["--no-parallel"])):
        if group:
            subprocess.run([*command, *flags, "--filter", rf"^({'|'.join(sorted(group))})\..*({options.filter})"], check=True)
    if "Simulate" in targets:
        subprocess.run(["Tests/simulate.sh", products / "pgbastion-simulate", str(SEEDS)], check=True)


def measure(modules: list[str], options: argparse.Namespace) -> bool:
    """Times the check of each module after a line is inserted at the top of its largest file. All else is already built."""
    seconds: dict[str, float] = {}
    failed: set[str] = set()
    for module in modules or sorted(path.name for path in Path("Sources").iterdir()):
        files = [path for path in Path("Sources", module).rglob("*") if path.suffix in (".swift", ".c", ".h", ".modulemap")]
        file = max(files, key=lambda path: path.stat().st_size)
        original, targets = file.read_bytes(), select([str(file)])
        build(targets, options)
        began = time.monotonic()
        try:
            file.write_bytes(b"// A line that `make check-times` removes again.\n" + original)
            check(targets, options)
        except subprocess.CalledProcessError:
            failed.add(module)
        finally:
            file.write_bytes(original)
        seconds[module] = time.monotonic() - began
        print(f"check-times: {seconds[module]:.0f} s  {module}", flush=True)
    for module in sorted(seconds, key=seconds.__getitem__):
        print(f"{seconds[module]:5.0f} s  {module}{'  FAILED' if module in failed else ''}")
    print(f"{statistics.median(seconds.values()):5.0f} s  median of {len(seconds)} modules")
    return not failed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tests", nargs="*", help="test targets, or Simulate, instead of those of the changed files")
    parser.add_argument("--build", required=True, help="`swift build` with its options")
    parser.add_argument("--scratch-path", type=Path, required=True)
    parser.add_argument("--base", default="", help="the commit to compare with (default: the upstream branch, or else HEAD)")
    parser.add_argument("--filter", default="", help="only the tests whose names match this regular expression")
    parser.add_argument("--times", nargs="*", metavar="MODULE", help="measure the check after a change in each module (default: all)")
    options = parser.parse_args()
    os.chdir(REPOSITORY)
    if unknown := [name for name in options.tests if name != "Simulate" and not (name.endswith("Tests") and Path("Tests", name).is_dir())]:
        parser.error(f"no such test target: {' '.join(unknown)}")
    try:
        if options.times is not None:
            return 0 if measure(options.times, options) else 1
        targets = {"TidyTests", *options.tests} if options.tests else select(changed_files(REPOSITORY, options.base))
        if slow := targets & SLOW - set(options.tests):
            print(f"check: left out for the `test` targets, or for TESTS: {' '.join(sorted(slow))}")
        check(targets - slow, options)
    except subprocess.CalledProcessError as error:
        print(f"check: failed: {shlex.join(map(str, error.cmd))}\n{error.stderr or ''}".rstrip(), file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
