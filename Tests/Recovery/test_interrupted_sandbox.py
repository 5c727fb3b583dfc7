"""A command that makes its own sandbox removes it when it is interrupted."""

import os
import re
import signal
import subprocess
from pathlib import Path

import pytest
from Lab import expect, wait
from Lab.commands import run
from Lab.marks import loopback

pytestmark = [loopback, pytest.mark.runbooks]
COMMANDS = [
    "runbook test runbooks/tests --on sandbox --only switchover",
    "runbook run switchover --sandbox -p target=node2",
    "sandbox demo",
    "sandbox measure",
]


def sandbox_processes():
    """The lab has its own PID namespace."""
    return run("pgrep", "--list-full", "--full", "^postgres|/tmp/pgbastion-(runbook|demo|measure)-", check=False).strip()


def test_signal_removes_the_sandbox(lab):
    """In turn: the name of a sandbox has a process ID, which repeats in another lab."""
    for command in COMMANDS:
        interrupt(lab, command, signal.SIGINT, servers=1)
        interrupt(lab, command, signal.SIGTERM, servers=3)


def interrupt(lab, command, number, servers):
    print(f"-- {command}: {number.name}")
    words = [lab.program, *command.split()]
    process = subprocess.Popen(words, cwd=lab.program.parent, stdin=subprocess.DEVNULL, process_group=0)
    wait(f"{servers} servers run", 120, lambda: sandbox_processes().count("checkpointer") >= servers)
    directory = Path(re.search(r"serve --config (\S+)/node1/", sandbox_processes())[1])
    os.killpg(process.pid, number)
    status = process.wait(180)
    wait("the processes of the sandbox have ended", 10, lambda: not sandbox_processes())
    expect(not directory.exists(), f"{directory} is left")
    expect(status == 128 + number, f"exit status {status}")
