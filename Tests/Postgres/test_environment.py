"""Neither libpq's variables nor an unusable temporary directory stop a daemon."""

import os
from unittest import mock

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, wait
from Lab.marks import loopback

pytestmark = [loopback, pytest.mark.postgres]

# Most of these alone keep libpq from connecting.
VARIABLES = {
    "PGSERVICE": "missing",
    "PGHOSTADDR": "127.0.0.9",
    "PGPASSWORD": "for-psql",
    "PGTARGETSESSIONATTRS": "standby",
    "PGCHANNELBINDING": "require",
    "PGTZ": "Nowhere/Else",
    "TMPDIR": "/nonexistent",
}


def test_cluster_forms_restarts_and_switches_over(lab):
    cluster = lab.cluster(2, extra=LONG_LEASE)
    cluster.nodes[0].initdb()
    with mock.patch.dict(os.environ, VARIABLES):
        cluster.start()
        cluster.restart_daemon(cluster.nodes[0])
        target = cluster.switch_over()
        cluster.wait_until_healthy()
    wait("the proxy leads to the new primary", 30, lambda: cluster.nodes[0].through("SHOW port") == str(target.port))
    expect(target.ask("SHOW timezone") != VARIABLES["PGTZ"], "the server has the daemon's PGTZ")
