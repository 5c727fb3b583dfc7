#!/usr/bin/env python3
"""Fails when a stored or wire format changes while the version stays the same.

The formats are the Codable declarations that ROOTS lead to. This directory has their recording for the current version, which is never
rewritten once it is released. After giving the program a new version, and naming it in docs/upgrading.md, replace the recording with
--record: that commit's diff shows what has changed between the versions.
"""

import difflib
import re
import sys
from collections import defaultdict
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parents[1]
MODULES = ("ClusterModel", "FailoverCore", "RaftCore", "RaftIO", "NodeCore", "Guard", "BackupArchive", "Runbooks/Journal")
ROOTS = (
    "ClusterEntry", "ClusterState", "NodeMessage", "ClusterRequest", "ClusterReply", "NodeRequest", "NodeReply", "NodeReport",
    "JournalLine.Kind",
)  # fmt: skip
# Everything that these modules encode is stored or sent.
WHOLE_MODULES = ("RaftCore", "RaftIO", "NodeCore", "Guard", "BackupArchive")
DECLARATION = re.compile(r"( *)(?:(?:package|private|fileprivate|indirect|final) )*(struct|enum|extension|class) ([\w.]+)([^{]*)\{(.*)")
MEMBER = re.compile(r"(?:@\w+ )*(?:(?:package|public|private|fileprivate|internal)(?:\(set\))? )*((?:var|let) \w+[^{]*|case .*)$")


def statements(text: str):
    """Lines without comments, joined while a bracket is open."""
    pending = ""
    for line in text.splitlines():
        pending += re.sub(r"\s*//.*", "", line.strip() if pending else line) + (" " if line.endswith(",") else "")
        is_member = re.match(r"\s*(case|(package )?(var|let)) ", pending)
        if not (is_member and (pending.count("(") > pending.count(")") or pending.endswith(", "))):
            yield pending
            pending = ""


def declarations() -> tuple[dict[str, list[str]], set[str]]:
    """The stored members of every type by its qualified name, and the Codable types of WHOLE_MODULES."""
    members, roots = defaultdict(list), set()
    for module in MODULES:
        for path in sorted((SOURCE / "Sources" / module).rglob("*.swift")):
            scopes = []
            for line in filter(str.strip, statements(path.read_text())):
                depth = len(line) - len(line.lstrip())
                scopes = [scope for scope in scopes if scope[0] < depth]
                if found := DECLARATION.match(line):
                    name = ".".join([*(scope[1] for scope in scopes[-1:]), found[3]])
                    scopes.append((depth, name))
                    if inline := MEMBER.match(found[5].strip(" }")):
                        members[name].append(inline[1])
                    if module in WHOLE_MODULES and "Codable" in found[4]:
                        roots.add(name)
                elif scopes and depth == scopes[-1][0] + 4 and (member := MEMBER.match(line.strip())):
                    members[scopes[-1][1]].append(re.sub(r"^let ", "var ", member[1].strip()))
    return members, roots


def formats() -> str:
    members, roots = declarations()
    missing = [root for root in ROOTS if root not in members]
    if missing:
        sys.exit(f"formats: no declaration of {missing}")
    reached, waiting = set(), [*ROOTS, *roots]
    while waiting:
        if (name := waiting.pop()) in reached or name not in members:
            continue
        reached.add(name)
        parts = name.split(".")
        for used in ["CodingKeys", *re.findall(r"\b[A-Z][\w]*(?:\.[A-Z]\w*)*", " ".join(members[name]))]:
            candidates = (".".join([*parts[:length], used]) for length in range(len(parts), -1, -1))
            waiting.append(next((candidate for candidate in candidates if candidate in members), ""))
    return "".join(f"{name}: {member}\n" for name in sorted(reached) for member in members[name])


def main() -> int:
    version = re.search(r'static let version = "(.*)"', (SOURCE / "Sources/Operations/Catalogue/BuildInformation.swift").read_text())[1]
    recording, present = HERE / f"{version}.txt", formats()
    if f"| {version} |" not in (SOURCE / "docs/upgrading.md").read_text():
        sys.exit(f"formats: the table of versions in docs/upgrading.md has no row for {version}")
    if not recording.exists():
        if sys.argv[1:] != ["--record"]:
            sys.exit(f"formats: version {version} has no recording; make it with {Path(__file__).name} --record")
        for earlier in HERE.glob("*.txt"):
            earlier.unlink()
        recording.write_text(present)
    if changes := list(difflib.unified_diff(recording.read_text().splitlines(), present.splitlines(), version, "source", n=0, lineterm="")):
        print(*changes, f"✘ Test run: a format has changed since {version}; see docs/handbook.md#change-a-stored-or-wire-format", sep="\n")
        return 1
    print(f"✔ Test run: {len(present.splitlines())} fields and cases are as version {version} has them")
    return 0


if __name__ == "__main__":
    sys.exit(main())
