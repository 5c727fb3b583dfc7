"""Clients on another machine: verified TLS at every name, client certificates, and a rotation that is interrupted."""

import pytest
from Lab import expect, wait

pytestmark = pytest.mark.recovery
VIRTUAL_IP = "10.0.1.100"
CA_FILE = "/var/lib/pgbastion/certificates/authority.crt"
CREATE_ROLE = "CREATE ROLE app LOGIN PASSWORD 'app-password'"
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"


def logs_in(client, host, options="password=app-password channel_binding=require"):
    string = f"host={host} dbname=postgres user=app connect_timeout=5 sslmode=verify-full sslrootcert=/root/ca.crt {options}"
    return client.run(f"psql -XAtw -c 'SELECT 6 * 7' '{string}'", check=False).strip() == "42"


def test_verify_full_at_every_name_and_the_virtual_ip(lab):
    nodes = node1, node2, _ = lab.cluster(3, {"vip.address": f"{VIRTUAL_IP}/24", "vip.interface": "eth0", "vip.follows": "primary"})
    client = lab.machine("client")
    node1.sql(CREATE_ROLE)
    client.write("/root/ca.crt", node1.read(CA_FILE))
    for host in (VIRTUAL_IP, *(node.name for node in nodes), *(node.address for node in nodes)):
        wait(f"a verified login at {host}", 30, lambda host=host: logs_in(client, host))
    node1.run("pgbastion switchover --to node2 --yes")
    wait("the virtual IP is on node2", 30, lambda: VIRTUAL_IP in node2.run("ip -o address", log=False))
    wait("a verified login at the virtual IP", 30, lambda: logs_in(client, VIRTUAL_IP))


def test_client_certificate_reaches_the_server(lab):
    nodes = node1, node2, _ = lab.cluster(3)
    client = lab.machine("client")
    node1.sql(CREATE_ROLE)
    client.write("/root/ca.crt", node1.read(CA_FILE))
    client.run(f"""cd /root
        openssl req -x509 {NEW_KEY} -subj /CN=clients -out clients.crt -keyout clients.key
        openssl req -x509 {NEW_KEY} -subj /CN=app -CA clients.crt -CAkey clients.key -out app.crt -keyout app.key""")
    for node in nodes:
        node.write("/etc/pgbastion/clients.crt", client.read("/root/clients.crt"))
        node.sql("ALTER SYSTEM SET ssl_ca_file = '/etc/pgbastion/clients.crt'")
        node.sql("SELECT pg_reload_conf()")
    node1.write("/root/rules.conf", "local all all peer\nhostssl all app all cert\n")
    node1.run("pgbastion hba set --file /root/rules.conf --yes")
    certificate = "sslcert=/root/app.crt sslkey=/root/app.key"
    wait("a login by certificate", 30, lambda: logs_in(client, node1.name, certificate))
    expect(not logs_in(client, node1.name, "password=app-password"), "a client without a certificate got in")
    # The server's own certificate is shown, which does not name the other nodes.
    wait("a login through another node", 30, lambda: logs_in(client, node2.name, f"{certificate} sslmode=verify-ca"))


def test_rotation_is_finished_after_a_power_cut(lab):
    nodes = node1, _, _ = lab.cluster(3)
    client = lab.machine("client")
    node1.sql(CREATE_ROLE)
    lab.write(10)
    old = node1.read(CA_FILE)
    node1.run("pgbastion secrets rotate --prepare --yes")
    for node in nodes:
        node.power_off()
    for node in nodes:
        node.power_on(wait_for_units=False)
    lab.wait_healthy(nodes)
    client.write("/root/ca.crt", node1.read(CA_FILE))
    primary = lab.primary()
    primary.run("pgbastion secrets rotate --yes")
    for node in nodes:
        wait(f"{node.name} has dropped the old CA", 60, lambda node=node: old.strip() not in node.read(CA_FILE))
        wait(f"a login at {node.name} with both CAs", 30, lambda node=node: logs_in(client, node.name))
    client.write("/root/ca.crt", old)
    wait("the old CA no longer verifies a proxy", 30, lambda: not any(logs_in(client, node.name) for node in nodes))
    # Every replica logs in anew, with the new password.
    primary.run("pgbastion switchover --yes")
    lab.wait_healthy(nodes)
    lab.write(10)
