"""A cluster made in each way that the manual offers, with no setting of pgbastion's own. The role `shop` owns the database `shop`."""

from Lab.workstation import PACKAGE
from runbook_runs import run_unattended
from Upgrade import released

ARCHIVE_OUTAGE = "/store/outage"
ARCHIVE_COMMAND = f"test ! -e {ARCHIVE_OUTAGE} && cp %p /store/wal/%f.$$ && mv /store/wal/%f.$$ /store/wal/%f"
WITNESS = {"postgresql.bin_dir": "", "postgresql.data_dir": "", "postgresql.connect_dsn": ""}
DEBIAN_SERVER = """set -e
pg_createcluster 15 main --port 5434 --start-conf manual -o listen_addresses='*'
echo 'host all all 10.0.1.0/24 scram-sha-256' >>/etc/postgresql/15/main/pg_hba.conf
pg_ctlcluster 15 main start
"""


def join(lab, nodes, settings=None):
    for node in nodes:
        lab.configure(node, join=None if node.number == 1 else lab["node1"], settings=settings)
        node.run("systemctl enable --now pgbastion")


def write_minimal_file(node, has_data=True, connection=""):
    first = node.number == 1
    text = f"node: {{name: {node.name}, address: {node.address}}}\n"
    text += "raft: {bootstrap: true}\n" if first else "raft: {join: true}\ncluster: {peers: [10.0.1.1]}\n"
    text += "api: {auth_token: the-token-of-a-minimal-file}\n"
    if has_data:
        text += f"postgresql: {{bin_dir: /usr/lib/postgresql/15/bin, data_dir: /var/lib/postgresql/15/main{connection}}}\n"
    node.write("/etc/pgbastion/pgbastion.yaml", text, mode=0o600, owner="postgres")
    node.run("systemctl enable --now pgbastion")


def minimal_file(lab, data_nodes, witnesses):
    for node in data_nodes + witnesses:
        write_minimal_file(node, has_data=node in data_nodes)


def config_init(lab, data_nodes, witnesses):
    join(lab, data_nodes)
    join(lab, witnesses, WITNESS)


def create_cluster(lab, data_nodes, witnesses):
    desk = lab.workstation
    arguments = f"create-cluster -p nodes={','.join(node.name for node in data_nodes)} -p package={PACKAGE} -p application=shop"
    run_unattended(desk, f"{arguments} -p clients=10.0.1.0/24 -p repository=/store/data -p copy_to=/store/state")
    join(lab, witnesses, WITNESS)


def adoption(lab, data_nodes, witnesses):
    data_nodes[0].run(DEBIAN_SERVER)
    write_minimal_file(data_nodes[0], connection=', connect_dsn: "host=/var/run/postgresql dbname=postgres"')
    minimal_file(lab, data_nodes[1:], witnesses)


def upgrade(lab, data_nodes, witnesses):
    nodes = data_nodes + witnesses
    for node in nodes:
        node.run("mv /usr/bin/pgbastion /opt/new")
        node.path("/usr/bin/pgbastion").write_bytes(released.program())
        node.run("chmod 755 /usr/bin/pgbastion")
    config_init(lab, data_nodes, witnesses)
    lab.wait_for_replication_tls(data_nodes)
    for node in reversed(nodes):
        node.run("pgbastion wait healthy --timeout 2m && mv /opt/new /usr/bin/pgbastion && systemctl restart pgbastion")


WAYS = (minimal_file, config_init, create_cluster, adoption, upgrade)


def make(lab, way, data_count):
    """Three voters, with logical decoding and a WAL archive in /store. Returns the data nodes and all nodes."""
    nodes = lab.nodes(3)
    data_nodes = nodes[:data_count]
    way(lab, data_nodes, nodes[data_count:])
    lab.wait_healthy(nodes)
    settings = "wal_level=logical"
    if way is not create_cluster:
        nodes[0].run("install -d -o postgres /store/wal")
        settings += f" archive_mode=on 'archive_command={ARCHIVE_COMMAND}'"
    nodes[0].type(f"pgbastion pgconfig set {settings} --override pgconfig.allowed")
    nodes[0].type("pgbastion node restart --pending")
    lab.wait_healthy(nodes)
    lab.primary().sql("CREATE ROLE shop LOGIN REPLICATION PASSWORD 'secret'")
    lab.primary().sql("CREATE DATABASE shop OWNER shop")
    return data_nodes, nodes
