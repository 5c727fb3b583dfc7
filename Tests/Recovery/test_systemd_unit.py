"""How systemd restarts the daemon. `test_disturbances.py` checks that it is quick after a crash."""

import time

import pytest
from Lab import expect, wait

pytestmark = pytest.mark.recovery
CONFIGURATION = "/etc/pgbastion/pgbastion.yaml"
RESTARTS = 4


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
