"""`upgrade-check` of this program tells a cluster of the previous release which defaults change for it."""

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE
from Lab.marks import loopback
from Upgrade import released

pytestmark = [pytest.mark.upgrade, loopback, released.needs_release()]


def test_new_program_names_the_changed_defaults(lab):
    cluster = lab.cluster(2, extra=LONG_LEASE)
    cluster.program = released.install(lab)
    cluster.start()
    cluster.program = lab.program
    said = cluster.nodes[0].pgbastion("upgrade-check", "--binary", str(lab.program), check=False)
    print(said.stdout, said.stderr)
    expect("commits will wait for a replica" in said.stdout and "cloned beside its data" in said.stdout, "a change is not named")
    expect("commits will block" not in said.stdout, "two data nodes are told of a change for three")


def test_members_without_a_common_secret_are_refused(lab):
    cluster = lab.cluster(2, extra=LONG_LEASE)
    cluster.program = released.install(lab)
    first, second = cluster.nodes
    second.configuration.write_text(second.configuration.read_text().replace("auth_token: versions", "auth_token: another"))
    cluster.start(expects_tls=False)
    for program in (lab.program, cluster.program):
        cluster.program = program
        said = first.pgbastion("upgrade-check", "--binary", str(lab.program), "-o", "json", check=False)
        expect(said.returncode == 2 and "share no cluster secret" in said.stdout and "same API token" in said.stdout, said.stdout)
