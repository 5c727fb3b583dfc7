"""`pgbastion wait` outlasts a restart of the daemon that it asks."""

import re

import pytest
from Lab import expect

pytestmark = pytest.mark.recovery


def test_wait_across_daemon_restarts(lab):
    _, node, _ = lab.cluster(3)
    old = node.find("daemon")
    hint = re.search(r"`(pgbastion wait .*)`", node.run("pgbastion node restart node2 --daemon --yes"))[1]
    node.run(hint)
    expect(node.find("daemon") not in ([], old), "the wait ended before the daemon was restarted")

    # The operator's command is under way when the daemon stops, or is killed.
    for stop, change, condition in (("restart", "pause", "paused"), ("kill --kill-whom=main --signal=KILL", "resume", "resumed")):
        node.run(f"""set -e; pgbastion wait {condition} --timeout 2m & waiting=$!
            timeout 60 sh -c "until ss -Hxp | grep -q pid=$waiting,; do sleep 0.1; done"
            systemctl {stop} pgbastion; pgbastion wait healthy; pgbastion {change}; wait $waiting""")

    node.run("systemctl stop pgbastion")
    output = node.run("pgbastion wait leader --timeout 1s", check=False)
    expect(output.status == 5 and "no daemon answered" in output, f"exit status {output.status} without a daemon: {output}")
