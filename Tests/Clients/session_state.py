"""What a switchover does to a session: its state moves with it, or the session ends with 57P01. State is never lost silently."""

import contextlib
import dataclasses
import json
import signal
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import pytest
from deployment import PASSWORD, USER
from Lab import Failure, expect
from Lab.loopback import send, wait
from Lab.wire import SQLError
from protocol import Connection, message, string

MOVES, ENDS = "moves", "ends"
BIGINT_OID = 20
SCHEMA = [
    f"CREATE ROLE administrator LOGIN SUPERUSER PASSWORD '{PASSWORD}'",
    f"CREATE ROLE clerk ROLE {USER}",
    f"SET ROLE {USER}",
    "CREATE SCHEMA sales",
    "CREATE TABLE notes (note text)",
    "CREATE SEQUENCE counter",
    "CREATE FUNCTION choose_tenant(id text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN PERFORM set_config('app.tenant', id, false); END $$",
]


@dataclasses.dataclass
class Case:
    """`setup` and `check` are SQL, or functions of the connection. After a move, `check` must return `expected`."""

    name: str
    fate: str
    setup: list[str | Callable]
    check: str | Callable = "SELECT 1"
    expected: str = "1"
    user: str = USER
    parameters: dict[str, str] | None = None


def bind_tenant(connection):
    connection.prepare("tenant", "SELECT set_config($1, $2, false)")
    connection.execute("tenant", "app.tenant", "7")


CASES = [
    Case("no state", MOVES, []),
    Case("search_path", MOVES, ["SET search_path = sales, public"], "SELECT current_schemas(false)", "{sales,public}"),
    Case("statement_timeout", MOVES, ["SET statement_timeout = '42s'"], "SHOW statement_timeout", "42s"),
    Case("a planner setting that makes every plan expensive", MOVES, ["SET enable_seqscan = off"], "SHOW enable_seqscan", "off"),
    Case("client_encoding", MOVES, ["SET client_encoding = LATIN1"], "SHOW client_encoding", "LATIN1"),
    Case("TimeZone", MOVES, ["SET TIME ZONE 'Asia/Tokyo'"], "SHOW TimeZone", "Asia/Tokyo"),
    Case("a value with quotes", MOVES, [r"SET application_name = 'it''s \ $$'"], "SHOW application_name", r"it's \ $$"),
    Case("a rolled back SET", MOVES, ["SET work_mem = '5MB'", "BEGIN", "SET work_mem = '6MB'", "ROLLBACK"], "SHOW work_mem", "5MB"),
    Case("the value that RESET restores", MOVES, ["SET work_mem = '9MB'"],
         "SELECT setting || ' ' || reset_val FROM pg_settings WHERE name = 'work_mem'", "9216 7168",
         parameters={"options": "-c work_mem=7MB"}),
    Case("SET ROLE", MOVES, ["SET ROLE clerk"], "SELECT session_user || ' ' || current_user", "app clerk"),
    Case("SET SESSION AUTHORIZATION", MOVES, ["SET SESSION AUTHORIZATION app"], "SELECT session_user || ' ' || current_user", "app app",
         user="administrator"),
    Case("a superuser's setting, SET SESSION AUTHORIZATION and SET ROLE", MOVES,
         ["SET log_min_duration_statement = '1h'", "SET SESSION AUTHORIZATION app", "SET ROLE clerk"],
         "SELECT concat_ws(' ', session_user, current_user, current_setting('log_min_duration_statement'))", "app clerk 1h",
         user="administrator"),
    Case("a statement prepared by Parse", MOVES, [lambda connection: connection.prepare("p", "SELECT pg_typeof($1)", [BIGINT_OID])],
         lambda connection: connection.execute("p", "1"), "bigint"),
    Case("PREPARE", MOVES, ["PREPARE twice (int) AS SELECT 2 * $1"], "EXECUTE twice(21)", "42"),
    Case("a deallocated statement", MOVES, ["PREPARE gone AS SELECT 1", "DEALLOCATE gone"],
         "SELECT count(*) FROM pg_prepared_statements WHERE name = 'gone'", "0"),
    Case("SET LOCAL app.tenant", MOVES, ["BEGIN", "SET LOCAL app.tenant = '7'", "COMMIT"],
         "SELECT coalesce(current_setting('app.tenant', true), '')", ""),
    # PostgreSQL keeps the whole query string as the statement's text: replaying it would insert the row again.
    Case("PREPARE among other statements", ENDS,
         ["INSERT INTO notes VALUES ('once'); PREPARE counted AS SELECT count(*) FROM notes WHERE note = 'once'"], "EXECUTE counted"),
    Case("LISTEN", ENDS, ["LISTEN orders"]),
    Case("an advisory lock", ENDS, ["SELECT pg_advisory_lock(7)"]),
    Case("a temporary table", ENDS, ["CREATE TEMPORARY TABLE basket (item int)"]),
    Case("a held cursor", ENDS, ["DECLARE items CURSOR WITH HOLD FOR SELECT 1"]),
    Case("SET app.tenant", MOVES, ["SET app.tenant = '7'"], "SHOW app.tenant", "7"),
    Case("app.tenant by set_config", MOVES, ["SELECT set_config('app.tenant', '7', false)"], "SHOW app.tenant", "7"),
    Case("app.tenant by a bound parameter", MOVES, [bind_tenant], "SHOW app.tenant", "7"),
    Case("app.tenant in a PL/pgSQL function", MOVES, ["SELECT choose_tenant('7')"], "SHOW app.tenant", "7"),
    Case("a computed name", ENDS, ["SELECT set_config('app.' || 'tenant', '7', false)"]),
    Case("dynamic SQL", ENDS, ["DO $$ BEGIN EXECUTE lower('SET unseen.name = 7'); END $$"]),
    Case("pg_backend_pid", ENDS, ["SELECT pg_backend_pid()"]),
    Case("currval", ENDS, ["SELECT nextval('counter'), currval('counter')"]),
    Case("nextval", MOVES, ["SELECT nextval('counter')"], "SELECT nextval('counter') > 0", "t"),
    Case("a non-ASCII name in UTF8", MOVES, ["SET app.übung = '7'"], "SELECT current_setting('app.übung', true)", "7"),
    Case("a non-ASCII value in LATIN1", MOVES, ["SET client_encoding = LATIN1", "SET app.tenant = 'ü'"], "SHOW app.tenant", "ü"),
    Case("a non-ASCII name in LATIN1 that is valid UTF-8 too", ENDS, ["SET client_encoding = LATIN1", "SET app.übung = '7'"],
         "SELECT current_setting('app.übung', true)", "7"),
    # The bytes C3 95 5C are two characters in SJIS, so the quote after them ends the string.
    Case("a character in SJIS that ends like a backslash", ENDS, [r"SELECT set_config('a.b', E'Õ\', true), set_config('c.d', '7', false)"],
         r"SELECT left(E'Õ\', 0) || current_setting('c.d', true)", "7", parameters={"client_encoding": "SJIS"}),
]


def session_state(deployment, _options):
    deployment.sql(*SCHEMA)
    with contextlib.ExitStack() as stack:
        def connect(number, **options):
            return stack.enter_context(contextlib.closing(deployment.connect(deployment.nodes[number % 3], **options)))

        sessions = [(case, connect(number, user=case.user, parameters=case.parameters)) for number, case in enumerate(CASES)]
        for case, connection in sessions:
            for step in case.setup:
                perform(connection, step)
        problems = []
        expect_forecast(deployment)
        # The second switchover moves sessions whose state the proxy itself has restored.
        for switch_over in (switch_over_with_short_transaction, switch_over_with_long_transaction):
            problems += switch_over(deployment, connect)
            sessions, found = check_sessions(sessions, deployment.primary())
            problems += found
            deployment.wait_until_healthy()
        expect(not problems, "".join(f"\n  {problem}" for problem in problems))
        cancel_statement(deployment, connection=sessions[0][1])
    notes = sorted(note for (note,) in deployment.sql("SELECT note FROM notes"))
    expect(notes == ["early", "once", "short"], f"expected one row of the query string and of each committed transaction, found {notes}")
    return f"{len(sessions)} kinds of sessions moved twice, {len(CASES) - len(sessions)} ended with 57P01"


def expect_forecast(deployment):
    account = deployment.switchover_sessions("--dry-run")
    ending = sum(case.fate == ENDS for case in CASES)
    expect((account["moved"], account["ended"], account["undecided"]) == (len(CASES) - ending, ending, 0), f"the dry run says {account}")
    expect({"reason": "it listens on a channel", "sessions": 1} in account["reasons"], f"the dry run says {account}")


# What a database contains, and why its sessions end although they have not used it; None if they move.
DATABASES = [
    ("CREATE EXTENSION hstore; CREATE TYPE span AS RANGE (SUBTYPE = float8); CREATE AGGREGATE total (int) (SFUNC = int4pl, STYPE = int)",
     None),
    ("CREATE EXTENSION isn", 'extension "isn" of its database'),
    ("CREATE FUNCTION me() RETURNS int LANGUAGE internal AS 'pg_backend_pid'", 'function "me" of its database'),
    ("CREATE TABLE logins (pid int DEFAULT pg_backend_pid())", "may have used pg_backend_pid"),
    ("CREATE FUNCTION login() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN lastval(); END'", "may have used currval or lastval"),
]


def invisible_state(deployment, _options):
    with contextlib.ExitStack() as stack:
        sessions = []
        for number, (schema, _) in enumerate(DATABASES):
            deployment.sql(f"CREATE DATABASE holds{number}")
            deployment.sql(schema, database=f"holds{number}")
            # An extension's script alters functions. The statistics learn of that at its backend's exit, which must precede the login.
            backends = f"SELECT pid FROM pg_stat_activity WHERE datname = 'holds{number}' AND application_name = 'chaos'"
            wait("the backend has exited", 30, lambda backends=backends: not deployment.sql(backends))
            connection = Connection(deployment.nodes[0].writes, user=USER, database=f"holds{number}", password=PASSWORD)
            sessions.append(stack.enter_context(contextlib.closing(connection)))
        deployment.wait_for_replicas()
        deployment.switch_over()
        for connection, (_, reason) in zip(sessions, DATABASES, strict=True):
            with pytest.raises(ConnectionError, match=f"57P01.*{reason}") if reason else contextlib.nullcontext():
                connection.value("SELECT 1")
    deployment.sql(*(f"DROP DATABASE holds{number} WITH (FORCE)" for number in range(len(DATABASES))))


SETTER = "CREATE OR REPLACE FUNCTION enter() RETURNS text LANGUAGE sql AS $$ SELECT set_config('{}', '7', false) $$"
# What happens in a database before a session's login, before its call of the function, and after that; and whether it moves.
HISTORIES = [
    ([SETTER.format("a.b")], [], ["DROP FUNCTION enter"], ENDS),
    ([SETTER.format("a.b")], [], [SETTER.format("c.d")], ENDS),
    ([], [SETTER.format("a.b")], ["DROP FUNCTION enter"], ENDS),
    ([], [SETTER.format("a.b")], [], MOVES),
]


def changed_functions(deployment, _options):
    """The catalog no longer tells what the session has set, and a later function could read it."""
    with contextlib.ExitStack() as stack:
        sessions = []
        for number, (before_login, before_call, after_call, _) in enumerate(HISTORIES):
            database = f"changes{number}"
            deployment.sql(f"CREATE DATABASE {database}")
            deployment.sql("SELECT", *before_login, database=database)
            connection = Connection(deployment.nodes[0].writes, user=USER, database=database, password=PASSWORD)
            sessions.append(stack.enter_context(contextlib.closing(connection)))
            connection.value("SELECT 1")
            deployment.sql("SELECT", *before_call, database=database)
            connection.value("SELECT enter()")
            deployment.sql("SELECT", *after_call, database=database)
        deployment.wait_for_replicas()
        deployment.switch_over()
        for connection, (*_, fate) in zip(sessions, HISTORIES, strict=True):
            with pytest.raises(ConnectionError, match="57P01.*changed or dropped") if fate == ENDS else contextlib.nullcontext():
                expect(connection.value("SHOW a.b") == "7", "the setting has not moved")
    deployment.sql(*(f"DROP DATABASE changes{number} WITH (FORCE)" for number in range(len(HISTORIES))))


def released_sessions(deployment, _options):
    """Many idle sessions leave the primary while it still serves. They get back there if the switchover is given up."""
    primary = deployment.primary()
    target = deployment.nodes[primary.number % len(deployment.nodes)]
    remaining = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'released'"
    with contextlib.ExitStack() as stack:
        # A proxy releases its sessions if it has 32, and only after its own long transactions.
        proxies = [deployment.nodes[0]] + [deployment.nodes[1]] * 60
        blocker, *sessions = (stack.enter_context(contextlib.closing(deployment.connect(node))) for node in proxies)
        for connection in sessions:
            connection.value("SET work_mem = '7MB'; SET application_name = released")

        def expect_sessions_on(node):
            found = {(connection.value("SHOW port"), connection.value("SHOW work_mem")) for connection in sessions}
            expect(found == {(str(node.port), "7MB")}, f"on {node.name}, the sessions have ports and work_mem {found}")

        deployment.wait_for_replicas()
        # Its transaction keeps the primary running for the drain timeout.
        blocker.value("BEGIN")
        started = json.loads(primary.pgbastion("switchover", "--to", target.name, "--yes", "--no-wait", "-o", "json").stdout)
        wait("most sessions have left the primary", 30, lambda: int(primary.ask(remaining)) < len(sessions) // 2)
        primary.pgbastion("op", "cancel", started["data"]["operation_id"], "--yes")
        blocker.value("COMMIT")
        expect_sessions_on(primary)
        account = deployment.switchover_sessions()
        expect((account["moved"], account["ended"]) == (len(sessions) + 1, 0), f"{account}")
        expect_sessions_on(deployment.primary())


def backend_of(deployment, name):
    """From outside, because a session that asks for its own does not move."""
    return int(deployment.sql(f"SELECT pid FROM pg_stat_activity WHERE application_name = '{name}'")[0][0])


def chosen_sessions(deployment, _options):
    """Only the listed role moves, with the listed setting. The result, the metrics and the log account for all sessions."""
    deployment.sql(
        f"CREATE ROLE stays LOGIN PASSWORD '{PASSWORD}'", "CREATE UNLOGGED TABLE cache AS SELECT 1",
        "CREATE TABLE dropped (mark text DEFAULT set_config('unseen.name', '7', false))", "GRANT ALL ON dropped TO PUBLIC")
    settings = f"proxy: {{move_sessions: false, move_roles: [{USER}], custom_settings: [unseen.name], move_despite_unlogged: true, "
    before = [deployment.metric("proxy_sessions_moved_total", result) for result in ("moved", "ended")]
    deployment.edit("proxy: {", settings)
    node = deployment.nodes[2]
    try:
        with contextlib.ExitStack() as stack:
            users = (USER, "stays", USER)
            listed, other, slow = (stack.enter_context(contextlib.closing(deployment.connect(node, user))) for user in users)
            listed.value("INSERT INTO dropped DEFAULT VALUES")
            deployment.sql("DROP TABLE dropped")
            slow.value("SET application_name = slow")
            account = switch_over_beside_stopped(deployment, backend_of(deployment, "slow"))
            expect(listed.value("SHOW unseen.name") == "7", "the listed setting has not moved")
            for connection, reason in ((other, "57P01"), (slow, "its state was not read in time")):
                with pytest.raises(ConnectionError, match=reason):
                    connection.value("SELECT 1")
    finally:
        deployment.edit(settings, "proxy: {")
    reasons = {entry["reason"]: entry["sessions"] for entry in account["reasons"]}
    expect(account["moved"] == 1 and reasons == {"moving was off when it began": 1, "its state was not read in time": 1}, f"{account}")
    after = [deployment.metric("proxy_sessions_moved_total", result) for result in ("moved", "ended")]
    expect(after == [before[0] + 1, before[1] + 2], f"the metric went from {before} to {after}")
    expect("its state was not read in time" in node.log.read_text(), "the log lacks the slow session")
    deployment.sql("DROP TABLE cache")


def switch_over_beside_stopped(deployment, backend):
    """The backend answers nothing until its server shuts down."""
    pid_file = deployment.primary().data / "postmaster.pid"
    send(backend, signal.SIGSTOP)
    with ThreadPoolExecutor() as pool:
        switchover = pool.submit(deployment.switchover_sessions)
        try:
            wait("the primary shuts down", 60, lambda: "stopping" in pid_file.read_text())
        finally:
            send(backend, signal.SIGCONT)
        return switchover.result()


def undone_switchover(deployment, _options):
    """The target never gets the last record. Sessions that have left the primary for it return there with their state."""
    primary = deployment.primary()
    target = deployment.nodes[primary.number % len(deployment.nodes)]
    with contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(contextlib.closing(deployment.connect(node))) for node in deployment.nodes]
        for number, connection in enumerate(sessions):
            connection.value(f"SET work_mem = '7MB'; SET application_name = undone{number}")
        backends = [backend_of(deployment, f"undone{number}") for number in range(len(sessions))]
        deployment.wait_for_replicas()
        receiver = int(target.ask("SELECT pid FROM pg_stat_wal_receiver"))
        send(receiver, signal.SIGSTOP)
        try:
            done = primary.pgbastion("switchover", "--to", target.name, "--yes", check=False)
        finally:
            send(receiver, signal.SIGCONT)
        expect(done.returncode != 0 and deployment.primary() is primary, f"the switchover was not undone: {done.stdout} {done.stderr}")
        expect(f"sessions: {len(sessions)} moved to a new server process, 0 ended" in done.stderr, f"the outcome is {done.stderr}")
        for number, connection in enumerate(sessions):
            found = connection.value("SHOW port"), connection.value("SHOW work_mem")
            expect(found == (str(primary.port), "7MB"), f"after the undo, a session has port and work_mem {found}")
            expect(backend_of(deployment, f"undone{number}") != backends[number], f"the primary was never stopped: {done.stderr}")
    deployment.wait_until_healthy()
    return f"{len(sessions)} sessions returned to {primary.name}"


def perform(connection, step):
    return step(connection) if callable(step) else connection.value(step)


def check_sessions(sessions, primary):
    """Returns the sessions that have moved, and what is wrong."""
    moved, problems = [], []
    for case, connection in sessions:
        try:
            port, value = connection.value("SHOW port"), perform(connection, case.check)
        except (OSError, SQLError) as error:
            if case.fate == MOVES or not is_shutdown(error):
                problems.append(f"{case.name}: expected that the session {case.fate}, got {error}")
            continue
        if case.fate == ENDS:
            problems.append(f"{case.name}: the session continues without an error, and gets {value!r}")
        elif (port, value) != (str(primary.port), case.expected):
            problems.append(f"{case.name}: expected {case.expected!r} on port {primary.port}, got {value!r} on port {port}")
        else:
            moved.append((case, connection))
    return moved, problems


def is_shutdown(error):
    return isinstance(error, ConnectionError) and str(error).startswith("57P01")


def switch_over_with_short_transaction(deployment, connect):
    """A transaction that is older than the switchover commits before the hold. One that is open when the proxies begin to hold statements
    still commits. Both sessions then move. A statement that is canceled while it is held is canceled on the new primary."""
    early, slow, connection, observer, canceled = (connect(number) for number in (1, 1, 1, 2, 2))
    early.value("BEGIN; INSERT INTO notes VALUES ('early')")
    problems = []
    with ThreadPoolExecutor() as pool:
        switchover = pool.submit(deployment.switch_over)
        # This shows the last step before the hold, which waits only for the transactions that were open at its start.
        wait("long statements are paused", 60, lambda: switchover.done() or is_held(slow, "SELECT pg_sleep(0.15)", within=1))
        connection.value("BEGIN; INSERT INTO notes VALUES ('short')")
        early.value("COMMIT")
        wait("the switchover holds statements", 60, lambda: switchover.done() or is_held(observer))
        canceled.socket.sendall(message(b"Q", string("SELECT pg_sleep(600)")))
        cancel = pool.submit(canceled.cancel)
        try:
            connection.value("COMMIT")
            port = switchover.result().port
            for session in (early, connection):
                expect(session.value("SHOW port") == str(port), "a session stayed on the old primary after its transaction")
        except (OSError, SQLError) as error:
            problems.append(f"a transaction within the drain timeout: {error}")
        switchover.result()
        cancel.result()
    if (b"E", "57014") not in (answers := canceled.converse(b"")):
        problems.append(f"a held statement was not canceled: {answers}")
    return problems


def is_held(connection, statement="SELECT 1", within=0.5):
    try:
        connection.value(statement, within=within)
        return False
    except TimeoutError:
        return True


def switch_over_with_long_transaction(deployment, connect):
    """Transactions that outlast the drain timeout are cut, whether idle or busy, and the switchover completes."""
    idle, busy = connect(0), connect(1)
    idle.value("BEGIN; INSERT INTO notes VALUES ('idle')")
    problems = []
    with ThreadPoolExecutor() as pool:
        running = pool.submit(busy.value, "INSERT INTO notes SELECT 'busy' FROM pg_sleep(600)", within=90)
        wait_until_sleeping(deployment)
        deployment.switch_over()
        if not isinstance(running.exception(), ConnectionError):
            problems.append(f"a statement beyond the drain timeout: expected a closed session, got {running.exception()!r}")
    try:
        idle.value("COMMIT")
        problems.append("an idle transaction beyond the drain timeout: COMMIT succeeded")
    except (OSError, SQLError) as error:
        if not is_shutdown(error):
            problems.append(f"an idle transaction beyond the drain timeout: expected 57P01, got {error}")
    return problems


def cancel_statement(deployment, connection):
    """The key that the client got from the first primary cancels a statement on the third."""
    with ThreadPoolExecutor() as pool:
        running = pool.submit(connection.value, "SELECT pg_sleep(20)")
        wait_until_sleeping(deployment)
        connection.cancel()
        error = running.exception()
    if not isinstance(error, SQLError) or error.code != "57014":
        raise Failure(f"a cancel request after a move: expected 57014, got {error!r}")
    expect(connection.value("SELECT 1") == "1", "the session is unusable after a cancel request")


def wait_until_sleeping(deployment):
    wait("pg_sleep runs", 20, lambda: deployment.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
