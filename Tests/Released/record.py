"""Lets released programs write the data in this directory. README.md has the command."""

import json
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from Lab import expect
from Lab.commands import run
from Lab.loopback import LONG_LEASE, wait
from Lab.marks import loopback
from Upgrade import released

HERE = Path(__file__).resolve().parent
# The highest feature level of each release.
LEVELS = {"f5197ee": 1, "a2fb647": 3, "d4b8510": 4, "dc49c22": 5}
# The releases that a cluster has run. No upgrade is finalized.
CLUSTERS = {commit: [commit] for commit in LEVELS} | {"dc49c22-since-f5197ee": ["f5197ee", "a2fb647", "d4b8510", "dc49c22"]}
# Its daemon crashes when it collects the answers of several members.
CRASHING = "f5197ee"
RUNBOOKS = {
    "tune": """
steps:
  - { id: pause, run: pause, with: { for: 1h } }
  - { id: quorum, wait: { until: { check: cluster.has_quorum }, timeout: 1m } }
always:
  - { id: resume, run: resume }
""",
    "patch": """
steps:
  - id: replicas
    for_each: { in: { nodes: { role: { equals: replica } } }, as: node, order: [ { by: name } ] }
    steps:
      - { id: patch, manual: { instructions: "Patch ${node.name}." }, undo: none }
""",
    "restore": """
steps:
  - { id: restore, run: restore.bootstrap, with: { archive: latest, force: true, voters: [ node3 ], allow_older: true }, undo: none }
  - { id: start, manual: { instructions: Start the daemon. }, undo: none }
""",
}
TRAITS = {"tune": "risk: reversible", "patch": "risk: reversible", "restore": "risk: destructive, scope: offline"}
# The exit status of a run that waits at a manual step.
HELD = 7
RULES = "local all all trust\nhost shop clerk 10.0.0.0/8 scram-sha-256\nhost all all 127.0.0.1/32 scram-sha-256\n"


def data(node, *words):
    return json.loads(node.pgbastion(*words, "-o", "json").stdout)["data"]


def change(node, *words):
    """A refusal passes once the cluster has settled after the change before."""
    print("--", *words)
    consent = ["--yes"] if "--yes" in node.pgbastion(*words, "--help").stdout else []
    wait(" ".join(words), 60, lambda: node.pgbastion(*words, *consent), interval=1, not_yet=RuntimeError)


def run_runbook(node, name, *options):
    print("-- runbook", name)
    folder = node.cluster.directory / "runbooks"
    folder.mkdir(exist_ok=True)
    header = f"apiVersion: pgbastion.io/v1\nkind: Runbook\nmetadata: {{ name: {name}, title: A stored run, {TRAITS[name]} }}"
    (folder / f"{name}.yaml").write_text(header + RUNBOOKS[name])
    done = node.pgbastion("runbook", "run", name, "--dir", str(folder), "--yes", *options, check=False)
    expect(done.returncode in (0, HELD), f"runbook {name}: {done.stdout}{done.stderr}")


def use(cluster, level, commit):
    """Stores what a cluster of this feature level can store. The snapshot lies in the middle."""
    first, _, last = cluster.nodes
    can_ask_members = commit != CRASHING
    change(first, "pgconfig", "set", "work_mem=8MB", f"application_name={commit}")
    change(first, "token", "create", f"reader-{commit}", "--role", "read")
    run_runbook(first, "tune")
    if level >= 3:
        change(first, "node", "tag", "node3", "failover_priority=2")
        change(first, "node", "restart", "node3", "--at", "+8000h")
    if level >= 4:
        change(first, "hba", "set", "--rules", RULES)
        change(first, "secrets", "rotate", "--confirm", cluster.name)
    cluster.wait_until_healthy()
    change(first, "switchover", "node2" if cluster.primary() is first else "node1")
    cluster.wait_until_healthy()
    last.pgbastion("raft", "snapshot", check=can_ask_members)
    if not can_ask_members:
        cluster.restart_daemon(last)
    change(first, "failover", "node3", "--confirm", cluster.name)
    cluster.wait_until_healthy()
    change(first, "switchover", "node1")
    cluster.wait_until_healthy()
    change(first, "pgconfig", "set", "log_min_duration_statement=2s")
    if level >= 3:
        change(first, "node", "tag", "node2", "noloadbalance=true")
    for node in (first, last):
        change(node, "backup", "create", "--label", f"release={commit}", *([] if can_ask_members else ["--stale"]))


def account_of(node):
    """What the program says of a stopped node. The archive that it makes for that is not kept."""
    scratch = node.cluster.directory / "scratch"
    made = data(node, "backup", "create", "--offline", "--assume-committed", "--dir", str(scratch))
    manifest = json.loads(run("tar", "-xOf", made["path"], "--wildcards", "*manifest.json"))
    shutil.rmtree(scratch)
    runs = sorted(path.name for path in node.state.glob("runs/*"))
    return {
        "stopped": manifest,
        "backups": {path.name: data(node, "backup", "show", str(path)) for path in sorted(node.state.glob("backups/main-*.tar.gz"))},
        "runs": {name: json.loads(node.pgbastion("runbook", "status", name, "-o", "json", check=False).stdout)["data"] for name in runs},
    }


def keep(node, folder):
    """Without PGDATA, sockets, logs, the space that is reserved for a full disk, and the Raft directory from before a restore."""
    shutil.copytree(node.home, folder, symlinks=True, ignore=shutil.ignore_patterns("data", "run", "*.log", "reserve", "raft.pre-*"))


def skip_if_recorded(lab, path):
    with lab.as_root():
        if path.exists():
            pytest.skip("released data is never written again")


@loopback
@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=[released.needs_release(commit) for commit in commits]) for name, commits in CLUSTERS.items()])
def test_cluster(lab, name):
    folder = HERE / "clusters" / name
    skip_if_recorded(lab, folder)
    founder, *upgrades = CLUSTERS[name]
    cluster = lab.cluster(extra=LONG_LEASE)
    first, _, last = cluster.nodes
    for node in cluster.nodes:
        site = f", site: zone{node.number}" if LEVELS[founder] >= 5 else ""
        cluster.edit("address: 127.0.0.1, state", f"address: 127.0.0.1{site}, state", [node], reload=False)
        cluster.edit("version: 1\n", f"version: 1\nbackup: {{dir: {node.state}/backups}}\n", [node], reload=False)
    cluster.program = released.install(lab, founder)
    cluster.start(expects_tls=LEVELS[founder] > 1)
    use(cluster, LEVELS[founder], founder)
    for commit in upgrades:
        print("-- upgrade to", commit)
        cluster.program = released.install(lab, commit)
        for node in reversed(cluster.nodes):
            cluster.restart_daemon(node)
        cluster.wait_for_replication_tls()
        use(cluster, max(3, LEVELS[founder]), commit)
    can_ask_members = CLUSTERS[name][-1] != CRASHING
    if can_ask_members:
        change(first, "node", "drain", "node2")
    change(first, "pause", "--reason", "recording")
    run_runbook(first, "patch")
    account = {"releases": CLUSTERS[name], "digest": data(first, "raft", "digest") if can_ask_members else None}

    # One node loses power, so that its files are as a crash leaves them.
    cluster.nodes[1].lose_power()
    for node in (last, first):
        node.stop_daemon()
    cluster.stop()
    kept = lab.directory / "kept"
    account["nodes"] = {}
    for node in cluster.nodes:
        keep(node, kept / node.name)
        account["nodes"][node.name] = account_of(node)
    indexes = {each["stopped"]["raft"]["index"] for each in account["nodes"].values()}
    expect(len(indexes) == 1 and (not can_ask_members or indexes == {account["digest"]["index"]}), "the log grew after the digest")
    # Without a daemon, f5197ee calls every cluster prod.
    run_runbook(last, "restore", "--confirm", "node3", "--confirm", cluster.name, "--confirm", "prod")
    keep(last, kept / "restored")
    account["nodes"]["restored"] = account_of(last)
    with lab.as_root():
        folder.mkdir()
        (folder / "account.json").write_text(json.dumps(account, indent=1, sort_keys=True) + "\n")
        run("tar", "--sort=name", "--owner=0", "--group=0", "-cJf", folder / "nodes.tar.xz", "-C", kept, *account["nodes"])


@loopback
@pytest.mark.parametrize("commit", [pytest.param(commit, marks=released.needs_release(commit)) for commit in LEVELS])
def test_interrupted_run(lab, commit):
    path = HERE / "interrupted-runs" / f"{commit}.jsonl"
    skip_if_recorded(lab, path)
    cluster = lab.cluster(extra=LONG_LEASE)
    first, cluster.program = cluster.nodes[0], released.install(lab, commit)
    cluster.start()
    with lab.as_root():
        shutil.copy(path.with_name("patch-nodes.yaml"), cluster.directory)
    words = ("runbook", "run", "patch-nodes", "--dir", cluster.directory, "--yes", "--config", first.configuration)
    with subprocess.Popen([cluster.program, *words], stdin=subprocess.DEVNULL) as runner:
        journal = wait("the run has a journal", 30, lambda: next(first.state.glob("runs/*/journal.jsonl"), None))
        wait("the run is in its second step", 30, lambda: '"settle"' in journal.read_text())
        runner.send_signal(signal.SIGINT)
    with lab.as_root():
        path.write_bytes(journal.read_bytes())
