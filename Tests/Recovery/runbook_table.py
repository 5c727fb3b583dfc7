#!/usr/bin/env python3
"""Prints one row for each shipped runbook, from the output of the last tests. Fails if any has no result."""

import re
import sys
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]

outputs = "".join(path.read_text(errors="replace") for path in sorted(SOURCE.glob(".build/test-results/*/output")))
results = {name: rest for name, *rest in reversed(re.findall(r"(?m)^runbook result: (\S+) (\S+) (.*)$", outputs))}
names = sorted(path.stem for path in SOURCE.glob("runbooks/*.yaml"))
print("| Runbook | Manual steps | Result |\n|---|---|---|")
for name in names:
    print("| {} | {} | {} |".format(name, *results.get(name, ("-", "NOT RUN"))))
sys.exit(not results.keys() >= set(names))
