"""The client path of a new three-node cluster: real drivers, TLS, access rules and session state."""

import random
from types import SimpleNamespace

import full_server
import pytest
from access_rules import client_identity, differential
from certificates import certificates
from client_load import Drivers, node_modules
from deployment import Deployment
from driver_runs import connection_strings, daemon_restarts, switchovers
from end_to_end_tls import client_certificates, tls_limits
from Lab.loopback import LONG_LEASE
from Lab.marks import loopback, needs, needs_postgres, numbers, short, without_backups_and_runbooks
from pgbouncer import documented_configuration
from Postgres import servers
from proxy_process import proxy_process
from random_sessions import random_sessions
from session_state import changed_functions, chosen_sessions, invisible_state, released_sessions, session_state, undone_switchover

pytestmark = [loopback, pytest.mark.clients, without_backups_and_runbooks, *needs_postgres(18)]
ACCESS_PARTS = [connection_strings, differential, client_identity, certificates, client_certificates, tls_limits]
MOVE_PARTS = [session_state, invisible_state, chosen_sessions, switchovers, daemon_restarts]


def run_parts(lab, parts, is_short, seed):
    deployment = lab.cluster(name="clients", kind=Deployment)
    with lab.as_root():
        drivers = Drivers(lab.directory, deployment.programs, is_short)
        drivers.install()
    # Only libpq 17 and later can begin with a TLS handshake.
    newest_psql = servers.programs(18) / "psql"
    options = SimpleNamespace(
        short=is_short, seed=seed, switchovers=2 if is_short else 50, sessions=180, drivers=drivers, newest_psql=newest_psql)
    print(f"seed {seed}")
    deployment.start()
    for part in parts:
        lab.run_steps([part], deployment, options)
        deployment.wait_until_healthy()


@short
@pytest.mark.parametrize("parts", [ACCESS_PARTS, [*MOVE_PARTS, random_sessions]], ids=["access", "moves"])
def test_in_short(lab, parts):
    """Fewer rounds and clients; no Java, Node.js or PgBouncer."""
    run_parts(lab, parts, is_short=True, seed=1)


@short
def test_full_server(lab):
    deployment = lab.cluster(name="full", kind=Deployment)
    deployment.max_connections = 30
    deployment.edit("proxy: {", "proxy: {queue_timeout: 1s, queue_size: 2, ", reload=False)
    deployment.start()
    lab.run_steps([full_server.queue, full_server.operations], deployment)


@pytest.mark.timeout(3600)
@pytest.mark.parametrize(
    "version, sessions",
    [pytest.param(version, count, marks=needs_postgres(version)) for version, count in ((14, 3_000), (15, 3_500), (18, 3_500))])
def test_random_sessions(lab, version, sessions):
    deployment = lab.cluster(name="clients", version=version, extra=LONG_LEASE, kind=Deployment)
    deployment.start()
    (seed,) = numbers("SEED", [random.randrange(1 << 31)])
    print(f"seed {seed}")
    lab.run_steps([random_sessions], deployment, SimpleNamespace(seed=seed + version, sessions=sessions))


@needs(node_modules)
@pytest.mark.timeout(3600)
@pytest.mark.parametrize(
    "part", [*ACCESS_PARTS, *MOVE_PARTS, changed_functions, released_sessions, undone_switchover, proxy_process, documented_configuration])
def test_part(lab, part):
    run_parts(lab, [part], is_short=False, seed=numbers("SEED", [random.randrange(1 << 31)])[0])
