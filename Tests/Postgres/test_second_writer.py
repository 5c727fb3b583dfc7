"""A standby cluster is promoted only if its upstream has handed over, or an operator says that it is dead."""

import shutil

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, wait
from Lab.marks import loopback

pytestmark = [loopback, pytest.mark.postgres]


def pair(lab, port):
    blue = lab.cluster(1, "blue", extra=LONG_LEASE)
    blue.start()
    (old,) = blue.nodes
    (new,) = lab.cluster(1, "green", extra=f"{LONG_LEASE}standby_cluster: {{host: 127.0.0.1, port: {getattr(old, port)}}}\n").nodes
    (new.state / "postgresql").mkdir()
    shutil.copy(old.state / "postgresql/secrets.json", new.state / "postgresql")
    new.start()
    wait("it follows", 90, lambda: [found.get("standing") for found in new.status().get("nodes") or []] == ["ready"])
    return old, new


def promote(node, *options):
    node.pgbastion("wait", "lag<=0")
    return node.pgbastion("standby", "promote", "--confirm", "green", *options, check=False)


def expect_refusal(node, check, *options):
    done = promote(node, *options)
    expect(done.returncode == 3 and check in done.stderr, f"exit {done.returncode}: {done.stdout}{done.stderr}")


@pytest.mark.parametrize("port", ["port", "writes"])
def test_cutover_needs_the_fence_and_no_flag(lab, port):
    old, new = pair(lab, port)
    expect_refusal(new, "upstream.not_writable")
    expect_refusal(new, "upstream.not_writable", "--assume-dead")
    old.pgbastion("pause")
    old.pgbastion("node", "fence", "node1", "--yes")
    done = promote(new)
    expect(done.returncode == 0, done.stderr)


def test_lost_upstream_needs_the_operators_word(lab):
    old, new = pair(lab, "port")
    old.lose_power()
    expect_refusal(new, "upstream.shut_down")
    done = promote(new, "--assume-dead")
    expect(done.returncode == 0, done.stderr)
