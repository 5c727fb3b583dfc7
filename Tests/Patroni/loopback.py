"""A cluster on loopback whose files a test edits, and the frame of the scripts that use one."""

import argparse
import encodings.idna  # noqa: F401  (loaded on first use, when this Python may be unreadable for user postgres)
import http.client
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / name) for name in ("Postgres", "Clients")]

import servers  # noqa: E402
from cluster import Cluster, Failure, free_ports, send, wait  # noqa: E402
from deployment import expect  # noqa: E402
from Lab.wire import SQLError, Session  # noqa: E402
from run import run_as_postgres  # noqa: E402
from versions import place  # noqa: E402

__all__ = ["LoopbackCluster", "SQLError", "Session", "expect", "free_ports", "main", "request", "run_steps", "send", "start", "wait"]

# So that a busy machine causes no failover.
LEASE = "failover: {primary_lease: 10s}\n"


def request(node, path, method="GET"):
    """The status and the body of the answer of the node's API port."""
    connection = http.client.HTTPConnection("127.0.0.1", node.api, timeout=10)
    try:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


class LoopbackCluster(Cluster):
    def __init__(self, name, directory, programs, nodes, extra=""):
        super().__init__(name, directory, (directory / "pgbastion").resolve(), programs, nodes, LEASE + extra)

    def start(self):
        self.nodes[0].start()
        wait("the first node serves", 120, lambda: self.is_whole(1))
        self.join_others()
        self.wait_until_healthy()

    def join_others(self):
        first, *others = self.nodes
        for node in others:
            node.start()
        for node in others:
            words = ("peer", "add", node.name, f"127.0.0.1:{node.raft}")
            wait(f"{node.name} is a member", 60, lambda words=words: first.pgbastion(*words, check=False).returncode == 0)

    def wait_until_healthy(self):
        wait("every node is healthy", 120, self.is_whole)

    def edit(self, old, new, nodes=None, reload=True):
        """Replaces a text in the configuration files."""
        for node in nodes or self.nodes:
            text = node.configuration.read_text()
            expect(old in text, f"{node.configuration} lacks {old}")
            node.configuration.write_text(text.replace(old, new))
            if reload:
                node.pgbastion("config", "reload")

    def switch_over(self, target):
        def has_switched():
            done = target.pgbastion("switchover", "--to", target.name, "--yes", check=False)
            # These refusals change nothing, and pass by themselves.
            expect(done.returncode == 0 or "refused" in done.stderr or "in progress" in done.stderr, done.stderr.strip())
            return done.returncode == 0

        wait(f"{target.name} takes over", 90, has_switched)
        self.wait_until_healthy()


def run_steps(clusters, steps, *arguments):
    """Calls each step with `arguments`, then stops `clusters`, to which a step may add. Returns whether all passed.

    Each step builds on the one before, so the first failure ends the run.
    """
    try:
        for step in steps:
            began = time.monotonic()
            step(*arguments)
            for cluster in clusters:
                cluster.check_invariants()
            print(f"✔ {step.__name__}: {time.monotonic() - began:.0f} s", flush=True)
        return True
    except Exception as error:
        if not isinstance(error, Failure):
            traceback.print_exc()
        for cluster in clusters:
            cluster.end_of_logs()
        print(f"✘ {step.__name__}: {error}", flush=True)
        return False
    finally:
        for cluster in clusters:
            cluster.stop()


def start(cluster, *_):
    """The first of the steps on one cluster."""
    cluster.start()


def main(description, test, install=None, parts=()):
    """Runs `test(directory, programs, tools)`, as user postgres when started as root. `install(tools)` runs before, as the caller.

    With `parts`, the command line selects among these names, and `test` also gets the selected ones.
    """
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("program", type=Path)
    parser.add_argument("--postgres", type=int, default=15, help="major version of the servers (default: 15)")
    if parts:
        parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(parts)} (default: all)")
    options = parser.parse_args()
    selection = [options.parts or parts] if parts else []
    if parts and (unknown := set(options.parts) - set(parts)):
        parser.error(f"unknown parts: {', '.join(sorted(unknown))}")
    if not options.program.is_file():
        parser.error(f"{options.program} does not exist; `make program` builds it")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # User postgres may be unable to read the source tree.
    tools = Path(tempfile.mkdtemp(prefix="pgbastion-patroni-tools-"))
    directory = Path(tempfile.mkdtemp(prefix="pgbastion-patroni-", dir=place()))
    try:
        tools.chmod(0o755)
        shutil.copy(options.program, tools / "pgbastion")
        (tools / "pgbastion").chmod(0o755)
        (directory / "pgbastion").symlink_to(tools / "pgbastion")
        programs = servers.programs(options.postgres)
        if install:
            install(tools)
        if os.geteuid() != 0:
            return 0 if test(directory, programs, tools, *selection) else 1
        shutil.chown(directory, "postgres", "postgres")
        return run_as_postgres(lambda: test(directory, programs, tools, *selection))
    except (Failure, servers.Missing, subprocess.SubprocessError) as error:
        print(f"error: {error}")
        return 1
    finally:
        shutil.rmtree(directory, ignore_errors=True)
        shutil.rmtree(tools, ignore_errors=True)
