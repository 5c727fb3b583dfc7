"""Five machines in three sites, 30 ms apart, with default timing: what docs/sites.md promises.

TIMES is the number of lost sites (default: 20), and MINUTES the time on a bad link (default: 60).
"""

import functools
import json
import os
import re
import statistics
import time
from contextlib import ExitStack, closing

import pytest
from Lab import Failure, expect, wait
from Lab.clients import longest_pause
from Lab.links import Network
from Lab.loopback import wait as wait_on_loopback
from Lab.marks import loopback, short, without_backups_and_runbooks
from Lab.wire import Session, SQLError
from runbook_runs import run_unattended
from site_cluster import REPLICA_PORT, SiteCluster

pytestmark = pytest.mark.sites
ROUNDS = int(os.environ.get("TIMES") or 20)
MINUTES = int(os.environ.get("MINUTES") or 60)
ROUND_TRIP_MS = 30
OUTAGE_LIMIT_SECONDS = 5
# When every awaited replica falls silent: `synchronous.degrade_after`, and time to notice it and to change the set.
STALL_LIMIT_SECONDS = 7
# TCP delivers the lease requests of a primary that receives nothing for up to 4 s. The wait for its lease starts at the last one.
SEND_ONLY_LIMIT_SECONDS = 8
# Longer than every timeout that could end the wait for another site.
CUT_SECONDS = 20
REMOTE = {"synchronous.site": "remote"}


@pytest.fixture(autouse=True)
def after_the_lab():
    """Ends after `lab`, whose closing checks still need the links."""
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def sites(lab, after_the_lab):
    """Starts a `SiteCluster`."""

    def start(settings=REMOTE, witness_site="third"):
        network = after_the_lab.enter_context(Network(lab, list(dict.fromkeys(["east", "west", witness_site]))))
        cluster = SiteCluster(lab, network, witness_site)
        network.shape(ROUND_TRIP_MS)
        cluster.start(settings)
        return cluster

    return start


@pytest.fixture(params=[False, True], ids=["undisturbed", "killed"])
def run(request, desk):
    """Runs a runbook from the workstation, once undisturbed and once with the runner killed in every step."""
    return functools.partial(run_unattended, desk, kills=request.param)


def other_site(site):
    return {"east": "west", "west": "east"}[site]


def wait_for_primary(lab, what, condition):
    return wait(f"a primary {what}", 60, lambda: next(filter(condition, lab.writable()), None), interval=0.05)


def expect_acknowledged_rows(lab):
    """Writes may go on meanwhile."""
    missing = set(lab.ledger.acknowledged) - lab.rows(lab.primary())
    expect(not missing, f"{len(missing)} acknowledged rows are lost: {sorted(missing)[:5]}")


# Faults


@without_backups_and_runbooks
@pytest.mark.alone
@pytest.mark.timeout(300 + 240 * ROUNDS)
def test_primary_site_is_lost(lab, sites):
    cluster, outages = sites(), []
    cluster.start_writes()
    for number in range(1, ROUNDS + 1):
        lost = cluster.wait_until_survivable().site
        cluster.wait_for_writes(cluster.data_nodes)
        survivors = cluster.network.machines(other_site(lost))
        began = time.monotonic()
        cluster.network.power_off(lost)
        cluster.wait_for_writes(survivors)
        clients = [cluster.clients[cluster.data_nodes.index(node)] for node in survivors]
        # Both proxies count, and so does a second stall after the first commit.
        outages.append(max(longest_pause([client], began, time.monotonic()) for client in clients))
        lab.log(f"loss {number}, of {lost}: no commit for {outages[-1]:.2f} s")
        expect_acknowledged_rows(lab)
        cluster.network.power_on(lost)
    cluster.wait_until_survivable()
    cluster.network.expect_round_trip(ROUND_TRIP_MS)
    print(f"outages: {' '.join(f'{seconds:.2f}' for seconds in outages)}; median {statistics.median(outages):.2f} s")
    print(f"{len(lab.ledger.acknowledged)} acknowledged rows")
    expect(max(outages) <= OUTAGE_LIMIT_SECONDS, f"writes were back only after {max(outages):.2f} s")


@without_backups_and_runbooks
@pytest.mark.alone
@pytest.mark.parametrize("direction", ["both", "outward", "inward"])
def test_links_are_cut(lab, sites, direction):
    """The lab's watchers would see two primaries. The direction is that of the lost frames, as the primary's site sees it."""
    cluster = sites()
    cluster.start_writes()

    def cut(near, far):
        return cluster.network.cut(*((far, near) if direction == "inward" else (near, far)), both_ways=direction == "both")

    def hold_and_check(limit=STALL_LIMIT_SECONDS):
        time.sleep(CUT_SECONDS)
        cluster.wait_for_writes(cluster.network.machines(lab.primary().site))
        lab.check_single_writer()
        expect_acknowledged_rows(lab)
        stall = longest_pause(lab.writers, began, time.monotonic())
        lab.log(f"the primary is {lab.primary().name}; commits stalled for {stall:.2f} s")
        expect(stall <= limit, f"commits stalled for {stall:.2f} s")

    for leader_site in ("third", "other"):
        near = cluster.wait_until_survivable().site
        leader = cluster.network.machines(other_site(near) if leader_site == "other" else leader_site)[0]
        leader.run(f"pgbastion raft transfer {leader.name} --yes")
        began = time.monotonic()
        with cut(near, other_site(near)):
            hold_and_check()

    near, witness = cluster.wait_until_survivable().site, cluster.network.machines("third")[0]
    witness.run(f"pgbastion raft transfer {witness.name} --yes")
    term, began = witness.status()["raft"]["term"], time.monotonic()
    with cut(near, other_site(near)), cut(near, "third"):
        hold_and_check(SEND_ONLY_LIMIT_SECONDS if direction == "inward" else STALL_LIMIT_SECONDS)
        expect(witness.status()["raft"]["term"] == term, "a change of the Raft leader has restarted the wait for the lease")
        expect(lab.primary().site != near, "the primary has stayed in a site without a majority")
    cluster.wait_until_survivable()


@without_backups_and_runbooks
@pytest.mark.timeout(600 + 60 * MINUTES)
def test_bad_links_cause_no_failover(lab, sites):
    cluster = sites()
    cluster.start_writes()
    primary = cluster.wait_until_survivable()
    started, term = primary.sql("SELECT pg_postmaster_start_time()"), cluster.status()["raft"]["term"]
    cluster.network.shape(100, loss_percent=1)
    began = time.monotonic()
    for minute in range(1, MINUTES + 1):
        time.sleep(max(0, began + 60 * minute - time.monotonic()))
        lab.expect_no_failover(cluster.nodes)
        cluster.wait_for_writes(cluster.data_nodes)
        pause = max(longest_pause([client], began, time.monotonic()) for client in cluster.clients)
        terms = cluster.status()["raft"]["term"] - term
        lab.log(f"minute {minute}: {len(lab.ledger.acknowledged)} rows, a client's longest pause {pause:.2f} s, {terms} new Raft terms")
    cluster.network.expect_round_trip(100)
    expect(primary.sql("SELECT pg_postmaster_start_time()") == started, "the primary was restarted")
    cluster.wait_healthy()


# Placement


def test_primary_stays_in_its_site(lab, sites):
    """The replica beside the primary has the last commits too, because nothing is being written."""
    cluster = sites()
    node1, node2, node3, node4, witness = cluster.nodes
    cluster.wait_until_awaited(node3, node4)
    cluster.wait_until_survivable()
    node1.run("pgbastion status; pgbastion doctor", check=False)
    node1.run("pgbastion switchover --yes")
    expect(wait_for_primary(lab, "other than node1", lambda node: node is not node1) is node2, "a switchover has left the site")
    cluster.wait_until_survivable()
    node2.power_off()
    expect(wait_for_primary(lab, "other than node2", lambda node: node is not node2) is node1, "a failover has left the site")
    node2.power_on()
    cluster.wait_until_survivable()

    node1.run("pgbastion switchover --site west --yes")
    wait_for_primary(lab, "in west", lambda node: node.site == "west")
    cluster.wait_until_awaited(node1, node2)
    primary = cluster.wait_until_survivable()
    token = cluster.status()["primary"]["token"]
    node1.run("pgbastion switchover --site west --yes")
    for site in ("third", "north"):
        refused = node1.run(f"pgbastion switchover --site {site} --yes", check=False)
        expect(refused.status != 0 and site in refused, f"a switchover to {site} was not refused")
    expect(lab.primary() is primary and cluster.status()["primary"]["token"] == token, "the primary has changed")
    wait("the witness is the Raft leader", 90, lambda: cluster.status()["raft"].get("leader_id") == witness.name)
    shown = next(node for node in witness.status()["nodes"] if node["name"] == witness.name)
    expect(shown["state"] == "running", f"the witness is shown as {shown['state']}")


@pytest.mark.parametrize("has_neighbor", [True, False], ids=["switchover", "in_place"])
def test_rolling_restart_keeps_the_primary_in_its_site(lab, sites, has_neighbor):
    """Without a neighbor, only the manual site could take over."""
    cluster = sites(REMOTE if has_neighbor else REMOTE | {"sites.manual": "[west]"})
    node1, node2, node3, node4, _ = cluster.nodes
    cluster.start_writes()
    cluster.wait_until_awaited(node3, node4)
    if not has_neighbor:
        node1.run("pgbastion node tag node2 nofailover=true --yes")
    node1.run("pgbastion pgconfig set max_connections=150 --yes")
    names = {node.name for node in cluster.data_nodes}
    wait("every server needs a restart", 60, lambda: set(node1.run("pgbastion pgconfig pending-restart -o name").split()) == names)
    node1.run("pgbastion node restart --pending --yes")
    cluster.wait_healthy()
    expect(lab.primary() is (node2 if has_neighbor else node1), f"the primary is {lab.primary().name}")
    for node in cluster.data_nodes:
        expect(node.sql("SHOW max_connections") == "150", f"{node.name} was not restarted")
    cluster.wait_until_awaited(node3, node4)
    cluster.wait_for_writes(cluster.data_nodes)
    expect_acknowledged_rows(lab)


def test_clones_and_reads_stay_in_their_site(lab, sites):
    cluster = sites()
    node1, node2, node3, node4, _ = cluster.nodes

    def readers(node):
        """Who answers at the replica port of `node`. The first sessions of one client stay together on one replica."""
        query = "SELECT pg_postmaster_start_time()"
        servers = {other.sql(query): other.name for other in cluster.data_nodes if other.is_on}
        with ExitStack() as stack:
            sessions = [stack.enter_context(closing(Session((node.address, REPLICA_PORT)))) for _ in range(40)]
            return {servers[session.query(query)[0][0][0]] for session in sessions}

    def wait_for_readers(node, expected):
        def is_so():
            expect((found := readers(node)) == {other.name for other in expected}, f"they go to {found}")
            return True

        wait(f"{node.name} routes reads as expected", 60, is_so, not_yet=(Failure, OSError, SQLError))

    wait_for_readers(node1, {node2})
    wait_for_readers(node3, {node3, node4})
    node2.power_off()
    wait_for_readers(node1, {node3, node4})
    node2.power_on()
    cluster.wait_healthy()

    node4.type("pgbastion node reinit node4 --method basebackup")
    expect("source=node3" in node4.events("agent.clone")[-1], f"reinit: {node4.events('agent.clone')[-1]}")
    cluster.wait_healthy()
    node3.wipe("data")
    node3.power_on()
    cluster.wait_healthy()
    expect("source=node4" in node3.events("agent.clone")[-1], f"after the wipe: {node3.events('agent.clone')[-1]}")


def test_cascade_crosses_the_link_once(lab, sites):
    cluster = sites(REMOTE | {"sites.cascade": "true"})
    cluster.start_writes()

    def wait_for_cascade():
        primary = lab.primary()
        one, other = cluster.network.machines(other_site(primary.site))
        (neighbor,) = set(cluster.network.machines(primary.site)) - {primary}

        def head():
            upstreams = {node: cluster.upstream(node) for node in (neighbor, one, other)}
            chains = {first: {neighbor: primary, first: primary, second: first} for first, second in ((one, other), (other, one))}
            return next((first for first, chain in chains.items() if chain == upstreams), None)

        found = wait("one replica of the other site streams from the primary", 90, head)
        cluster.wait_until_awaited(found)
        return found, other if found is one else one

    head, tail = wait_for_cascade()
    began = time.monotonic()
    head.power_off()
    cluster.wait_until_awaited(tail)
    cluster.wait_for_writes([lab.primary()])
    stall = longest_pause(lab.writers, began, time.monotonic())
    lab.log(f"the loss of {head.name} stalled commits for {stall:.2f} s")
    expect(stall <= STALL_LIMIT_SECONDS, f"commits stalled for {stall:.2f} s")
    head.power_on()
    cluster.wait_until_survivable()
    wait_for_cascade()
    cluster.wait_until_survivable()
    cluster.network.power_off("east")
    wait_for_primary(lab, "in west", lambda node: node.site == "west")
    expect_acknowledged_rows(lab)
    cluster.network.power_on("east")
    cluster.wait_healthy()
    wait_for_cascade()


def test_manual_site_waits_for_the_operator(lab, sites):
    cluster = sites(REMOTE | {"sites.manual": "[west]"})
    node3 = cluster.nodes[2]
    cluster.start_writes()
    wait("the forecast is a manual failover", 60, lambda: cluster.forecast("east")["failover"] == "manual")
    wait("no commit is at risk", 60, lambda: not cluster.forecast("east")["commits_at_risk"])
    cluster.network.power_off("east")
    time.sleep(CUT_SECONDS)
    expect(not lab.writable(), "a node of the manual site was promoted")
    expect("manual" in node3.run("pgbastion status; pgbastion explain", check=False), "nothing says why there is no primary")
    node3.type("pgbastion failover --site west")
    wait_for_primary(lab, "in west", lambda node: node.site == "west")
    expect_acknowledged_rows(lab)
    cluster.network.power_on("east")
    # Within the site, a failover is automatic again.
    old = cluster.wait_until_survivable()
    lab.stop_writes()
    old.power_off()
    expect(wait_for_primary(lab, "other than the lost one", lambda node: node is not old).site == "west", "the primary has left west")


@pytest.mark.parametrize("mode", ["quorum", "strict"])
def test_remote_site_is_lost(lab, sites, mode):
    cluster = sites(REMOTE | {"synchronous.mode": mode})
    node1, node2, node3, node4, _ = cluster.nodes
    cluster.start_writes()
    cluster.wait_until_awaited(node3, node4)
    expect(cluster.forecast("west")["blocks_commits"] == (mode == "strict"), f"the forecast is {cluster.forecast('west')}")
    began = time.monotonic()
    cluster.network.power_off("west")
    if mode == "strict":
        time.sleep(CUT_SECONDS)
        # What was under way at the cut has arrived a second later.
        late = [at for writer in lab.writers for at in list(writer.times.values()) if at > began + 1]
        expect(not late, f"{len(late)} commits were acknowledged without a remote replica")
        node1.run("pgbastion status", check=False)
    else:
        cluster.wait_until_awaited(node2)
        cluster.wait_for_writes([node1])
        stall = longest_pause(lab.writers, began, time.monotonic())
        lab.log(f"commits stalled for {stall:.2f} s")
        expect(stall <= STALL_LIMIT_SECONDS, f"commits stalled for {stall:.2f} s")
        expect("DEGRADED" in node1.run("pgbastion status", check=False), "status does not show that commits stay in the site")
        expect(cluster.forecast("east")["commits_at_risk"], f"the forecast is {cluster.forecast('east')}")
    cluster.network.power_on("west")
    cluster.wait_healthy()
    cluster.wait_until_awaited(node3, node4)
    cluster.wait_for_writes([node1])
    lab.expect_no_failover(cluster.nodes)


def test_local_commits_are_shown_as_a_risk(lab, sites):
    cluster = sites({"synchronous.site": "local", "synchronous.mode": "quorum"})
    node1, node2, node3, node4, _ = cluster.nodes
    cluster.wait_until_awaited(node2)
    expect(cluster.forecast("east")["commits_at_risk"], f"the forecast is {cluster.forecast('east')}")
    expect("site.keeps_commits" in node1.run("pgbastion status; pgbastion doctor", check=False), "doctor does not warn")
    node1.run("pgbastion state export --redact --keep-names -o json >state.json")
    plan = node1.run("pgbastion runbook plan diagnose-sites --state state.json", check=False)
    expect(plan.status == 3, f"the assertion for CI has not failed with status 3:\n{plan}")
    node2.power_off()
    cluster.wait_until_awaited(node3, node4)
    lab.write()


def test_metrics_and_probes(lab, sites):
    cluster = sites(REMOTE | {"api.patroni_compatibility": "true", "sites.manual": "[west]"})
    node1, _, node3, node4, _ = cluster.nodes
    cluster.wait_until_awaited(node3, node4)

    def by_site(name):
        text = node3.run("curl -sf http://127.0.0.1:9090/metrics", log=False)
        return {site: float(value) for site, value in re.findall(rf'(?m)^pgbastion_{name}{{.*site="(\w+)".*}} (\S+)$', text)}

    def probe(path):
        return node3.run(f"curl -s -o /dev/null -w '%{{http_code}}' 'http://127.0.0.1:8080{path}'")

    all_kept = {"east": 1, "west": 1, "third": 1}
    expect(by_site("node_site") == {"west": 1}, f"pgbastion_node_site is {by_site('node_site')}")
    for name, expected in (("quorum", all_kept), ("commits", all_kept), ("writes", all_kept | {"east": 0})):
        wait(f"keeps_{name} is {expected}", 30, lambda name=name, expected=expected: by_site(f"site_loss_keeps_{name}") == expected)
    patroni = json.loads(node3.run("curl -s --unix-socket /run/pgbastion/api.sock http://localhost/patroni"))
    expect(patroni["site"] == "west", "/patroni lacks the site")
    members = json.loads(node1.run("curl -s http://127.0.0.1:8080/cluster"))["members"]
    expect(len(members) >= 4 and all(member["site"] == lab[member["name"]].site for member in members), "/cluster has other sites")
    expect((probe("/replica?site=west"), probe("/replica?site=east")) == ("200", "503"), "/replica does not select by site")


# Runbooks


@pytest.mark.runbooks
def test_evacuate_and_return(lab, desk, sites, run):
    cluster = sites()
    node1, node2, node3, node4, _ = cluster.nodes
    cluster.start_writes()
    cluster.wait_until_survivable()
    run("diagnose-sites")
    desk.run("pgbastion state export --redact --keep-names -o json >state.json && pgbastion runbook plan diagnose-sites --state state.json")

    desk.run("pgbastion raft transfer node2 --yes")
    run("evacuate-site -p site=east -p to=west")
    primary, status = lab.primary(), cluster.status()
    expect(primary.site == "west" and lab[status["raft"]["leader_id"]].site != "east", "the primary or the Raft leader is still in east")
    expect(not any(node["in_rotation"] for node in status["nodes"] if node["site"] == "east"), "a node of east still gets sessions")
    cluster.network.power_off("east")
    cluster.wait_until_awaited(*{node3, node4} - {primary})
    cluster.wait_for_writes([node3, node4])
    expect(cluster.status()["primary"]["token"] == status["primary"]["token"], "switching the evacuated site off has caused a failover")
    refused = node3.run("pgbastion runbook run evacuate-site -p site=third --yes", check=False)
    expect(refused.status == 3 and "keeps-quorum" in refused, "a second site was evacuated, with the third voter")

    cluster.network.power_on("east")
    # The plan must agree with the run, and cannot know that a node is about to return.
    cluster.wait_healthy()
    node3.run("pgbastion wait caught-up,node=node1 && pgbastion wait caught-up,node=node2")
    run("return-to-site -p site=east -p switch_back=true")
    expect(cluster.wait_until_survivable() in (node1, node2), "the primary is not back")
    cluster.wait_until_awaited(node3, node4)
    expect(all(node["in_rotation"] for node in cluster.status()["nodes"] if node["role"] == "replica"), "a replica gets no sessions")


@pytest.mark.runbooks
@pytest.mark.parametrize("policy", [{}, REMOTE], ids=["default", "remote"])
def test_recover_lost_site(lab, desk, sites, run, policy):
    """A main site with the witness, and a site for disaster recovery. By default, commits wait for another site while there is one."""
    cluster = sites(policy | {"sites.manual": "[west]"}, witness_site="east")
    _, _, node3, node4, _ = cluster.nodes
    cluster.start_writes()
    cluster.wait_until_awaited(node3, node4)
    wait("no commit is at risk", 60, lambda: not cluster.forecast("east")["commits_at_risk"])
    expect(not cluster.forecast("east")["keeps_quorum"], f"the forecast is {cluster.forecast('east')}")
    desk.run("pgbastion status && pgbastion runbook plan diagnose-sites -p site=west")
    expect(desk.run("pgbastion runbook plan diagnose-sites", check=False).status == 3, "the loss of the majority is said to be survived")
    cluster.network.power_off("east")
    wait("the survivors have no Raft leader", 60, lambda: not any(node.status()["raft"].get("leader_id") for node in (node3, node4)))

    forgetful = desk.run("pgbastion runbook plan recover-lost-site --ssh --on node3 -p site=east -p nodes=node3", check=False)
    expect(forgetful.status == 3 and "is not listed" in forgetful, "a survivor may be left out")
    run("recover-lost-site --on node3 -p site=east -p nodes=node3,node4", confirm="east node3")
    expect_acknowledged_rows(lab)
    for name in ("node1", "node2", "node5"):
        node3.type(f"pgbastion peer remove {name}")
    if policy:
        # One site cannot give what the files ask for: commits wait for the local replica, and the cluster says so.
        cluster.wait_until_awaited(node4 if lab.primary() is node3 else node3)
        expect(cluster.status()["synchronous"]["degraded"], "commits stay in one site, which is not reported")
        lab.is_synchronous = False
    lab.wait_healthy([node3, node4])
    cluster.wait_for_writes([node3, node4])


# On loopback


def place(node, site):
    """Sets the site in the node's file."""
    text = re.sub(r"(?m)^node: {site: \w+, ", "node: {", node.configuration.read_text())
    node.configuration.write_text(text.replace("node: {", f"node: {{site: {site}, "))


def wait_until_awaited(cluster, *nodes):
    query = "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'quorum'"
    names = {node.name for node in nodes}

    def awaited():
        return set(re.findall(r"node\d", " ".join(cluster.primary().column(query))))

    wait_on_loopback(f"commits wait for {names}", 40, lambda: awaited() == names)


@short
@loopback
def test_commits_follow_the_primary_across_sites(lab):
    cluster = lab.cluster(extra="synchronous: {site: remote}\nfailover: {primary_lease: 10s}\n")
    node1, node2, node3 = cluster.nodes
    for node, site in zip(cluster.nodes, ("east", "east", "west"), strict=True):
        place(node, site)
    cluster.start()
    wait_until_awaited(cluster, node3)

    def forecast():
        return {site["name"]: (site["keeps_quorum"], site["commits_at_risk"]) for site in node2.status()["sites"]}

    wait_on_loopback("only the quorum depends on east", 20, lambda: forecast() == {"east": (False, False), "west": (True, False)})
    for site, status in (("east", 3), ("west", 0)):
        plan = node1.pgbastion("runbook", "plan", "diagnose-sites", "-p", f"site={site}", check=False)
        expect(plan.returncode == status, f"diagnose-sites for {site}: {plan.stdout}{plan.stderr}")
    node1.pgbastion("switchover", "--site", "west", "--yes")
    wait_on_loopback("node3 is the primary", 20, lambda: cluster.primary() is node3)
    wait_until_awaited(cluster, node1, node2)


@loopback
def test_three_zones_follow_the_ranking(lab):
    cluster = lab.cluster(extra="synchronous: {site: remote}\nsites: {ranking: [c, b, a]}\nfailover: {primary_lease: 10s}\n")
    node1, node2, node3 = cluster.nodes
    for node, site in zip(cluster.nodes, "abc", strict=True):
        place(node, site)
    cluster.start()

    def wait_until_survivable():
        words = ("runbook", "plan", "diagnose-sites")
        wait_on_loopback("every zone may be lost", 60, lambda: node2.pgbastion(*words, check=False).returncode == 0, interval=0.5)
        cluster.wait_until_healthy()

    wait_until_survivable()
    print(node2.pgbastion("status").stdout)
    node1.pgbastion("switchover", "--yes")
    expect(wait_on_loopback("a primary", 20, cluster.primary) is node3, "the switchover has ignored the ranking")
    wait_until_awaited(cluster, node1, node2)
    wait_until_survivable()
    node3.lose_power()
    wait_on_loopback("a failover", 60, lambda: cluster.primary() is not node3)
    expect(cluster.primary() is node2, "the failover has ignored the ranking")
