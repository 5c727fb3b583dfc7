#!/usr/bin/env python3
"""members.py ONE OTHER: two programs in turn, on three nodes each: how long a change takes to be committed, and to elect a new leader.

As root it goes on as the user postgres. Both clusters run all the time, so that the load of the machine meets both.
"""
import http.client
import json
import os
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time

from sandbox_cluster import Cluster, become, wait
from Lab.wire import UnixConnection

COMMITS, ELECTIONS = 2000, 15


class Connection(UnixConnection):
    def ask(self, method, route, body=None):
        headers = {"Content-Type": "application/json"} if body else {}
        self.request(method, route, json.dumps(body) if body else None, headers)
        answer = self.getresponse()
        return answer.status, json.loads(answer.read() or b"null")


class Subject(Cluster):
    def __init__(self, folder, program):
        subprocess.run([program, "sandbox", "start", "--nodes", "3", "--dir", folder, "--detach"], check=True, stdout=subprocess.DEVNULL)
        super().__init__(folder, program)
        self.count, self.commits, self.elections = 0, [], []
        wait("a healthy cluster", 60, lambda: self.is_healthy(1))
        # A leader beside the primary hands over: until then a request could be sent on.
        wait("a leader elsewhere than the primary", 60, lambda: f"node{self.leader()}" not in ("nodeNone", self.primary()))

    def connection(self, number):
        return Connection(str(self.home(number) / "run" / "api.sock"), 10)

    def leader(self, others=()):
        """The number of the node that leads, None without one."""
        for number in set(range(1, 4)) - set(others):
            try:
                if self.connection(number).ask("GET", "/raft/state")[1]["is_leader"]:
                    return number
            except (OSError, http.client.HTTPException, ValueError, KeyError):
                continue
        return None

    def commit(self, connection):
        """A token is made, and revoked by the next call: nothing but an entry of the Raft log each."""
        name, verb = f"t{self.count // 2}", ("create", "revoke")[self.count % 2]
        self.count += 1
        began = time.perf_counter()
        order = {"name": name} | ({"role": "read"} if verb == "create" else {})
        status, answer = connection.ask("POST", f"/v1/operations/token.{verb}", order)
        self.commits.append((time.perf_counter() - began) * 1000)
        if status != 200:
            raise SystemExit(f"FAILED: {answer}")

    def elect(self):
        wait("a leader", 20, self.leader)
        lost = self.leader()
        os.kill(int((self.home(lost) / "daemon.pid").read_text()), signal.SIGKILL)
        began = time.perf_counter()
        while not self.leader([lost]):
            if time.perf_counter() - began > 20:
                raise SystemExit("FAILED: nobody was elected")
            time.sleep(0.002)
        self.elections.append((time.perf_counter() - began) * 1000)
        self.start(lost)
        wait("a healthy cluster", 60, lambda: self.is_healthy(lost))


def figures(values):
    return f"{statistics.median(values):8.2f} ms (least {min(values):.2f}, nine of ten below {sorted(values)[len(values) * 9 // 10]:.2f})"


def main(programs):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="pgbastion-members-"))
    subjects = []
    try:
        for number, program in enumerate(programs):
            subjects.append(Subject(folder / f"cluster{number}", program))
        connections = [subject.connection(subject.leader()) for subject in subjects]
        for _ in range(COMMITS):
            for subject, connection in zip(subjects, connections):
                subject.commit(connection)
        for _ in range(ELECTIONS):
            for subject in subjects:
                subject.elect()
        for subject in subjects:
            print(subject.program, f"  commit   {figures(subject.commits)}", f"  election {figures(subject.elections)}", sep="\n")
        print(f"load {os.getloadavg()[0]:.1f}")
    finally:
        for subject in subjects:
            subprocess.run([subject.program, "sandbox", "stop", "--dir", subject.directory], stdout=subprocess.DEVNULL)
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    if os.geteuid() == 0:
        become("postgres")
    main([os.path.abspath(path) for path in sys.argv[1:]])
