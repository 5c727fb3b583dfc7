"""Every check of check_patroni, with a good and a bad result, and HAProxy with a configuration for Patroni against pgbastion."""

import csv
import json
import os
import shutil
import socket
import subprocess

import pytest
from Lab import SOURCE, expect
from Lab.commands import run
from Lab.loopback import LONG_LEASE, free_ports, wait
from Lab.marks import needs
from patroni_users import TOKEN, request, switch_over

pytestmark = [pytest.mark.loopback, pytest.mark.migration]
VENV = SOURCE / ".build/check-patroni"
CHECK_PATRONI = "check_patroni==2.2.0"
OK, WARNING, CRITICAL = 0, 1, 2
HAPROXY = shutil.which("haproxy", path=os.defpath + ":/usr/sbin:/usr/local/sbin")
# The checks of Patroni's own haproxy.cfg and of the common deployment templates.
POOLS = {
    "default": "",
    "primary": "OPTIONS /primary",
    "leader": "HEAD /leader",
    "standby_leader": "OPTIONS /standby-leader",
    "replicas": "OPTIONS /replica?lag=100MB",
    "east": "OPTIONS /replica?lag=100MB&tag_dc=east",
    "sync": "OPTIONS /sync",
    "async": "OPTIONS /async?lag=100MB",
    "quorum": "GET /quorum",
    "read_only": "OPTIONS /read-only",
    "read_only_sync": "OPTIONS /read-only-sync",
    "read_only_quorum": "OPTIONS /read-only-quorum",
    "health": "OPTIONS /health",
}


def install():
    run("/usr/bin/python3", "-m", "venv", VENV)
    run(VENV / "bin/pip", "install", "--quiet", "--disable-pip-version-check", CHECK_PATRONI, timeout=300)


class Clients:
    """check_patroni and one HAProxy. A server is named by its number: 1 to 3, and 4 for the standby cluster's only node."""

    def __init__(self, directory, nodes):
        self.directory, self.program, self.nodes = directory, VENV / "bin/check_patroni", nodes
        self.results = {}
        (directory / "netrc").write_text(f"machine 127.0.0.1 login monitoring password {TOKEN}\n")
        self.socket, self.first_port = directory / "haproxy.sock", free_ports()
        lines = ["global", f" stats socket {self.socket}", " maxconn 100", "defaults", " mode tcp"]
        lines += [f" timeout {name} 10s" for name in ("client", "server", "connect", "check")]
        for offset, (name, check) in enumerate(POOLS.items()):
            lines += [f"listen {name}", f" bind 127.0.0.1:{self.first_port + offset}", f" option httpchk {check}"]
            lines += [" http-check expect status 200", " default-server inter 1s fall 1 rise 1 on-marked-down shutdown-sessions"]
            lines += [f" server {number} 127.0.0.1:{node.port} check port {node.api}" for number, node in enumerate(nodes, 1)]
        (directory / "haproxy.cfg").write_text("\n".join([*lines, ""]))
        with open(directory / "haproxy.log", "w") as log:
            subprocess.Popen([HAPROXY, "-db", "-f", directory / "haproxy.cfg"], stdout=log, stderr=log)

    def check(self, expected, number, name, *options):
        """Returns when the check has the expected result: reports take a moment to reach every node."""
        url = f"http://127.0.0.1:{self.nodes[number - 1].api}"

        def has_result():
            done = subprocess.run(
                [self.program, "-e", url, "--timeout", "20", name, *map(str, options)], capture_output=True, text=True, timeout=60,
                env=os.environ | {"no_proxy": "127.0.0.1", "NETRC": str(self.directory / "netrc")})
            if done.returncode != expected:
                raise OSError(done.stdout.strip() or done.stderr.strip())
            return True

        wait(f"{name} {' '.join(map(str, options))} on server {number} ends with {expected}", 40, has_result)
        self.results.setdefault(name, set()).add(expected == OK)

    def pools(self, **expected):
        """Returns when HAProxy has exactly these servers up, such as primary="1", replicas="23"."""

        def are_as_expected():
            with socket.socket(socket.AF_UNIX) as connection:
                connection.settimeout(10)
                connection.connect(str(self.socket))
                connection.sendall(b"show stat\n")
                rows = [row for row in csv.DictReader(connection.makefile()) if row["check_code"] == "200" and row["status"] == "UP"]
            found = {name: "".join(row["svname"] for row in rows if row["# pxname"] == name) for name in expected}
            if found != expected:
                raise OSError(found)
            return True

        wait(f"HAProxy's pools are {expected}", 40, are_as_expected)


def document(node, path):
    return json.loads(request(node, path, token=TOKEN)[1])


def quorum_commit(cluster, clients):
    clients.pools(
        default="1", primary="1", leader="1", standby_leader="", replicas="23", east="2", sync="", quorum="23", read_only="123",
        read_only_sync="1", read_only_quorum="123", health="123", **{"async": ""})
    clients.check(OK, 2, "cluster_has_leader")
    clients.check(OK, 2, "cluster_node_count", "--critical", "3:", "--healthy-critical", "3:")
    clients.check(OK, 1, "cluster_has_replica", "--critical", "2:", "--sync-critical", "2:", "--sync-type", "quorum", "--max-lag", "1MB")
    clients.check(CRITICAL, 1, "cluster_has_replica", "--sync-critical", "1:", "--sync-type", "sync")
    for name in ("node_is_primary", "node_is_leader"):
        clients.check(OK, 1, name)
        clients.check(CRITICAL, 2, name)
    clients.check(CRITICAL, 1, "node_is_leader", "--is-standby-leader")
    clients.check(OK, 2, "node_is_replica", "--is-sync", "--sync-type", "quorum")
    clients.check(CRITICAL, 2, "node_is_replica", "--is-async")
    clients.check(CRITICAL, 1, "node_is_replica")
    clients.check(OK, 3, "node_is_alive")
    clients.check(OK, 1, "node_patroni_version", "--patroni-version", "4.1.5")
    clients.check(CRITICAL, 1, "node_patroni_version", "--patroni-version", "3.3.0")
    expect(document(cluster.nodes[0], "/cluster")["members"][1]["tags"] == {"dc": "east"}, "/cluster lacks the custom tag")
    expect("dc=east" in cluster.nodes[2].pgbastion("status").stdout, "status lacks the custom tag")
    expect('patroni_primary{scope="main",name="node1"} 1\n' in request(cluster.nodes[0], "/metrics")[1], "/metrics lacks patroni_primary")


def named_standby(cluster, clients):
    cluster.edit("named_standbys: false", "named_standbys: true")
    clients.pools(sync="2", quorum="", read_only_sync="12", replicas="23", **{"async": "3"})
    names = cluster.nodes[0].ask("SHOW synchronous_standby_names")
    expect("node2" in names and "node3" not in names, f"/sync selects node2, and commits wait for {names}")
    clients.check(OK, 3, "cluster_has_replica", "--sync-critical", "1:1", "--sync-type", "sync")
    clients.check(OK, 2, "node_is_replica", "--is-sync", "--sync-type", "sync")
    clients.check(OK, 3, "node_is_replica", "--is-async")


def lagging_replica(cluster, clients):
    primary, _, replica = cluster.nodes
    replica.ask("SELECT pg_wal_replay_pause()")
    primary.ask("SELECT pg_logical_emit_message(true, 'filler', repeat('x', 3000000))")
    clients.check(CRITICAL, 3, "node_is_replica", "--max-lag", "1MB")
    clients.check(WARNING, 1, "cluster_has_replica", "--warning", "2:", "--max-lag", "1MB")
    clients.check(OK, 3, "node_is_replica")
    replica.ask("SELECT pg_wal_replay_resume()")
    clients.check(OK, 3, "node_is_replica", "--max-lag", "1MB")


def settings_and_plans(cluster, clients):
    first, state = cluster.nodes[0], clients.directory / "hash"
    clients.check(CRITICAL, 1, "cluster_config_has_changed", "--state-file", state, "--save")
    for name in ("node_is_pending_restart", "cluster_has_scheduled_action", "cluster_is_in_maintenance"):
        clients.check(OK, 1, name)
    clients.check(OK, 2, "cluster_config_has_changed", "--state-file", state)
    first.pgbastion("pgconfig", "set", "shared_buffers=64MB", "--yes")
    clients.check(CRITICAL, 1, "cluster_config_has_changed", "--state-file", state)
    clients.check(CRITICAL, 1, "node_is_pending_restart")
    for words in (("switchover", "--to", "node2"), ("node", "restart", "node3", "--postgres")):
        planned = first.pgbastion(*words, "--at", "+2h", "--yes").stdout
        clients.check(CRITICAL, 2, "cluster_has_scheduled_action")
        first.pgbastion("plan", "cancel", planned.split("plan cancel ")[1].split("`")[0], "--yes")
        clients.check(OK, 2, "cluster_has_scheduled_action")


def switchover(cluster, clients):
    timeline = document(cluster.nodes[0], "/patroni")["timeline"]
    clients.check(OK, 1, "node_tl_has_changed", "--timeline", timeline)
    switch_over(cluster, cluster.nodes[1])
    clients.pools(primary="2", replicas="13", east="")
    clients.check(CRITICAL, 1, "node_tl_has_changed", "--timeline", timeline)
    last = document(cluster.nodes[0], "/history")[-1]
    expect((last[0], last[4]) == (timeline, "node2"), f"/history ends with {last}, and node2 ended timeline {timeline}")


def standby_cluster(cluster, clients):
    node = clients.nodes[3]
    section = f"standby_cluster: {{host: 127.0.0.1, port: {cluster.primary().port}}}\n"
    node.configuration.write_text(node.configuration.read_text() + section)
    (node.state / "postgresql").mkdir(mode=0o700)
    shutil.copy(cluster.primary().state / "postgresql/secrets.json", node.state / "postgresql")
    node.start()
    wait("the standby cluster streams", 120, lambda: node.ask("SELECT status FROM pg_stat_wal_receiver") == "streaming")
    clients.pools(primary="2", leader="24", standby_leader="4", replicas="13", read_only="1234")
    clients.check(OK, 4, "cluster_has_leader")
    clients.check(OK, 4, "node_is_leader", "--is-standby-leader")
    clients.check(CRITICAL, 4, "node_is_primary")
    node.cluster.stop()


def outages(cluster, clients):
    first, primary, last = cluster.nodes
    first.pgbastion("pause", "--yes")
    clients.check(CRITICAL, 3, "cluster_is_in_maintenance")
    subprocess.run([cluster.programs / "pg_ctl", "stop", "-D", primary.data, "-m", "fast"], check=True, capture_output=True, timeout=60)
    # Replicas stay in their pool while no primary runs.
    clients.pools(primary="", replicas="13", health="13")
    clients.check(CRITICAL, 1, "cluster_has_leader")
    clients.check(CRITICAL, 1, "cluster_has_replica", "--critical", "1:")
    clients.check(OK, 2, "node_is_alive")
    first.pgbastion("resume", "--yes")
    cluster.wait_until_healthy()
    lost = last if cluster.primary() is not last else first
    lost.lose_power()
    clients.check(CRITICAL, 2, "cluster_node_count", "--critical", "3:")
    # A daemon that does not answer gives UNKNOWN, as a Patroni does.
    clients.check(3, lost.number, "node_is_alive")


def without_compatibility(cluster, _):
    node = cluster.nodes[1]
    cluster.edit("patroni_compatibility: true", "patroni_compatibility: false", nodes=[node])
    members = document(node, "/cluster")["members"]
    expect(sorted(member["role"] for member in members) == ["leader", "replica", "replica"], f"/cluster lists {members}")
    expect("captured_at" in document(node, "/config"), "/config lacks captured_at")


def every_check_ran(_, clients):
    usage = subprocess.run([clients.program, "--help"], capture_output=True, text=True, check=True, timeout=60).stdout
    names = {line.split()[0] for line in usage.split("Commands:")[1].splitlines() if line.startswith(("  cluster_", "  node_"))}
    incomplete = sorted(name for name in names if clients.results.get(name) != {True, False})
    expect(names and not incomplete, f"not seen with both results: {incomplete}")


@needs(install)
def test_check_patroni_and_haproxy(lab):
    cluster = lab.cluster(extra=LONG_LEASE + "synchronous: {named_standbys: false}\n")
    standby = lab.cluster(1, "standby", extra=LONG_LEASE)
    for each in (cluster, standby):
        each.edit("api: {", "api: {patroni_compatibility: true, ", reload=False)
    for node, site in zip(cluster.nodes[1:], ("east", "west"), strict=True):
        cluster.edit("node: {", f"node: {{tags: {{custom: {{dc: {site}}}}}, ", nodes=[node], reload=False)
    clients = Clients(lab.directory, cluster.nodes + standby.nodes)
    cluster.start()
    steps = [
        quorum_commit, named_standby, lagging_replica, settings_and_plans, switchover, standby_cluster, outages,
        without_compatibility, every_check_ran,
    ]
    lab.run_steps(steps, cluster, clients)
