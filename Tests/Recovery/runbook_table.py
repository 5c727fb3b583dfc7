#!/usr/bin/env python3
"""Passes the output of the lab's runbook tests through, then prints one row for each shipped runbook. Fails if any has no result."""

import sys
from pathlib import Path

MARK = "runbook result:"


def main() -> int:
    results, has_passed = {}, False
    for line in sys.stdin:
        if line.startswith(MARK):
            name, manual, result = line.removeprefix(MARK).split(maxsplit=2)
            results.setdefault(name, (manual, result.strip()))
        else:
            print(line, end="", flush=True)
            has_passed = line.startswith("✔ Test run")
    names = sorted(path.stem for path in (Path(__file__).resolve().parents[2] / "runbooks").glob("*.yaml"))
    print("\n| Runbook | Manual steps | Result |\n|---|---|---|")
    for name in names:
        print("| {} | {} | {} |".format(name, *results.get(name, ("-", "NOT RUN"))))
    return 0 if has_passed and results.keys() >= set(names) else 1


if __name__ == "__main__":
    sys.exit(main())
