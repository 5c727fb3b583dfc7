"""The last steps of test_versions.py: docs/leaving-pgbastion.md with the paths of a cluster on loopback, and without systemd."""

import shutil
import signal
import subprocess

from Lab import Failure, pages
from Lab.loopback import send, wait

PAGE = "docs/leaving-pgbastion.md"
# Read at once: the user that the story becomes may not reach the source tree.
START = pages.blocks(PAGE, "Start a backup without pgbastion")[0].text
STOP = pages.blocks(PAGE, "1. Stop pgbastion and PostgreSQL")[-1].text
KEEP, DELETE_SLOTS = (block.text for block in pages.blocks(PAGE, "2. Keep the settings"))
RESTART = pages.blocks(PAGE, "3. Start PostgreSQL")[0].text
SECRET = "a2f9c1d7e5b3"


def follow(text, node, data=None):
    places = {
        "/var/lib/postgresql/15/main": data or node.data,
        "/var/lib/postgresql": node.home,
        "/var/lib/pgbastion": node.state,
        "/usr/lib/postgresql/15/bin": node.cluster.programs,
        "runuser -u postgres -- ": "",
    }
    for printed, own in places.items():
        text = text.replace(printed, str(own))
    done = subprocess.run(["bash", "-eo", "pipefail", "-c", text], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=90)
    if done.returncode != 0:
        log = node.home / "postgresql.log"
        raise Failure(f"{text}: {done.stdout}{done.stderr}{log.read_text()[-1500:] if log.exists() else ''}")


def expect(node, answers):
    for statement, answer in answers.items():
        wait(f"{node.name}: {statement} gives {answer!r}", 30, lambda: node.ask(statement) == answer)  # noqa: B023


def back_up(story):
    """Base backups of the primary and of a replica, with sizes that only pgbastion knows, and a secret."""
    primary = story.cluster.primary()
    replica = next(node for node in story.cluster.nodes if node is not primary)
    settings = ["work_mem=7MB", f"app.signing={SECRET}", f"archive_command=true {SECRET}"]
    primary.pgbastion("pgconfig", "set", *settings, "--override", "pgconfig.allowed", "--confirm", story.cluster.name)
    for node in story.cluster.nodes:
        expect(node, {"SHOW work_mem": "7MB"})
    story.backups = [story.directory / "of-primary", story.directory / "of-replica"]
    for node, backup in zip((primary, replica), story.backups, strict=True):
        story.run("pg_basebackup", "-h", node.run, "-p", str(node.port), "-U", "postgres", "-D", backup, "-c", "fast", "--no-sync")
        for file in backup.iterdir():
            if file.is_file() and SECRET.encode() in file.read_bytes():
                raise Failure(f"{file} has a secret")


def leave(story):
    """The replicas follow the primary after pgbastion and its state are gone."""
    primary = story.cluster.primary()
    nodes = sorted(story.cluster.nodes, key=lambda node: node is not primary)
    primary.pgbastion("pause", "--yes")
    for node in nodes:
        for process in node.processes("serve"):
            send(process, signal.SIGTERM)
    wait("the daemons end", 60, lambda: not any(node.processes("serve") for node in nodes))
    for node in nodes:
        follow(STOP, node)
    # A disk snapshot, with slots and without a backup label.
    story.backups.append(shutil.copytree(primary.data, story.directory / "of-stopped-primary"))
    for node in nodes:
        follow(KEEP + ("" if node is primary else DELETE_SLOTS), node)
        shutil.rmtree(node.state)
        follow(RESTART, node)
    primary.ask("CREATE TABLE after_leaving AS SELECT 1")
    for node in nodes:
        expect(node, {"TABLE after_leaving": "1", "SHOW wal_level": "logical", "SHOW max_connections": "120", "SHOW app.signing": SECRET})
        if files := [file.name for file in node.data.glob("*.conf") if str(node.state) in file.read_text()]:
            raise Failure(f"{files} of {node.name} still name the state directory")


def start_backups(story):
    """In the place of the first node, whose own files name its port. No state directory is left."""
    node = story.cluster.nodes[0]
    story.run("pg_ctl", "stop", "-D", node.data, "-m", "immediate")
    for backup in story.backups:
        data = backup.rename(node.home / backup.name)
        if (data / "standby.signal").exists():
            # As a hot standby it starts only with sizes that suffice for its WAL.
            story.run("pg_ctl", "start", "-D", data, "-l", node.home / "postgresql.log")
            expect(node, {"SELECT count(*) FROM pg_stat_wal_receiver": "0", "SHOW primary_conninfo": ""})
            story.run("pg_ctl", "promote", "-D", data)
        else:
            follow(START, node, data)
        expect(node, {"SELECT pg_is_in_recovery()": "f", "SHOW max_connections": "120", "SHOW wal_level": "logical"})
        expect(node, {"SHOW work_mem": "7MB", "SELECT count(*) > 0 FROM story": "t"})
        node.ask("CREATE TABLE commit_does_not_wait ()")
        story.run("pg_ctl", "stop", "-D", data, "-m", "immediate")
