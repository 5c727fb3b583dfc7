"""The access rules of a new cluster need TLS, follow the primary's edits, and lend `trust` only to the proxies."""

from deployment import DATABASE, PASSWORD, USER, Deployment
from Lab import expect
from Lab.loopback import wait
from Lab.marks import loopback, short
from protocol import Connection, Refused
import pytest

pytestmark = [loopback, pytest.mark.clients, short]
BALANCER = "127.99.0.1"


def log_in(port, address=None, **options):
    """A session, or None if it is refused. A load balancer names `address` as the client's."""
    if address:
        options |= {"source": BALANCER, "header": f"PROXY TCP4 {address} 127.0.0.1 4711 {port}\r\n".encode()}
    try:
        return Connection(port, user=USER, database=DATABASE, **options)
    except Refused:
        return None


def admits(port, address=None, **options):
    session = log_in(port, address, **options)
    if session:
        session.close()
    return session is not None


def edit_rules(node, line):
    file = node.data / "pg_hba.conf"
    file.write_text(file.read_text().replace("# pgbastion: end\n", f"# pgbastion: end\n{line}\n"))
    node.ask("SELECT pg_reload_conf()")


def first_rules_need_tls(cluster):
    port = cluster.primary().writes
    expect(admits(port, password=PASSWORD), "loopback needs TLS")
    expect(admits(port, "10.0.9.50", password=PASSWORD, authority=cluster.authority), "a client with TLS is refused")
    expect(not admits(port, "10.0.9.50", password=PASSWORD), "a remote client without TLS is admitted")


def trust_is_only_for_proxies(cluster):
    cluster.set_rules([f"host all {USER} 10.0.9.0/24 trust", f"host all {USER} 10.0.8.0/24 scram-sha-256"])
    primary = cluster.primary()
    for tls in ({}, {"authority": cluster.authority}):
        for node in cluster.nodes:
            expect(admits(node.writes, "10.0.9.50", **tls), f"{node.name} refuses the trusted client")
            expect(admits(node.writes, "10.0.8.50", password=PASSWORD, **tls), f"{node.name} refuses the password")
            expect(not admits(node.writes, "10.0.8.50", **tls), f"{node.name} asks for no password")
    # The marker of `set_rules` trusts a loopback address, which every local account has anyway.
    cluster.apply_rules([f"host all {USER} 10.0.9.0/24 trust"])
    for tls in ({}, {"authority": cluster.authority}):
        expect(not admits(primary.port, **tls), "a local account needs no password")
    session = log_in(primary.writes, "10.0.9.50")
    cluster.switchover_sessions()
    expect(session.query("SELECT pg_is_in_recovery()", within=30)[0] == [["f"]], "the session has not moved")
    session.close()
    cluster.wait_until_healthy()
    cluster.apply_rules(["host all all all scram-sha-256"])
    wait("ssl_ca_file is unset", 20, lambda: all(node.ask("SELECT current_setting('ssl_ca_file') = ''") == "t" for node in cluster.nodes))


def edits_do_not_get_lost(cluster):
    primary = cluster.primary()
    replica = next(node for node in cluster.nodes if node is not primary)
    edit_rules(primary, "host all former all reject")
    wait("every node has the primary's edit", 30, lambda: all("former" in (n.data / "pg_hba.conf").read_text() for n in cluster.nodes))
    wait("all rules are loaded", 20, lambda: primary.pgbastion("hba", "diff", check=False).returncode == 0)

    def is_refused():
        done = primary.pgbastion("switchover", "--to", replica.name, "--dry-run", check=False)
        return done.returncode != 0 and "access rules differ" in done.stdout + done.stderr

    edit_rules(replica, "host all former all trust")
    wait("the switchover is refused", 20, is_refused)


def test_closed_rules(lab):
    cluster = lab.cluster(name="rules", kind=Deployment)
    cluster.start()
    lab.run_steps([first_rules_need_tls, trust_is_only_for_proxies, edits_do_not_get_lost], cluster)
