"""A bad network on a busy machine: whether the primary stays where it is. Tests/Chaos/noise.py makes it, and tells more of a single run."""

import json
import os
import pathlib
import subprocess
import sys

from figures import row
from processes import Failure

TITLE = "Noise"
SECONDS = 900
# Machines are made of namespaces.
KEEPS_USER = True
# The lease of new clusters, and a shorter one that says how much room there is.
LEASES = {"3 s": 3000, "2.5 s": 2500}
METHOD = """Three machines in network namespaces run under load for {minutes} minutes. 20 % of their packets are lost and the rest delayed
by up to 100 ms, a process is stopped for 1 s every few seconds, and two busy loops run per CPU. Both clusters run at the same time. Every
failover and every demotion of a writable server is counted."""


def measure(context):
    if os.geteuid() != 0:
        raise Failure("machines are made of namespaces: run it as root")
    minutes = 0.5 if context.is_quick else 10
    test = pathlib.Path(__file__).resolve().parent.parent.parent / "Tests/Chaos/noise.py"
    runs = {
        name: subprocess.Popen(
            [sys.executable, test, "--minutes", str(minutes), "--lease", str(lease), "--loops", str(2 // len(LEASES)), "--seed", "1", "--to-the-end"],
            env={**os.environ, "PGBASTION_BINARY": str(context.program), "LAB_INVARIANTS": "off"}, stdout=subprocess.PIPE, text=True)
        for name, lease in LEASES.items()}
    rows = []
    for name, process in runs.items():
        told = process.communicate()[0].splitlines()
        for line in told[:-1]:
            context.say(f"lease of {name}: {line}")
        try:
            found = json.loads(told[-1])
        except (IndexError, ValueError):
            raise Failure(f"the cluster with a lease of {name} did not come to its end") from None
        limit = 0 if name == "3 s" else None
        rows.append(row(f"failovers and demotions, lease of {name}", "", found["events"], None, limit, 0))
        rows.append(row(f"longest time without a row, lease of {name}, s", "", found["pause"]))
    return {"rows": rows, "method": METHOD.format(minutes=minutes)}
