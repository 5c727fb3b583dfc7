"""A cluster of Debian's Patroni with etcd and HAProxy, and a client that writes through HAProxy all the time.

LAB_PATRONI names a directory into which pip has installed another version of Patroni.
"""

import itertools
import json
import os
import re
import shutil
import time
from pathlib import Path

from Lab import expect, wait
from Lab.clients import Client
from Lab.wire import Session

OTHER_PATRONI = os.environ.get("LAB_PATRONI")
DATA = "/var/lib/postgresql/15/main"
# With the characters that a password file must escape.
REPLICATION_PASSWORD = "re:pl\\ic 4tion"
LONGEST_GAP = 2.0
PEER_RULE = "local all postgres peer"
ACCESS_RULES = ["host all postgres 10.0.1.101/32 trust", "host all postgres all md5", "host replication replicator all md5"]
# The checks of Patroni's example.
HAPROXY = """
defaults
    mode tcp
    timeout client 30m
    timeout connect 4s
    timeout server 30m
    timeout check 5s
listen primary
    bind *:5000
    option httpchk GET /primary
    http-check expect status 200
    default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
"""
SETTINGS = """
SELECT name, setting FROM pg_settings WHERE name IN ('work_mem', 'maintenance_work_mem', 'temp_buffers', 'max_connections', 'wal_level',
  'max_slot_wal_keep_size', 'archive_mode', 'archive_command', 'log_directory', 'search_path') ORDER BY name
"""


def patroni_version() -> str:
    source = Path(OTHER_PATRONI or "/usr/lib/python3/dist-packages") / "patroni/version.py"
    return re.search(r"^__version__ = '(.+)'", source.read_text(), re.MULTILINE)[1]


def confirmations(standby_names: str) -> int:
    """How many standbys a commit waits for under this value of synchronous_standby_names."""
    count = re.match(r"(?:ANY |FIRST )?(\d+) ?\(", standby_names)
    return int(count[1]) if count else int(standby_names != "")


class Traffic(Client):
    """Commits rows through HAProxy. Remembers when, and whether a commit waited for fewer than `required` standbys."""

    pause = 0.05

    def __init__(self, lab, address, required):
        super().__init__(address)
        self.lab, self.required, self.commits, self.weakened = lab, required, [time.monotonic()], []

    def connect(self) -> Session:
        return Session(self.address, user="postgres")

    def turn(self):
        if self.lab.ledger.insert(self.session, count=1, timeout=30):
            self.commits.append(time.monotonic())
        ((names,),) = self.session.query("SHOW synchronous_standby_names", 10)[0]
        if confirmations(names) < self.required:
            self.weakened.append(f"{names!r} at {time.monotonic() - self.lab.started:.1f} s")

    def verify(self, label: str) -> None:
        """For the time since the last call."""
        now = time.monotonic()
        wait("a commit through HAProxy", 60, lambda: self.commits[-1] > now)
        gap, start = max((later - earlier, earlier) for earlier, later in itertools.pairwise(list(self.commits)))
        print(f"{label}: {len(self.commits)} commits, longest gap {gap:.2f} s", flush=True)
        expect(gap <= LONGEST_GAP, f"{label}: no commit for {gap:.1f} s from {start - self.lab.started:.1f} s on ({self.error})")
        expect(not self.weakened, f"{label}: commits waited for too few standbys: {self.weakened[:1]}")
        self.commits = self.commits[-1:]


class PatroniCluster:
    """node1 is the leader. `names` are Patroni's for the machines; `dynamic` adds to its dynamic configuration."""

    def __init__(self, lab, names=("node1", "node2", "node3"), dynamic=None):
        self.lab, self.names = lab, list(names)
        self.dynamic = {"synchronous_mode": True} | (dynamic or {})
        self.required = self.dynamic.get("synchronous_node_count", 1) if self.dynamic["synchronous_mode"] else 0
        self.balancer = lab.machine("balancer", watched=False)
        self.nodes = [lab.machine(f"node{number}") for number in range(1, len(names) + 1)]
        self.leader = self.nodes[0]
        lab.cluster_name = "shop"
        url = f"http://{self.balancer.address}:2379"
        self.balancer.write("/etc/default/etcd", f"ETCD_LISTEN_CLIENT_URLS={url}\nETCD_ADVERTISE_CLIENT_URLS={url}\n")
        servers = "".join(f"    server {node.name} {node.address}:5434 check port 8008\n" for node in self.nodes)
        self.balancer.write("/etc/haproxy/haproxy.cfg", HAPROXY + servers)
        self.balancer.run("systemctl start etcd")
        self.leader.run("install -d -o postgres /store/wal", log=False)
        if OTHER_PATRONI:
            shutil.copytree(OTHER_PATRONI, lab.store / "patroni")
        for node, name in zip(self.nodes, names, strict=True):
            if OTHER_PATRONI:
                node.write("/etc/patroni_env.conf", "PYTHONPATH=/store/patroni\n")
            node.write("/etc/patroni/config.yml", json.dumps(self._configuration(node, name), indent=2), mode=0o640, owner="postgres")
            node.run("systemctl enable --now patroni")
            lab.leave_operator_files(node)
            lab.primary()
        lab.enable_ssh(*self.nodes)
        wait("Patroni has copied the slots", 180, lambda: all(self.slots(node) >= {"archiver", "changes"} for node in self.nodes), 0.5)
        self.wait_managed()
        self.nodes[-1].sql("ALTER SYSTEM SET work_mem = '9MB'; SELECT pg_reload_conf()")
        self.balancer.run("systemctl start haproxy")
        self.before = self.fingerprint()
        self.access_files, self.dynamic_before = self._access_files(), self.view("config")
        version = self.view("patroni")["patroni"]["version"]
        expect(version == patroni_version(), f"Patroni {version} runs instead of {patroni_version()}")
        self.traffic = Traffic(lab, (self.balancer.address, 5000), self.required)
        self.traffic.start()
        lab.writers.append(self.traffic)
        # HAProxy begins with every server up, and may lead the first session to a replica.
        wait("commits through HAProxy", 60, lambda: len(self.traffic.commits) > 5)
        self.traffic.commits, self.traffic.weakened = self.traffic.commits[-1:], []

    def _configuration(self, node, name):
        parameters = {
            "wal_level": "logical",
            "max_connections": 120,
            "work_mem": "6MB",
            "temp_buffers": "9MB",
            "search_path": "public, shop",
            "archive_mode": "on",
            "archive_command": "cp %p /store/wal/%f",
        }
        dynamic = {
            "ttl": 30,
            "loop_wait": 2,
            "retry_timeout": 10,
            "slots": {"archiver": {"type": "physical"}, "changes": {"type": "logical", "database": "postgres", "plugin": "test_decoding"}},
            "postgresql": {
                "use_pg_rewind": True,
                "parameters": parameters,
                "pg_hba": [PEER_RULE, *ACCESS_RULES],
                "recovery_conf": {"restore_command": "cp /store/wal/%f %p"},
            },
        }
        return {
            "scope": "shop",
            "name": name,
            "restapi": {
                "listen": "0.0.0.0:8008",
                "connect_address": f"{node.address}:8008",
                "authentication": {"username": "admin", "password": "rest-secret"},
            },
            "etcd3": {"hosts": f"{self.balancer.address}:2379"},
            "bootstrap": {"dcs": dynamic | self.dynamic, "initdb": [{"encoding": "UTF8"}, "data-checksums"]},
            "postgresql": {
                "listen": "0.0.0.0:5434",
                "connect_address": f"{node.address}:5434",
                "data_dir": DATA,
                "bin_dir": "/usr/lib/postgresql/15/bin",
                "pgpass": "/var/lib/postgresql/patroni.pgpass",
                "basebackup": {"checkpoint": "fast"},
                "authentication": {
                    "superuser": {"username": "postgres", "password": "super-secret"},
                    "replication": {"username": "replicator", "password": REPLICATION_PASSWORD},
                },
                "parameters": {"unix_socket_directories": "/run/postgresql", "temp_buffers": f"{10 + node.number}MB"},
            },
            "tags": {"nofailover": False, "rack": f"r{node.number}"},
        }

    def slots(self, node) -> set[str]:
        return set(node.sql("SELECT slot_name FROM pg_replication_slots").split()) | ({"archiver"} if node is not self.leader else set())

    def view(self, path: str = "cluster") -> dict:
        return json.loads(self.leader.run(f"curl -sf http://localhost:8008/{path}", log=False))

    def wait_managed(self) -> None:
        """Patroni manages every node, is not paused, and PostgreSQL waits for the standbys that Patroni names."""

        def is_managed():
            # Patroni restarts a replica to copy a slot, and etcd learns of that only at the end of its loop.
            for node in self.nodes:
                own = node.run("curl -s http://localhost:8008/patroni", check=False, log=False)
                expect('"state": "running"' in own, f"Patroni on {node.name} says {own}")
            view = self.view()
            running = sorted(member["name"] for member in view["members"] if member["state"] in ("running", "streaming"))
            expect(running == sorted(self.names) and not view.get("pause"), f"Patroni says {view}")
            streams = dict(
                line.split("|") for line in self.leader.sql("SELECT application_name, sync_state FROM pg_stat_replication").split()
            )
            expect(len(streams) == len(self.names) - 1 and set(streams) < set(self.names), f"the replicas are {streams}")
            named = {member["name"] for member in view["members"] if member["role"] in ("sync_standby", "quorum_standby")}
            state, count = ("quorum", len(streams)) if self.dynamic["synchronous_mode"] == "quorum" else ("sync", self.required)
            expect(len(named) == count and named == {name for name in streams if streams[name] == state}, f"{named} and {streams} differ")
            return True

        wait("Patroni manages the cluster", 120, is_managed, 0.5)

    def fingerprint(self) -> list:
        """What must not change: each server's process, and its settings."""
        return [(node.read(f"{DATA}/postmaster.pid").split("\n")[:3], node.sql(SETTINGS)) for node in self.nodes]

    def _access_files(self) -> list[str]:
        return [node.read(f"{DATA}/pg_hba.conf") for node in self.nodes]

    def verify_unchanged(self) -> None:
        after = self.fingerprint()
        expect(after == self.before, f"a server was restarted, or its settings changed:\n{self.before}\n{after}")
        login = f"psql -X 'host={self.leader.address} port=5434 user=replicator replication=true' -c IDENTIFY_SYSTEM"
        self.balancer.run(f"read -r PGPASSWORD; export PGPASSWORD; {login}", stdin=REPLICATION_PASSWORD + "\n")

    def verify_rolled_back(self, label: str) -> None:
        self.wait_managed()
        self.traffic.verify(label)
        self.verify_unchanged()
        dynamic = self.view("config")
        expect(dynamic == self.dynamic_before, f"Patroni's dynamic configuration has changed:\n{self.dynamic_before}\n{dynamic}")
        expect(self._access_files() == self.access_files, "pg_hba.conf is not as it was")
        self.verify_only_patroni()

    def verify_only_patroni(self) -> None:
        for node in self.nodes:
            left = node.run(f"pgrep -ax pgbastion; grep -H pgbastion {DATA}/*.conf; systemctl is-enabled patroni pgbastion", check=False)
            expect(left.split() == ["enabled", "disabled"], f"pgbastion is not gone from {node.name}:\n{left}")

    def verify_migrated(self, label: str) -> None:
        self.traffic.verify(label)
        self.verify_unchanged()
        status = self.leader.status()
        expect(sorted(node["name"] for node in status["nodes"] if node["healthy"]) == sorted(self.names), f"unhealthy: {status}")
        mode = "strict" if self.dynamic.get("synchronous_mode_strict") else "quorum" if self.dynamic["synchronous_mode"] else "off"
        expect(status["synchronous"]["mode"] == mode and not status["synchronous"]["degraded"], f"{status['synchronous']}")
        settings, rules = self.leader.run("pgbastion pgconfig get"), self.leader.run("pgbastion hba show")
        expect("cp /store/wal/%f %p" in settings and "6MB" in settings, "the cluster lacks Patroni's settings")
        expect(all(rule.split()[3] in rules for rule in ACCESS_RULES), "the cluster lacks Patroni's access rules")
        both = "SELECT count(*) FROM pg_replication_slots WHERE slot_name IN ('archiver', 'changes')"
        wait("every node has the permanent slots", 60, lambda: all(node.sql(both) == "2" for node in self.nodes), 0.5)
        for node in self.nodes:
            left = node.run(
                f"pgrep -a patroni; grep -H Patroni {DATA}/postgresql.conf; systemctl is-enabled patroni pgbastion", check=False
            )
            expect(left.split() == ["disabled", "enabled"], f"Patroni is not gone from {node.name}:\n{left}")
