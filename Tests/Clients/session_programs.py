"""What the random sessions of `random_sessions.py` do before and after a switchover, and what changes around them."""

import dataclasses
import struct

from protocol import message, string

SYNC, FLUSH, COPY_DONE = message(b"S"), message(b"H"), message(b"c")
TABLES = range(6)
TENANT = "SELECT coalesce(current_setting('app.tenant', true), 'unset')"


def query(sql):
    return message(b"Q", string(sql))


def parse(name, sql):
    return message(b"P", string(name) + string(sql) + b"\0\0")


def describe(name):
    return message(b"D", b"S" + string(name))


def run(name, *arguments):
    """With binary results, which a driver reads by the types that it was once told."""
    values = b"".join(struct.pack("!i", len(argument.encode())) + argument.encode() for argument in arguments)
    bind = message(b"B", b"\0" + string(name) + struct.pack("!hh", 0, len(arguments)) + values + struct.pack("!hh", 1, 1))
    return bind + message(b"E", bytes(5))


def bound(sql, *arguments):
    return parse("", sql) + run("", *arguments) + SYNC


@dataclasses.dataclass
class State:
    """Each request is SQL, or messages up to one ReadyForQuery. `{own}` is a number that no other session has.

    moves: the state is no reason to end the session, unless `table` changes
    """

    setup: list[str | bytes]
    check: list[str | bytes] = ()
    moves: bool = True
    table: int | None = None
    needs_superuser: bool = False


def function(name, body):
    return f"CREATE OR REPLACE FUNCTION {name}(n text, v text) RETURNS void LANGUAGE plpgsql AS $body$ BEGIN {body}; END $body$"


SCHEMA = [
    "CREATE EXTENSION pg_trgm",
    "CREATE SCHEMA v2",
    "CREATE TABLE sink (n int, seed int)",
    "CREATE SEQUENCE counter",
    "CREATE UNLOGGED TABLE staging (n serial)",
    "CREATE TABLE invoice AS SELECT generate_series(1, 10) AS tenant",
    "ALTER TABLE invoice ENABLE ROW LEVEL SECURITY",
    "CREATE POLICY own ON invoice USING (coalesce(current_setting('policy.tenant', true), '') IN ('', tenant::text))",
    "CREATE TABLE marked (mark text DEFAULT set_config('column.mark', 'set', false))",
    function("by_config", "PERFORM set_config('app.tenant', v, false)"),
    function("by_format", "EXECUTE format('SET %s = %L', n, v)"),
    function("by_concat", "EXECUTE concat('SET policy.', n, ' = ', quote_literal(v))"),
    function("by_dollars", "EXECUTE $$SET $$ || n || $$ = $$ || quote_literal(v)"),
    function("by_caller", "PERFORM by_format(n, v)"),
    function("by_text", "EXECUTE n"),
    function("replaced", "PERFORM set_config('replaced.name', v, false)"),
    function("clear", "EXECUTE format('UPDATE %I SET %I = NULL', n, v)"),
    function("unused", "PERFORM setseed(0.5)"),
    *(f"CREATE TABLE t{n} AS SELECT 100::bigint AS balance, 'alice'::text AS payer, 'bob'::text AS payee" for n in TABLES),
    *(f"CREATE TABLE v2.t{n} AS SELECT 200::bigint AS balance, 'carol'::text AS payer, 'dave'::text AS payee" for n in TABLES),
    # The proxy's own queries must not find a user's operators.
    "CREATE FUNCTION planted(oid, int) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RAISE 'a planted operator has run'; END $$",
    "CREATE OPERATOR >= (FUNCTION = planted, LEFTARG = oid, RIGHTARG = int)",
    "GRANT ALL ON ALL TABLES IN SCHEMA public, v2 TO PUBLIC",
    "GRANT ALL ON SEQUENCE counter TO PUBLIC",
    "GRANT ALL ON SCHEMA public, v2 TO PUBLIC",
]

STATES = [
    *(State([f"SET {assignment}"]) for assignment in [
        "work_mem = '9MB'", "statement_timeout = '20s'", "lock_timeout = '3s'", "extra_float_digits = 0", "bytea_output = escape",
        "application_name = 'it''s \\ $$'", "default_transaction_isolation = 'repeatable read'", "jit = off",
        "client_encoding = LATIN1", "random_page_cost = 1.25"]),
    State(["SET TIME ZONE INTERVAL '+05:30' HOUR TO MINUTE", "SET datestyle = 'German'"], moves=False),
    State(["SET standard_conforming_strings = off", r"SELECT 'a\'; SET app.tenant = 1; --'"], [TENANT], moves=False),
    State(["SET search_path = v2, public"], moves=False),
    State(["""SET search_path = "$user", "a b", "x""y", public"""]),
    State(["SET work_mem = '5MB'", "BEGIN", "RESET work_mem", "ROLLBACK"]),
    State(["BEGIN", "SET LOCAL jit = off", "SET work_mem = '6MB'", "COMMIT"]),
    State(["SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL SERIALIZABLE"]),
    State(["SET ROLE reader"], moves=False),
    State(["SET ROLE NONE"]),
    State(["SET SESSION AUTHORIZATION member", "SET ROLE reader"], ["RESET SESSION AUTHORIZATION"], moves=False, needs_superuser=True),
    State(["SET session_replication_role = replica", "SET ROLE reader"], ["SHOW session_replication_role"], needs_superuser=True),
    State(["SELECT similarity('a', 'b')", "SET pg_trgm.similarity_threshold = 0.8"], ["SELECT show_limit()"]),
    State(["SET app.tenant = '7'"], [TENANT]),
    State(["SET app.\"Übung\" = '7'"], ["SELECT current_setting('app.Übung', true)"], moves=False),
    State(["BEGIN", "SET LOCAL app.tenant = '8'", "COMMIT"], [TENANT]),
    State([bound("SELECT set_config($1, $2, false)", "app.tenant", "9")], [bound("SELECT current_setting($1, true)", "app.tenant")]),
    State([bound("SELECT set_config($1, $2, $3)", "policy.tenant", "3", "t")]),
    State([bound("SELECT set_config($1, $2, false)", "policy.tenant", "4")]),
    State(["SELECT by_config('', '7')"], [TENANT]),
    State(["SELECT by_format('app.tenant', '7')"], [TENANT], moves=False),
    State(["SELECT by_caller('own.n{own}', '7')"], ["SELECT current_setting('own.n{own}', true)"], moves=False),
    State(["SELECT by_concat('tenant', '7')"], moves=False),
    State(["SELECT by_dollars('policy.tenant', '7')"], moves=False),
    State([bound("SELECT by_text($1, '')", "SET policy.tenant = '5'")], moves=False),
    State(["SELECT by_text('SET own.n{own} = 7', '')"], ["SHOW own.n{own}"], moves=False),
    State(["SELECT replaced('', '7')"], ["SELECT current_setting('replaced.' || 'name', true)"], moves=False),
    State(["DO $$ BEGIN PERFORM set_config('policy.' || 'tenant', '6', false); END $$"], moves=False),
    State(["INSERT INTO marked DEFAULT VALUES"], ["SHOW \"column\".mark"], moves=False),
    State(["SELECT setseed(0.25)"], ["SELECT random()"], moves=False),
    State(["SELECT pg_advisory_lock(pg_backend_pid())"], ["SELECT pg_advisory_unlock(pg_backend_pid())"], moves=False),
    State(["CREATE TEMPORARY TABLE basket AS SELECT 1"], ["TABLE basket"], moves=False),
    State(["CREATE TEMPORARY TABLE dropped AS SELECT 1", "DROP TABLE dropped"]),
    State(["LISTEN orders"], ["SELECT pg_listening_channels()"], moves=False),
    State(["DECLARE held CURSOR WITH HOLD FOR SELECT 5"], ["FETCH held"], moves=False),
    State(["SELECT nextval('counter')"], ["SELECT currval('counter') > 0"], moves=False),
    State(["SELECT pg_replication_origin_create('o' || pg_backend_pid())",
           "SELECT pg_replication_origin_session_setup('o' || pg_backend_pid())", "SELECT pg_replication_origin_session_reset()",
           "SELECT pg_replication_origin_drop('o' || pg_backend_pid())"], moves=False, needs_superuser=True),
    State(["PREPARE twice (int) AS SELECT 2 * $1"], ["EXECUTE twice(21)"]),
    State(["PREPARE one AS SELECT 1; PREPARE two AS SELECT 2"], ["EXECUTE two"], moves=False),
    State(["PREPARE moment AS SELECT extract(epoch FROM '2020-01-02 00:00'::timestamptz)", "SET timezone = 'Asia/Tokyo'"],
          ["EXECUTE moment"], moves=False),
    State([parse("day", "SELECT extract(month FROM '01/02/2030'::date)") + SYNC, "SET datestyle = 'ISO, DMY'"], [run("day") + SYNC],
          moves=False),
    State([parse("", "SELECT 41") + describe("") + SYNC], [run("") + SYNC], moves=False),
    State([parse("", "SELECT 1") + SYNC, parse("broken", "SELEC") + parse("", "SELECT 2") + SYNC], [run("") + SYNC], moves=False),
    State([parse("closed", "SELECT 1") + message(b"C", b"Sclosed\0") + SYNC], [describe("closed") + SYNC]),
    State([parse("insert", "INSERT INTO sink VALUES ($1)") + run("insert", "1") + run("insert", "2") + SYNC + FLUSH],
          [describe("insert") + SYNC]),
    State([parse("in", "COPY sink (n) FROM STDIN") + run("in") + FLUSH + SYNC + message(b"d", b"1\n") + FLUSH + SYNC + COPY_DONE + SYNC]),
    State([query("COPY sink (n) FROM STDIN") + SYNC + message(b"d", b"1\n") + COPY_DONE]),
    State([COPY_DONE + SYNC, FLUSH + SYNC]),
    State(["SELECT 'page load', 'set seed = 1', $$ SET %s $$ /* LOAD 'x' */", "UPDATE sink SET seed = 5 WHERE false"]),
    State(["SELECT clear('sink', 'seed') WHERE false"]),
    State(["SELECT pg_backend_pid() > 0"], moves=False),
    *(State([parse(f"s{n}", f"SELECT * FROM t{n}") + describe(f"s{n}") + SYNC], [run(f"s{n}") + SYNC], table=n) for n in TABLES),
    *(State([f"PREPARE p{n} AS SELECT * FROM t{n} WHERE balance > $1"], [f"EXECUTE p{n}(1)"], table=n) for n in TABLES),
    *(State([parse("", f"SELECT * FROM t{n}") + SYNC], [run("") + SYNC], moves=False) for n in TABLES[:2]),
]

OVERVIEW = [
    "SELECT name, setting, reset_val FROM pg_settings WHERE context = 'user' AND name !~ '[.]' ORDER BY 1",
    "SELECT session_user, current_user, current_schemas(true)::text ~ 'v2', make_date(2030, 1, 2), count(*) FROM invoice",
    "SELECT name, statement, parameter_types::text FROM pg_prepared_statements ORDER BY 1",
    TENANT,
]
RESETS = ["RESET ALL", "RESET ROLE", "DISCARD ALL"]

TABLE_CHANGES = [
    "ALTER TABLE t{n} ALTER balance TYPE double precision",
    "ALTER TABLE t{n} ADD COLUMN note text",
    "ALTER TABLE t{n} RENAME payer TO sender",
    "ALTER TABLE t{n} RENAME TO old{n}; CREATE TABLE t{n} AS SELECT balance, payee, payer FROM old{n}; GRANT ALL ON t{n} TO PUBLIC",
    "DROP TABLE t{n}",
    "CREATE INDEX ON t{n} (balance)",
]
# The proxy removes these differences.
DEFAULT_CHANGES = [
    "ALTER ROLE member IN DATABASE {database} SET search_path = v2, public",
    "ALTER ROLE member IN DATABASE {database} SET timezone = 'Asia/Tokyo'",
    "ALTER ROLE chief IN DATABASE {database} SET role = reader",
    "ALTER ROLE migrator IN DATABASE {database} SET role = none",
    "ALTER DATABASE {database} SET datestyle = 'SQL, DMY'",
    "ALTER DATABASE {database} SET default_transaction_read_only = on",
    "ALTER DATABASE {database} SET statement_timeout = '1min'",
    "ALTER DATABASE {database} RESET work_mem",
]
# These may end any session.
DISRUPTIVE_CHANGES = [
    function("replaced", "PERFORM set_config('replaced.other', v, false)"),
    "ALTER DATABASE {database} SET app.tenant = '1'",
    "ALTER DATABASE {database} SET session_replication_role = replica",
    "CREATE UNLOGGED TABLE cache AS SELECT 1 AS entry; GRANT ALL ON cache TO PUBLIC",
]
