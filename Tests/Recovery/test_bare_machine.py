"""Restores and drills on machines that have only the packages and the off-site storage."""

import json
import os
import re
import time

import pytest
from Lab import expect, wait
from offsite_cluster import CONFIGURATION, DATA, PAGE, PGBACKREST, RESTORE, RUNBOOK, archive_wal, archiving_cluster, base_backup, destroy

pytestmark = pytest.mark.recovery


def run_next_commands(machine, output):
    commands = re.findall(r"^next: ((?:systemctl|pgbastion) .*)", output, re.MULTILINE)
    expect(len(commands) == 2, f"not two commands until the first write: {commands}")
    machine.type(" && ".join(commands))
    machine.sql("CREATE TABLE first_write (); DROP TABLE first_write")


def expect_failure(machine, command, text):
    output = machine.run(command, check=False)
    expect(output.status not in (0, 2) and text in output, f"expected a failure with {text!r}:\n{output}")
    return output


def test_everything_is_lost(lab):
    runbook = archiving_cluster(lab, 3)[0].read(RUNBOOK)
    lab.write(100)
    destroy(lab)
    nodes = [lab.machine(f"node{number}") for number in (1, 2, 3)]
    lab.enable_ssh()
    output = lab.follow(PAGE, "Everything is lost")
    expect(re.search(r"data: .*\w+/\w+.*\d{4}-\d\d-\d\d", output), "the last LSN and commit time are not reported")
    lab.wait_healthy(nodes)
    for node in nodes:
        expect(lab.rows(node) == lab.ledger.acknowledged, f"{node.name} lacks archived rows")
        expect(node.read(RUNBOOK) == runbook and "/store/state" in node.read(CONFIGURATION), f"{node.name} lacks the site's files")
        expect(node.read("/etc/pgbackrest/pgbackrest.conf") == PGBACKREST, f"{node.name} could not archive after a failover")
    archive_wal(nodes[0])


def test_two_disasters_with_other_names_and_addresses(lab):
    """The second restore uses the same base backup and state backup, so it needs all that the first successor archived."""
    archiving_cluster(lab, 2, settings={"postgresql.clone.methods": "pgbackrest"})
    for number, options in ((51, ""), (61, "--as-new-node")):
        lab.write(10)
        destroy(lab)
        first, second = lab.machine(f"db{number}", number), lab.machine(f"db{number + 1}", number + 1)
        lab.enable_ssh()
        output = first.run(f"umask 077; {RESTORE} {options}")
        run_next_commands(first, output)
        second.run(re.search(r"on every other new machine: (.*)", output)[1] + " && systemctl enable --now pgbastion")
        wait("the new replica has every row", 120, lambda replica=second: lab.rows(replica) == lab.ledger.acknowledged)
    first.run("pgbastion peer remove node1 --yes --confirm main && pgbastion peer remove node2 --yes --confirm main")
    lab.wait_healthy([first, second])


def test_dry_run_failure_retry_and_undo(lab):
    secret = "repo1-cipher-pass=correct-horse-battery\n"
    (old,) = archiving_cluster(lab, 1, pgbackrest=PGBACKREST + "repo1-cipher-type=aes-256-cbc\n" + secret)
    old.run("install -d -o postgres /srv/space && ! zgrep -a correct-horse /store/state/*.tar.gz")
    old.sql("CREATE TABLESPACE space LOCATION '/srv/space'; CREATE TABLE spaced TABLESPACE space AS SELECT 7")
    base_backup(old)
    lab.write(10)
    new = lab.machine("spare1")
    new.run("install -d -o postgres /srv/space")
    new.write(RUNBOOK, "# the operator's version\n", must_survive=True)
    listing = "find /etc/pgba* /var/lib/pgbastion /var/lib/postgresql | sort"
    before = new.run(listing)
    expect_failure(new, RESTORE, "--assume-dead")
    archive_wal(old)
    old.destroy()
    expect("repo1-cipher-pass" in new.run(f"{RESTORE} --dry-run", check=False), "the missing secret is not listed")
    expect(new.run(listing) == before, "a refusal or a dry run created files")

    expect_failure(new, RESTORE, "supply repo1-cipher-pass")
    new.run("cat >>/etc/pgbackrest/pgbackrest.conf", stdin=secret)
    expect_failure(new, f"{RESTORE} --target name=missing", "run the restore again")
    expect(not new.path(CONFIGURATION).exists(), "a failed restore left a configuration")
    new.run(f"{RESTORE} --target immediate")
    expect_failure(new, f"{RESTORE} --target latest", "--undo")
    new.type("pgbastion restore --undo")
    expect(not new.path(CONFIGURATION).exists() and not new.path(f"{DATA}/PG_VERSION").exists(), "the restore was not undone")
    run_next_commands(new, new.run(RESTORE))
    expect(new.sql("TABLE spaced") == "7", "the tablespace is missing")


def test_encrypted_backup_behind_rclone(lab):
    (old,) = archiving_cluster(lab, 1)
    recipient = old.run("age-keygen -o /store/identity 2>/dev/null && age-keygen -y /store/identity").strip()
    old.run(f"rm -r /store/state && sed -i 's/^backup:/&\\n  encrypt_to: {recipient}/' {CONFIGURATION} && pgbastion backup")
    lab.write(10)
    destroy(lab)
    new = lab.machine("node1")
    new.run("rclone config create offsite alias remote=/store")
    restore = RESTORE.replace("/store/state", "offsite:state")
    expect_failure(new, restore, "--identity")
    run_next_commands(new, new.run(f"{restore} --identity /store/identity"))


def test_drill(lab):
    node1, node2 = archiving_cluster(lab, 2)
    before_commit = time.time()
    node1.sql("CREATE TABLE orders AS SELECT generate_series(1, 42)")
    archive_wal(node1)
    list_timelines = "find /store/data -name '0*.history' | sort"
    timelines = node1.run(list_timelines)
    lab.follow(PAGE, "Measure RTO and RPO with a drill")
    node2.run("systemctl is-active pgbastion-drill.timer && systemctl start pgbastion-drill.service")
    wait("the timer's drill reports an RPO", 30, lambda: "RPO" in node2.journal("--unit=pgbastion-drill"))
    lab.workstation.run("pgbastion runbook run backup-drill -p data=true --ssh --on node2")

    host = lab.machine("backup1")
    host.write("/etc/pgbackrest.conf", PGBACKREST)
    drill, started = "pgbastion backup drill --dir /store/state", time.time()
    result = json.loads(host.run(f"{drill} --query 'SELECT count(*) FROM orders' -o json 2>/dev/null"))["data"]["postgres"]
    expect(result["rows"] == ["42"] and 0 < result["rto_seconds"] < time.time() - started, f"wrong result: {result}")
    expect(0 < result["rpo_seconds"] < time.time() - before_commit, f"wrong RPO: {result}")
    expect_failure(host, f"{drill} --query 'SELECT false' --max-rpo 1s", "the query returned false; the RPO is not within 1s")
    expect_failure(host, f"{drill} --query 'TABLE missing'", "missing")
    left = host.run("find /var/tmp /var/lib/pgbastion -mindepth 1")
    expect(not left, f"a drill left files: {left}")
    expect(host.run(list_timelines) == timelines, "a drill archived a timeline")
    lab.wait_healthy([node1, node2])


@pytest.mark.alone
def test_time_to_first_write(lab):
    """At most 10 s more than pgBackRest and pg_ctl alone. RESTORE_MEGABYTES sets the size of the database."""
    megabytes = int(os.environ.get("RESTORE_MEGABYTES", "1024"))
    primary = archiving_cluster(lab, 1)[0]
    # Eight rows fill a page.
    primary.sql(f"CREATE TABLE filler AS SELECT repeat(md5(i::text), 30) FROM generate_series(1, {megabytes * 1024}) i", timeout=900)
    base_backup(primary)
    lab.write(100)
    destroy(lab)

    plain = lab.machine("plain1", watched=False)
    plain.write("/etc/pgbackrest.conf", PGBACKREST)
    started = time.monotonic()
    plain.run(
        f"""pgbackrest --stanza=main --archive-mode=off restore &&
        /usr/lib/postgresql/15/bin/pg_ctl -D {DATA} -o '-p 5434' -l /tmp/log start""",
        user="postgres",
        timeout=900,
    )
    wait("the first write", 300, lambda: plain.sql("CREATE TABLE first_write ()") == "", interval=0.05)
    baseline = time.monotonic() - started
    plain.destroy()

    # At another address, so that the time includes probing a member that is off.
    node = lab.machine("node1", 51)
    started = time.monotonic()
    run_next_commands(node, node.run(RESTORE, timeout=900))
    elapsed = time.monotonic() - started
    print(f"{megabytes} MB to first write: pgbastion {elapsed:.1f} s, pgbackrest restore and pg_ctl start {baseline:.1f} s", flush=True)
    expect(elapsed <= baseline + 10, f"{elapsed - baseline:.1f} s more than pgBackRest alone")
