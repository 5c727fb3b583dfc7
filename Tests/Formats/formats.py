#!/usr/bin/env python3
"""Fails when a stored or wire format differs from its recording, which this directory has for the current version.

Every type that can be encoded is a format, so a new one needs no entry here. Only in API_MODULES, whose types the OpenAPI document
describes, must a type be part of another format, or be decoded by another module.

--record writes the recording, and that commit's diff shows what has changed. A version is released once the table in docs/upgrading.md
has a row for it; from then on its recording is never rewritten.
"""

import difflib
import re
import sys
from collections import defaultdict
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parents[1]
API_MODULES = ("Operations", "HTTPAPI", "CommandLineInterface")
# Stored without Codable.
ROOTS = ("JournalLine.Kind", "BootstrapPolicy.OperatorAction")
DECLARATION = re.compile(
    r" *(?:(?:@\w+|package|public|private|fileprivate|indirect|final) )*(struct|enum|extension|class|protocol) ([\w.]+)([^{]*)\{(.*)")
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


def declarations() -> tuple[dict[str, dict[str, list[str]]], dict[str, dict[str, set[str]]], set[str]]:
    """The stored members and the conformances of every type, by qualified name and module, and the names of the types that are decoded."""
    members, conformances, decoded = defaultdict(dict), defaultdict(lambda: defaultdict(set)), set()
    for path in sorted((SOURCE / "Sources").rglob("*.swift")):
        module, text, scopes = path.relative_to(SOURCE / "Sources").parts[0], path.read_text(), []
        if module not in API_MODULES:
            decoded.update(re.findall(r"decode\(\s*\[?([A-Z][\w.]*)\]?\.self", text))
        for line in filter(str.strip, statements(text)):
            depth = len(line) - len(line.lstrip())
            scopes = [scope for scope in scopes if scope[0] < depth]
            if found := DECLARATION.match(line):
                name = ".".join([*(scope[1] for scope in scopes[-1:]), found[2]])
                own = [] if found[1] in ("extension", "protocol") else members[name].setdefault(module, [])
                scopes.append((depth, name, own))
                conformances[name][module].update(re.findall(r"\w+", re.sub(r"<.*>|where .*", "", found[3])))
                if inline := MEMBER.match(found[4].strip(" }")):
                    own.append(inline[1])
            elif scopes and depth == scopes[-1][0] + 4 and (member := MEMBER.match(line.strip())):
                scopes[-1][2].append(re.sub(r"^let ", "var ", member[1].strip()))
    return members, conformances, decoded


def formats() -> str:
    members, conformances, decoded = declarations()
    if missing := [root for root in ROOTS if root not in members]:
        sys.exit(f"formats: no declaration of {missing}")

    def is_encodable(protocols: set[str]) -> bool:
        return any(name in ("Codable", "Encodable") or any(map(is_encodable, conformances.get(name, {}).values())) for name in protocols)

    def declared(name: str, user: str) -> list[tuple[str, str]]:
        """Modules may use one name for different types."""
        modules = members.get(name, {})
        coded = [module for module in modules if is_encodable(conformances[name][module])]
        return [(name, module) for module in ([user] if user in modules else coded or modules)]

    waiting = [each for name in ROOTS for each in declared(name, "")]
    waiting += [(name, module) for name in decoded for module in members.get(name, {}) if module in API_MODULES]
    for name, modules in list(conformances.items()):
        for module in [module for module, protocols in modules.items() if module not in API_MODULES and is_encodable(protocols)]:
            waiting += declared(name, module)
    reached = set()
    while waiting:
        if (each := waiting.pop()) in reached:
            continue
        reached.add(each)
        name, module = each
        parts = name.split(".")
        for used in ["CodingKeys", *re.findall(r"\b[A-Z][\w]*(?:\.[A-Z]\w*)*", " ".join(members[name][module]))]:
            candidates = (".".join([*parts[:length], used]) for length in range(len(parts), -1, -1))
            waiting += declared(next((candidate for candidate in candidates if candidate in members), ""), module)
    return "".join(f"{name}: {member}\n" for name, module in sorted(reached) for member in members[name][module])


def main() -> int:
    version = re.search(r'static let version\b.* = "(.*)"', (SOURCE / "Sources/Operations/Catalogue/BuildInformation.swift").read_text())[1]
    recording, present = HERE / f"{version}.txt", formats()
    is_released = f"\n| {version} |" in (SOURCE / "docs/upgrading.md").read_text()
    if sys.argv[1:] == ["--record"] and not (is_released and recording.exists()):
        for earlier in HERE.glob("*.txt"):
            earlier.unlink()
        recording.write_text(present)
    if not recording.exists():
        sys.exit(f"formats: version {version} has no recording; make it with {Path(__file__).name} --record")
    if changes := list(difflib.unified_diff(recording.read_text().splitlines(), present.splitlines(), version, "source", n=0, lineterm="")):
        reason = f"version {version} is released" if is_released else f"the recording of {version} lacks it"
        print(*changes, f"✘ Test run: a format has changed, and {reason}; see docs/handbook.md#change-a-stored-or-wire-format", sep="\n")
        return 1
    print(f"✔ Test run: {len(present.splitlines())} fields and cases are as version {version} has them")
    return 0


if __name__ == "__main__":
    sys.exit(main())
