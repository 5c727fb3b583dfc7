"""SE13: a replica that would not give the primary's answers. And what `status` quotes of a log in any language and destination."""

import os
import shutil
import signal
import urllib.error
import urllib.request
from contextlib import contextmanager

import pytest
from Lab import expect
from Lab.loopback import LONG_LEASE, first_value, query, send, wait
from Lab.marks import loopback, needs_postgres, short
from Postgres import locales

pytestmark = [loopback, pytest.mark.postgres]


def shown(node):
    return node.pgbastion("status", check=False).stdout


def wait_for_text(node, text, is_shown=True):
    wait(f"status {'shows' if is_shown else 'no longer shows'} {text}", 60, lambda: (text in shown(node)) == is_shown)


def is_replica_for_load_balancers(node):
    try:
        urllib.request.urlopen(f"http://127.0.0.1:{node.api}/replica", timeout=5).close()
    except urllib.error.HTTPError:
        return False
    return True


def expect_avoided(first, differing, text):
    wait_for_text(first, text)
    wait("its own probe knows", 10, lambda: not is_replica_for_load_balancers(differing))
    ports = {first_value(query(("127.0.0.1", first.writes + 1), "SHOW port")) for _ in range(10)}
    expect(str(differing.port) not in ports, "it gets reads")
    for words in (("switchover", "--to", differing.name), ("failover", differing.name)):
        done = first.pgbastion(*words, "--yes", check=False)
        expect(done.returncode == 3 and text in done.stderr, f"{words[0]} was not refused: {done.stdout} {done.stderr}")


@contextmanager
def locale_path(directory):
    os.environ["LOCPATH"] = str(directory)
    try:
        yield
    finally:
        del os.environ["LOCPATH"]


def boot(node, locale_directory):
    node.lose_power()
    with locale_path(locale_directory):
        node.start()


@short
def test_software_that_differs(lab):
    """node2 has a copy of PostgreSQL's installation, which finds its files relative to its programs. The messages are translated."""
    locales.install_russian(lab)
    cluster = lab.cluster(size=2, extra=LONG_LEASE)
    first, second = cluster.nodes
    libraries, shared = (second.home / path for path in ("usr/lib/postgresql/15", "usr/share/postgresql/15"))
    shutil.copytree("/usr/lib/postgresql/15", libraries, ignore=shutil.ignore_patterns("bitcode"))
    shutil.copytree("/usr/share/postgresql/15", shared, ignore=shutil.ignore_patterns("man"), symlinks=True)
    cluster.edit(str(cluster.programs), str(libraries / "bin"), nodes=[second], reload=False)
    first.initdb(settings=locales.TRANSLATED)
    control = shared / "extension/hstore.control"
    cluster.start()
    query(first.socket, "CREATE DATABASE shop")
    query(
        first.socket, "CREATE EXTENSION hstore", "CREATE TABLE t AS SELECT 1 AS i",
        "CREATE TEXT SEARCH DICTIONARY own (TEMPLATE = synonym, SYNONYMS = synonym_sample)", database="shop")
    path = first_value(query(first.socket, "SELECT pg_relation_filepath('t')", database="shop"))
    wait("the replica has the table", 30, (second.data / path).exists)
    files = [control, libraries / "lib/hstore.so", shared / "tsearch_data/synonym_sample.syn", second.data / path]
    for number, file in enumerate(files):
        file.rename(second.home / f"aside-{number}")
    control.write_text((second.home / "aside-0").read_text().replace("'1.8'", "'1.7'"))
    for text in (
        'extension "hstore" differs: version 1.7 here, version 1.8 on the primary', 'library "$libdir/hstore" differs: not installed here',
        'text search file "synonym_sample.syn" differs', 'files of tablespace "pg_default" in database "shop" are missing',
    ):
        wait_for_text(first, f"node2: {text}")
    expect_avoided(first, second, "are missing")
    for number, file in enumerate(files):
        (second.home / f"aside-{number}").rename(file)
    wait_for_text(first, "node2: ", is_shown=False)
    cluster.switch_over(second)


@pytest.mark.parametrize("version", [pytest.param(version, marks=needs_postgres(version)) for version in (14, 15, 18)])
def test_rolling_change_of_the_collation(lab, version):
    """The locale keeps its name and version, and sorts differently. The primary is lost while both replicas have the new one."""
    old, new = lab.directory / "old", lab.directory / "new"
    locales.compile_as("en_US", "en_US", old)
    locales.compile_as("sv_SE", "en_US", new)
    cluster = lab.cluster(version=version)
    first, second, third = cluster.nodes
    first.initdb()
    with locale_path(old):
        cluster.start()
    first.ask("CREATE DATABASE shop LOCALE 'en_US.UTF-8' TEMPLATE template0")
    differs = 'the collation of database "shop" differs'
    boot(third, new)
    expect_avoided(first, third, differs)
    boot(third, lab.directory)
    wait_for_text(first, f"node3: {differs}: unusable")
    for node in (third, second):
        boot(node, new)
        wait_for_text(first, f"{node.name}: {differs}: ")
        cluster.wait_until_healthy()
    first.lose_power()
    # The primary's values must outlast the daemons.
    second.stop_daemon(signal.SIGKILL)
    with locale_path(new):
        second.start()
    command = "pgbastion failover node2 --override replica.can_take_over"
    wait("explain names the way out", 60, lambda: command in second.pgbastion("explain", check=False).stdout)
    wait("the failover waits", 60, lambda: (second.status().get("operation") or {}).get("phase") == "pledge")
    expect(differs in shown(second), "status does not say why")
    expect({node.ask("SELECT pg_is_in_recovery()") for node in (second, third)} == {"t"}, "a replica was promoted without an operator")
    second.pgbastion(*command.split()[1:], "--confirm", "main")
    wait_for_text(second, differs, is_shown=False)
    boot(first, old)
    wait_for_text(second, f"node1: {differs}")
    boot(first, new)
    cluster.wait_until_healthy()
    wait_for_text(second, differs, is_shown=False)


@pytest.mark.parametrize(
    "settings, reason",
    [
        pytest.param(locales.TRANSLATED, "pg_hba.conf", marks=short, id="translated-collector"),
        pytest.param("lc_messages = 'ru_RU.UTF-8'\n", "pg_hba.conf", id="translated"),
        pytest.param(locales.TRANSLATED + "log_destination = csvlog\n", "pg_hba.conf", id="translated-csvlog"),
        pytest.param("logging_collector = on\nlog_destination = jsonlog\n", "invalid authentication method", id="jsonlog"),
        pytest.param("log_destination = syslog\n", "exited with status 1", id="syslog"),
    ])
def test_reason_of_a_refused_start(lab, settings, reason):
    locales.install_russian(lab)
    cluster = lab.cluster(size=1, extra=LONG_LEASE)
    (node,) = cluster.nodes
    node.initdb(settings=settings)
    cluster.start()
    rules = node.data / "pg_hba.conf"
    valid = rules.read_text()
    rules.write_text(valid + "host all all 10.0.0.0/8 scram-sha256\n")
    send(node.postmaster(), signal.SIGKILL)
    wait("status names the reason", 60, lambda: reason in shown(node).partition("PostgreSQL does not start: ")[2].partition("\n")[0])
    print(shown(node))
    rules.write_text(valid)
    cluster.wait_until_healthy()


@short
def test_adoption_shows_its_changes_first(lab):
    """And the access rules and settings that only the command line names stay in force after a restart."""
    cluster = lab.cluster(size=1, extra=LONG_LEASE)
    (node,) = cluster.nodes
    node.initdb(settings=node.own_settings + "max_connections = 0x12C\r\nrestore_command = 'fetch --key=hunter2'\n")
    rules = node.home / "site.conf"
    rules.write_text("local all all peer\n")
    cluster.run("pg_ctl", "-D", node.data, "-l", node.home / "log", "-o", f"-c hba_file={rules} --work-mem=7MB", "-w", "start")
    preview = node.pgbastion("doctor", "--pre", check=False).stdout
    print(preview)
    for text in ("wal_sender_timeout changes from 60000ms to 10000ms", "restore_command changes"):
        expect(text in preview, f"the preview lacks: {text}")
    expect(not any(text in preview for text in ("hunter2", "max_connections changes", "hba_file changes", "work_mem")),
           "it shows what it must not")
    before = dict(query(node.socket, "SELECT name, reset_val FROM pg_settings"))
    cluster.start()
    node.pgbastion("node", "restart", "node1", "--yes")
    cluster.wait_until_healthy()
    after = dict(query(node.socket, "SELECT name, reset_val FROM pg_settings"))
    changed = {name for name in before if before[name] != after[name] and f"{name} changes" not in preview}
    # Sizes that PostgreSQL computes, and the certificate that comes with `ssl`.
    expect(changed <= {"shared_memory_size", "shared_memory_size_in_huge_pages", "ssl_cert_file", "ssl_key_file"}, f"not shown: {changed}")
