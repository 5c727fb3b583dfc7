#!/usr/bin/env python3
"""Tests the client path on a new three-node cluster with `proxy.move_sessions`: real drivers, TLS, access rules and session state.

When started as root, the cluster and its clients run as user postgres.
"""

import argparse
import encodings.idna  # noqa: F401  (loaded on first use, when this Python may be unreadable for user postgres)
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Postgres"))

import servers  # noqa: E402
from cluster import Failure  # noqa: E402
from deployment import Deployment  # noqa: E402
from load import Drivers  # noqa: E402
from versions import become, place  # noqa: E402

import test_access  # noqa: E402
import test_load  # noqa: E402
import test_pgbouncer  # noqa: E402
import test_process  # noqa: E402
import test_state  # noqa: E402
import test_tls  # noqa: E402

PARTS = {
    "strings": test_load.connection_strings,
    "access": test_access.differential,
    "identity": test_access.client_identity,
    "certificates": test_tls.certificates,
    "state": test_state.session_state,
    "undone": test_state.undone_switchover,
    "switchovers": test_load.switchovers,
    "restarts": test_load.daemon_restarts,
    "process": test_process.proxy_process,
    "pgbouncer": test_pgbouncer.documented_configuration,
}
NOT_SHORT = {"undone", "process", "pgbouncer"}


def run_parts(directory, programs, options):
    """Runs every part, also after a failure, as long as the cluster is healthy. Returns whether all passed."""
    deployment = Deployment(directory, programs)
    failed = []
    try:
        deployment.start()
        for name in options.parts:
            began = time.monotonic()
            try:
                summary = PARTS[name](deployment, options)
                print(f"✔ {name}: {summary}; {time.monotonic() - began:.0f} s", flush=True)
            except Exception as error:
                failed.append(name)
                report(name, error)
                deployment.end_of_logs()
            deployment.wait_until_healthy()
        deployment.check_invariants()
    except Exception as error:
        failed.append("cluster")
        report("cluster", error)
        deployment.end_of_logs()
    finally:
        deployment.stop()
    if failed:
        print(f"error: failed with seed {options.seed}: {', '.join(failed)}")
    return not failed


def report(name, error):
    if not isinstance(error, Failure):
        traceback.print_exc()
    print(f"✘ {name}: {error}", flush=True)


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)} (default: all)")
    parser.add_argument("--short", action="store_true", help="fewer rounds and clients, no Java, Node.js or PgBouncer")
    parser.add_argument("--switchovers", type=int, help="under load (default: 50, with --short 2)")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 31), help="of the generated access rules (default: random)")
    parser.add_argument("--postgres", type=int, default=15, help="major version of the servers (default: 15)")
    options = parser.parse_intermixed_args()
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"unknown part: {', '.join(sorted(unknown))}; the parts are {', '.join(PARTS)}")
    if options.switchovers is None:
        options.switchovers = 2 if options.short else 50
    if options.switchovers < 1:
        parser.error("--switchovers must be at least 1")
    if not options.program.is_file():
        parser.error(f"{options.program} does not exist; `make program` builds it")
    options.parts = options.parts or [name for name in PARTS if not (options.short and name in NOT_SHORT)]
    return options


def main():
    options = parse_arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # User postgres may be unable to read the source tree, so everything that it needs is copied or read first.
    tools = Path(tempfile.mkdtemp(prefix="pgbastion-clients-tools-"))
    directory = Path(tempfile.mkdtemp(prefix="pgbastion-clients-", dir=place()))
    try:
        tools.chmod(0o755)
        shutil.copy(options.program, tools / "pgbastion")
        (tools / "pgbastion").chmod(0o755)
        (directory / "pgbastion").symlink_to(tools / "pgbastion")
        programs = servers.programs(options.postgres)
        # Only libpq 17 and later can begin with a TLS handshake.
        options.newest_psql = servers.programs(18) / "psql"
        options.drivers = Drivers(tools, programs, is_short=options.short)
        if {"strings", "switchovers", "restarts"} & set(options.parts):
            options.drivers.install()
        if os.geteuid() == 0:
            shutil.chown(directory, "postgres", "postgres")
            return run_as_postgres(lambda: run_parts(directory, programs, options))
        return 0 if run_parts(directory, programs, options) else 1
    except (Failure, servers.Missing, subprocess.SubprocessError) as error:
        print(f"error: {error}")
        return 1
    finally:
        shutil.rmtree(directory, ignore_errors=True)
        shutil.rmtree(tools, ignore_errors=True)


def run_as_postgres(body):
    sys.stdout.flush()
    if child := os.fork():
        # The child stops the cluster before this process deletes its files. Ctrl-C reaches both.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        signal.signal(signal.SIGTERM, lambda *_: os.kill(child, signal.SIGTERM))
        return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    status = 1
    try:
        become("postgres")
        os.chdir("/")
        status = 0 if body() else 1
    except Exception:
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        os._exit(status)


if __name__ == "__main__":
    sys.exit(main())
