#!/usr/bin/env python3
"""Prints one row for each shipped runbook, from the output of the last tests. Fails if any was not run, or never killed."""

import re
import sys
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]

outputs = "".join(path.read_text(errors="replace") for path in sorted(SOURCE.glob(".build/test-results/*/output")))
results = {name: rest for name, *rest in reversed(re.findall(r"(?m)^runbook result: (\S+) (\S+) (.*)$", outputs))}
kills = {name: f"{count} in {steps} steps" for name, count, steps in re.findall(r"(?m)^runbook kills: (\S+) (\d+) (\d+)$", outputs)}
names = sorted(path.stem for path in SOURCE.glob("runbooks/*.yaml"))
print("| Runbook | Manual steps | Result | Kills |\n|---|---|---|---|")
for name in names:
    print("| {} | {} | {} | {} |".format(name, *results.get(name, ("-", "NOT RUN")), kills.get(name, "NOT KILLED")))
sys.exit(not results.keys() & kills.keys() >= set(names))
