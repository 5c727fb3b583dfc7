"""The recovery kit: where it may be kept, and that it alone restores a cluster."""

import json

import pytest
from Lab import expect, wait
from Lab.marks import short
from offsite_cluster import archive_wal
from test_offsite import fails

pytestmark = pytest.mark.recovery
SETUP = "pgbastion backup setup --yes --repo /store/data --copy-to /store/state"
KEY = "/etc/pgbastion/backup.key"


@short
def test_the_kit_alone_restores_a_lost_machine(lab):
    (old,) = lab.cluster(1)
    vault = lab.machine("vault")
    lab.enable_ssh()
    fails(old, SETUP, 3, "passphrase")
    for place, reason in (("node1:kit", "is a member"), ("/root/kit", "same volume"), ("/store/state/kit", "beside the backups")):
        fails(old, f"{SETUP} --kit {place}", 3, reason)
    fails(old, "pgbastion backup setup --yes --repo /store/data --kit vault:main.kit", 64, "--copy-to")
    old.run(f"test ! -e {KEY} && test ! -e /store/data && test ! -e /etc/pgbackrest")

    output = old.run(f"{SETUP} --kit vault:main.kit --no-drill", timeout=600)
    key = json.loads(vault.read("/root/main.kit"))["backup_key"]
    expect(vault.run("stat -c %a /root/main.kit") == "600\n" and old.run(f"stat -c %U:%a {KEY}") == "postgres:600\n", "a key is readable")
    public = old.run(f"age-keygen -y {KEY}", log=False).strip()
    expect(key not in output and public not in output, "the setup printed the key")
    old.run(f"! grep -rqF {public} /store/state && ls /store/state/*.tar.gz.age && pgbastion backup verify", log=False)
    fails(old, "pgbastion backup setup --yes --retention-full 5", 3, "out of date")
    old.run(f"mv {KEY} /root/key && pgbastion backup --dir /store/forged -q && mv /root/key {KEY}")
    fails(old, "pgbastion backup drill --data --dir /store/forged", 3, "--override unauthenticated")

    lab.write(10)
    archive_wal(old)
    old.destroy()
    (new,) = lab.nodes(1)
    lab.enable_ssh()
    restore = "ssh vault cat main.kit | pgbastion restore --bootstrap --kit - --yes --confirm main"
    fails(new, f"{restore} --dir /store/forged", 3, "not encrypted to the cluster's backup key")
    new.run(restore, timeout=600)
    new.type("systemctl enable --now pgbastion && pgbastion resume --accept-primary node1")
    wait("every archived row is back", 120, lambda: lab.rows(new) == lab.ledger.acknowledged)
    expect(new.read(KEY).strip() == key, "the restored node has another key")
    new.run("pgbastion backup setup --yes --no-drill", timeout=600)


def test_create_cluster_on_a_node_needs_a_place_for_the_kit(lab):
    node, _ = lab.nodes(2)
    lab.enable_ssh()
    run = (
        "pgbastion runbook run create-cluster --ssh --yes -p nodes=node1,node2 -p package=/root/pgbastion.deb -p application=shop"
        " -p clients=10.0.1.0/24 -p repository=/store/data -p copy_to=/store/state"
    )
    for options in ("", "-p kit=node2:main.kit"):
        fails(node, f"{run} {options}", 3, "passphrase")
    node.run("test ! -e /etc/pgbastion/pgbastion.yaml")
