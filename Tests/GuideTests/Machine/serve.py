#!/usr/bin/env python3
"""serve.py PROGRAM FILE NAME...: boots lab machines as the guide's reader has them, and keeps them while FILE and the caller exist.

Prints `ready` and the id of each machine's process 1, for nsenter. The exit status is that of the lab's closing checks, in which
machines that are not called nodeN count as other databases.
"""

import os
import re
import sys
from functools import partial
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True

# A link beside this file leads to Tests/Lab.
from Lab import image, wait  # noqa: E402
from Lab.runner import run_alone  # noqa: E402

SETUP = """set -e
# The guide speaks of PostgreSQL 16; here it is the version that is installed.
[ -e /usr/lib/postgresql/16 ] || ln -s "$(ls /usr/lib/postgresql | sort -n | tail -1)" /usr/lib/postgresql/16
mkdir -p /backup
cp /usr/local/bin/pgbastion /root/pgbastion-new
# Users other than root reach systemd by D-Bus.
systemctl mask systemd-logind
systemctl start dbus
"""


def caller_pid(machine, caller_proc: int) -> str:
    """The machine's process 1 as the caller numbers it, which the caller's /proc tells of a process descriptor."""
    with open(f"self/fdinfo/{os.pidfd_open(machine.pid)}", opener=partial(os.open, dir_fd=caller_proc)) as information:
        return re.search(r"^Pid:\s*(\d+)", information.read(), re.MULTILINE)[1]


def main(program: str, file: str, *names: str) -> int:
    caller, caller_proc = os.getppid(), os.open("/proc", os.O_RDONLY)

    def serve(lab):
        for number, name in enumerate(names, 1):
            machine = lab.machine(name, number, watched=name.startswith("node"))
            machine.run(SETUP)
            for command in ("docker", "watch"):
                machine.write(f"/usr/local/sbin/{command}", (HERE / command).read_text(), mode=0o755)
            lab.leave_operator_files(machine)
        lab.enable_ssh()
        print("ready", *(caller_pid(machine, caller_proc) for machine in lab.machines))
        wait("the end of the tests", 7200, lambda: not (os.path.exists(file) and os.access(str(caller), os.F_OK, dir_fd=caller_proc)))

    return run_alone("guide", serve, lambda directory: image.with_program(directory, Path(program)))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 3 else __doc__)
