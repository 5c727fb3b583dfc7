"""A marker in every place that can hold a secret reaches no log, bundle, unencrypted backup, process list or wire."""

import json
import os
import re
import socket
import threading
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from Lab import expect, wait
from Lab.marks import short

pytestmark = pytest.mark.recovery
CONFIGURATION = "/etc/pgbastion/pgbastion.yaml"
STATE = "/var/lib/pgbastion"
MARKER = re.compile(rb"Zq7[a-z_]+7qZ")
TOOL = "/usr/local/bin/tell"
# It echoes its arguments, and fails unless that would stop the cluster.
SCRIPT = '#!/bin/sh\necho "told $*" >&2\ncase $PGBASTION_HOOK in post_init | before_promotion) exit 0 ;; esac\nexit 1\n'
# Keys that take any text, which is a name, an address, a path or a public key.
PUBLIC_KEYS = {
    "cluster.peers", "node.address", "node.tags.custom", "proxy.move_roles", "proxy.move_databases", "proxy.custom_settings",
    "proxy.tls_names", "proxy.load_balancers", "postgresql.superuser", "postgresql.replication_user", "postgresql.permanent_slots",
    "backup.encrypt_to", "backup.textfile", "standby_cluster.host", "tracing.exporter", "tracing.service_name",
}  # fmt: skip
HOOKS = ("on_start", "on_stop", "on_restart", "on_reload", "on_role_change", "before_promotion", "post_init")
SETTINGS = ("archive_command", "restore_command", "archive_cleanup_command", "recovery_end_command")


def marker(place):
    """Nothing about it looks like a secret."""
    return f"Zq7{place}7qZ"


def method(name):
    return {"name": name, "command": [TOOL, f"-p{marker(name)}", "{data_dir}"], "restore_command": f"{TOOL} {marker(name + '_wal')} %f %p"}


PLANTED = {f"hooks.{hook}": [TOOL, "-a", marker(hook), f"https://example.org/{marker(hook + '_url')}"] for hook in HOOKS} | {
    "postgresql.connect_dsn": f"host=/var/run/postgresql dbname=postgres password={marker('dsn')}",
    "postgresql.parameters": {"app.first": marker("first")},
    "postgresql.local_parameters": {"app.local": marker("local"), "ssl_passphrase_command": f"{TOOL} {marker('passphrase')}"},
    "postgresql.clone.methods": [method("clone")],
    "backup.ping_url": f"http://127.0.0.1:9/{marker('ping')}",
    "tracing.endpoint": f"https://example.org/{marker('tracing')}",
}
RUNBOOK = f"""apiVersion: pgbastion.io/v1  # {marker("runbook_comment")}
kind: Runbook
metadata: {{name: site, title: Tell the site, risk: disruptive, capabilities: [exec]}}
parameters:
  - {{name: text, type: string, default: {marker("runbook_default")}, prompt: Text}}
steps:
  - id: tell
    manual:
      instructions: Tell them.
      exec: [{TOOL}, {marker("runbook_exec")}, "${{params.text}}"]
"""


def takes_any_text(schema):
    if schema.keys() & {"enum", "pattern", "const"}:
        return False
    inner = schema.get("anyOf", []) + ([schema["items"]] if "items" in schema else [])
    return any(kind in schema.get("type", ()) for kind in ("string", "object")) or any(map(takes_any_text, inner))


def text_keys(section, prefix=""):
    for name, schema in section["properties"].items():
        if "description" not in schema:
            yield from text_keys(schema, f"{prefix}{name}.")
        elif takes_any_text(schema):
            yield prefix + name


def plant(node, values):
    node.write(TOOL, SCRIPT, mode=0o755)
    text = node.read(CONFIGURATION) + f"# {marker('comment')}\n"
    for key, value in values.items():
        section, name, *inner = key.split(".")
        if not re.search(rf"(?m)^{section}:", text):
            text += f"{section}:\n"
        line = f"  {name}: {json.dumps({inner[0]: value} if inner else value)}\n"
        text = re.sub(rf"(?m)^  {name}(_file)?: .*\n", "", text)
        text = re.sub(rf"(?m)^{section}:.*\n", lambda match, line=line: match[0] + line, text)
    node.path(CONFIGURATION).write_text(text)
    node.run("systemctl enable --now pgbastion")


@contextmanager
def collected(read):
    """What `read` returns, again and again, while the block runs."""
    found, done = [], threading.Event()

    def collect():
        while not done.is_set():
            found.extend(read())

    thread = threading.Thread(target=collect)
    thread.start()
    try:
        yield found
    finally:
        done.set()
        thread.join()


@contextmanager
def frames(nodes):
    """Whatever the machines send to the lab's switch."""
    ports = {node.port for node in nodes}
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3)) as wire:
        wire.settimeout(0.2)

        def read():
            with suppress(TimeoutError):
                frame, (port, _, kind, *_) = wire.recvfrom(1 << 17)
                if port in ports and kind != socket.PACKET_OUTGOING:
                    return [frame]
            return []

        with collected(read) as found:
            yield found


def command_lines(nodes):
    """Of the machines' processes, except the operator's own commands."""
    spaces = {os.readlink(f"/proc/{node.pid}/ns/pid") for node in nodes}
    own, seen, pause = (TOOL.encode(), b"pgconfig\0set", b"pgconfig set", b"change-setting"), set(), threading.Event()

    def read():
        pause.wait(0.02)
        lines = set()
        for process in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                if os.readlink(process / "ns/pid") in spaces:
                    lines.add((process / "cmdline").read_bytes())
        new = [line for line in lines - seen if not any(word in line for word in own)]
        seen.update(lines)
        return new

    return collected(read)


def own_secrets(node):
    passwords = json.loads(node.read(f"{STATE}/postgresql/secrets.json"))
    files = {path: node.read(path).split()[0] for path in ("/etc/pgbastion/api-token", f"{STATE}/cluster-secret")}
    return files | {name: value for name, value in passwords.items() if isinstance(value, str) and "password" in name.lower()}


@short
def test_no_marker_secret_leaves_its_place(lab):
    nodes = node1, node2 = lab.nodes(2)
    with frames(nodes) as wire, command_lines(nodes) as processes:
        lab.configure(node1)
        plant(node1, PLANTED)
        lab.wait_healthy([node1])
        lab.configure(node2, join=node1)
        expect("redacted" not in node2.read(CONFIGURATION), "config init --join wrote a redacted command")
        only_here = {"api.auth_token": node1.read("/etc/pgbastion/api-token").strip(), "postgresql.bootstrap.method": method("bootstrap")}
        keys = set(text_keys(json.loads(node1.run("pgbastion config schema", log=False))))
        unknown = keys - PUBLIC_KEYS - PLANTED.keys() - only_here.keys()
        expect(not unknown, f"plant a marker in these keys, or add them to PUBLIC_KEYS: {unknown}")
        plant(node2, PLANTED | only_here)
        lab.wait_healthy(nodes)

        commands = set(node1.sql("SELECT name FROM pg_settings WHERE name LIKE '%command'").split())
        expect(commands == {*SETTINGS, "ssl_passphrase_command"}, f"PostgreSQL's commands are {commands}")
        settings = " ".join(f"'{name}={TOOL} -k {marker(name)}'" for name in SETTINGS)
        node1.run(f"pgbastion pgconfig set {settings} app.signing={marker('signing')} --override pgconfig.allowed --confirm main")
        lab.wait_healthy(nodes)
        node1.type(f"pgbastion runbook run change-setting -p setting=app.by_run={marker('parameter')}")
        node1.type("pgbastion switchover node2")
        lab.wait_healthy(nodes)
        wait("a hook has failed", 30, lambda: node2.events("hook.failed"))
        expect(any("told" in line for line in node2.events("hook.output")), "the log has no output of a hook")

        places, secrets = {}, own_secrets(node1)
        for node in nodes:
            node.write("/etc/pgbastion/runbooks.d/site.yaml", RUNBOOK)
            said = node.run("pgbastion backup --dir /root/plain")
            expect("hooks.on_stop" in said and "backup.encrypt_to" in said, f"no warning about what the backup lacks: {said}")
            places[f"backup of {node.name}"] = said + node.run("tar -xzOf /root/plain/latest.tar.gz", log=False)
            places[f"bundle of {node.name}"] = node.run("pgbastion support-bundle --out b.tar.gz && tar -xzOf b.tar.gz", log=False)

        node2.run("age-keygen -o key && pgbastion backup --dir /root/sealed --encrypt-to $(age-keygen -y key)")
        places["encrypted backup"] = node2.run(
            """set -e; cat sealed/*.json sealed/*.age; pgbastion backup show latest --dir /root/sealed --identity key -o json
            pgbastion backup diff plain/latest.tar.gz sealed/latest.tar.gz.age --identity key || [ $? -eq 1 ]""", log=False)  # fmt: skip
        opened = node2.run("set -o pipefail; age -d -i key sealed/latest.tar.gz.age | tar -xzO", log=False)
        for place in (*HOOKS, *SETTINGS, "clone", "bootstrap_wal", "local", "signing", "runbook_exec"):
            expect(marker(place) in opened, f"the encrypted backup lacks {place}")
        for name, secret in (secrets | {"dsn": marker("dsn")}).items():
            expect(secret not in opened, f"the encrypted backup has {name}")

        send = f"echo in-clear >/dev/udp/{node2.address}/9"
        wait("the capture works", 30, lambda: node1.run(send, log=False) == "" and any(b"in-clear" in frame for frame in wire[-200:]))

    expect(any(b"postgres" in line for line in processes), "no process was seen")
    places |= {f"log of {node.name}": node.journal("--unit=pgbastion") for node in nodes}
    contents = {name: text.encode() for name, text in places.items()} | {"network": b"".join(wire), "processes": b"\n".join(processes)}
    leaks = {
        name: {word.decode() for word in MARKER.findall(data)} | {key for key, secret in secrets.items() if secret.encode() in data}
        for name, data in contents.items()
    }
    expect(not any(leaks.values()), f"secrets have left their place: {leaks}")
