"""docs/major-upgrade.md on machines with the package, under write load through a proxy."""

import re

import pytest
from Lab import expect, pages, wait
from Lab.clients import Client
from Lab.machine import Machine
from Lab.marks import needs_postgres
from Lab.wire import Session
from offsite_cluster import CONFIGURATION, DATA, archive_wal, archiving_cluster, install
from Postgres import servers
from runbook_runs import report, run_unattended

pytestmark = [pytest.mark.major_upgrade, *needs_postgres(*map(servers.pinned, (14, 15, 18)))]
PAGE = "docs/major-upgrade.md"
SPACE = "/var/lib/postgresql/space"
SCHEMA = f"""
CREATE ROLE app LOGIN PASSWORD 'app-password';
GRANT CREATE ON SCHEMA public TO app;
CREATE EXTENSION hstore;
CREATE TABLESPACE space LOCATION '{SPACE}';
CREATE TABLE orders TABLESPACE space AS SELECT n, hstore('sum', md5(n::text)) AS tags FROM generate_series(1, 10000) n;
SELECT lo_from_bytea(4711, convert_to(repeat('invoice', 1000), 'UTF8'));
"""
DIGEST = "SELECT md5(string_agg(orders::text, '' ORDER BY n)), md5(lo_get(4711)) FROM orders"
# The lab's own address is the application's.
ACCESS_RULES = "local all all peer\nhost all app 10.0.1.254/32 trust\nhost all all all scram-sha-256\n"


class Application(Client):
    """Commits rows through a node's proxy, and remembers which major version has acknowledged each."""

    pause = 0.1

    def __init__(self, lab, node):
        super().__init__((node.address, 5432))
        self.lab, self.version, self.rows = lab, None, {}

    def connect(self) -> Session:
        session = Session(self.address, user="app", within=120)
        self.version = int(session.query("SHOW server_version_num", 120)[0][0][0]) // 10000
        return session

    def turn(self):
        self.rows.setdefault(self.version, set()).update(self.lab.ledger.insert(self.session, count=1, timeout=10))


class Site:
    """A cluster with data, and an application that writes through the last node."""

    def __init__(self, lab, nodes):
        self.lab, self.nodes = lab, nodes
        for node in nodes:
            node.run(f"mkdir {SPACE}", user="postgres")
        nodes[0].sql(SCHEMA)
        self.digest = nodes[0].sql(DIGEST)
        nodes[0].write("/root/pg_hba.conf", ACCESS_RULES)
        nodes[0].run("pgbastion hba set --file /root/pg_hba.conf --yes")
        nodes[0].sql("CREATE TABLE IF NOT EXISTS lab_rows (number int); ALTER TABLE lab_rows OWNER TO app")
        self.application = Application(lab, nodes[-1])
        self.application.start()
        lab.writers.append(self.application)
        self.verify(version_of(nodes[0]), nodes)

    def verify(self, version, nodes):
        """The application writes to this version, and these nodes run it with the first data and every acknowledged row."""

        def count():
            return len(self.application.rows.get(version, ()))

        before = count()
        wait(f"commits on PostgreSQL {version}", 120, lambda: count() > before + 2)
        expected = self.lab.ledger.acknowledged - self.lab.ledger.reported_lost
        for node in nodes:
            wait(f"{node.name} runs PostgreSQL {version}", 120, lambda node=node: version_of(node) == version, interval=1)
            wait(f"{node.name} has every row", 60, lambda node=node: expected <= self.lab.rows(node))
            expect(node.sql(DIGEST) == self.digest, f"the data on {node.name} differs")

    def discard_writes(self, version, output):
        """After a rollback: only what this version has acknowledged may be missing."""
        self.lab.reported_lost(self.application.rows.pop(version), output, "was rolled back")


def version_of(node):
    return int(node.sql("SHOW server_version_num")) // 10000


def install_pinned(nodes: list[Machine], *versions: int) -> None:
    """Also in place of Debian's programs, so that both sides of an upgrade come from one source."""
    for node in nodes:
        for version in versions:
            node.run(f"rm -rf /usr/lib/postgresql/{version}")
            install(node, servers.pinned(version))


def prepared_site(lab):
    install_pinned(lab.nodes(3), 15)
    nodes = lab.cluster(3)
    install_pinned(nodes, 18)
    return Site(lab, nodes)


def edit_configuration(node, pattern, replacement):
    text, count = re.subn(pattern, replacement, node.read(CONFIGURATION))
    expect(count == 1, f"the configuration of {node.name} has {pattern!r} {count} times")
    node.run(f"cat >{CONFIGURATION}", stdin=text)


def set_bin_dir(node, version):
    edit_configuration(node, r"bin_dir: .*", f"bin_dir: /usr/lib/postgresql/{version}/bin")


def test_page(lab):
    site = prepared_site(lab)
    node1, node2, node3 = nodes = site.nodes
    followed = {block.text for block in pages.blocks(PAGE, "After pg_upgrade by hand")}

    def follow(heading):
        followed.update(block.text for block in pages.blocks(PAGE, heading))
        return lab.follow(PAGE, heading, on=node2)

    follow("Check")
    expect("no major upgrade" in node1.run("pgbastion postgres upgrade-status"), "the check has begun an upgrade")
    expect("node3 keeps the old version" in follow("Upgrade"), "the way back is not named")
    site.verify(18, [node1, node2])
    node3.power_off()
    node3.power_on()
    site.verify(18, [node1, node2])
    expect(node3.read(f"{DATA}/PG_VERSION") == "15\n" and not node3.path(f"{DATA}/postmaster.pid").exists(), "node3 was not retained")

    site.discard_writes(18, follow("Roll back"))
    lab.wait_healthy(nodes)
    site.verify(15, nodes)

    follow("The runbook")
    report(node2, "major-upgrade")
    follow("Finalize")
    lab.wait_healthy(nodes)
    site.verify(18, nodes)

    for node in nodes:
        set_bin_dir(node, 18)
        node.run("systemctl restart pgbastion && pgbastion wait healthy --timeout 2m")
        node.run("dpkg --purge --force-depends --no-triggers postgresql-15 postgresql-client-15 && rm -rf /usr/lib/postgresql/15")
    site.verify(18, nodes)
    for node in nodes:
        node.power_off()
    for node in nodes:
        node.power_on(wait_for_units=False)
    lab.wait_healthy(nodes)
    site.verify(18, nodes)
    for node in nodes:
        expect(not node.run("find /var/lib/postgresql -name '*pgbastion-upgrade-*'"), f"{node.name} still has files of the upgrade")

    missed = [block.text for block in pages.blocks(PAGE) if block.text not in followed]
    expect(not missed, f"blocks that were not run: {missed}")


@pytest.mark.runbooks
def test_from_the_workstation(lab, desk):
    site = prepared_site(lab)
    run_unattended(desk, "major-upgrade -p to=18", confirm="main", kills=True)
    site.verify(18, site.nodes[:2])
    desk.run("pgbastion postgres upgrade-finalize --confirm main", timeout=600)
    lab.wait_healthy(site.nodes)
    site.verify(18, site.nodes)


def test_by_hand(lab):
    site = prepared_site(lab)
    node1, node2, _ = nodes = site.nodes
    node1.run("pgbastion pause --yes")
    for node in nodes:
        node.run("systemctl stop pgbastion")
        node.run(f"test ! -e {DATA}/postmaster.pid || /usr/lib/postgresql/15/bin/pg_ctl -D {DATA} stop", user="postgres")
    node1.run(
        f"""set -e; PATH=/usr/lib/postgresql/18/bin:$PATH
        initdb -D {DATA}.new --locale=C.UTF-8
        pg_upgrade --link -b /usr/lib/postgresql/15/bin -d {DATA} -D {DATA}.new
        cp {DATA}/pg_hba.conf {DATA}.new/
        mv {DATA} {DATA}.old && mv {DATA}.new {DATA}""",
        user="postgres",
    )
    set_bin_dir(node1, 18)
    for node in nodes:
        node.run("systemctl start --no-block pgbastion")
    wait("status names the way", 60, lambda: "--accept-primary node1" in node2.run("pgbastion status", check=False), interval=1)
    lab.follow(PAGE, "After pg_upgrade by hand", on=node2)
    site.verify(18, [node1])
    lab.follow(PAGE, "Finalize", on=node2)
    lab.wait_healthy(nodes)
    site.verify(18, nodes)


def test_vetoed_promotion(lab):
    """The hook refuses on every node, so the rollback waits for it too."""
    site = prepared_site(lab)
    node1 = site.nodes[0]
    hook = "hooks: {before_promotion: [/bin/false], before_promotion_required: true}\n"
    for node in site.nodes:
        node.run(f"cat >>{CONFIGURATION} && pgbastion config reload", stdin=hook)
    node1.run("pgbastion postgres upgrade --to 18 --confirm main --no-wait")

    def status_with(pattern):
        return re.search(pattern, node1.run("pgbastion postgres upgrade-status", log=False), re.DOTALL)

    wait("the cause", 120, lambda: status_with("phase promote.*PostgreSQL 18.*before_promotion refused"), interval=2)
    # Each new Raft leader counts the 2 minutes anew.
    wait("the rollback", 600, lambda: status_with("phase undo.*PostgreSQL 15.*`pgbastion config reload` on node3"), interval=2)
    expect("on node3: pgbastion config reload" in node1.run("pgbastion status", check=False), "status does not name the command")
    for node in site.nodes:
        edit_configuration(node, re.escape(hook), "")
        node.run("pgbastion config reload")
    lab.wait_healthy(site.nodes)
    site.verify(15, site.nodes)


def test_pgbackrest(lab):
    """From 14 to 15, the newest version that Debian 12's pgBackRest knows. Ends with the upgrade of a single node."""
    install_pinned(lab.nodes(2), 14, 15)
    node1, node2 = nodes = archiving_cluster(lab, 2, settings={"postgresql.bin_dir": "/usr/lib/postgresql/14/bin"})
    site = Site(lab, nodes)

    def expect_protected(primary):
        archive_wal(primary)
        wait("status shows the upgrade's backup", 60, lambda: re.search(r"last data backup \S+ ago", primary.run("pgbastion status")))
        wait("status asks for no other", 60, lambda: "base backup" not in primary.run("pgbastion status"))

    node1.run("pgbastion postgres upgrade --to 15 --confirm main")
    site.verify(15, [node1])
    expect_protected(node1)
    output = lab.follow(PAGE, "Roll back", on=node1)
    site.discard_writes(15, output)
    site.verify(14, nodes)
    archive_wal(node2)

    node2.run("pgbastion peer remove node1 --yes --confirm main")
    node1.destroy()
    lab.wait_healthy([node2])
    # If node1 was still streaming, its slot stays active until the connection times out.
    wait("node1's slot is dropped", 180, lambda: node2.sql("SELECT count(*) FROM pg_replication_slots") == "0")
    wait("the checks pass", 30, lambda: node2.run("pgbastion postgres upgrade --to 15 --keep-none --dry-run").status == 0)
    node2.run("pgbastion postgres upgrade --to 15 --keep-none --confirm main")
    lab.follow(PAGE, "Finalize", on=node2)
    site.verify(15, [node2])
    expect_protected(node2)
    node2.run("pgbastion backup && pgbastion backup drill --data --query 'SELECT count(*) = 10000 FROM orders'")
