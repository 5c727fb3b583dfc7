"""Every code block of docs/operations-guide.md, typed as it is printed."""

import pytest
from Lab import expect, pages
from Lab.marks import short

pytestmark = pytest.mark.recovery
PAGE = "docs/operations-guide.md"


@short
def test_every_block_works(lab):
    node1, node2, node3 = nodes = lab.cluster(3, settings={"api.bind_address": "0.0.0.0"})
    lab.write(10)
    node1.run("pgbastion pgconfig set cluster.data_backups=external --yes")
    followed = []

    def follow(heading, *expected, may_fail="^$"):
        output = lab.follow(PAGE, heading, may_fail=may_fail)
        followed.extend(block.text for block in pages.blocks(PAGE, heading))
        for text in expected:
            expect(text in output, f"{heading}: the output lacks {text!r}:\n{output}")

    follow("Calling the API from scripts", "split_brain", "replication_slots")
    follow("Adding a node", "node3")
    follow("Raft state backup and restore")
    # On a busy machine, `doctor` may warn about latency.
    follow("Troubleshooting", "node2", may_fail="^pgbastion doctor network$")
    follow("Monitoring")
    node1.run("test -s monitoring/pgbastion.rules.yaml && test -s monitoring/pgbastion.dashboard.json")

    follow("Graceful switchover")
    lab.wait_healthy(nodes)
    expect(lab.primary() is node2, "node2 is not the primary after the switchover")
    lab.write(10)

    follow("Pausing auto-failover")
    expect(node3.status()["paused"]["active"], "node3 does not know of the pause")
    node2.run(f"kill -QUIT $(head -n 1 {node2.sql('SHOW data_directory').strip()}/postmaster.pid)")
    follow("Manual failover")
    lab.wait_healthy(nodes)
    expect(lab.primary() is node1, "node1 is not the primary after the failover")

    follow("Log analysis", "event=failover.", "request_id=ticket-4711")
    follow("Upgrading pgbastion", "node3")
    follow("Removing a node")
    lab.wait_healthy([node1, node2])

    missed = [block.text for block in pages.blocks(PAGE) if block.text not in followed]
    expect(not missed, f"blocks that were not run: {missed}")
