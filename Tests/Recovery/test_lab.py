"""The lab itself: its closing checks notice what they are meant to notice."""

import pytest
from Lab import Failure, expect, wait
from Lab.marks import short

pytestmark = pytest.mark.recovery


def fails(check, message):
    try:
        check()
    except Failure as failure:
        return message in str(failure)
    return False


@short
def test_closing_checks_detect_violations(lab):
    (node,) = lab.cluster(1)
    kept = lab.write(3)
    snapshot = node.snapshot()
    lost = lab.write(2)
    lab.check()

    checking = {line.split()[1] for line in lab.invariant_log.read_text().splitlines()}
    expect(checking == {"daemon", "guard"}, f"invariants are checked by {checking}, not by daemon and guard")
    node.run("echo 'violation guard: no timer' >>/run/invariants.log", user="postgres")
    expect(fails(lab.check, "no timer"), "a broken invariant went unnoticed")
    lab.invariant_log.write_text("")

    node.revert(snapshot)
    node.power_on()
    expect(wait("the rows", 120, lambda: lab.rows(node)) == kept, "the machine was not reverted")
    expect(fails(lab.check, "lacks 2 of 5"), "lost rows went unnoticed")
    expect(fails(lambda: lab.reported_lost(lost, "all is well", "lost"), "not reported"), "a silent loss was accepted")
    lab.ledger.acknowledged -= lost

    node.run("mv /etc/pgbastion/notes.txt .")
    expect(fails(lab.check, "is gone"), "a missing file went unnoticed")
    node.run("mv notes.txt /etc/pgbastion/")

    other = lab.machine("node2")
    lab.configure(other)
    other.run("systemctl start pgbastion")
    wait("the primary of a second cluster is noticed", 120, lambda: fails(lab.check, "two writable servers: node1 and node2"))
    other.destroy()
    lab.watchers.pop().stop()


@short
def test_machine_killed_while_frozen_writes_nothing_more(lab):
    """The archive sequences inspect frozen machines, and take that for the state after the power cut."""
    node = lab.machine("node1")
    output = node.path("/root/output")
    for _ in range(5):
        node.power_on(wait_for_units=False)
        node.run("rm -f /root/output; for i in 1 2 3 4; do systemd-run bash -c 'while echo >>/root/output; do :; done'; done")
        wait("the first write", 60, output.exists)
        with node.frozen():
            size = output.stat().st_size
            node.kill_while_frozen()
        node.power_off()
        expect(output.stat().st_size == size, f"{output.stat().st_size - size} bytes were written after the kill")
