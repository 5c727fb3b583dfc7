"""pgbastion: a cluster of real nodes on loopback, as `pgbastion sandbox` makes it."""

import json
import os
import re
import signal

from lanes import TokenLane, get
from processes import Failure, is_alive, run, start, started, wait, words
from product import TRUST, Product
from Lab.wire import Session, SQLError


class Pgbastion(Product):
    name = "pgbastion"

    def __init__(self, folder, program, nodes=3):
        self.folder, self.program = folder, program
        run(program, "sandbox", "start", "--nodes", nodes, "--dir", folder, "--detach", within=60 + 30 * nodes)
        self.nodes = json.loads((folder / "sandbox.json").read_text())["nodes"]
        self.numbers = range(1, nodes + 1)
        self.wait_whole()
        self.move_sessions()

    def move_sessions(self):
        """As `config init` does for a new cluster. An older program may not know the key."""
        if "move_sessions" not in run(self.program, "config", "show", "--effective", "-c", self.configuration(1)):
            return
        for number in self.numbers:
            file = self.configuration(number)
            file.write_text(file.read_text().replace("\nproxy:\n", "\nproxy:\n  move_sessions: true\n"))
        self.ask("config", "reload", "--all")

    def raise_max_connections(self, limit):
        self.ask("pgconfig", "set", f"max_connections={limit}", "--yes")
        for number in sorted(self.numbers, key=lambda number: number == self.primary()):
            self.ask("node", "restart", f"node{number}", "--postgres", "--yes")
            self.wait_whole()

    def home(self, number):
        return self.folder / f"node{number}"

    def data(self, number):
        return self.home(number) / "data"

    def server_port(self, number):
        return self.nodes[number - 1]["basePort"] + 5

    def proxy(self, number):
        return "127.0.0.1", self.nodes[number - 1]["basePort"]

    def configuration(self, number):
        return self.home(number) / "pgbastion.yaml"

    def api(self, number):
        return str(self.home(number) / "run/api.sock")

    def ask(self, *command, number=1, within=60):
        """What the client program answers, as JSON."""
        answer = run(self.program, *command, "-c", self.configuration(number), "-o", "json", within=within)
        return json.loads(answer).get("data")

    def managers(self, number):
        """The daemon, the guard and the proxy; an older program has its proxy in the daemon."""
        home, found = str(self.home(number)), []
        for process in started():
            line = words(process)
            if line[1:2] in (["serve"], ["guard"], ["proxy"]) and any(word.startswith(home) for word in line[2:]):
                found.append(process)
        return found

    def admit(self, first_rules=()):
        """Clients of this machine need no password, unless one of `first_rules` matches. An older program has no cluster-wide rules."""
        if not re.search(r"(?m)^ +hba\b", run(self.program, "--help")):
            return super().admit(first_rules)
        rules = self.folder / "rules.conf"
        rules.write_text("\n".join(["local all all peer", *first_rules, TRUST, "host all all all scram-sha-256", ""]))
        self.ask("hba", "set", "--file", rules, "--yes")
        wait("the new rules apply on every node", 20, self.admits_everywhere)

    def admits_everywhere(self):
        try:
            for number in self.numbers:
                self.session(number).close()
                Session(self.proxy(number), user="postgres").close()
            return True
        except (OSError, SQLError):
            return False

    def start_node(self, number):
        started = start([self.program, "serve", "--config", self.configuration(number)], self.home(number) / "daemon.log")
        (self.home(number) / "daemon.pid").write_text(str(started.pid))

    def state(self):
        """As one of the daemons sees it."""
        for number in self.numbers:
            try:
                return get(self.api(number), "/v1/operations/status")["data"]
            except (OSError, Failure, ValueError, KeyError):
                continue
        return {}

    def primary(self):
        return int(((self.state().get("primary") or {}).get("name") or "node0").removeprefix("node")) or None

    def is_whole(self):
        """All are healthy, and commits wait for a replica."""
        state = self.state()
        healthy = [node for node in state.get("nodes") or [] if node.get("healthy") and node.get("standing") != "joining"]
        synchronous = state.get("synchronous") or {}
        is_safe = len(self.nodes) < 3 or synchronous.get("mode") == "quorum" and not synchronous.get("degraded")
        return (len(healthy) == len(self.nodes) and not state.get("operation") and (state.get("primary") or {}).get("phase") == "serving"
                and is_safe)

    def switch_over(self, to=None):
        self.ask("switchover", *(["--to", f"node{to}"] if to else []), "--yes", number=self.primary())

    def restart_daemon(self, number):
        daemon = int((self.home(number) / "daemon.pid").read_text())
        os.kill(daemon, signal.SIGTERM)
        wait("the end of the daemon", 30, lambda: not is_alive(daemon), pause=0.01)
        self.start_node(number)

    def tighten(self):
        """From 3 s, the default, to 1 s, the least."""
        for number in self.numbers:
            with open(self.configuration(number), "a") as file:
                file.write("\nfailover: {primary_lease: 1s}\n")
        self.ask("config", "reload", "--all")

    def stop(self):
        run(self.program, "sandbox", "stop", "--dir", self.folder, within=90)

    def entrances(self, away):
        return {"pgbastion": [self.proxy(away % len(self.nodes) + 1)]}

    def raft_leader(self):
        """The number of the node that leads the Raft group, and goes on: the primary hands leadership over soon."""
        def find():
            for number in self.numbers:
                try:
                    if get(self.api(number), "/raft/state").get("is_leader") and number != self.primary():
                        return number
                except (OSError, Failure, ValueError):
                    continue
            return None
        return wait("a Raft leader", 30, find)

    def lanes(self, count):
        """Of changes that the Raft leader commits."""
        path = self.api(self.raft_leader())
        return [TokenLane(path, number) for number in range(count)]
