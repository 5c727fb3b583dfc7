"""PX4, SE13: every node gives the primary's answers, or gives none."""

import shutil
import signal
import subprocess
from contextlib import closing

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, first_value, query, wait
from Lab.machine import send
from Lab.marks import loopback, short
from Lab.wire import Session, SQLError

pytestmark = [loopback, pytest.mark.postgres]
SETTINGS = "SELECT concat_ws('|', current_setting('timezone'), current_setting('datestyle'), current_setting('search_path'))"


def replica_port(node):
    return "127.0.0.1", node.writes + 1


def wait_for_reads(node, server):
    wait(f"reads go to {server.name}", 60, lambda: first_value(query(replica_port(node), "SHOW port")) == str(server.port))


def wait_for_text(node, text):
    wait(f"status shows {text}", 60, lambda: text in node.pgbastion("status", check=False).stdout)


def has_ended(session):
    try:
        session.query("SELECT 1")
    except (OSError, SQLError):
        return True
    return False


@short
def test_replica_port_serves_no_old_data(lab):
    cluster = lab.cluster(size=2, extra=LONG_LEASE)
    first, second = cluster.nodes
    cluster.edit("proxy: {", "proxy: {replica_max_age: 5s, ", reload=False)
    first.initdb()
    cluster.start()
    wait_for_reads(first, second)
    query(second.socket, "ALTER SYSTEM SET recovery_min_apply_delay = '8h'", "SELECT pg_reload_conf()")
    wait_for_reads(first, first)
    query(second.socket, "ALTER SYSTEM RESET recovery_min_apply_delay", "SELECT pg_reload_conf()")
    wait_for_reads(first, second)
    with closing(Session(replica_port(first), user="postgres")) as session:
        second.ask("SELECT pg_wal_replay_pause()")
        wait_for_reads(first, first)
        first.ask("CREATE TABLE t AS SELECT 1")
        wait("the open session ends", 15, lambda: has_ended(session))
    second.ask("SELECT pg_wal_replay_resume()")
    wait_for_reads(first, second)


def test_proxy_without_its_daemon_serves_no_old_data(lab):
    cluster = lab.cluster(extra=LONG_LEASE)
    first, second, third = cluster.nodes
    first.initdb()
    cluster.start()
    first.pgbastion("drain", third.name, "--yes")
    wait_for_reads(third, second)
    with closing(Session(replica_port(third), user="postgres")) as reader, closing(Session(third.proxy, user="postgres")) as writer:
        send(third.processes("serve")[0], signal.SIGSTOP)
        wait("the session on the replica ends", 20, lambda: has_ended(reader))
        expect(not has_ended(writer), "the session on the primary has ended too")


def test_joined_node_gets_the_settings_of_an_adopted_server(lab):
    """Its configuration is outside the data directory, so no clone has it."""
    cluster = lab.cluster(size=2, extra=LONG_LEASE)
    first, second = cluster.nodes
    first.initdb(settings=first.own_settings + "timezone = 'Asia/Tokyo'\ndatestyle = 'sql, dmy'\n")
    etc = first.home / "etc"
    etc.mkdir()
    shutil.move(first.data / "postgresql.conf", etc)
    options = f"-c config_file={etc}/postgresql.conf -c search_path=shop,public"
    cluster.run("pg_ctl", "-D", first.data, "-l", first.home / "log", "-o", options, "-w", "start")
    first.ask("SELECT pg_create_physical_replication_slot('consumer')")
    (etc / "pg_ctl.conf").write_text("pg_ctl_options = '-o \"-c work_mem=7MB\"'\n")
    refused = subprocess.run([cluster.program, "serve", "--config", first.configuration], capture_output=True, text=True, timeout=60)
    expect(refused.returncode == 78 and "pg_ctl_options" in refused.stderr, f"the adoption was not refused: {refused}")
    (etc / "pg_ctl.conf").write_text("pg_ctl_options = '-t 600'\n")
    cluster.start()
    wait_for_reads(first, second)
    expect((found := second.ask(SETTINGS)) == "Asia/Tokyo|SQL, DMY|shop,public", f"the replica has {found}")
    limits = {node.ask("SHOW max_slot_wal_keep_size") for node in cluster.nodes}
    expect(limits == {"-1"}, f"slots retain {limits}")

    # A replica that insists on its own value, and one that lacks a custom setting.
    own = "postgresql: {local_parameters: {timezone: UTC}, "
    cluster.edit("postgresql: {", own, nodes=[second])
    wait_for_text(first, "node2: setting \"timezone\" differs: 'UTC' here")
    wait_for_reads(first, first)
    done = first.pgbastion("switchover", "--to", second.name, "--yes", check=False)
    expect(done.returncode == 3 and "timezone" in done.stderr, f"the switchover was not refused: {done.stdout} {done.stderr}")
    cluster.edit(own, "postgresql: {", nodes=[second])
    (etc / "postgresql.conf").write_text("app.region = 'eu'\n" + (etc / "postgresql.conf").read_text())
    first.ask("SELECT pg_reload_conf()")
    wait_for_text(first, "differs: none here, app.region with checksum")
    first.pgbastion("pgconfig", "set", "app.region=eu", "--yes")
    wait_for_reads(first, second)
    cluster.switch_over(second)
    expect((found := first.through(SETTINGS)) == "Asia/Tokyo|SQL, DMY|shop,public", f"the new primary has {found}")


def test_time_zone_data_that_differ(lab):
    """node2 has its own files for Asia, in a mount namespace."""
    cluster = lab.cluster(size=2, extra=LONG_LEASE)
    first, second = cluster.nodes
    asia, wrapper = second.home / "Asia", lab.directory / "with-own-zones"
    shutil.copytree("/usr/share/zoneinfo/Asia", asia, symlinks=True)
    as_postgres = "setpriv --reuid=postgres --regid=postgres --init-groups"
    script = f'mount --bind {asia} /usr/share/zoneinfo/Asia && exec {as_postgres} {cluster.program} "$@"'
    wrapper.write_text(f"#!/bin/sh\nexec unshare --mount sh -c '{script}' sh \"$@\"\n")
    wrapper.chmod(0o755)
    first.initdb()
    cluster.start()
    second.lose_power()
    with lab.as_root():
        second.start(wrapper)
    cluster.wait_until_healthy()
    wait_for_reads(first, second)
    (asia / "Tokyo").unlink()
    shutil.copy(asia / "Kolkata", asia / "Tokyo")
    wait_for_text(first, "node2: the time zone database differs")
    wait_for_reads(first, first)
