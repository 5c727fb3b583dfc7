#!/usr/bin/env python3
"""Lints every Swift, Python and shell file that baseline.txt does not exempt. A list also works in a clone without history.

Exit status: 0 clean, 1 findings, 2 a linter could not be installed or run.
"""

import argparse
import fcntl
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

HERE: Path = Path(__file__).resolve().parent
REPOSITORY: Path = HERE.parent.parent
TOOLS: Path = REPOSITORY / ".build/lint"
TIMEOUT_SECONDS: int = 600
LANGUAGE_BY_SUFFIX: dict[str, str] = {".swift": "swift", ".py": "python", ".sh": "shell", ".bash": "shell"}


def source_files(root: Path) -> Iterator[Path]:
    """Yields paths relative to root. Does not ask git, which a source archive lacks."""
    for directory, subdirectories, names in os.walk(root):
        if Path(directory) == root:
            subdirectories[:] = [name for name in subdirectories if name != "tmp"]
        subdirectories[:] = sorted(name for name in subdirectories if name == ".ci" or not name.startswith("."))
        for name in sorted(names):
            path = Path(directory, name)
            if path.is_file() and not path.is_symlink():
                yield path.relative_to(root)


def language_of(path: Path) -> str | None:
    """Detects the language by suffix, or else by the shebang line."""
    if path.suffix in LANGUAGE_BY_SUFFIX:
        return LANGUAGE_BY_SUFFIX[path.suffix]
    with path.open("rb") as file:
        first_line = file.readline(256)
    if re.match(rb"#!.*\bpython", first_line):
        return "python"
    return "shell" if re.match(rb"#!.*\b(ba|da)?sh\b", first_line) else None


def install_tools() -> None:
    """Creates the virtual environment, unless it was completed at this path from the same requirements."""
    requirements = HERE / "requirements.txt"
    stamp = TOOLS / "installed"
    expected = f"{TOOLS}\n{sys.version}\n{requirements.read_text()}"
    if stamp.exists() and stamp.read_text() == expected:
        return
    print(f"lint: installing ruff, mypy and shellcheck from PyPI into {TOOLS}", flush=True)
    subprocess.run([sys.executable, "-m", "venv", "--clear", TOOLS], check=True, timeout=TIMEOUT_SECONDS)
    subprocess.run(
        [TOOLS / "bin/pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check", "--requirement", requirements],
        check=True,
        timeout=TIMEOUT_SECONDS,
    )
    stamp.write_text(expected)


def changed_files(root: Path, base: str = "") -> set[str]:
    """What differs from `base`, or else from the upstream branch or the last commit, including untracked files."""

    def git(*arguments: str, check: bool = True) -> str:
        return subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=check, timeout=TIMEOUT_SECONDS).stdout

    fork = git("merge-base", "HEAD", base or "@{upstream}", check=bool(base)).strip() or "HEAD"
    tracked = git("diff", "--name-only", "--no-renames", "--relative", "-z", fork)
    return set((tracked + git("ls-files", "--others", "--exclude-standard", "-z")).split("\0"))


def import_path_uses(root: Path) -> Iterator[str]:
    """Yields a finding for each use of Python's import path. No file is exempt."""
    for path in source_files(root):
        if language_of(root / path) == "python":
            for number, line in enumerate((root / path).read_text().splitlines(), 1):
                if re.match(r"""[^#"']*\b(sys\.path|from sys import .*\bpath|site\.addsitedir)\b""", line):
                    yield f"{path}:{number}: uses sys.path; instead: set PYTHONPATH where the script is started"


def linter_runs(root: Path, only: set[str] | None) -> Iterator[tuple[list[str], list[str]]]:
    """Yields each linter's command line and the files to give it."""
    exempt = set((HERE / "baseline.txt").read_text().splitlines())
    files: dict[str, list[str]] = {language: [] for language in LANGUAGE_BY_SUFFIX.values()}
    for path in source_files(root):
        if str(path) not in exempt and (only is None or str(path) in only) and (language := language_of(root / path)):
            files[language].append(str(path))

    swift = os.environ.get("SWIFT", "swift")
    yield [swift, "format", "lint", "--strict", "--parallel", "--configuration", f"{REPOSITORY}/.swift-format"], files["swift"]
    yield [f"{TOOLS}/bin/shellcheck", "--external-sources", "--source-path=SCRIPTDIR", "--format=gcc"], files["shell"]
    yield [f"{TOOLS}/bin/ruff", "check", "--quiet", "--output-format=concise", f"--config={REPOSITORY}/ruff.toml"], files["python"]
    # New code may call exempt modules, which have no annotations. One run per file: scripts in different directories share module names.
    mypy = [f"{TOOLS}/bin/mypy", "--strict", "--follow-imports=silent", "--allow-untyped-calls", f"--cache-dir={TOOLS}/mypy"]
    for name in files["python"]:
        if not name.startswith("Tests/"):
            yield mypy, [name]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("root", nargs="?", type=Path, default=REPOSITORY, help="source tree to lint (default: this repository)")
    parser.add_argument("--changed", action="store_true", help="only files that differ from the upstream branch, or else from HEAD")
    parser.add_argument("--base", default="", help="with --changed: the commit to compare with instead")
    arguments = parser.parse_args()
    root = arguments.root.resolve()
    if not root.is_dir():
        parser.error(f"{root} is not a directory")
    failed = False
    for finding in import_path_uses(root):
        print(finding, flush=True)
        failed = True
    try:
        # Another run may be installing them.
        with (HERE / "requirements.txt").open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            install_tools()
        for command, files in linter_runs(root, only=changed_files(root, arguments.base) if arguments.changed else None):
            if files:
                # The benchmarks import the lab's modules.
                environment = os.environ | {"MYPYPATH": str(root / "Tests")}
                status = subprocess.run([*command, "--", *files], cwd=root, env=environment, timeout=TIMEOUT_SECONDS).returncode
                print(f"lint: {Path(command[0]).name} {'FAILED' if status else 'passed'}, files checked: {len(files)}", flush=True)
                failed |= status != 0
    except (OSError, subprocess.SubprocessError) as error:
        print(f"error: could not run the linters: {error}", file=sys.stderr)
        print("hint: they need swift, python3-venv (make setup) and, on first use, access to PyPI", file=sys.stderr)
        return 2
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
