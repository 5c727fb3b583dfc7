"""How systemd restarts the daemon. `test_disturbances.py` checks that a primary rides that out."""

import signal
import time

import pytest
from Lab import expect, wait
from Lab.machine import send
from offsite_cluster import CONFIGURATION

pytestmark = pytest.mark.recovery
RESTARTS = 4


@pytest.mark.alone
def test_killed_daemon_is_started_within_a_second(lab):
    _, node, _ = nodes = lab.cluster(3)
    (killed,) = node.find("daemon")
    began = time.monotonic()
    send(killed, signal.SIGKILL)
    wait("another daemon runs", 60, lambda: node.find("daemon") not in ([], [killed]), interval=0.02)
    expect((seconds := time.monotonic() - began) < 1, f"the restart took {seconds:.1f} s")
    lab.wait_healthy(nodes)


def test_error_exit_is_retried_once_a_second(lab):
    _, node, _ = nodes = lab.cluster(3)
    node.run(f"cp -p {CONFIGURATION} /root/good.yaml && echo '[' >>{CONFIGURATION}")
    began = time.monotonic()
    expect(node.run("systemctl restart pgbastion", check=False).status != 0, "the daemon started with an invalid file")
    show = "systemctl show --property=NRestarts --value pgbastion"
    wait(f"{RESTARTS} restarts", 60, lambda: int(node.run(show, log=False)) >= RESTARTS)
    expect((seconds := time.monotonic() - began) >= RESTARTS, f"{RESTARTS} restarts took only {seconds:.1f} s")
    node.run(f"cp -p /root/good.yaml {CONFIGURATION}")
    wait("the daemon answers", 60, node.status)
    lab.wait_healthy(nodes)
