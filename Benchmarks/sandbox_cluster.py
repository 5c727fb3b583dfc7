"""A sandbox cluster as idle.py and members.py drive it."""

import json
import os
import pathlib
import pwd
import signal
import subprocess
import time


def wait(what, seconds, condition):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if condition():
            return
        time.sleep(0.1)
    raise SystemExit(f"FAILED: {what} did not come within {seconds} s")


class Cluster:
    def __init__(self, directory, program):
        self.directory, self.program = directory, program
        self.nodes = json.loads((directory / "sandbox.json").read_text())["nodes"]

    def home(self, number):
        return self.directory / f"node{number}"

    def ask(self, number, *words):
        command = [str(self.program), *words, "-c", str(self.home(number) / "pgbastion.yaml"), "-o", "json"]
        answer = subprocess.run(command, capture_output=True, text=True, timeout=60)
        try:
            return json.loads(answer.stdout)
        except json.JSONDecodeError:
            return {}

    def status(self, number):
        answer = self.ask(number, "status")
        return answer.get("data") or answer

    def primary(self, number=1):
        return (self.status(number).get("primary") or {}).get("name")

    def is_healthy(self, number):
        state = self.status(number)
        return len([node for node in state.get("nodes") or [] if node.get("healthy")]) == len(self.nodes) and not state.get("operation")

    def server(self, number, sql):
        """What the node's own server answers to its superuser."""
        place = ["-h", str(self.home(number) / "run"), "-p", str(self.nodes[number - 1]["basePort"] + 5), "-U", "postgres"]
        command = ["psql", "-XAtq", "-v", "ON_ERROR_STOP=1", *place, "-d", "postgres", "-c", sql]
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=30).stdout

    def replace(self, number, program):
        pid_file = self.home(number) / "daemon.pid"
        pid = int(pid_file.read_text())
        os.kill(pid, signal.SIGTERM)
        wait(f"the end of the daemon of node{number}", 20, lambda: not is_running(pid))
        self.start(number, program)

    def start(self, number, program):
        with open(self.home(number) / "daemon.log", "a") as log:
            started = subprocess.Popen(
                [str(program), "serve", "--config", str(self.home(number) / "pgbastion.yaml")],
                stdout=log, stderr=log, stdin=subprocess.DEVNULL, start_new_session=True)
        (self.home(number) / "daemon.pid").write_text(str(started.pid))


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except FileNotFoundError:
        return False


def become(user):
    """In this process: another one might not be allowed to read this Python."""
    entry = pwd.getpwnam(user)
    os.initgroups(user, entry.pw_gid)
    os.setgid(entry.pw_gid)
    os.setuid(entry.pw_uid)
    os.environ["HOME"] = entry.pw_dir
