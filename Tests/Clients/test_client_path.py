"""The client path of a new three-node cluster with `proxy.move_sessions`: real drivers, TLS, access rules and session state."""

import random
from types import SimpleNamespace

import pytest
from access_rules import client_identity, differential
from certificates import certificates
from client_load import Drivers, node_modules
from deployment import Deployment
from driver_runs import connection_strings, daemon_restarts, switchovers
from Lab.marks import loopback, needs, needs_postgres, numbers, short
from pgbouncer import documented_configuration
from Postgres import servers
from proxy_process import proxy_process
from session_state import session_state, undone_switchover

pytestmark = [loopback, pytest.mark.clients, *needs_postgres(18)]
SHORT_PARTS = [connection_strings, differential, client_identity, certificates, session_state, switchovers, daemon_restarts]


def run_parts(lab, parts, is_short, seed):
    deployment = lab.cluster(name="clients", kind=Deployment)
    with lab.as_root():
        drivers = Drivers(lab.directory, deployment.programs, is_short)
        drivers.install()
    # Only libpq 17 and later can begin with a TLS handshake.
    newest_psql = servers.programs(18) / "psql"
    options = SimpleNamespace(short=is_short, seed=seed, switchovers=2 if is_short else 50, drivers=drivers, newest_psql=newest_psql)
    print(f"seed {seed}")
    deployment.start()
    for part in parts:
        lab.run_steps([part], deployment, options)
        deployment.wait_until_healthy()


@short
def test_in_short(lab):
    """Fewer rounds and clients; no Java, Node.js or PgBouncer."""
    run_parts(lab, SHORT_PARTS, is_short=True, seed=1)


@needs(node_modules)
@pytest.mark.alone
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("part", [*SHORT_PARTS, undone_switchover, proxy_process, documented_configuration])
def test_part(lab, part):
    run_parts(lab, [part], is_short=False, seed=numbers("SEED", [random.randrange(1 << 31)])[0])
