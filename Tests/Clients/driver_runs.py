"""Drivers with the documented connection strings: no error and no lost or repeated row across switchovers and daemon restarts."""

import collections
import functools
import re
import socket
import statistics
import time

from deployment import USER, self_signed_certificate
from Lab import Failure, expect
from Lab.loopback import wait
from client_load import Load

# For each proxy; 102 in all.
PGBENCH_CLIENTS, SHORT_PGBENCH_CLIENTS = 34, 4
WRITERS_PER_POOL = 3
# psycopg and pgjdbc prepare a statement on the server after its fifth execution.
WARM_UP_TRANSACTIONS = 7


def connection_strings(deployment, options):
    """Each string connects, skips a host that is down if it lists several, and rejects a certificate of another CA."""
    drivers, ports = options.drivers, [node.writes for node in deployment.nodes]
    with Load(deployment, drivers) as load, socket.socket() as not_listening:
        not_listening.bind(("127.0.0.1", 0))
        for name in drivers.names:
            has_single_host = name == "node-postgres"
            tried = ports if has_single_host else [not_listening.getsockname()[1], *ports]
            load.add_driver(name, [drivers.connection_string(name, tried, deployment.authority)], writers_each=1)
        load.wait_for_progress("with the first host down")
        load.finish()
    stranger, _ = self_signed_certificate(deployment.directory / "stranger")
    with Load(deployment, drivers) as load:
        for name in drivers.names:
            load.add_driver(name, [drivers.connection_string(name, ports, stranger)], writers_each=1)
        for client in load.clients:
            wait(f"{client.name} rejects the certificate", 60, client.errors)
            expect(re.search("certificate|PKIX", client.errors()[0]), f"{client.name} failed for another reason: {client.errors()[0]}")
    return ", ".join(drivers.names)


def switchovers(deployment, options):
    with Load(deployment, options.drivers) as load:
        probes = start_all_drivers(load, options)
        periods = []
        for number in range(1, options.switchovers + 1):
            began = time.monotonic()
            deployment.switch_over()
            periods.append((began, time.monotonic()))
            deployment.wait_until_healthy()
            load.wait_for_progress(f"after switchover {number}")
            if number % 10 == 0:
                print(f"  {number} switchovers without an error", flush=True)
        rows = load.finish()
    pauses = [max(probe.longest_pause(began, ended) for probe in probes) for began, ended in periods]
    return (
        f"{len(periods)} switchovers, {load.writers} sessions, 0 errors, {rows} rows once each; "
        f"pause: median {statistics.median(pauses):.2f} s, maximum {max(pauses):.2f} s")


def daemon_restarts(deployment, options):
    with Load(deployment, options.drivers) as load:
        start_all_drivers(load, options)
        # These have a single host each, so that no other proxy can answer in its place.
        for node in deployment.nodes:
            load.add_probe(functools.partial(deployment.connect, node), reconnects=True)
        load.wait_for_progress("before the restarts")
        restarted = [deployment.primary()] if options.short else deployment.nodes
        for node in restarted:
            deployment.restart_daemon(node)
            load.wait_for_progress(f"after the restart of the daemon of {node.name}")
        rows = load.finish()
    return f"{', '.join(node.name for node in restarted)} restarted, {load.writers} sessions, 0 errors, {rows} rows once each"


def start_all_drivers(load, options):
    """Connects every driver through every proxy. Returns the probes, one for each proxy."""
    deployment, drivers = load.deployment, options.drivers
    ports = [node.writes for node in deployment.nodes]
    rotations = [ports[first:] + ports[:first] for first in range(len(ports))]
    pgbench_clients = SHORT_PGBENCH_CLIENTS if options.short else PGBENCH_CLIENTS
    for name in drivers.names:
        strings = [drivers.connection_string(name, rotation, deployment.authority) for rotation in rotations]
        load.add_driver(name, strings, writers_each=pgbench_clients if name == "pgbench" else WRITERS_PER_POOL)
    probes = [load.add_probe(functools.partial(deployment.connect, node)) for node in deployment.nodes]
    load.wait_for_progress("at the start", transactions=WARM_UP_TRANSACTIONS)
    # HikariCP opens connections in the background; until then its writers share those that it has.
    wait("every pool is full", 30, functools.partial(expect_even_spread, load), not_yet=Failure)
    return probes


def expect_even_spread(load):
    """A driver that had fallen back to another host, or to plain text, would test less than this claims."""
    each = load.writers // len(load.deployment.nodes)
    found = collections.Counter(client["proxy"] for client in load.deployment.clients() if client["user"] == USER and client["tls"])
    expect(all(found[node.name] >= each for node in load.deployment.nodes), f"expected {each} TLS sessions per proxy, found {dict(found)}")
    return True
