"""What the result of a test depends on, and the record of passed tests that `--resume` keeps. When in doubt, a file is an input."""

import ast
import hashlib
import json
import os
import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

import pytest

from .commands import run

HARNESS: tuple[str, ...] = ("Makefile", "Tests/Lab", "Tests/conftest.py", "Tests/pytest.ini")
PRODUCT: tuple[str, ...] = ("Package.swift", "Sources", "packaging", "runbooks")
VARIABLES: tuple[str, ...] = (
    "SEED", "SEEDS", "TIMES", "MINUTES", "FIRST_ROUND", "VERSIONS", "RESTORE_MEGABYTES", "OLD_PROGRAM",
    "LAB_PATRONI", "LAB_LEASE", "LAB_INVARIANTS",
)  # fmt: skip


@dataclass(frozen=True)
class Feature:
    """Sources that run only when a test asks for them, and so uses one of `words` in its code or in the commands of its pages."""

    directory: str
    words: str
    # The Swift files in `directory` that every daemon or command may run.
    shared: tuple[str, ...]


FEATURES: tuple[Feature, ...] = (
    Feature("Sources/PatroniMigration", r"patroni|pgbastion migrate", ("OtherManagerCheck", "ManagerProcess", "PatroniConfiguration")),
    Feature("Sources/VirtualIP", r"\bvip\b", ("NetworkInterface",)),
    Feature("Sources/LocalSandbox", r"sandbox", ("Sandbox", "SandboxEntry", "SandboxLayout", "SandboxProcesses")),
    Feature(
        "Sources/PostgresControl/Upgrade",
        r"major.upgrade|pg_upgrade|upgrade.postgres|postgres.upgrade",
        ("InstalledPrograms", "UpgradeChecker", "UpgradeJournal", "UpgradeRehearsal", "Upgrader"),
    ),
)


def is_within(name: str, paths: Iterable[str]) -> bool:
    return any(name == path or name.startswith(f"{path}/") for path in paths)


class Tree:
    """The files that git does not ignore, as they are now. Names are relative to `root`."""

    def __init__(self, root: Path) -> None:
        self.root = root
        listed = run("git", "-c", f"safe.directory={root}", "-C", root, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
        names = [name for name in sorted(listed.split("\0")) if (root / name).is_file()]
        self.digests: dict[str, str] = {name: hashlib.sha256((root / name).read_bytes()).hexdigest() for name in names}
        self.parsed: dict[str, list[ast.AST]] = {}

    def text(self, name: str) -> str:
        return (self.root / name).read_text()

    def nodes(self, name: str) -> list[ast.AST]:
        if name not in self.parsed:
            self.parsed[name] = list(ast.walk(ast.parse(self.text(name))))
        return self.parsed[name]

    def with_imports(self, names: Iterable[str]) -> set[str]:
        """These Python files, and what they import from their own directories and from Tests."""
        found, pending = set(), list(names)
        while pending:
            if (name := pending.pop()) in found or name not in self.digests:
                continue
            found.add(name)
            for node in self.nodes(name):
                if isinstance(node, ast.Import | ast.ImportFrom):
                    package = getattr(node, "module", None) or ""
                    for module in [package, *(f"{package}.{alias.name}" for alias in node.names)]:
                        pending += [f"{base}/{module.strip('.').replace('.', '/')}.py" for base in (Path(name).parent, "Tests")]
        return found

    def inputs(self, test_file: str, extra: Iterable[str] = (), unaffected_by: Iterable[str] = ()) -> list[str]:
        harness = [name for name in self.digests if is_within(name, HARNESS) and not name.endswith(".md")]
        code = self.with_imports([test_file, *(name for name in harness if name.endswith(".py"))]) - set(harness)
        strings = {node.value for name in code for node in self.nodes(name) if isinstance(node, ast.Constant)}
        named = {name for string in strings for name in (string, f"docs/{string}") if name in self.digests}
        # Data and scripts beside the code, such as the clients in Tests/Clients/drivers.
        folders = {str(Path(name).parent) for name in code} - {"Tests"}
        data = [name for name in self.digests if is_within(name, folders) and not re.fullmatch(r"Tests/\w+/\w+\.py|.*\.md", name)]

        commands = [block for name in named if name.endswith(".md") for block in re.findall(r"(?ms)^ *```.*?^ *```", self.text(name))]
        words = "\n".join([*map(self.text, code), *commands]).lower()
        unused = [feature for feature in FEATURES if not re.search(feature.words, words)]
        excluded = [*unaffected_by, *(feature.directory for feature in unused)]
        shared = [f"{feature.directory}/{name}.swift" for feature in unused for name in feature.shared]
        product = [name for name in self.digests if is_within(name, PRODUCT) and (name in shared or not is_within(name, excluded))]
        return sorted({*harness, *code, *named, *data, *product, *(name for name in self.digests if is_within(name, extra))})

    def key(self, names: Iterable[str], settings: Iterable[object] = ()) -> str:
        variables = [os.environ.get(name, "") for name in VARIABLES]
        return hashlib.sha256(repr([[(name, self.digests[name]) for name in names], variables, list(settings)]).encode()).hexdigest()[:20]


def keys_of(items: Iterable[pytest.Item], root: Path, settings: list[object]) -> dict[str, str]:
    """The key of each test, by its ID. A test without a lab runs other programs: unless it has `inputs`, all files count."""
    tree = Tree(root)
    known: dict[tuple[object, ...], str] = {}
    keys: dict[str, str] = {}
    for item in items:
        file = str(item.path.relative_to(root))
        extra, unaffected = (tuple(path for mark in item.iter_markers(name) for path in mark.args) for name in ("inputs", "unaffected_by"))
        is_known = "lab" in item.fixturenames or bool(extra)
        if (kind := (file, extra, unaffected, is_known)) not in known:
            known[kind] = tree.key(tree.inputs(file, extra, unaffected) if is_known else tree.digests, settings)
        keys[item.nodeid] = known[kind]
    return keys


class Record:
    """One line of JSON for each test that has passed, with its key and its duration."""

    def __init__(self, path: Path, keys: dict[str, str]) -> None:
        self.path, self.keys = path, keys
        entries = [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []
        self.passed: set[str] = {entry["test"] for entry in entries if keys.get(entry["test"]) == entry["key"]}
        # The latest duration, whatever the inputs were.
        self.seconds: dict[str, int] = {entry["test"]: entry["seconds"] for entry in entries}

    def add(self, test: str, seconds: float) -> None:
        with self.path.open("a") as file:
            print(json.dumps({"test": test, "key": self.keys[test], "seconds": round(seconds)}), file=file)
