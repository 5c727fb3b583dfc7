"""PX18: through the proxy, a commit whose wait for the replicas is cancelled or terminated never looks like a success."""

import signal
import struct
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

import pytest
from Clients.protocol import Connection, message, string
from Lab.loopback import LONG_LEASE, send, wait
from Lab.marks import loopback, short

SCHEMA = (
    "CREATE TABLE t (n int)", "CREATE ROLE quiet LOGIN SUPERUSER", "ALTER ROLE quiet SET client_min_messages = error",
    "CREATE PROCEDURE commits() LANGUAGE plpgsql AS 'BEGIN INSERT INTO t VALUES (1); COMMIT; END'",
    "CREATE FUNCTION hides() RETURNS void LANGUAGE plpgsql AS 'BEGIN SET LOCAL client_min_messages = error; INSERT INTO t VALUES (1); END'")
INSERT = "INSERT INTO t VALUES (1)"


def simple(text):
    return message(b"Q", string(text))


def extended(text):
    return (message(b"P", string("") + string(text) + bytes(2)) + message(b"B", bytes(8)) + message(b"E", bytes(5)) + message(b"S"))


# What runs while the replicas still confirm, and the request that waits.
COMMITS = {
    "autocommit": ((), simple(INSERT)),
    "extended": ((), extended(INSERT)),
    "commit": (("BEGIN", INSERT), simple("COMMIT")),
    "chain": (("BEGIN", INSERT), extended("COMMIT AND CHAIN")),
    "prepare": (("BEGIN", INSERT), simple("PREPARE TRANSACTION '{name}'")),
    "prepared": (("BEGIN", INSERT, "PREPARE TRANSACTION '{name}'"), simple("COMMIT PREPARED '{name}'")),
    "procedure": ((), simple("CALL commits()")),
}
LEVELS = {
    "default": ({}, ()),
    "set": ({}, ("SET client_min_messages TO error",)),
    "option": ({"parameters": {"options": "--client-min-messages=error"}}, ()),
    "role": ({"user": "quiet"}, ()),
}


@contextmanager
def stalled_replication(primary):
    senders = [int(pid) for pid in primary.column("SELECT pid FROM pg_stat_replication")]
    for sender in senders:
        send(sender, signal.SIGSTOP)
    try:
        yield
    finally:
        for sender in senders:
            send(sender, signal.SIGCONT)


def connect(node, user="postgres", **options):
    return Connection(node.writes, user, "postgres", **options)


def process_of(session):
    return struct.unpack("!i", session.cancel_key[:4])[0]


def outcome(session):
    """The SQLSTATE that ends the session, or the first sign of a success."""
    with closing(session):
        try:
            return session.converse(b"", until=b"C")
        except ConnectionError as error:
            return str(error)[:5]


def wait_until(primary, sessions, event):
    processes = {str(process_of(session)) for session in sessions}
    waiting = f"SELECT pid FROM pg_stat_activity WHERE wait_event = '{event}'"
    wait(f"the sessions wait for {event}", 10, lambda: processes <= set(primary.column(waiting)))


def start_cluster(lab):
    cluster = lab.cluster(extra=LONG_LEASE + "synchronous: {mode: strict}\n")
    first = cluster.nodes[0]
    first.initdb("-k", settings=first.own_settings + "max_prepared_transactions = 50\n")
    # Beforehand, because a proxy learns of a role's new default only within 2 s.
    cluster.run("pg_ctl", "-D", first.data, "-l", first.home / "log", "-w", "start")
    for statement in SCHEMA:
        first.ask(statement)
    cluster.run("pg_ctl", "-D", first.data, "-w", "stop")
    cluster.start()
    return cluster


def interrupt_every_kind(primary, proxy, how):
    cases = {}
    for level, (options, settings) in LEVELS.items():
        for kind, (statements, request) in COMMITS.items():
            # As long as the placeholder, because the request's length is fixed.
            name = f"{how[:3]}{len(cases):03}"
            session = connect(proxy, **options)
            for statement in (*settings, *statements):
                session.query(statement.format(name=name), within=20)
            cases[level, kind] = session, request.replace(b"{name}", name.encode())
    sessions = [session for session, _ in cases.values()]
    with stalled_replication(primary), ThreadPoolExecutor(len(cases)) as pool:
        for session, request in cases.values():
            session.socket.sendall(request)
        wait_until(primary, sessions, "SyncRep")
        for session in sessions:
            session.cancel() if how == "request" else primary.ask(f"SELECT pg_{how}_backend({process_of(session)})")
        outcomes = dict(zip(cases, pool.map(outcome, sessions), strict=True))
    assert outcomes == dict.fromkeys(cases, "08007"), how


def interrupt_in_other_ways(primary, proxy):
    timed, hidden, hidden_too, reader = (connect(proxy, user) for user in ("quiet", "postgres", "postgres", "quiet"))
    timed.query("SET statement_timeout = 50")
    with stalled_replication(primary):
        timed.socket.sendall(simple("CALL commits()"))
        for session in (hidden, hidden_too):
            session.socket.sendall(simple("SELECT hides()"))
        wait_until(primary, [hidden, hidden_too], "SyncRep")
        hidden.cancel()
        # A query is cancelled as ever, and its session goes on.
        reader.socket.sendall(simple("SELECT pg_sleep(60)"))
        wait_until(primary, [reader], "PgSleep")
        reader.cancel()
        assert (b"E", "57014") in reader.converse(b"")
        assert outcome(hidden) == "08007"
        # By now the proxy has seen this one waiting.
        primary.ask(f"SELECT pg_cancel_backend({process_of(hidden_too)})")
        assert [outcome(timed), outcome(hidden_too)] == ["08007"] * 2
    assert reader.value(INSERT + " RETURNING n") == "1"


@loopback
@pytest.mark.clients
@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    "ways", [pytest.param(("request",), marks=short, id="request"), pytest.param(("cancel", "terminate"), id="signals")])
def test_an_interrupted_wait_is_no_success(lab, ways):
    cluster = start_cluster(lab)
    primary, other = cluster.nodes[:2]
    for how in ways:
        interrupt_every_kind(primary, other, how)
        cluster.wait_until_healthy()
    interrupt_in_other_ways(primary, primary)
