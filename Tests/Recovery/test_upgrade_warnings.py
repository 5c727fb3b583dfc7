"""What pg_upgrade and pgBackRest have against a major upgrade is heard before the downtime, and repeated after an override."""

import re

import pytest
from Lab import expect, wait
from Lab.marks import needs_postgres
from offsite_cluster import archiving_cluster, install
from Postgres import servers

pytestmark = [pytest.mark.major_upgrade, *needs_postgres(*map(servers.pinned, (15, 17, 18)))]
# U+A7CB has a lower case since Unicode 16.
NAME = r"U&'\A7CBa' COLLATE pg_c_utf8"
# Stands for any release that does not know the new version.
OLD_PGBACKREST = """#!/bin/sh
case "$*" in *stanza-*) echo 'ERROR: [046]: unexpected control version' >&2; exit 46 ;; esac
exec /usr/bin/pgbackrest "$@"
"""
# It writes to an indexed table. Outside the rehearsal, whose server has no TCP socket, it holds phase `analyze` until `released` has a row.
UPDATE = """INSERT INTO brittle VALUES (2);
DO $$ BEGIN
  WHILE current_setting('listen_addresses') <> '' AND NOT EXISTS (SELECT FROM released) LOOP PERFORM pg_sleep(0.1); END LOOP;
END $$;
"""


def install_extension(node, major, version, scripts):
    directory = f"/usr/lib/postgresql/{major}/share/extension"
    files = {"brittle.control": f"default_version = '{version}'\n"} | {f"brittle--{name}.sql": text for name, text in scripts.items()}
    for name, text in files.items():
        node.write(f"{directory}/{name}", text)


def install_pinned(node, *versions):
    for version in versions:
        node.run(f"rm -rf /usr/lib/postgresql/{version}")
        install(node, servers.pinned(version))


def upgrade(node, options, status=0):
    output = node.run(f"pgbastion postgres upgrade --to 18 --keep-none {options} 2>&1", check=False, timeout=600)
    expect(output.status == status, f"the command ended with {output.status}: {output}")
    return output


def test_index_that_depends_on_unicode(lab):
    install_pinned(lab.nodes(1)[0], 17, 18)
    (node,) = lab.cluster(1, settings={"postgresql.bin_dir": "/usr/lib/postgresql/17/bin"})
    node.sql("CREATE TABLE people (name text COLLATE pg_c_utf8); CREATE UNIQUE INDEX people_lower ON people (lower(name))")
    node.sql(f"INSERT INTO people VALUES ({NAME})")
    install_extension(node, 17, 1, {"1": "CREATE TABLE brittle (id int PRIMARY KEY); INSERT INTO brittle VALUES (1);"})
    install_extension(node, 18, 2, {"1--2": "SELECT 1 / 0;"})
    node.sql("CREATE EXTENSION brittle; CREATE TABLE released ()")
    refusal = upgrade(node, "--dry-run", status=3)
    expect("upgrade.extensions" in refusal and 'extension brittle in database "postgres"' in refusal, "the update was not tried")
    expect("upgrade.warnings" in refusal and "public.people_lower" in refusal, "the refusal does not name the index")

    install_extension(node, 18, 2, {"1--2": UPDATE})
    repair = re.search(r"next .*run: (REINDEX .*)", upgrade(node, "--override upgrade.warnings --confirm main"))
    status = node.run("pgbastion postgres upgrade-status")
    expect(repair and repair[1] in status and "phase analyze" in status, "the repair is not listed when writes resume")
    expect(repair[1] in node.run("pgbastion postgres upgrade-finalize --confirm main"), "finalizing does not list the repair")
    node.sql("INSERT INTO released DEFAULT VALUES")
    wait("the old files are deleted", 120, lambda: not node.run("find /var/lib -path '*/postgresql/upgrade.json'", check=False))
    expect(repair[1] in node.run("pgbastion postgres upgrade-status"), "the repair is lost after finalizing")
    expect(node.sql("SELECT extversion FROM pg_extension WHERE extname = 'brittle'") == "2", "the extension was not updated")
    node.sql(repair[1])
    node.sql("ALTER DATABASE postgres SET enable_seqscan = off")
    expect(node.sql(f"SELECT count(*) FROM people WHERE lower(name) = lower({NAME})") == "1", "the index misses its row")
    expect(not node.run("find /var/lib/postgresql -name pg_upgrade_output.d"), "the dumps of pg_upgrade were left")


def test_pgbackrest_that_is_too_old(lab):
    for node in lab.nodes(2):
        install_pinned(node, 15)
    node1, node2 = nodes = archiving_cluster(lab, 2)
    for node in nodes:
        install_pinned(node, 18)
        node.write("/usr/local/bin/pgbackrest", OLD_PGBACKREST)
        node.run("chmod 755 /usr/local/bin/pgbackrest")
    refusal = upgrade(node1, "--dry-run", status=3)
    expect("upgrade.archiving" in refusal and "on node2: pgBackRest cannot read PostgreSQL 18" in refusal, "the replica was not asked")
    expect(not node2.run("find /var/lib/postgresql -name '*pgbastion-upgrade-*'"), "the trial has left files")
    expect("WAL is not archived" in upgrade(node1, "--override upgrade.archiving --confirm main"), "the end of archiving is not reported")
