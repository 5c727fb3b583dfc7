"""A cluster whose machines stand in several sites."""

import re
from functools import partial

from Lab import expect, wait
from Lab.clients import Writer
from Lab.links import Network, SiteMachine
from Lab.wire import Session

CONFIGURATION = "/etc/pgbastion/pgbastion.yaml"
WITNESS = "node5"
PRIMARY_PORT, REPLICA_PORT = 5432, 5433


class SiteCluster:
    """node1 (the first primary) and node2 in east, node3 and node4 in west, and the witness node5."""

    def __init__(self, lab, network: Network, witness_site: str):
        self.lab, self.network = lab, network
        sites = enumerate(["east", "east", "west", "west", witness_site], 1)
        self.nodes = [network.machine(f"node{number}", site, watched=f"node{number}" != WITNESS) for number, site in sites]
        self.data_nodes, self.witness = self.nodes[:4], self.nodes[4]

    def start(self, settings: dict[str, str]) -> None:
        """Clients in the lab's network need no password."""
        first = self.nodes[0]
        for node in self.nodes:
            self.lab.configure(node, join=None if node is first else first, settings={"node.site": node.site} | settings)
            if node is self.witness:
                node.path(CONFIGURATION).write_text(re.sub(r"(?m)^postgresql:.*\n(?: .*\n)*", "", node.read(CONFIGURATION)))
            node.run("systemctl enable --now pgbastion")
        self.lab.wait_for_replication_tls(self.data_nodes)
        self.wait_healthy()
        self.lab.expect_no_failover(self.nodes)
        self.lab.write()
        first.sql("CREATE ROLE chaos LOGIN; GRANT ALL ON SCHEMA public TO chaos; GRANT ALL ON lab_rows TO chaos")
        first.write("/root/rules.conf", "local all all peer\nhost all chaos 10.0.1.0/24 trust\n")
        first.run("pgbastion hba set --file /root/rules.conf --yes")
        if self.lab.has_workstation:
            self.lab.workstation.add_context(self.nodes)

    def start_writes(self) -> None:
        """One client beside each server, which would also reach a stale primary, and one at each data node's proxy."""
        self.lab.start_writes()
        routes = [partial(Session, (node.address, PRIMARY_PORT), within=20) for node in self.data_nodes]
        self.clients = [Writer(self.lab.ledger, route, pause=0.05, timeout=20) for route in routes]
        self.lab.writers += self.clients
        for client in self.clients:
            client.start()
        self.wait_for_writes(self.data_nodes)

    def wait_for_writes(self, nodes: list[SiteMachine]) -> None:
        """Through the proxy of each of these nodes."""
        for node in nodes:
            self.clients[self.data_nodes.index(node)].wait_for_rows(5, timeout=60)

    def wait_healthy(self) -> None:
        self.lab.wait_healthy(self.nodes)

    def status(self) -> dict:
        return wait("the primary's status", 60, lambda: self.lab.primary().status())

    def forecast(self, site: str) -> dict:
        """What `status` says about the loss of a site."""
        found = [entry for entry in self.status().get("sites") or [] if entry["name"] == site]
        expect(found, f"status has no site {site}")
        return found[0]

    def wait_until_survivable(self) -> SiteMachine:
        """Until the loss of the primary's site would cost no commit, no operator and no election. Returns the primary."""

        def survivable():
            expect(not (defect := self.lab.defect(self.nodes)), defect)
            primary = self.lab.primary()
            loss, leader = self.forecast(primary.site), self.status()["raft"].get("leader_id")
            expect(loss["keeps_quorum"] and loss["failover"] == "automatic", f"the forecast is {loss}")
            expect(not loss["commits_at_risk"] and not loss["blocks_commits"], f"the forecast is {loss}")
            expect(leader and self.lab[leader].site != primary.site, f"the Raft leader is {leader}")
            return primary

        return wait("the primary's site may be lost", 240, survivable, interval=0.5)

    def wait_until_awaited(self, *nodes: SiteMachine) -> None:
        """Until PostgreSQL itself counts exactly these replicas as synchronous."""

        def is_so():
            names = self.lab.primary().sql("SELECT application_name FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')")
            expect(set(re.findall(r"node\d", names)) == {node.name for node in nodes}, f"they wait for {names.split()}")
            return True

        wait(f"commits wait for {[node.name for node in nodes]}", 60, is_so)

    def upstream(self, node: SiteMachine) -> SiteMachine | None:
        """Where the node's server receives its WAL from."""
        host = node.sql("SELECT sender_host FROM pg_stat_wal_receiver WHERE status = 'streaming'")
        return next((other for other in self.nodes if other.address == host), None)
