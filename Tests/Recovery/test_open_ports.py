"""However a cluster was made, its sockets answer without credentials only what docs/api.md lists."""

import ipaddress
import json
import re
from dataclasses import dataclass
from fnmatch import fnmatch
from pathlib import Path

import port_probe
import pytest
from default_clusters import WAYS, config_init, upgrade
from Lab import SOURCE, expect
from Lab.marks import short
from Lab.wire import get
from Upgrade import released

pytestmark = pytest.mark.recovery
PAGE = "docs/api.md"
CONFIGURATION = "/etc/pgbastion/pgbastion.yaml"
PROBE = "/usr/local/bin/port_probe.py"
WILDCARDS = {"*": "127.0.0.1", "0.0.0.0": "127.0.0.1", "[::]": "::1"}
MARKS = {config_init: [short], upgrade: [released.needs_release()]}


@dataclass(frozen=True)
class Row:
    service: str
    sockets: list[str]
    open_to: str
    paths: list[str]


def documented():
    section = (SOURCE / PAGE).read_text().split("### Open without credentials\n")[1].split("\n#")[0]
    table = [[cell.strip() for cell in line.split("|")[1:-1]] for line in section.splitlines() if line.startswith("|")]
    return [
        Row(service, re.findall("`([^`]+)`", sockets), open_to, re.findall("`(/[^`]*)`", answers))
        for service, sockets, open_to, answers in table[2:]
    ]


def listening(node):
    """Kind and local address of every socket on which a pgbastion process listens."""
    processes = node.run("find /proc/[0-9]*/exe -lname '*pgbastion*' 2>/dev/null", check=False, log=False)
    pids = set(re.findall(r"/proc/(\d+)/", processes))
    lines = node.run("ss --no-header --listening --processes --numeric --tcp --udp --raw --unix", log=False).splitlines()
    rows = [line.split() for line in lines if pids & set(re.findall(r"pid=(\d+)", line))]
    # Nobody can address a Unix socket without a name.
    return sorted({(row[0], row[4]) for row in rows if row[4] != "*"})


def targets(node):
    """Service, address and port of each socket, as a local user reaches it. Fails on a socket that is not documented."""
    found = set()
    for kind, local in listening(node):
        host, _, name = local.rpartition(":" if kind == "tcp" else "/")
        rows = [row for row in documented() if any(fnmatch(name, pattern) for pattern in row.sockets)]
        expect(rows and kind in ("tcp", "u_str", "u_seq"), f"{node.name} listens on {kind} {local}, which {PAGE} does not list")
        if kind == "tcp":
            found.add((rows[0].service, WILDCARDS.get(host, host.strip("[]")), int(name)))
        else:
            found.add((kind, local, 0))
    expect({"API", "metrics", "Raft", "u_str"} <= {service for service, _, _ in found}, f"sockets of {node.name} are missing: {found}")
    return sorted(found)


def try_from(machine, plan, sockets):
    """Returns the services that could be reached."""
    machine.write(PROBE, Path(port_probe.__file__).read_text())
    command = f"cd / && HOME=/nonexistent setpriv --reuid=nobody --regid=nogroup --clear-groups /usr/bin/python3 {PROBE} 2>/tmp/probe.log"
    output = machine.run(f"{command} || {{ cat /tmp/probe.log; false; }}", 600, stdin=json.dumps(plan | {"targets": sockets}), log=False)
    reached = set()
    for (service, address, port), answers in zip(sockets, json.loads(output), strict=True):
        if answers is None:
            continue
        reached.add(service)
        place = f"{service} at {address}:{port}, from {machine.name}"
        rows = [row for row in documented() if row.service == service]
        public = [path for row in rows if row.open_to == "anyone" for path in row.paths]
        local = [path for row in rows if row.open_to == "loopback" and ipaddress.ip_address(address).is_loopback for path in row.paths]
        allowed = {f"{s} {method} {path}" for s in ("http", "https") for method in ("GET", "HEAD", "OPTIONS") for path in public + local}
        expect(set(answers) <= allowed, f"{place} answers without credentials: {sorted(set(answers) - allowed)}")
        closed = [path for path in public if f"https GET {path}" not in answers]
        expect(not closed, f"{place} refuses {closed}")
    return reached


def survey(node, stranger, plan):
    """Returns the services that the stranger could reach."""
    own = targets(node)
    expect(try_from(node, plan, own) == {service for service, _, _ in own}, f"a local user could not try all of {own}")
    return try_from(stranger, plan, sorted({(service, node.address, port) for service, _, port in own if port}))


def bind_api_to_network(node):
    text = node.read(CONFIGURATION)
    if not re.search("(?m)^api:", text):
        text += "api:\n"
    text = re.sub(r"(?m)^api: *\{", "api: {bind_address: 0.0.0.0, ", text).replace("\napi:\n", "\napi:\n  bind_address: 0.0.0.0\n")
    node.path(CONFIGURATION).write_text(text)
    node.run("systemctl restart pgbastion")


@pytest.mark.parametrize("way", [pytest.param(way, id=way.__name__, marks=MARKS.get(way, [])) for way in WAYS])
def test_only_documented_answers_without_credentials(way, lab):
    nodes = lab.nodes(3)
    way(lab, nodes[:2], nodes[2:])
    lab.wait_healthy(nodes)
    stranger = lab.machine("stranger")
    paths = get(str(nodes[0].path("/run/pgbastion/api.sock")), "/openapi.json", within=30)["paths"]
    plan = {
        "requests": [(method.upper(), re.sub(r"\{\w+\}", "x", path)) for path, methods in paths.items() for method in methods],
        "users": lab.primary().sql("SELECT rolname FROM pg_roles WHERE rolcanlogin").split(),
    }
    expect(("POST", "/v1/operations/pgconfig.set") in plan["requests"], "the OpenAPI document lacks the operations")

    reached = [survey(node, stranger, plan) for node in nodes][1]
    if "API" not in reached:
        bind_api_to_network(nodes[1])
        lab.wait_healthy(nodes)
        reached = survey(nodes[1], stranger, plan)
    expect({"API", "proxy", "Raft"} <= reached, f"the stranger reached only {reached}")
