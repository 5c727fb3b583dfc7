"""Restarting the primary's daemon never restarts its server."""

import pytest
from Lab import expect, wait

pytestmark = pytest.mark.recovery


def test_daemon_stops_while_a_switchover_settles(lab):
    """node3 cannot follow the new primary, which keeps the switchover in its last phase."""
    nodes = node1, node2, node3 = lab.cluster(3)
    lab.write(10)
    startup = node3.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")
    node3.run(f"kill -STOP {startup}")
    node1.run("pgbastion switchover node2 --yes >/dev/null 2>&1 </dev/null &")
    wait("the last phase", 60, lambda: (node1.status().get("operation") or {}).get("phase") == "settle", interval=0.05)
    started = node2.sql("SELECT pg_postmaster_start_time()")
    node2.run("systemctl stop pgbastion")
    expect("a restart hold is in force" in node2.journal("--unit=pgbastion"), "the daemon stopped without a restart hold")
    node2.run("systemctl start pgbastion")
    node3.run(f"kill -CONT {startup}", check=False)
    lab.wait_healthy(nodes)
    expect(lab.primary() is node2 and node2.sql("SELECT pg_postmaster_start_time()") == started, "the primary was restarted")
