#!/usr/bin/env python3
"""first_hour.py PACKAGE ROOT: follows docs/first-hour.md word for word, on three machines of their own (as root).

Before the page begins, somebody has put the package into /tmp of each machine, and has logged in by ssh from one to the other before.
"""

import os
import re
import shutil
import sys
import time

sys.dont_write_bytecode = True
from Lab import expect, wait
from Lab.pages import blocks
from Lab.runner import run_alone

AT_MOST = 15


def commands():
    """Machine and line, in the page's order."""
    return [(machine, line) for block in blocks("docs/first-hour.md") for machine in block.machines for line in block.text.splitlines()]


def follow(lab):
    steps = commands()
    expect(0 < len(steps) <= AT_MOST, f"the page has {len(steps)} commands, not up to {AT_MOST}")
    answers = []
    for number, (name, command) in enumerate(steps, 1):
        host, began = lab[name], time.monotonic()
        ends = "poweroff" in command
        answer = host.run(f"cd /tmp\n{command}", 300, check=not ends)
        if ends:
            host.power.wait(10)
            host.power_off()
        answers.append(answer)
        print(f"{number:2} {time.monotonic() - began:5.1f} s  {name}# {command}", flush=True)
    return answers


def test(package, lab):
    machines = [lab.machine(f"node{number}") for number in (1, 2, 3)]
    lab.enable_ssh()
    for host in machines:
        shutil.copyfile(package, host.path("/tmp/pgbastion_1.3.0_amd64.deb"))
    began = time.monotonic()
    *_, counted, status = follow(lab)
    expect(re.search(r"^ +2$", counted, re.MULTILINE), f"a visit is lost:\n{counted}")
    expect(re.search(r"^node[23] +primary", status, re.MULTILINE), f"nobody took over:\n{status}")
    print(f"the page took {time.monotonic() - began:.0f} s")
    machines[0].power_on()
    second = machines[1]
    wait("node1 as a replica", 120, lambda: second.run("pgbastion wait streaming,node=node1 --timeout 5s").status == 0)
    second.run("pgbastion wait healthy --timeout 60s")
    print(second.run("pgbastion status"))
    print("ok: the first hour, word for word")


if __name__ == "__main__":
    if len(sys.argv) != 3 or os.geteuid() != 0:
        raise SystemExit(__doc__)
    package, root = map(os.path.abspath, sys.argv[1:])
    sys.exit(run_alone("first-hour", lambda lab: test(package, lab), lambda _: [root]))
