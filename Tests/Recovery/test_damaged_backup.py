"""A drill finds a damaged page that its query does not read."""

import pytest
from Lab import expect
from offsite_cluster import archiving_cluster

pytestmark = pytest.mark.recovery
DRILL = "pgbastion archive push && pgbastion backup --no-data && pgbastion backup drill --data"


def test_drill_finds_a_damaged_page(lab):
    (node,) = archiving_cluster(lab, 1)
    node.sql("CREATE TABLE orders WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 5000) AS id")
    expect("the checksums, by a base backup" in node.run(DRILL, timeout=600), "the drill verified no checksums")

    node.sql("VACUUM FREEZE orders")
    node.sql("CHECKPOINT")
    path = node.sql("SELECT current_setting('data_directory') || '/' || pg_relation_filepath('orders')").strip()
    node.run(f"printf damaged | dd of={path} bs=1 seek={5 * 8192 + 4000} conv=notrunc status=none")
    node.run("pgbackrest --stanza=main --type=full --start-fast --no-checksum-page backup", user="postgres", timeout=600)
    output = node.run(f"{DRILL} 2>&1; echo status $?", timeout=600)
    expect('table public.orders in database "postgres", block 5' in output and "status 1" in output, f"the drill missed it: {output}")
