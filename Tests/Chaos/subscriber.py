"""A logical subscriber of the ledger: a PostgreSQL server outside the cluster, connected through the primary ports of all nodes."""

import shutil
import subprocess
import time
from contextlib import closing
from pathlib import Path

from Lab import Failure
from Lab.wire import Session, get
from load import missing

SLOT = "ledger"
CATCH_UP_SECONDS = 60
# The end of the warning in `pgbastion status` for a consumer that may have skipped commits.
WARNING = "resynchronize the subscribed data"
PUBLISHER_SETUP = (
    "CREATE ROLE subscriber LOGIN REPLICATION", "GRANT SELECT ON ledger TO subscriber",
    "CREATE PUBLICATION ledger FOR TABLE ledger WITH (publish = 'insert')")
SETTINGS = """
listen_addresses = ''
fsync = off
autovacuum = off
shared_buffers = 16MB
max_wal_size = 64MB
dynamic_shared_memory_type = mmap
wal_retrieve_retry_interval = 500ms
wal_receiver_timeout = 6s
wal_receiver_status_interval = 1s
"""


def programs():
    """The newest PostgreSQL in Debian's layout, which the machines use too."""
    return max(Path("/usr/lib/postgresql").glob("*/bin"), key=lambda path: int(path.parent.name))


def slot_report(primary):
    """The slot's row in `pgbastion replication slots`; None if the primary has no usable slot."""
    answer = get(str(primary.path("/run/pgbastion/api.sock")), "/v1/operations/replication.slots", within=10)
    if not (answer or {}).get("data"):
        raise Failure(f"{primary.name} does not list its slots: {answer}")
    rows = [slot for slot in answer["data"]["slots"] if slot["name"] == SLOT and slot["node"] == primary.name]
    return next((slot for slot in rows if slot["wal_status"] != "lost"), None)


def is_slot_ready(primary):
    """Whether both replicas have a usable copy."""
    return len((slot_report(primary) or {}).get("ready_on") or []) == 2


class Subscriber:
    name = "the subscriber"

    def __init__(self, lab, machines):
        self.directory, self.log = lab.directory / "subscriber", lab.results / "subscriber.log"
        self.server = str(self.directory / ".s.PGSQL.5432")
        hosts = ",".join(machine.address for machine in machines)
        # Without the TCP settings, a machine that loses power during the handshake blocks the apply worker.
        self.source = (
            f"host={hosts} port=5432 dbname=postgres user=subscriber connect_timeout=3 keepalives_idle=3 keepalives_interval=1 "
            "tcp_user_timeout=6000")
        self.process = None

    def start(self):
        self.directory.mkdir()
        shutil.chown(self.directory, "postgres", "postgres")
        with open(self.log, "a") as log:
            options = {"user": "postgres", "group": "postgres", "cwd": "/", "stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            subprocess.run(
                [programs() / "initdb", "-D", self.directory, "-U", "chaos", "--auth=trust", "--no-sync", "--locale=C"],
                check=True, timeout=120, **options)
            (self.directory / "postgresql.auto.conf").write_text(SETTINGS)
            self.process = subprocess.Popen(
                [programs() / "postgres", "-D", self.directory, "-p", "5432", "-k", self.directory], **options)

    def stop(self):
        if self.process:
            self.process.terminate()

    def accepts_sessions(self):
        try:
            return bool(self.query("SELECT 1"))
        except OSError:
            return False

    def query(self, statement):
        with closing(Session(self.server, within=30)) as session:
            return session.query(statement, within=60)[0]

    def subscribe(self):
        # The key makes a change that arrives twice stop the subscription.
        self.query("CREATE TABLE ledger (number int PRIMARY KEY)")
        self.query(f"CREATE SUBSCRIPTION {SLOT} CONNECTION '{self.source}' PUBLICATION ledger")

    def drop_subscription_and_rows(self):
        """Leaves the slot, if there still is one, to the caller."""
        self.query(f"ALTER SUBSCRIPTION {SLOT} DISABLE")
        self.query(f"ALTER SUBSCRIPTION {SLOT} SET (slot_name = NONE)")
        self.query(f"DROP SUBSCRIPTION {SLOT}")
        self.query("DROP TABLE ledger")

    def skipped(self, expected, writers):
        """The rows of `expected` that will never arrive: changes come in commit order, and each writer's last row is there."""
        def has_caught_up(writer):
            # A later row of the same writer proves as much.
            rows = list(writer.times)
            last = max(expected.intersection(rows), default=0)
            return not last or self.query(f"SELECT FROM ledger WHERE number = ANY (ARRAY{[row for row in rows if row >= last]})")

        deadline = time.monotonic() + CATCH_UP_SECONDS
        while not all(map(has_caught_up, writers)):
            if time.monotonic() > deadline:
                tail = "\n".join(self.log.read_text(errors="replace").splitlines()[-8:])
                raise Failure(f"the subscriber did not catch up within {CATCH_UP_SECONDS} s:\n{tail}")
            time.sleep(0.3)
        return missing(self, expected, patience=0)
