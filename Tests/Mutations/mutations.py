#!/usr/bin/env python3
"""Checks that the simulator's swarm catches each deliberate safety bug in Tests/Mutations/*.patch.

Every patch guards its bug with `Mutation.isActive("name")`, so one build of a patched copy serves all of them.
The exit status is 1 if a mutation survives or a seed fails without one, and 2 if a patch, the build or an argument is wrong.
"""

import argparse
import os
import re
import shutil
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

PATCHES = Path(__file__).resolve().parent
ROOT = PATCHES.parents[1]
COPY = ROOT / ".build/mutations"
VARIABLE = "PGBASTION_MUTATION"
MINIMUM_MUTATIONS = 30
BASELINE_SEEDS = 10
SEED_TIMEOUT_SECONDS = 300
SWITCH = f"""import Glibc

enum Mutation {{
    private static let active: String? = getenv("{VARIABLE}").map {{ String(cString: $0) }}

    static func isActive(_ name: String) -> Bool {{ active == name }}
}}
"""


class HarnessError(Exception):
    pass


@dataclass(frozen=True)
class Hunk:
    file: str
    before: str
    after: str


@dataclass(frozen=True)
class Mutation:
    path: Path
    rule: str
    seed: int | None
    hunks: list[Hunk]

    @property
    def name(self) -> str:
        return self.path.stem


@dataclass(frozen=True)
class Failure:
    seed: int
    checker: str
    detail: str


def read_mutation(path: Path) -> Mutation:
    header, *files = re.split(r"^--- a/.*\n\+\+\+ b/(.*)\n", path.read_text(), flags=re.M)
    rule, seed = re.search(r"^Rule: (.+)$", header, re.M), re.search(r"^Seed: (\d+|none)$", header, re.M)
    if not rule or not seed:
        raise HarnessError(f'{path.name}: the header needs the lines "Rule: IDS" and "Seed: NUMBER" or "Seed: none"')
    hunks = []
    for file, text in zip(files[::2], files[1::2], strict=True):
        for body in re.split(r"^@@.*\n", text, flags=re.M)[1:]:
            lines = body.splitlines(keepends=True)
            before, after = ("".join(line[1:] for line in lines if line[0] in marks) for marks in (" -", " +"))
            hunks.append(Hunk(file, before, after))
    switch = f'Mutation.isActive("{path.stem}")'
    if not hunks or not all(switch in hunk.after for hunk in hunks):
        raise HarnessError(f"{path.name}: every hunk must guard its change with {switch}")
    return Mutation(path, rule[1], int(seed[1]) if seed[1] != "none" else None, hunks)


def patched_files(mutations: list[Mutation]) -> dict[str, str]:
    """Hunks are placed by their text alone: with so little context, the nearest of several matches could be the wrong one."""
    files: dict[str, str] = {}
    problems = []
    for mutation in mutations:
        for hunk in mutation.hunks:
            source = ROOT / hunk.file
            text = files.get(hunk.file) or (source.read_text() if source.is_file() else "")
            matches = text.count("\n" + hunk.before)
            if matches != 1:
                problems.append(f"{mutation.path.name}: expected one match in {hunk.file}, found {matches}:\n{hunk.before}")
                continue
            files[hunk.file] = text.replace("\n" + hunk.before, "\n" + hunk.after)
            files[str(Path(*Path(hunk.file).parts[:2], "Mutation.swift"))] = SWITCH
    if problems:
        raise HarnessError("".join(problems) + "hint: update these patches to the present source; two patches cannot change one line")
    return files


def prepare_copy(patched: dict[str, str]) -> None:
    """Writes only the files that differ, so that the next build is incremental, and deletes those that the tree no longer has."""

    def sources(root: Path) -> list[Path]:
        paths = [*root.glob("Package.*"), *root.glob("Sources/**/*"), *root.glob("Tests/**/*"), *root.glob("runbooks/**/*")]
        return [path.relative_to(root) for path in paths if path.is_file()]

    wanted = {path: (ROOT / path).read_bytes() for path in sources(ROOT)} | {Path(file): text.encode() for file, text in patched.items()}
    for path in set(sources(COPY)) - set(wanted):
        (COPY / path).unlink()
    for path, content in wanted.items():
        target = COPY / path
        if not target.is_file() or target.read_bytes() != content:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(content)


def build() -> Path:
    swift = os.environ.get("SWIFT", "swift")
    options = ["-c", "release", "--product", "pgbastion-simulate", "--static-swift-stdlib", "-debug-info-format", "none"]
    if not shutil.which(swift) or subprocess.run([swift, "build", *options], cwd=COPY).returncode != 0:
        raise HarnessError(f"could not build the patched copy in {COPY} with {swift}")
    return COPY / ".build/release/pgbastion-simulate"


def run_seed(program: Path, seed: int, mutation: str) -> Failure | None:
    environment = os.environ | {VARIABLE: mutation, "SWIFT_BACKTRACE": "enable=no"}
    command = [str(program), str(seed), str(seed)]
    try:
        result = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=SEED_TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired:
        raise HarnessError(f"seed {seed} did not end within {SEED_TIMEOUT_SECONDS} s (mutation: {mutation or 'none'})") from None
    if result.returncode == 0:
        return None
    if -result.returncode in (signal.SIGILL, signal.SIGTRAP, signal.SIGABRT, signal.SIGSEGV):
        return Failure(seed, "crash", result.stderr.strip().partition("\n")[0] or signal.Signals(-result.returncode).name)
    verdict = re.search(r"\] FAILED (?:(\w+)(?: at \d+ ms)?: )?(.*)", result.stdout)
    if not verdict:
        raise HarnessError(f"{program} ended with status {result.returncode} and no verdict for seed {seed}: {result.stderr.strip()}")
    return Failure(seed, verdict[1] or "other", verdict[2])


def search(program: Path, mutation: Mutation, last_seed: int) -> Failure | None:
    recorded = [] if mutation.seed is None else [mutation.seed]
    for seed in dict.fromkeys([*recorded, *range(1, last_seed + 1)]):
        if failure := run_seed(program, seed, mutation.name):
            return failure
    return None


def baseline_passes(pool: ThreadPoolExecutor, program: Path, seeds: set[int]) -> bool:
    failures = [failure for failure in pool.map(lambda seed: run_seed(program, seed, ""), sorted(seeds)) if failure]
    for failure in failures:
        print(f"seed {failure.seed} fails without a mutation: {failure.checker}: {failure.detail}")
    return not failures


def run_mutations(program: Path, mutations: list[Mutation], last_seed: int, jobs: int, records: bool) -> bool:
    pool = ThreadPoolExecutor(jobs)
    try:
        baseline = set(range(1, BASELINE_SEEDS + 1))
        if not baseline_passes(pool, program, baseline):
            return False
        name_width = max(len(mutation.name) for mutation in mutations)
        print(f"{'mutation':{name_width}}  {'rule broken':12}  {'seed':>5}  caught by")
        caught: dict[Path, int] = {}
        for mutation, failure in zip(mutations, pool.map(lambda each: search(program, each, last_seed), mutations), strict=True):
            outcome = f"{failure.seed:5}  {failure.checker}: {failure.detail[:100]}" if failure else f"{'-':>5}  SURVIVED"
            print(f"{mutation.name:{name_width}}  {mutation.rule:12}  {outcome}", flush=True)
            if failure:
                caught[mutation.path] = failure.seed
        # A seed that fails anyway proves nothing about a mutation.
        if not baseline_passes(pool, program, set(caught.values()) - baseline):
            return False
    finally:
        pool.shutdown(cancel_futures=True)
    if records:
        for path, seed in caught.items():
            path.write_text(re.sub(r"^Seed: .*$", f"Seed: {seed}", path.read_text(), count=1, flags=re.M))
    print(f"{len(caught)} of {len(mutations)} mutations were caught by their recorded seed or by seeds 1 to {last_seed}")
    return len(caught) == len(mutations)


def pattern(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"not a regular expression: {error}") from None


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("filter", nargs="?", default="", type=pattern, help="regular expression for the names of the mutations to run")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="only check that every patch applies")
    mode.add_argument("--prepare", action="store_true", help="only write the patched copy to .build/mutations")
    mode.add_argument("--program", type=Path, help="use this pgbastion-simulate, built from the patched copy")
    parser.add_argument("--seeds", type=int, default=5000, help="last seed to try for each mutation (default: %(default)s)")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="seeds that run at once (default: all cores)")
    parser.add_argument("--record", action="store_true", help="write the seeds that caught the mutations into their patches")
    arguments = parser.parse_args()
    if arguments.seeds < 0 or arguments.jobs < 1:
        parser.error("--seeds must be at least 0, and --jobs at least 1")

    mutations = [read_mutation(path) for path in sorted(PATCHES.glob("*.patch"))]
    if len(mutations) < MINIMUM_MUTATIONS:
        raise HarnessError(f"there are {len(mutations)} mutations, and at least {MINIMUM_MUTATIONS} are required")
    selected = [mutation for mutation in mutations if arguments.filter.search(mutation.name)]
    if not selected:
        parser.error(f'no mutation matches "{arguments.filter.pattern}"')
    patched = patched_files(mutations)
    if arguments.check:
        print(f"all {len(mutations)} patches apply")
        return 0
    if not arguments.program:
        prepare_copy(patched)
    if arguments.prepare:
        print(COPY)
        return 0
    program = arguments.program.resolve() if arguments.program else build()
    return 0 if run_mutations(program, selected, arguments.seeds, arguments.jobs, arguments.record) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (HarnessError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2)
