"""Only an operator brings a removed node back, and one command replaces the secrets that it knew."""

import pytest
from Lab import expect, wait
from Lab.marks import short

pytestmark = pytest.mark.recovery
TOKEN = "/etc/pgbastion/api-token"
SECRET = "/var/lib/pgbastion/cluster-secret"


@short
def test_removal_is_final_and_rotation_is_whole(lab):
    node1, node2, node3 = nodes = lab.cluster(3)
    lab.write(10)
    known = {path: node3.read(path) for path in (TOKEN, SECRET)}
    expect(known[TOKEN] != known[SECRET] == node1.read(SECRET), "the members have no secret of their own")

    node1.type("pgbastion peer remove node3")
    from_node3 = f"SELECT count(*) FROM pg_stat_activity WHERE client_addr = '{node3.address}' AND usename = 'replicator'"
    wait("the end of its stream", 30, lambda: node1.sql(from_node3) == "0")
    node1.sql("CREATE TABLE after_removal ()")
    node3.run("systemctl stop pgbastion && rm -r /var/lib/pgbastion/raft /var/lib/pgbastion/member* && systemctl start pgbastion")
    wait("the refusal", 60, lambda: "pgbastion peer add node3 10.0.1.3:8300" in node3.journal("--unit=pgbastion"))
    expect(node1.run("pgbastion peer list -o name").split() == ["node1", "node2"], "the removed node has joined")
    has_table = node3.run("grep -rq after_removal /var/lib/postgresql/15/main/pg_wal", check=False)
    expect(has_table.status == 1, "the removed node has received later WAL")

    lab.wait_healthy([node1, node2])
    node1.run("pgbastion secrets rotate --yes")
    for path, old in known.items():
        expect(old != node1.read(path) == node2.read(path), f"{path} was not replaced")
    old_token = node1.run("pgbastion token list --addr http://127.0.0.1:8080 --token-file /dev/stdin", stdin=known[TOKEN], check=False)
    expect(old_token.status == 4, old_token)
    refusal = node1.run("pgbastion peer add node3 10.0.1.3", check=False)
    expect(refusal.status != 0 and "API token" in refusal, refusal)

    node3.run(f"cat >{TOKEN} && systemctl restart pgbastion", stdin=node1.read(TOKEN))
    node1.run("pgbastion peer add node3 10.0.1.3")
    lab.wait_healthy(nodes)
