"""A bad network on a busy machine: whether the primary stays where it is. Tests/Chaos/noise.py makes it, and tells more of a single run."""

import json
import os
import pathlib
import subprocess
import sys

from figures import row
from processes import Failure

TITLE = "Noise"
SECONDS = 3600
# Machines are made of namespaces.
KEEPS_USER = True
# The lease of new clusters, and a shorter one that says how much room there is.
LEASES = {"3 s": 3000, "2.5 s": 2500}
METHOD = """Three machines in network namespaces run under load for {minutes} minutes a round. 20 % of their packets are lost and the rest delayed
by up to 100 ms, a process is stopped for 1 s every few seconds, and two busy loops run per CPU. Both clusters run at the same time. Every
failover, demotion and restart of the primary is a finding. A suspension is none: it delays commits, but loses no session."""


def measure(context):
    if os.geteuid() != 0:
        raise Failure("machines are made of namespaces: run it as root")
    minutes = 0.5 if context.is_quick else 10
    rounds = [measure_round(context, minutes=minutes, seed=seed) for seed in range(1, context.rounds + 1)]
    rows = []
    for name in LEASES:
        limit = 0 if name == "3 s" else None
        events = sum(found[name]["events"] for found in rounds)
        rows.append(row(f"failovers and restarts in all rounds, lease of {name}", "", events, None, limit, 0))
        rows.append(row(f"suspensions in all rounds, lease of {name}", "", sum(found[name]["suspensions"] for found in rounds)))
        rows.append(row(f"longest write downtime, lease of {name}, s", "", [found[name]["pause"] for found in rounds]))
    return {"rows": rows, "method": METHOD.format(minutes=minutes)}


def measure_round(context, minutes, seed):
    """The result of each cluster, by its lease."""
    test = pathlib.Path(__file__).resolve().parent.parent.parent / "Tests/Chaos/noise.py"
    options = ["--minutes", str(minutes), "--loops", str(2 // len(LEASES)), "--seed", str(seed), "--to-the-end"]
    runs = {
        name: subprocess.Popen(
            [sys.executable, test, "--lease", str(lease), *options],
            env={**os.environ, "PYTHONPATH": str(test.parents[1]), "PGBASTION_BINARY": str(context.program), "LAB_INVARIANTS": "off"},
            stdout=subprocess.PIPE, text=True)
        for name, lease in LEASES.items()}
    results = {}
    for name, process in runs.items():
        lines = process.communicate()[0].splitlines()
        for line in lines[:-1]:
            context.say(f"round {seed}, lease of {name}: {line}")
        try:
            results[name] = json.loads(lines[-1])
        except (IndexError, ValueError):
            raise Failure(f"the run with a lease of {name} did not finish") from None
    return results
