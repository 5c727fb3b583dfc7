#!/usr/bin/env python3
"""upgrade.py OLD NEW: a cluster of the released program is upgraded node by node under load.

Shown: no failover, no restart of PostgreSQL, no acknowledged row lost, and at the end every member has proven the cluster's secret, so
that nobody is let in without it and replication is encrypted. If `upgrade-check --downgrade` allows it, every node is rolled back and
upgraded again. Then the upgrade is finalized, and a rollback is refused unless OLD has the same feature level. OLD may be packed (.xz).
As root it goes on as the user postgres.
"""
import json
import lzma
import os
import pathlib
import pwd
import shutil
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from Lab import invariants
from Lab.clients import Client


def wait(what, seconds, condition):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if condition():
            return
        time.sleep(0.1)
    raise SystemExit(f"FAILED: {what} did not come within {seconds} s")


class Writer(Client):
    """Inserts through the proxy of one node, and remembers what was acknowledged, and when."""

    def __init__(self, number, port):
        super().__init__(("127.0.0.1", port))
        self.number, self.next, self.acknowledged = number, 0, []

    def turn(self):
        self.next += 1
        self.session.query(f"INSERT INTO upgraded VALUES ({self.number}, {self.next})")
        self.acknowledged.append((time.monotonic(), f"{self.number}|{self.next}"))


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

    def rehearse(self, number, primary):
        """A person is shown the plan before the question, whichever release the leader has."""
        answer = self.ask(number, "switchover", "--dry-run")
        target = (answer.get("data") or {}).get("to")
        if not target or target == primary:
            raise SystemExit(f"FAILED: node{number} cannot say what a switchover would do: {answer}")
        print(f"node{number}: a switchover would go to {target}; {self.status(number)['raft'].get('leader_id')} leads", flush=True)

    def replace(self, number, program):
        pid_file = self.home(number) / "daemon.pid"
        pid = int(pid_file.read_text())
        os.kill(pid, signal.SIGTERM)
        wait(f"the end of the daemon of node{number}", 20, lambda: not is_running(pid))
        self.start(number, program)

    def replace_all(self, program, primary, what):
        for number in order_of(primary):
            print(f"node{number}: {what}", flush=True)
            self.replace(number, program)
            wait(f"a healthy cluster after node{number}", 60, lambda: self.is_healthy(number))
            if self.primary(number) != primary:
                raise SystemExit(f"FAILED: {primary} is not the primary any more")
            if program == self.program:
                self.rehearse(number, primary)

    def start_times(self):
        return [self.server(number, "SELECT pg_postmaster_start_time()") for number in range(1, 4)]

    def allows_rollback(self, program):
        checks = self.ask(1, "upgrade-check", "--downgrade", "--binary", str(program))["data"]["checks"]
        return next(check["result"] for check in checks if check["id"] == "upgrade.state_schema") != "fail"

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


def feature_level(program):
    """None for version 1.0.0, which does not report it."""
    answer = subprocess.run([program, "version", "-o", "json"], check=True, capture_output=True, text=True, timeout=60)
    return json.loads(answer.stdout)["data"].get("feature_level")


def order_of(primary):
    """The primary's node is the last one."""
    return sorted(range(1, 4), key=lambda number: f"node{number}" == primary)


def become(user):
    """In this process: another one might not be allowed to read this Python."""
    entry = pwd.getpwnam(user)
    os.initgroups(user, entry.pw_gid)
    os.setgid(entry.pw_gid)
    os.setuid(entry.pw_uid)
    os.environ["HOME"] = entry.pw_dir


def main(old, new):
    directory = pathlib.Path(tempfile.mkdtemp(prefix="pgbastion-upgrade-"))
    cluster_directory = directory / "cluster"
    invariant_log = invariants.create_log(directory / "invariants.log")
    os.environ[invariants.VARIABLE] = str(invariant_log)
    released = directory / "pgbastion"
    released.write_bytes(lzma.open(old).read() if old.endswith(".xz") else pathlib.Path(old).read_bytes())
    released.chmod(0o755)
    subprocess.run([released, "sandbox", "start", "--nodes", "3", "--dir", cluster_directory, "--detach"], check=True)
    cluster = Cluster(cluster_directory, new)
    ports = [node["basePort"] for node in cluster.nodes]
    writers = [Writer(number, port) for number, port in enumerate(ports, 1)]
    try:
        wait("a primary and its replicas", 60, lambda: cluster.is_healthy(1))
        primary = cluster.primary()
        for number in order_of(primary):
            rules = cluster.home(number) / "data" / "pg_hba.conf"
            rules.write_text("host postgres chaos samehost trust\n" + rules.read_text())
            cluster.server(number, "SELECT pg_reload_conf()")
        number = order_of(primary)[-1]
        cluster.server(number, "CREATE ROLE chaos LOGIN")
        cluster.server(number, "CREATE TABLE upgraded (writer int, number int, PRIMARY KEY (writer, number))")
        cluster.server(number, "ALTER TABLE upgraded OWNER TO chaos")
        for writer in writers:
            writer.start()
        start_times = cluster.start_times()
        cluster.replace_all(new, primary, "upgrading")
        levels = [cluster.home(number) / "state" / "feature-level" for number in order_of(primary)]
        is_closed = lambda: all(level.exists() and level.read_text().split()[1] == "2" for level in levels)
        wait("the decision that nobody is let in without proof", 30, is_closed)
        streams = "SELECT count(*) FILTER (WHERE ssl) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)"
        wait("encrypted replication", 60, lambda: cluster.server(number, streams) == "2\n")
        wait("a healthy cluster after it", 20, lambda: cluster.is_healthy(1))
        has_tags = subprocess.run([released, "node", "tag", "--help"], capture_output=True).returncode == 0
        if cluster.allows_rollback(released) != has_tags:
            raise SystemExit("FAILED: only a release that has node tags can read this cluster's log, but upgrade-check disagrees")
        if has_tags:
            cluster.replace_all(released, primary, "rolling back")
            cluster.replace_all(new, primary, "upgrading again")
        name = cluster.status(1)["cluster"]["name"]
        if not (answer := cluster.ask(1, "upgrade", "finalize", "--confirm", name)).get("data"):
            raise SystemExit(f"FAILED: the upgrade was not finalized: {answer}")
        if feature_level(released) != feature_level(new):
            wait("the refusal of a rollback", 10, lambda: not cluster.allows_rollback(released))
        elif not cluster.allows_rollback(released):
            raise SystemExit("FAILED: the feature level did not rise, but upgrade-check refuses a rollback")
        if cluster.start_times() != start_times:
            raise SystemExit("FAILED: PostgreSQL was restarted")
        if cluster.primary() != primary:
            raise SystemExit(f"FAILED: {primary} is not the primary any more")
        for writer in writers:
            writer.stop()
        rows = set(cluster.server(number, "SELECT writer, number FROM upgraded").split())
        acknowledged = sorted(row for writer in writers for row in writer.acknowledged)
        lost = {row for _, row in acknowledged} - rows
        if lost or not acknowledged:
            raise SystemExit(f"FAILED: {len(lost)} of {len(acknowledged)} acknowledged rows are lost")
        if found := invariants.violations(invariant_log):
            raise SystemExit(f"FAILED: {found[:10]}")
        pause = max(after[0] - before[0] for before, after in zip(acknowledged, acknowledged[1:]))
        print(f"ok: {len(acknowledged)} acknowledged rows, none lost; longest pause {pause:.2f} s")
        print(f"    {primary} stayed the primary; no server was restarted; the upgrade is finalized; replication is encrypted")
    except SystemExit:
        for number in range(1, 4):
            log = (cluster.home(number) / "daemon.log").read_text(errors="replace").splitlines()
            print(f"-- node{number}", *log[-25:], sep="\n")
        raise
    finally:
        for writer in writers:
            writer.is_over = True
        subprocess.run([new, "sandbox", "stop", "--dir", cluster_directory])
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    if os.geteuid() == 0:
        become("postgres")
    main(*map(os.path.abspath, sys.argv[1:]))
