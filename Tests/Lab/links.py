"""Sites of lab machines, and the links between them: delay, loss and cuts.

Each site is a bridge. Each pair of sites has a wire of its own through `wirefilter`, which also works on kernels without netem. The ends of
the wires are isolated ports, so no frame passes through a third site. Machines without a site, such as the workstation, reach all directly.
"""

import itertools
import re
import statistics
import subprocess
from contextlib import contextmanager
from functools import partial

from .commands import expect, run, wait
from .machine import Machine

PINGS = 20
# What the wire and the two kernels may add to the median round trip.
ROUND_TRIP_EXCESS_MS = 10
# `wirefilter` truncates its clock to milliseconds, so a frame can leave early.
ROUND_TRIP_SHORTFALL_MS = 1


class SiteMachine(Machine):
    def __init__(self, lab, name: str, number: int, network: "Network", site: str):
        super().__init__(lab, name, number)
        self.network, self.site = network, site

    def _connect(self) -> None:
        super()._connect()
        run("ip", "link", "set", self.port, "master", self.network.bridges[self.site])
        # As with routers between the sites, a cut in one direction must not stop the other one by way of ARP.
        neighbours = [f"neighbour replace 10.0.1.{n} lladdr 02:00:00:00:01:{n:02x} dev eth0 nud permanent\n" for n in range(1, 10)]
        run("ip", "-n", self.name, "-batch", "-", stdin="".join(neighbours))


class Wire:
    """Joins two bridges. Frames from `left` to `right` are wirefilter's direction LR."""

    def __init__(self, lab, left: str, right: str):
        taps, hub = (f"{left}-{right}", f"{right}-{left}"), lab.directory / f"hub-{left}-{right}"
        for tap, bridge in zip(taps, (left, right), strict=True):
            run("ip", "-batch", "-", stdin=f"tuntap add {tap} mode tap\n{_isolated_port(tap, bridge)}")
        self.processes: list[subprocess.Popen] = []
        self.log = lab.results / f"wire-{left}-{right}.log"
        self._start("vde_switch", "--hub", "--tap", taps[0], "--sock", hub)
        wait(f"the hub of {taps[0]} listens", 30, (hub / "ctl").exists, interval=0.02)
        self._start("wirefilter", "-v", f"{hub}:tap://{taps[1]}")

    def _start(self, *command) -> None:
        """In real time, or else a busy machine would add to the delay."""
        with self.log.open("ab") as log:
            self.processes.append(subprocess.Popen(["chrt", "--fifo", "1", *command], stdin=subprocess.PIPE, stdout=log, stderr=log))

    def set(self, setting: str) -> None:
        """Returns when wirefilter has accepted a command of its console."""
        expect(all(process.poll() is None for process in self.processes), f"the wire is gone: {self.log.read_text()}")
        accepted, console = self._accepted(), self.processes[-1].stdin
        console.write(f"{setting}\n".encode())
        console.flush()
        wait(f"wirefilter accepts {setting!r}", 10, lambda: self._accepted() > accepted, interval=0.005)

    def _accepted(self) -> int:
        return self.log.read_text().count("1000 Success")

    def close(self) -> None:
        for process in reversed(self.processes):
            process.kill()
            process.communicate()


class Network:
    """A context manager. The links have no delay and no loss until `shape` is called."""

    def __init__(self, lab, sites: list[str]):
        self.lab, self.loss_percent = lab, 0.0
        self.bridges = {site: f"site{index}" for index, site in enumerate(sites)}
        self.wires: dict[tuple[str, str], Wire] = {}

    def __enter__(self):
        for bridge in self.bridges.values():
            script = f"link add {bridge} up type bridge\nlink add {bridge}-out type veth peer name {bridge}-in\n"
            run("ip", "-batch", "-", stdin=script + _isolated_port(f"{bridge}-out", bridge) + _isolated_port(f"{bridge}-in", "br0"))
        for left, right in itertools.combinations(self.bridges, 2):
            self.wires[left, right] = Wire(self.lab, self.bridges[left], self.bridges[right])
        return self

    def __exit__(self, kind, error, traceback):
        for wire in self.wires.values():
            wire.close()

    def machine(self, name: str, site: str, **options) -> SiteMachine:
        return self.lab.machine(name, kind=partial(SiteMachine, network=self, site=site), **options)

    def machines(self, site: str) -> list[SiteMachine]:
        return [machine for machine in self.lab.machines if isinstance(machine, SiteMachine) and machine.site == site]

    def shape(self, round_trip_ms: float, loss_percent: float = 0) -> None:
        """Applies to every link, and is then measured. Each direction loses `loss_percent` of its frames."""
        self.loss_percent = loss_percent
        for wire in self.wires.values():
            wire.set(f"delay {round_trip_ms / 2}")
            wire.set(f"loss {loss_percent}")
        self.expect_round_trip(round_trip_ms)

    def expect_round_trip(self, round_trip_ms: float) -> None:
        """Between the sites; within each there is no delay."""
        pairs = [(self.machines(left)[0], self.machines(right)[0], round_trip_ms) for left, right in self.wires]
        pairs += [(*machines[:2], 0) for machines in map(self.machines, self.bridges) if len(machines) > 1]
        for source, target, expected in pairs:
            times = round_trips_ms(source, target)
            expect(times, f"{source.name} does not reach {target.name}")
            median = statistics.median(times)
            self.lab.log(f"round trip from {source.name} to {target.name}: {median:.1f} ms")
            is_in_range = -ROUND_TRIP_SHORTFALL_MS <= median - expected <= ROUND_TRIP_EXCESS_MS
            expect(is_in_range, f"{source.name} to {target.name}: {median} ms instead of {expected} ms")

    @contextmanager
    def cut(self, source: str, target: str, both_ways: bool = True):
        """No frame gets from the site `source` to `target`. Both still reach every other site."""
        wire, direction = (self.wires[source, target], "LR") if (source, target) in self.wires else (self.wires[target, source], "RL")
        self.lab.log(f"link from {source} to {target} cut" + (", and back" if both_ways else ""))
        wire.set("loss 100" if both_ways else f"loss {direction}100")
        try:
            yield
        finally:
            wire.set(f"loss {self.loss_percent}")
            self.lab.log(f"link from {source} to {target} repaired")

    def power_off(self, site: str) -> None:
        """All machines of the site fall silent at the same moment."""
        machines = [machine for machine in self.machines(site) if machine.is_on]
        run("ip", "-batch", "-", stdin="".join(f"link set {machine.port} down\n" for machine in machines))
        for machine in machines:
            machine.power_off()

    def power_on(self, site: str) -> None:
        for machine in self.machines(site):
            machine.power_on(wait_for_units=False)


def round_trips_ms(source: Machine, target: Machine, count: int = PINGS) -> list[float]:
    """Of the `count` pings that were answered."""
    output = run("ip", "netns", "exec", source.name, "ping", "-n", f"-c{count}", "-i0.01", "-W1", target.address, check=False)
    expect("DUP!" not in output, f"the network has a loop:\n{output}")
    return [float(time) for time in re.findall(r"time=([\d.]+) ms", output)]


def pings_arriving(source: Machine, target: Machine) -> int:
    """How many of `PINGS` reach `target`, whether or not its answers get back."""

    def received():
        names, values = re.findall(r"(?m)^Icmp: (.*)", run("ip", "netns", "exec", target.name, "cat", "/proc/net/snmp"))
        return int(dict(zip(names.split(), values.split(), strict=True))["InEchos"])

    before = received()
    round_trips_ms(source, target)
    return received() - before


def _isolated_port(port: str, bridge: str) -> str:
    return f"link set {port} master {bridge}\nlink set {port} type bridge_slave isolated on\nlink set {port} up\n"
