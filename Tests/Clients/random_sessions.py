"""PX15: random sessions go through a switchover, each beside a direct twin that has none. They answer alike, or end with an error."""

import collections
import contextlib
import random
import re

from deployment import PASSWORD
from Lab import expect
from protocol import Connection
from session_programs import DEFAULT_CHANGES, DISRUPTIVE_CHANGES, OVERVIEW, RESETS, SCHEMA, STATES, TABLE_CHANGES, TABLES, query

ROLES = [
    "CREATE ROLE reader",
    f"CREATE ROLE member LOGIN PASSWORD '{PASSWORD}' IN ROLE reader",
    f"CREATE ROLE chief LOGIN SUPERUSER PASSWORD '{PASSWORD}'",
    f"CREATE ROLE migrator LOGIN PASSWORD '{PASSWORD}' IN ROLE reader",
    "ALTER ROLE migrator SET role = reader",
]
STARTUP_PARAMETERS = [{}, {}, {"options": "-c work_mem=7MB -c app.tenant=2"}, {"DateStyle": "ISO", "TimeZone": "Europe/Berlin"}]
DATABASES_PER_ROUND = 3
# object_not_in_prerequisite_state: `currval` after a move, which then ends the session.
NO_CURRVAL = (b"E", "55000")


class Pair:
    def __init__(self, generator, database, number):
        self.database, self.number = database, number
        self.user = generator.choice(["member", "member", "chief", "migrator"])
        self.parameters, self.uses_tls = generator.choice(STARTUP_PARAMETERS), generator.random() < 0.3
        possible = [state for state in STATES if self.user == "chief" or not state.needs_superuser]
        if generator.random() < 0.6:
            possible = [state for state in possible if state.moves]
        self.states = generator.sample(possible, generator.randint(0, 4))
        self.checks = [request for state in reversed(self.states) for request in state.check]
        self.checks += [*OVERVIEW, "TABLE cache", generator.choice(RESETS), *OVERVIEW]
        self.direct = self.proxied = self.expected = None

    def begin(self, port, authority):
        connection = Connection(
            port, user=self.user, database=self.database, password=PASSWORD, parameters=self.parameters,
            authority=authority if self.uses_tls else None)
        for request in (request for state in self.states for request in state.setup):
            self.ask(connection, request)
        return connection

    def ask(self, connection, request):
        answers = connection.converse(query(request.replace("{own}", str(self.number))) if isinstance(request, str) else request)
        return answers, {name: value for name, value in connection.reported.items() if name != b"in_hot_standby"}

    def outcome(self):
        """`same`, or the error with which the session has ended. Any other difference fails the test."""
        for request, expected in zip(self.checks, self.expected, strict=True):
            try:
                found = self.ask(self.proxied, request)
                if found != expected and "currval" in str(request) and NO_CURRVAL in found[0]:
                    found = self.ask(self.proxied, "SELECT 'the session has gone on'")
            except OSError as error:
                expect(str(error).startswith("57P01") and "could not be read" not in str(error), f"{self}: ended with {error!r}")
                return str(error)
            if found != expected:
                unequal = [pair for pair in zip(expected[0], found[0], strict=False) if pair[0] != pair[1]][:3]
                expect(False, f"{self}: {request!r} differs: {unequal or (expected, found)}")
        return "same"

    def __str__(self):
        return f"{self.user} with {self.parameters} after {[state.setup for state in self.states]}"


def random_sessions(deployment, options):
    generator, outcomes = random.Random(options.seed), collections.Counter()
    deployment.sql(*ROLES, "CREATE DATABASE pattern", database="postgres")
    deployment.sql(*SCHEMA, database="pattern")
    while outcomes.total() < options.sessions:
        outcomes += play_round(deployment, generator, first=outcomes.total())
        print(f"  {outcomes.total()} sessions, {outcomes['same']} the same", flush=True)
    deployment.sql("DROP DATABASE pattern", "DROP ROLE member, chief, migrator, reader", database="postgres")
    return "\n".join(f"{count:6} {outcome}" for outcome, count in outcomes.most_common())


def play_round(deployment, generator, first):
    databases = [f"round{first}_{number}" for number in range(DATABASES_PER_ROUND)]
    for name in databases:
        deployment.sql(f"CREATE DATABASE {name} TEMPLATE pattern", f"ALTER DATABASE {name} SET work_mem = '3MB'", database="postgres")
    pairs = [Pair(generator, generator.choice(databases), first + number) for number in range((deployment.max_connections - 20) // 2)]
    primary = deployment.primary()
    with contextlib.ExitStack() as stack:
        for pair in pairs:
            proxy = generator.choice(deployment.nodes).writes
            pair.direct = stack.enter_context(contextlib.closing(pair.begin(primary.port, deployment.authority)))
            pair.proxied = stack.enter_context(contextlib.closing(pair.begin(proxy, deployment.authority)))
        safe_tables = {name: change(deployment, generator, name) for name in databases}
        for pair in pairs:
            pair.expected = [pair.ask(pair.direct, request) for request in pair.checks]
            pair.direct.close()
        deployment.wait_for_replicas()
        account = deployment.switchover_sessions()
        outcomes = [pair.outcome() for pair in pairs]
    for pair, outcome in zip(pairs, outcomes, strict=True):
        tables = safe_tables[pair.database]
        if tables is not None and all(state.moves and state.table in (None, *tables) for state in pair.states):
            expect(outcome == "same", f"{pair}: should have moved, but {outcome}")
    ended = sum("cannot move to the new primary" in outcome for outcome in outcomes)
    expect((account["moved"], account["ended"]) == (len(pairs) - ended, ended), f"{ended} of {len(pairs)} have ended, but: {account}")
    deployment.wait_until_healthy()
    deployment.sql(*(f"DROP DATABASE {name} WITH (FORCE)" for name in databases), database="postgres")
    return collections.Counter(re.sub(r"\.n\d+|^57P01: terminating connection: ", "", outcome) for outcome in outcomes)


def change(deployment, generator, database):
    """Changes tables, defaults and functions under the open sessions. Returns the unchanged tables; None if any session may end."""
    changed = generator.sample(TABLES, generator.randint(0, 4))
    disruptions = generator.sample(DISRUPTIVE_CHANGES, int(generator.random() < 0.2))
    statements = [generator.choice(TABLE_CHANGES).format(n=table) for table in changed]
    defaults = generator.sample(DEFAULT_CHANGES, generator.randint(0, 3))
    statements += [text.replace("{database}", database) for text in defaults + disruptions]
    deployment.sql("SELECT", *statements, database=database)
    return None if disruptions else set(TABLES) - set(changed)
