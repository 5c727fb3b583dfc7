"""What Patroni users rely on, with real clusters on loopback: initial settings, hooks, and demotion to a standby cluster."""

import json
import os
import pathlib
import shutil
import signal
import subprocess

import pytest
from Lab import expect
from Lab.clients import Ledger, Writer
from Lab.loopback import LONG_LEASE, send, wait
from Lab.wire import Session, SQLError

pytestmark = [pytest.mark.loopback, pytest.mark.migration]


def refused(node, words, status, text):
    done = node.pgbastion(*words.split(), check=False)
    found = done.stdout + done.stderr
    expect(done.returncode == status and text in found, f"{words}: expected status {status} and {text!r}, got {done.returncode}: {found}")


def said(node, words):
    done = node.pgbastion(*words.split(), check=False)
    return done.stdout + done.stderr


def configure(node, postgresql="", hooks=""):
    """Replaces what an earlier call added to the node's file."""
    base = node.__dict__.setdefault("base", node.configuration.read_text())
    text = base.replace("postgresql: {", f"postgresql: {{{postgresql}, ") if postgresql else base
    node.configuration.write_text(text + (f"hooks: {{{hooks}}}\n" if hooks else ""))


def are_following(cluster):
    nodes = cluster.nodes[0].status().get("nodes") or []
    return len(nodes) == len(cluster.nodes) and all(node["state"] == "streaming" and node["standing"] == "ready" for node in nodes)


def script(path, text):
    path.write_text(f"#!/bin/sh\nset -e\n{text}\n")
    path.chmod(0o755)
    return path


def pair(new_cluster, nodes, standby_nodes):
    """A cluster with a table, and its standby cluster."""
    blue = new_cluster("blue", nodes)
    configure(blue.nodes[0], "initdb: [--auth-host=trust], parameters: {wal_level: logical}")
    blue.start()
    source = blue.primary()
    source.ask("CREATE TABLE acknowledged (number int PRIMARY KEY)")
    green = new_cluster("green", standby_nodes, f"standby_cluster: {{host: 127.0.0.1, port: {source.port}, slot: green}}\n")
    (green.nodes[0].state / "postgresql").mkdir()
    shutil.copy(source.state / "postgresql" / "secrets.json", green.nodes[0].state / "postgresql")
    green.nodes[0].start()
    wait("the source follows", 90, lambda: [node["standing"] for node in green.nodes[0].status().get("nodes") or []] == ["ready"])
    green.join_others(expects_tls=False)
    wait("the standby cluster follows", 90, lambda: are_following(green))
    return blue, green


def start_writer(ledger, node):
    """Inserts into one server, in one session, for as long as that takes writes."""
    sessions = [Session(node.socket, user="postgres")]

    def connect():
        if sessions:
            return sessions.pop()
        writer.is_over = True
        raise ConnectionError("its session has ended")

    writer = Writer(ledger, connect, pause=0.005, timeout=30)
    writer.start()
    writer.wait_for_rows(50, timeout=30)
    return writer


def founding(new_cluster):
    """initdb options, post_init, initial and local parameters, listen addresses."""
    cluster = new_cluster("main", 1)
    node = cluster.nodes[0]
    for wrong, text in ("work_mem: banana", "invalid value"), ("shared_preload_libraries: absent", "is not installed"):
        configure(node, f"parameters: {{{wrong}}}")
        refused(node, "serve", 78, text)
    expect(not node.data.exists(), "a refused start made a data directory")

    runs, sockets = cluster.directory / "runs", cluster.directory / "sockets"
    sockets.mkdir()
    hook = script(cluster.directory / "post-init", f"""echo "$#" >>{runs}
psql -v ON_ERROR_STOP=1 "$1" -c 'CREATE ROLE shop' -c 'CREATE EXTENSION pg_stat_statements' -c 'TABLE pg_stat_statements LIMIT 0'
test -e {cluster.directory}/succeed""")
    keys = f"""listen_addresses: [127.0.0.1, 127.0.0.2], initdb: [--locale=C, --encoding=LATIN1, --auth-host=trust],
  parameters: {{max_connections: 150, shared_buffers: 24MB, shared_preload_libraries: pg_stat_statements, work_mem: 5MB}},
  local_parameters: {{work_mem: WORK, unix_socket_directories: {sockets}, log_directory: {cluster.directory}}}"""
    configure(node, keys.replace("WORK", "6MB"), f"post_init: {hook}")
    node.start()
    wait("status names the failed hook", 90, lambda: "hooks.post_init failed" in json.dumps(node.status()))
    expect(not list(node.home.glob("data*")) and not node.status().get("primary"), "a failed post_init left data or a primary")
    node.stop_daemon()
    runs.unlink()
    (cluster.directory / "succeed").touch()
    node.start()
    wait("a primary serves", 90, cluster.is_whole)

    expected = {
        "max_connections": "150", "shared_buffers": "24MB", "shared_preload_libraries": "pg_stat_statements", "work_mem": "6MB",
        "server_encoding": "LATIN1", "data_checksums": "on", "listen_addresses": "127.0.0.1,127.0.0.2",
        "log_directory": str(cluster.directory)}
    found = {name: node.ask(f"SHOW {name}") for name in expected}
    expect(found == expected, f"the first start has {found}")
    pending = node.pgbastion("pgconfig", "pending-restart").stdout
    expect("node1" not in pending, f"a restart is pending: {pending}")
    expect(node.ask("SELECT count(*) FROM pg_roles WHERE rolname = 'shop'") == "1", "the role of post_init is missing")
    for address in ("127.0.0.2", node.port), str(sockets / f".s.PGSQL.{node.port}"):
        Session(address, user="postgres").close()
    if os.environ.get("PROTECTED"):
        scores = [pathlib.Path(f"/proc/{node.postmaster()}/oom_score_adj").read_text().strip(),
                  node.ask("SELECT pg_read_file('/proc/self/oom_score_adj')").strip()]
        expect(scores == ["-900", "0"], f"postmaster and backend have the OOM scores {scores}")

    configure(node, keys.replace("WORK", "7MB, wrok_mem: 1"), f"post_init: {hook}")
    node.pgbastion("config", "reload")
    wait("the local parameter is reloaded", 30, lambda: node.ask("SHOW work_mem") == "7MB")
    wait("the unknown one is logged", 30, lambda: "local_parameters.wrok_mem" in node.log.read_text())
    node.pgbastion("pgconfig", "unset", "work_mem", "--yes")
    node.stop_daemon()
    node.start()
    wait("the daemon is back", 60, cluster.is_whole)
    expect("work_mem" not in node.pgbastion("pgconfig", "get").stdout, "the initial parameters were applied again")
    expect(runs.read_text() == "1\n", f"post_init ran with these numbers of arguments: {runs.read_text()!r}")


def settings(new_cluster):
    """pgconfig judges by what PostgreSQL knows, and looks for libraries on every node."""
    cluster = new_cluster("main", 2)
    first, second = cluster.nodes
    libraries = cluster.directory / "libraries"
    libraries.mkdir()
    installed = subprocess.check_output([cluster.programs / "pg_config", "--pkglibdir"], text=True).strip()
    shutil.copy(f"{installed}/auto_explain.so", libraries / "only_first.so")
    configure(first, f"local_parameters: {{dynamic_library_path: '{libraries}:$libdir'}}")
    cluster.start()
    values = {"search_path": "shop,public", "log_replication_commands": "on", "wal_sender_timeout": "1min"}
    version = int(first.ask("SHOW server_version_num")) // 10000
    values |= {"recovery_prefetch": "off"} if version >= 15 else {}
    values |= {"transaction_timeout": "1h"} if version >= 17 else {}
    first.pgbastion("pgconfig", "set", *(f"{name}={value}" for name, value in values.items()), "--yes")
    for node in cluster.nodes:
        wait(f"{node.name} has the settings", 30, lambda node=node: {name: node.ask(f"SHOW {name}") for name in values} == values)

    override = "--override pgconfig.allowed --confirm main"
    refused(first, "pgconfig set wal_sender_timeout=0 --yes", 65, "from 5s")
    refused(first, "pgconfig set block_size=4096 --yes", 65, "cannot be changed")
    refused(first, f"pgconfig set log_directory=/tmp {override}", 3, "local_parameters")
    refused(first, f"pgconfig set fsync=off {override}", 3, "belongs to pgbastion")
    refused(first, "pgconfig set shared_preload_libraries=auto_explain --yes", 3, "--override pgconfig.allowed")
    refused(first, f"pgconfig set shared_preload_libraries=auto_explain,only_first {override}", 65, 'on node2: library "only_first"')
    first.pgbastion(*f"pgconfig set shared_preload_libraries=auto_explain {override}".split())
    for node in second, first:
        node.pgbastion("node", "restart", node.name, "--yes")
        wait("the cluster is whole", 60, cluster.is_whole)
        expect(node.ask("SHOW shared_preload_libraries") == "auto_explain", f"{node.name} has not loaded the library")
    refused(first, "pgconfig set auto_explain.sample_rate=2 --yes", 65, "from 0 to 1")
    refused(first, "pgconfig set auto_explain.log_fromat=json --yes", 65, "unrecognized")
    first.pgbastion("pgconfig", "set", "auto_explain.log_min_duration=2s", "shop.region=eu", "--yes")
    wait("the extension's setting applies", 30, lambda: second.ask("SHOW auto_explain.log_min_duration") == "2s")


def promotion_hook(new_cluster):
    """A required before_promotion forbids the promotion unless it succeeds, and may outlast failover.promote_timeout."""
    cluster = new_cluster("main", 2)
    cluster.edit("failover: {", "failover: {promote_timeout: 5s, ", reload=False)
    first, second = cluster.nodes
    cluster.start()
    told = cluster.directory / "told"

    def switch_over(program, limit):
        configure(second, hooks=f"before_promotion: {program}, before_promotion_required: true, promotion_time_limit: {limit}")
        second.pgbastion("config", "reload")
        done = first.pgbastion("switchover", "node2", "--yes", check=False)
        wait("the cluster is whole", 90, cluster.is_whole)
        expect(done.returncode == (0 if cluster.primary() is second else 7), f"exit status {done.returncode}: {done.stderr}")
        return cluster.primary()

    hanging = script(cluster.directory / "hang", "sleep 60")
    for program, reason in (cluster.directory / "missing", "could not run"), (hanging, "longer than 1s"):
        expect(switch_over(program, "1s") is first, f"node2 was promoted although its hook is {program.name}")
        expect(reason in first.pgbastion("events", "-o", "json").stdout, f"no event says {reason!r}")
    slow = script(cluster.directory / "fence", f'sleep 7; echo "$PGBASTION_OPERATION_KIND $PGBASTION_PREVIOUS_PRIMARY" >>{told}')
    expect(switch_over(slow, "30s") is second, "node2 was not promoted after its hook")
    expect(told.read_text() == "switchover node1\n", f"the hook was told {told.read_text()!r}")


def swap(new_cluster):
    """Two clusters swap their roles under write load, and back."""
    blue, green = pair(new_cluster, 2, 2)
    primary, address = blue.primary(), f"127.0.0.1:{green.nodes[1].port}"
    replica = next(node for node in blue.nodes if node is not primary)
    refused(primary, f"standby demote localhost:{replica.port} --dry-run", 3, "own node")
    refused(primary, f"standby demote 127.0.0.1:{green.nodes[0].writes} --dry-run", 3, "PostgreSQL's own port")
    refused(green.nodes[0], f"standby demote 127.0.0.1:{replica.port} --dry-run", 3, "standby_cluster")
    refused(primary, f"standby demote {address} --dry-run", 0, "ok    upstream.caught_up")

    ledger = Ledger("acknowledged")
    acknowledged = ledger.acknowledged
    for old, new in (blue, green), (green, blue):
        writer = start_writer(ledger, old.primary())
        words = f"standby demote 127.0.0.1:{new.nodes[1].port} --slot {old.name} --confirm {old.name}"
        refused(old.nodes[1], words, 0, "which has all its WAL")
        writer.join(30)
        expect(not writer.is_alive(), "the demoted cluster still takes writes")
        refused(old.nodes[0], words, 0, "already")
        wait("no server is writable", 60, lambda: all(node.ask("SELECT pg_is_in_recovery()") == "t" for node in blue.nodes + green.nodes))
        wait("the proxy names the upstream", 10, lambda old=old: is_refused_as_standby(old.nodes[0]))

        new.nodes[0].pgbastion("standby", "promote", "--confirm", new.name)
        wait("the promoted cluster is whole", 90, new.is_whole)
        marker = next(ledger.numbers)
        new.primary().ask(f"INSERT INTO acknowledged VALUES ({marker})")
        acknowledged.add(marker)
        for node in blue.nodes + green.nodes:
            wait(f"every acknowledged row on {node.cluster.name} {node.name}", 60,
                 lambda node=node, rows=frozenset(acknowledged): has_rows(node, rows))
        wait("the demoted cluster follows", 60, lambda old=old: are_following(old))

    # The demotion outlasts a power failure, and the file's standby_cluster does not replace its upstream.
    for node in green.nodes:
        node.lose_power()
    for node in green.nodes:
        node.start()
    wait("the demoted cluster follows again", 90, lambda: are_following(green))
    expect(green.nodes[0].status()["standby_of"] == f"127.0.0.1:{blue.nodes[1].port}", "the upstream has changed")
    blue.nodes[0].pgbastion("switchover", "--yes")
    wait("the twice promoted cluster switches over", 90, blue.is_whole)
    marker = next(ledger.numbers)
    blue.primary().ask(f"INSERT INTO acknowledged VALUES ({marker})")
    wait("the standby cluster follows the switchover", 60, lambda: all(has_row(node, marker) for node in green.nodes))


def interrupted(new_cluster):
    """Every daemon is killed while the primary of a demotion is stopped. The cluster gets a primary again, and no commit is lost."""
    blue, green = pair(new_cluster, 3, 1)
    primary, new = blue.primary(), green.nodes[0]
    demote = f"standby demote 127.0.0.1:{new.port} --confirm blue"
    ledger = Ledger("acknowledged")
    writer = start_writer(ledger, primary)
    # Without the last record at the upstream, the demotion stays in its phase.
    receiver = int(new.ask("SELECT pid FROM pg_stat_wal_receiver"))
    send(receiver, signal.SIGSTOP)
    try:
        primary.ask("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE slot_name = 'green'")
        primary.pgbastion(*demote.split(), "--no-wait")
        wait("the primary stops", 60, lambda: primary.postmaster() is None)
        for node in blue.nodes:
            for process in node.processes("serve"):
                send(process, signal.SIGKILL)
    finally:
        send(receiver, signal.SIGCONT)
    for node in blue.nodes:
        node.start()
    wait("the cluster has a primary again", 120, blue.is_whole)
    writer.join(30)
    expect(not primary.status().get("standby_of"), "the cluster was demoted without a confirmation")

    wait("the standby has caught up", 60, lambda: has_row(new, max(ledger.acknowledged)))
    refused(primary, demote, 0, "which has all its WAL")
    new.pgbastion("standby", "promote", "--confirm", "green")
    new.ask("INSERT INTO acknowledged VALUES (0)")
    for node in [new, *blue.nodes]:
        wait(f"every acknowledged row on {node.cluster.name} {node.name}", 60, lambda node=node: has_rows(node, ledger.acknowledged | {0}))


def has_rows(node, numbers):
    return numbers <= set(map(int, node.column("SELECT number FROM acknowledged")))


def is_refused_as_standby(node):
    try:
        node.through("SELECT 1")
    except (OSError, SQLError) as error:
        return "is a standby cluster" in str(error)
    return False


def has_row(node, number):
    return node.ask(f"SELECT count(*) FROM acknowledged WHERE number = {number}") == "1"


def failback(new_cluster):
    """A demotion that is not confirmed is undone; a fenced cluster follows its successor; a diverged one needs an override and a clone."""
    blue, green = pair(new_cluster, 1, 1)
    old, new = blue.nodes[0], green.nodes[0]
    demote_blue = f"standby demote 127.0.0.1:{new.port} --confirm blue"

    old.ask("SELECT pg_create_logical_replication_slot('orders', 'pgoutput')")
    wait("the logical slot refuses the demotion", 30, lambda: "no_logical_slots" in said(old, f"{demote_blue} --dry-run"))
    old.ask("SELECT pg_drop_replication_slot('orders')")
    wait("nothing refuses the demotion", 30, lambda: "nothing was changed" in said(old, f"{demote_blue} --dry-run"))

    # The standby answers, but cannot receive the last record.
    receiver = int(new.ask("SELECT pid FROM pg_stat_wal_receiver"))
    send(receiver, signal.SIGSTOP)
    try:
        old.ask("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        refused(old, demote_blue, 1, "was undone")
    finally:
        send(receiver, signal.SIGCONT)
    wait("the primary serves again", 60, blue.is_whole)
    old.ask("INSERT INTO acknowledged VALUES (1)")
    wait("the standby has caught up", 60, lambda: has_row(new, 1))

    # The cutover of docs/standby-clusters.md.
    old.pgbastion("pause")
    old.pgbastion("node", "fence", "node1", "--yes")
    new.pgbastion("wait", "lag<=0")
    new.pgbastion("standby", "promote", "--confirm", "green")
    new.ask("INSERT INTO acknowledged VALUES (2)")
    refused(old, demote_blue, 0, "which has all its WAL")
    wait("the fenced cluster follows", 60, lambda: has_row(old, 2))
    wait("it can be unfenced", 30, lambda: old.pgbastion("node", "unfence", "node1", "--yes", check=False).returncode == 0)
    old.pgbastion("resume")
    refused(old, f"standby demote 127.0.0.1:{new.writes} --slot blue --confirm blue", 0, f"standby of 127.0.0.1:{new.writes}")
    wait("it follows the proxy", 60, lambda: new.ask("SELECT active FROM pg_replication_slots WHERE slot_name = 'blue'") == "t")

    # Both are writable, by an operator's mistake.
    refused(old, "standby promote --confirm blue", 3, "it accepts writes")
    old.pgbastion("standby", "promote", "--confirm", "blue", "--override", "upstream.not_writable")
    old.ask("INSERT INTO acknowledged VALUES (3)")
    new.ask("INSERT INTO acknowledged VALUES (4)")
    demote_green = f"standby demote 127.0.0.1:{old.port} --confirm green"
    refused(new, demote_green, 3, "--override upstream.not_diverged")
    refused(new, f"{demote_green} --override upstream.not_diverged", 0, "has diverged")
    wait("the diverged data can be read", 60, lambda: has_row(new, 4) and "node reinit node1" in json.dumps(new.status()))
    expect(new.ask("SHOW primary_conninfo") == "", "diverged data follows the upstream")
    new.pgbastion("node", "reinit", "node1", "--yes")
    wait("the clone follows", 90, lambda: are_following(green) and has_row(new, 3) and not has_row(new, 4))
    expect(list(new.home.glob("data.quarantine-*")), "the diverged data was not kept")


def protect_like_the_unit():
    """OOMScoreAdjust=-900, which needs CAP_SYS_RESOURCE."""
    try:
        pathlib.Path("/proc/self/oom_score_adj").write_text("-900")
        os.environ["PROTECTED"] = "1"
    except OSError:
        print("the OOM scores are not checked: this process may not lower its own", flush=True)


@pytest.mark.parametrize("part", [founding, settings, promotion_hook, swap, interrupted, failback])
def test_part(lab, part):
    with lab.as_root():
        protect_like_the_unit()
    part(lambda name, size, extra="": lab.cluster(size, name, extra=LONG_LEASE + extra))
