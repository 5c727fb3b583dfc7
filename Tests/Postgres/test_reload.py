"""A daemon runs for years, and a certificate tool or configuration management may reload it every hour."""

import os
import signal

import pytest
from Lab import expect
from Lab.loopback import wait
from Lab.marks import loopback

pytestmark = [loopback, pytest.mark.postgres]
# Enough to fill a thread's 8 MB of stack, if each reload needs room for one more copy of the configuration.
RELOADS = 3000


def logged_reloads(node):
    return node.log.read_bytes().count(b"event=daemon.reloaded")


def test_daemon_survives_thousands_of_reloads(lab):
    cluster = lab.cluster(size=1)
    cluster.start()
    (node,) = cluster.nodes
    (daemon,), postmaster = node.processes("serve"), node.postmaster()
    for number in range(1, RELOADS + 1):
        os.kill(daemon, signal.SIGHUP)
        wait(f"reload {number} is logged", 30, lambda number=number: logged_reloads(node) == number, interval=0.001)
    cluster.wait_until_healthy()
    expect(node.processes("serve") == [daemon] and node.postmaster() == postmaster, "the daemon or PostgreSQL was restarted")
