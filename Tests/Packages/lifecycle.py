#!/usr/bin/env python3
"""lifecycle.py PACKAGES ROOT: what packages do to a running node, on a machine of its own (as root).

PACKAGES has pgbastion in two versions and a tarball, made by `make test-deb`; ROOT is a Debian that stays as it is. Under a client that
writes, pgbastion and the server's package are upgraded, and needrestart is told to restart whatever it wants. No process of ours may be
another one afterwards, until the operator restarts it. Then the package is removed, purged, and pgbastion installed from the tarball.
"""

import glob
import os
import shutil
import sys

sys.dont_write_bytecode = True
from Lab import expect, wait
from Lab.clients import Ledger, Writer
from Lab.wire import Session
from Lab.runner import run_alone

DATA = "/var/lib/postgresql/15/main"


class Node:
    def __init__(self, host):
        self.host = host

    def say(self, text):
        print(f"{self.host.name}: {text}", flush=True)

    def ask(self, command):
        """The last line of what it answers, whether it succeeds or not."""
        return (self.host.run(command, check=False).strip().splitlines() or [""])[-1]

    def processes(self):
        return {
            "daemon": self.ask("systemctl show --property=MainPID --value pgbastion"),
            "guard": self.ask("pgrep --exact --full '/usr/bin/pgbastion guard .*'"),
            "server": self.ask(f"head -n 1 {DATA}/postmaster.pid"),
        }

    def advice(self):
        """The checks about upgrades that failed."""
        answer = self.host.run("pgbastion doctor upgrade --quiet", check=False)
        return {name for name in ("daemon_restarted", "server_restarted") if f"warning  upgrade.{name}" in answer}, answer

    def install(self, versions):
        first = versions[0]
        # The server comes in its older version, so that there is something to upgrade.
        self.host.run(f"apt install --yes /root/{first} needrestart postgresql-15={self.older()}", 400)
        expect(self.ask("pg_lsclusters --no-header") == "", "Debian made a cluster of its own")
        expect(self.ask("pgrep postgres") == "" and self.ask("pgrep pgbastion") == "", "something was started by the packages")
        expect(self.ask("systemctl is-enabled pgbastion") == "disabled", "the unit was enabled by the package")
        expect("pgbastion" in self.host.run("id --name --groups postgres"), "postgres is not in group pgbastion")
        self.say("installed; nothing was started")

    def version(self, package):
        return self.ask(f"dpkg-query --show --showformat='${{Version}}' {package}")

    def older(self):
        return self.host.run("apt-cache madison postgresql-15 | awk '{ print $3 }'").split()[-1]

    def begin(self):
        self.host.run("pgbastion config init --bootstrap && systemctl enable --now pgbastion && pgbastion wait healthy --timeout 60s")
        self.host.run(f"""runuser -u postgres -- sh -c '
            sed -i "1i host postgres chaos samenet trust" {DATA}/pg_hba.conf
            psql --port=5434 -c "SELECT pg_reload_conf()" -c "CREATE ROLE chaos LOGIN" -c "CREATE TABLE ledger (number int)" \\
                -c "GRANT ALL ON ledger TO chaos"'""")
        self.say(self.ask("pgbastion status"))

    def upgrades(self, versions, writer):
        before = self.processes()
        expect(all(before.values()) and "0" not in before.values(), f"not everything runs: {before}")
        began = len(writer.times)
        # apt would take the newer server in the same run.
        self.host.run("apt-mark hold postgresql-15")
        told = self.host.run(f"apt install --yes /root/{versions[1]}", 300)
        self.host.run("apt-mark unhold postgresql-15")
        expect("systemctl restart pgbastion" in told, f"the package does not say what is left to do:\n{told}")
        expect(self.processes() == before, f"after the upgrade of pgbastion: {self.processes()}, not {before}")
        expect(self.advice()[0] == {"daemon_restarted"}, f"doctor: {self.advice()}")
        expect("built 2001-09-09" in self.host.run("pgbastion.backup version"), "the version before is not kept")
        self.say("pgbastion was upgraded; the daemon goes on, and doctor says that it is the old one")

        old = self.version("postgresql-15")
        self.host.run("apt install --yes --only-upgrade postgresql-15 && apt install --yes --reinstall postgresql-15", 300)
        new = self.version("postgresql-15")
        self.host.run("needrestart -r a", 120)
        expect(self.processes() == before, f"after the upgrade of PostgreSQL: {self.processes()}, not {before}")
        expect(self.advice()[0] == {"daemon_restarted", "server_restarted"}, f"doctor: {self.advice()}")
        wait("another acknowledged row", 10, lambda: len(writer.times) > began + 10)
        expect(not writer.errors, f"the client lost its session: {writer.errors[:3]}")
        self.say(f"PostgreSQL went from {old} to {new}, and needrestart ran; the server goes on, and doctor says that it is the old one")

        refused = self.host.run("apt remove --yes pgbastion", check=False)
        expect("systemctl disable --now pgbastion" in refused, f"a running node may lose its package:\n{refused}")
        expect(self.processes() == before and self.ask("command -v pgbastion"), "the refused removal changed something")
        self.say("a removal is refused while the daemon runs")

    def restarts(self):
        before = self.processes()
        self.host.run("systemctl restart pgbastion && pgbastion wait healthy --timeout 60s")
        after = self.processes()
        expect(after["daemon"] != before["daemon"] and after["server"] == before["server"], f"{after} after {before}")
        expect(self.advice()[0] == {"server_restarted"}, f"doctor: {self.advice()}")
        self.host.run("pgbastion node restart node1 --yes && pgbastion wait healthy --timeout 60s")
        expect(self.process_changed(after) and not self.advice()[0], f"doctor: {self.advice()}")
        self.say("the operator restarted both; doctor has nothing more to say")

    def process_changed(self, before):
        return self.processes()["server"] != before["server"]

    def removes(self):
        self.host.run("systemctl disable --now pgbastion")
        self.host.run("apt remove --yes pgbastion")
        for gone in ("/usr/bin/pgbastion", "/usr/bin/pgbastion.backup", "/lib/systemd/system/pgbastion.service"):
            expect(not os.path.lexists(self.host.path(gone)), f"{gone} is left after the removal")
        expect(os.path.exists(self.host.path("/etc/pgbastion/pgbastion.yaml")), "the removal took the configuration")
        told = self.host.run("apt purge --yes pgbastion")
        for left in ("/var/lib/pgbastion", "/var/lib/postgresql"):
            expect(f"left as it is: {left}" in told, f"the purge does not say that {left} stays:\n{told}")
        expect(not os.path.exists(self.host.path("/etc/pgbastion")), "the purge left the configuration")
        expect(os.path.exists(f"{self.host.tree}{DATA}/PG_VERSION"), "the purge took the data")
        expect(os.path.exists(f"{self.host.tree}/var/lib/pgbastion/raft"), "the purge took the state")
        self.say("removed and purged; state and data are there")

    def unpacks(self, tarball):
        self.host.run(f"tar --extract --file=/root/{tarball} && ./{tarball.removesuffix('.tar.xz')}/install.sh")
        expect("pgbastion " in self.host.run("pgbastion version"), "the tarball's program does not run")
        expect(self.ask("systemctl show --property=LoadState --value pgbastion") == "loaded", "the tarball's unit is not found")
        self.say("installed from the tarball")


def test(packages, host):
    # The later one has a longer version.
    files = sorted((os.path.basename(path) for path in glob.glob(f"{packages}/pgbastion_*.deb")), key=len)
    tarball, = [os.path.basename(path) for path in glob.glob(f"{packages}/pgbastion-*.tar.xz") if "debug" not in path]
    for file in files + [tarball]:
        shutil.copy(f"{packages}/{file}", f"{host.tree}/root/")
    node = Node(host)
    node.install(files)
    node.begin()
    writer = Writer(Ledger("ledger"), lambda: Session((host.address, 5432)))
    writer.start()
    try:
        wait("the first row", 10, lambda: writer.times)
        writer.errors.clear()
        node.upgrades(files, writer)
        node.restarts()
    finally:
        writer.stop()
    node.removes()
    node.unpacks(tarball)
    print("ok: no package started, stopped or restarted anything")


if __name__ == "__main__":
    if len(sys.argv) != 3 or os.geteuid() != 0:
        raise SystemExit(__doc__)
    packages, root = map(os.path.abspath, sys.argv[1:])
    sys.exit(run_alone("lifecycle", lambda lab: test(packages, lab.machine("node1")), lambda _: [root]))
