"""A power loss while PostgreSQL creates `postmaster.pid` leaves the file empty or filled with zeros (archive sequence 78)."""

import pytest

pytestmark = pytest.mark.recovery


@pytest.mark.parametrize("size", [0, 90])
def test_unwritten_lock_file(size, lab):
    """A replica starts again, and a former primary rejoins."""
    nodes = node1, _, node3 = lab.cluster(3)
    lab.write(10)
    for node in (node3, node1):
        lock = node.path(f"{node.sql('SHOW data_directory')}/postmaster.pid")
        node.power_off()
        lock.write_bytes(bytes(size))
        lab.write(10)
        node.power_on()
        lab.wait_healthy(nodes)
