"""A lab: machines on one network, a store that outlives them, and the checks with which every test ends."""

import os
import re
import shlex
import shutil
import tempfile
import time
from contextlib import closing, contextmanager
from pathlib import Path

from . import invariants, pages
from .clients import Ledger, Watcher, Writer, superuser_session, two_writers
from .commands import Failure, expect, run, wait
from .machine import Machine, remove_cgroup
from .replication import HAS_RECONNECTED
from .wire import SQLError
from .workstation import Workstation

SERVER_LOG = "/var/lib/pgbastion/postgresql/postgresql.log"


def _slower_timing() -> dict[str, str]:
    """The lease that LAB_LEASE gives in seconds, and Raft's timing in the default proportion to it."""
    if not (seconds := int(os.environ.get("LAB_LEASE", "0").removesuffix("s"))):
        return {}
    return {
        "failover.primary_lease": f"{seconds}s",
        "raft.election_timeout": f"{seconds * 200}ms",
        "raft.heartbeat_interval": f"{seconds * 33}ms",
    }


class Lab:
    """A context manager, to be used in `namespaces.inside`. Leaving it runs the closing checks; a failure saves the logs in `results`."""

    def __init__(self, image: list[Path], results: Path, verbose: bool = False):
        self.image, self.results, self.verbose = image, results, verbose
        self.directory = Path("/run/lab")
        self.store = self.directory / "store"
        self.invariant_log = self.directory / "invariants.log"
        self.checks_invariants = os.environ.get("LAB_INVARIANTS") != "off"
        self.cluster_name = "main"
        self.is_synchronous = True
        self.machines: list[Machine] = []
        self._workstation: Workstation | None = None
        self.watchers: list[Watcher] = []
        self.writers: list[Writer] = []
        self.ledger = Ledger()
        self.started = time.monotonic()

    def __enter__(self):
        self.open()
        return self

    def __exit__(self, kind, error, traceback):
        self.close(error)

    def open(self) -> None:
        self.results.mkdir(parents=True, exist_ok=True)
        self.store.mkdir(parents=True)
        self.store.chmod(0o1777)
        invariants.create_log(self.invariant_log)
        # A disk that is unmounted here is then also released by the machines that booted meanwhile.
        run("mount", "--make-rshared", "/run")
        run("mount", "-t", "cgroup2", "cgroup2", "/sys/fs/cgroup")
        own = re.search(r"^0::(.*)", Path("/proc/self/cgroup").read_text(), re.MULTILINE)[1]
        self.cgroup = Path(tempfile.mkdtemp(prefix="pgbastion-lab-", dir=f"/sys/fs/cgroup{own}"))
        bridge = "link add br0 address 02:00:00:00:01:fe type bridge\naddress add 10.0.1.254/24 dev br0\nlink set br0 up\n"
        run("ip", "-batch", "-", stdin="link set lo up\n" + bridge)

    def close(self, error: BaseException | None) -> None:
        has_passed = False
        try:
            if not error:
                self.check()
                has_passed = True
            elif not isinstance(error, KeyboardInterrupt):
                # Worse than whatever else failed, and often its cause.
                self.check_single_writer()
                self.check_invariants()
        finally:
            try:
                if not has_passed:
                    self.save_logs()
            finally:
                for machine in self.machines:
                    machine.kill_all_processes()
                remove_cgroup(self.cgroup)

    def __getitem__(self, name: str) -> Machine:
        return {machine.name: machine for machine in self.machines}[name]

    def log(self, text: str) -> None:
        line = f"{time.strftime('%T')} {time.monotonic() - self.started:5.1f} s  {text.rstrip()}"
        with (self.results / "transcript").open("a") as file:
            print(line, file=file)
        if self.verbose:
            print(line, flush=True)

    # Machines

    def machine(self, name: str, number: int | None = None, boot: bool = True, watched: bool = True, kind: type = Machine) -> Machine:
        """A new machine without configuration, at 10.0.1.`number`: by default N for nodeN, else the first free one from 101.

        Only a machine that deliberately holds another, independent database is not `watched`.
        """
        taken = {machine.number for machine in self.machines}
        number = number or (int(name[4:]) if re.fullmatch(r"node\d+", name) else min(set(range(101, 200)) - taken))
        expect(number not in taken and all(name != other.name for other in self.machines), f"name or address of {name} is in use")
        machine = kind(self, name, number)
        self.machines.append(machine)
        if watched:
            self.watchers.append(Watcher(machine))
            self.watchers[-1].start()
        if boot:
            machine.power_on()
        if boot and self.has_workstation:
            self.workstation.admit_to(machine)
        return machine

    @property
    def has_workstation(self) -> bool:
        return self._workstation is not None

    @property
    def workstation(self) -> Workstation:
        """The operator's machine. It boots on first use, and is admitted to every running machine and every later one.

        Nodes that are configured afterwards open their API to it, and `cluster` gives it a context. It reaches earlier ones with `--on`.
        """
        if not self._workstation:
            others = [machine for machine in self.machines if machine.is_on]
            self._workstation = self.machine("desk", number=200, watched=False, kind=Workstation)
            self._workstation.prepare()
            for machine in others:
                self._workstation.admit_to(machine)
        return self._workstation

    def nodes(self, size: int) -> list[Machine]:
        """The machines node1 to node`size`. Missing ones are added."""
        existing = {machine.name: machine for machine in self.machines}
        return [existing.get(f"node{number}") or self.machine(f"node{number}") for number in range(1, size + 1)]

    def write_hosts_files(self) -> None:
        text = "127.0.0.1 localhost\n" + "".join(f"{machine.address} {machine.name}\n" for machine in self.machines)
        for machine in self.machines:
            if not machine.path("/etc/hosts").exists() or machine.read("/etc/hosts") != text:
                machine.write("/etc/hosts", text)

    @contextmanager
    def links_dropped(self, machines: list[Machine]):
        """The switch drops every frame from and to these machines. Their network cards notice nothing."""
        run("ip", "-batch", "-", stdin="".join(f"link set {machine.port} nomaster\n" for machine in machines))
        try:
            yield
        finally:
            run("ip", "-batch", "-", stdin="".join(f"link set {machine.port} master br0\n" for machine in machines))
            # Otherwise the network is not usable until the next ARP request, up to a second later.
            for machine in self.machines:
                run("ip", "-n", machine.name, "neighbour", "flush", "nud", "incomplete", check=False)

    def enable_ssh(self, *machines: Machine, users: tuple[str, ...] = ("root",)) -> None:
        """Starts sshd on `machines` (default: all). Each of `users` can log in as any of them, on every machine that was prepared so."""
        key = self.directory / "ssh-key"
        if not key.exists():
            run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
        script = """set -e; umask 077; mkdir -p .ssh; cd .ssh; cat >id_ed25519; ssh-keygen -y -f id_ed25519 >authorized_keys
            printf 'StrictHostKeyChecking accept-new\nLogLevel ERROR\nKexAlgorithms curve25519-sha256\n' >config"""
        for machine in machines or [machine for machine in self.machines if machine is not self._workstation]:
            for user in users:
                machine.run(script, user=user, stdin=key.read_text(), log=False)
            if isinstance(machine, Workstation):
                continue
            machine.write("/etc/ssh/lab_host_key", key.read_text(), mode=0o600)
            machine.write("/etc/ssh/sshd_config.d/lab.conf", "HostKey /etc/ssh/lab_host_key\n")
            machine.run("systemctl add-wants multi-user.target ssh.service && systemctl restart ssh", log=False)

    # Clusters

    def configure(self, machine: Machine, join: Machine | None = None, settings: dict[str, str] | None = None) -> None:
        """Runs `config init` to bootstrap, or to join the cluster of `join`, and leaves files of the operator beside the product's."""
        settings = _slower_timing() | ({"api.bind_address": "0.0.0.0"} if self.has_workstation else {}) | (settings or {})
        self.cluster_name = settings.get("cluster.name", self.cluster_name)
        self.is_synchronous &= settings.get("synchronous.mode") != "off"
        options = f"--join {join.address} --token-file -" if join else "--bootstrap"
        options += "".join(f" --set {shlex.quote(f'{key}={value}')}" for key, value in settings.items())
        machine.run(f"pgbastion config init {options}", stdin=join.read("/etc/pgbastion/api-token") if join else "")
        machine.operator_files |= {"/etc/pgbastion/pgbastion.yaml": None, "/etc/pgbastion/api-token": None}
        self.leave_operator_files(machine)

    def leave_operator_files(self, machine: Machine) -> None:
        for directory in ("/etc/pgbastion", "/var/lib/pgbastion", "/var/lib/postgresql"):
            machine.write(f"{directory}/notes.txt", f"notes on {machine.name}\n", owner="postgres", must_survive=True)

    def cluster(self, size: int = 3, settings: dict[str, str] | None = None) -> list[Machine]:
        """A healthy cluster of node1 (the primary) to node`size`, as docs/first-hour.md creates it. Missing machines are added."""
        nodes = self.nodes(size)
        for node in nodes:
            self.configure(node, join=None if node is nodes[0] else nodes[0], settings=settings)
            node.run("systemctl enable --now pgbastion")
        self.wait_for_replication_tls(nodes)
        self.wait_healthy(nodes)
        self.expect_no_failover(nodes)
        if self.has_workstation:
            self.workstation.add_context(nodes)
        return nodes

    def wait_for_replication_tls(self, nodes: list[Machine]) -> None:
        wait("every replica requires TLS", 180, lambda: all(node.sql(HAS_RECONNECTED) == "t" for node in nodes), interval=0.5)

    def expect_no_failover(self, nodes: list[Machine]) -> None:
        """For a cluster that has met no fault yet."""
        token = wait("a status with a primary", 30, lambda: nodes[0].status().get("primary"))["token"]
        expect(token == 1, f"a failover without a fault: the fencing token is {token}")

    def writable(self) -> list[Machine]:
        return [watcher.machine for watcher in self.watchers if watcher.is_writable and watcher.machine.is_on]

    def primary(self, timeout: float = 120) -> Machine:
        """Waits for a writable server."""
        return wait("a writable server", timeout, self.writable)[0]

    def defect(self, nodes: list[Machine]) -> str | None:
        """What keeps exactly these machines from being one healthy cluster, in the view of any of them."""
        writable, names = [machine.name for machine in self.writable()], sorted(node.name for node in nodes)
        if len(writable) != 1:
            return f"writable servers: {writable}"
        for node in nodes:
            if not (status := node.status()):
                return f"the daemon of {node.name} does not answer"
            if (status.get("primary") or {}).get("name") != writable[0]:
                return f"{node.name} does not know that {writable[0]} is the primary"
            healthy = sorted(member["name"] for member in status["nodes"] if member["healthy"])
            if healthy != names or len(status["nodes"]) != len(names):
                return f"{node.name} has {len(status['nodes'])} members, of which {healthy} are healthy"
            if status.get("operation") or status["paused"]["active"]:
                return f"{node.name} reports a running operation or a pause"
            if status["raft"]["voters"] != len(nodes):
                return f"{node.name} counts {status['raft']['voters']} voters"
            has_replica = any(member["role"] == "replica" for member in status["nodes"])
            if self.is_synchronous and has_replica and (status["synchronous"]["degraded"] or status["synchronous"]["mode"] == "off"):
                return f"{node.name} reports that commits do not wait for a replica"
            if status["synchronous"].get("changing"):
                return f"{node.name} reports a change of the synchronous set that is not settled"
        return None

    def wait_healthy(self, nodes: list[Machine], timeout: float = 180) -> None:
        def is_healthy():
            if defect := self.defect(nodes):
                raise Failure(defect)
            return True

        wait("a healthy cluster", timeout, is_healthy, interval=0.5)

    def follow(self, page: str, heading: str | None, on: Machine | None = None, part: slice = slice(None), may_fail: str = "^$") -> str:
        """Types the code blocks of a section verbatim, on the machines that the page names in bold, else `on`. Returns the output.

        `part` selects blocks. Every command must succeed, unless it matches the extended regular expression `may_fail`.
        """
        stop_on_error = f"set -o pipefail; may_fail={shlex.quote(may_fail)}; trap '[[ $BASH_COMMAND =~ $may_fail ]] || exit' ERR"
        output = ""
        for block in pages.blocks(page, heading)[part]:
            expect(block.machines or on, f"{page} names no machine for:\n{block.text}")
            for machine in [self[name] for name in block.machines] or [on]:
                output += machine.type(f"{stop_on_error}\n{block.text}true")
        return output

    # Rows

    def write(self, count: int = 1, timeout: float = 120) -> set[int]:
        """Commits `count` rows in one transaction on the writable server, and returns their numbers."""
        return wait("an acknowledged commit", timeout, lambda: self.ledger.write(self.primary(timeout), count))

    def rows(self, machine: Machine) -> set[int]:
        try:
            with closing(superuser_session(machine)) as session:
                return self.ledger.rows(session)
        except (OSError, SQLError) as error:
            raise Failure(f"cannot read on {machine.name}: {error}") from error

    def start_writes(self) -> None:
        """Commits rows in the background, on whichever of the present machines accepts them."""
        self.writers = [Writer(self.ledger, watcher.session_if_writable, pause=0.1, timeout=20) for watcher in self.watchers]
        for writer in self.writers:
            writer.start()

    def stop_writes(self) -> None:
        for writer in self.writers:
            writer.is_over = True
        for writer in self.writers:
            writer.stop()

    def reported_lost(self, rows: set[int], output: str, pattern: str) -> None:
        """Allows `rows` to be missing at the end, because the product said so: `pattern` must match its `output`."""
        expect(re.search(pattern, output), f"the loss of {len(rows)} rows is not reported: no {pattern!r} in:\n{output}")
        self.ledger.reported_lost |= rows

    # The closing checks

    def check(self) -> None:
        self.stop_writes()
        self.check_single_writer()
        self.check_invariants()
        self.check_rows()
        self.check_operator_files()

    def check_single_writer(self) -> None:
        expect(all(watcher.is_alive() for watcher in self.watchers), "a server was not watched until the end")
        if overlap := two_writers(self.watchers):
            seconds, start, names = overlap
            raise Failure(f"two writable servers: {names}, for at least {seconds:.1f} s from {start - self.started:.1f} s on")

    def check_invariants(self) -> None:
        found = invariants.violations(self.invariant_log)
        expect(not found, "\n".join(["broken invariants:", *found[:10]]))

    def check_rows(self) -> None:
        """On the primary, and on every node that it calls healthy."""
        if not (expected := self.ledger.acknowledged - self.ledger.reported_lost):
            return

        def has_all_rows(machine):
            missing = sorted(expected - self.rows(machine))
            expect(not missing, f"{machine.name} lacks {len(missing)} of {len(expected)} acknowledged rows: {missing[:5]}")
            return True

        primary = self.primary()
        has_all_rows(primary)
        healthy = [node["name"] for node in primary.status().get("nodes", []) if node["healthy"] and node["role"] != "witness"]
        replicas = [machine for machine in self.machines if machine.name in healthy and machine.is_on]
        wait("the replicas have every row", 60, lambda: all(map(has_all_rows, replicas)))

    def check_operator_files(self) -> None:
        for machine in self.machines:
            for path, text in machine.operator_files.items():
                expect(machine.path(path).exists(), f"the operator's file {path} on {machine.name} is gone")
                expect(text in (None, machine.read(path)), f"the operator's file {path} on {machine.name} was overwritten")

    def save_logs(self) -> None:
        """Saves each machine's logs, and in `diagnosis` its status and the end of its journal."""
        with (self.results / "diagnosis").open("w") as diagnosis:
            for machine in self.machines:
                (self.results / f"{machine.name}.journal").write_text(machine.journal())
                if machine.path(SERVER_LOG).exists():
                    shutil.copy(machine.path(SERVER_LOG), self.results / f"{machine.name}.postgresql.log")
                status = machine.run("pgbastion status", timeout=20, check=False, log=False) if machine.is_on else "powered off\n"
                tail = machine.journal("--unit=pgbastion", "--lines=6", "--output=cat", "_TRANSPORT=journal")
                print(f"--- {machine.name}\n{status}", *(f"  | {line[:220]}\n" for line in tail.splitlines()), sep="", file=diagnosis)
