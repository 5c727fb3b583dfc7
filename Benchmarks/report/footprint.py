"""What a node costs that does nothing, and how long the client programs take."""

import time

from autofailover import AutoFailover
from figures import row
from patroni import Patroni, control, version
from pgbastion import Pgbastion
from processes import processor_seconds, proportional_memory, run, together

TITLE = "Footprint"
SECONDS = 1200
METHOD = """Three nodes of each product, idle during the same {seconds} s of each round: pgbastion's daemons, guards and proxies;
Patroni {patroni}, etcd and HAProxy; pg_auto_failover with its monitor. CPU time includes PostgreSQL, where the health checks run. Memory is the
proportional set size (PSS) of a node without its server. Commands are timed as whole processes, in turn. `status` stands for
`patronictl list` and `pg_autoctl show state` too."""


def measure(context):
    context.say("three clusters")
    products = together(
        lambda: Pgbastion(context.folder / "pgbastion", context.program), lambda: Patroni(context.folder / "patroni"),
        lambda: AutoFailover(context.folder / "autofailover"))
    context.say("idle")
    time.sleep(5 if context.is_quick else 15)
    # Some checks run once a minute: a shorter round could miss them.
    seconds = 10 if context.is_quick else 60
    used, in_servers = ({product.name: [] for product in products} for _ in range(2))
    for _ in range(context.rounds):
        before = [spent(product) for product in products]
        time.sleep(seconds)
        for product, then in zip(products, before):
            own, servers = ((now - earlier) * 60 / seconds for now, earlier in zip(spent(product), then))
            used[product.name].append(own + servers)
            in_servers[product.name].append(servers)
    memory = {product.name: proportional_memory(own_processes(product)) / 3 for product in products}
    context.say("programs")
    help_times, status_times = client(products, context, 5 if context.is_quick else 12)
    size = context.program.stat().st_size / 1e6

    def beside(values):
        return {name: values[name] for name in ("Patroni", "pg_auto_failover")}

    rows = [
        row("memory of a node, MiB", "", memory["pgbastion"], beside(memory), 40, 25),
        row("CPU time of three nodes, PostgreSQL included, s/min", "", used["pgbastion"], beside(used), 1, 0.8, limits="ratio"),
        row("of that in PostgreSQL, s/min", "", in_servers["pgbastion"], beside(in_servers)),
        row("`--help`, ms", "", help_times["pgbastion"], beside(help_times), 25, 10),
        row("`status`, ms", "", status_times["pgbastion"], beside(status_times), 40, 15),
        row("size of the program, MB", "", size, None, 35, 20),
    ]
    return {"rows": rows, "method": METHOD.format(seconds=seconds, patroni=version())}


def own_processes(product):
    found = [process for number in product.numbers for process in product.managers(number)]
    return found + product.monitors() if isinstance(product, AutoFailover) else found


def spent(product):
    """Processor seconds so far, of the product's own processes and of its servers. Sessions come and go, so they are listed anew."""
    servers = [process for number in product.numbers for process in product.servers(number)]
    return processor_seconds(own_processes(product)), processor_seconds(servers)


def client(products, context, rounds):
    """Milliseconds of `--help` and of `status` by product."""
    ours, patroni, autofailover = products
    commands = {
        "pgbastion": ([context.program, "--help"], [context.program, "status", "-c", ours.configuration(1)]),
        "Patroni": (control("--help"), control("-c", patroni.folder / "patroni1.yml", "list")),
        "pg_auto_failover": (["pg_autoctl", "--help"], ["pg_autoctl", "show", "state", "--pgdata", autofailover.monitor])}
    took = [{name: [] for name in commands} for _ in range(2)]
    # The first one of each finds nothing in memory, and does not count.
    for number in range(rounds + 1):
        for name, pair in commands.items():
            for which, command in enumerate(pair):
                began = time.perf_counter()
                # Without a pipe, Python polls for the exit at doubling intervals, which rounds the time up to 16, 32 or 64 ms.
                run(*command, within=30, environment=autofailover.environment)
                if number:
                    took[which][name].append((time.perf_counter() - began) * 1000)
    return took
