"""Disturbances that end by themselves. Each returns as soon as the network and a quorum are usable again."""

import signal
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass

from Lab import wait
from Lab.machine import Machine, send


@dataclass(frozen=True)
class Disturbance:
    # Called with the machines that it hits, and `seconds`.
    action: Callable[[list[Machine], float], None]
    # `primary`, `replicas` or `all`.
    target: str
    seconds: float

    @property
    def reboots_replicas(self) -> bool:
        return self.action in (reboot, cut_power)

    @property
    def drops_links(self) -> bool:
        return self.action is drop_links

    def happen(self, primary: Machine, nodes: list[Machine]) -> None:
        hit = {"primary": [primary], "replicas": [node for node in nodes if node is not primary], "all": nodes}[self.target]
        primary.lab.log(f"{', '.join(node.name for node in hit)}: {self.action.__name__} for {self.seconds} s")
        self.action(hit, self.seconds)


def _hold(conditions, seconds):
    with ExitStack() as stack:
        for condition in conditions:
            stack.enter_context(condition)
        time.sleep(seconds)


def drop_links(machines, seconds):
    _hold([machines[0].lab.links_dropped(machines)], seconds)


def freeze_volumes(machines, seconds):
    _hold([machine.volume_frozen() for machine in machines], seconds)


def freeze_machines(machines, seconds):
    _hold([machine.frozen() for machine in machines], seconds)


def stop_processes(machines, seconds):
    """Unlike a frozen machine, a server gets a SIGCONT that does not come from its guard."""
    processes = [process for machine in machines for process in machine.find("everything")]
    for process in processes:
        send(process, signal.SIGSTOP)
    time.sleep(seconds)
    for process in processes:
        send(process, signal.SIGCONT)


def kill_daemons(machines, seconds):
    """systemd starts them again. `seconds` must outlast the lease, so that only a renewal keeps the primary."""
    for machine in machines:
        (daemon,) = machine.find("daemon")
        send(daemon, signal.SIGKILL)
    time.sleep(seconds)
    wait("the daemons answer", 60, lambda: all(machine.status() for machine in machines), interval=0.05)


def reboot(machines, seconds):
    for machine in machines:
        machine.run("systemctl poweroff --no-block", check=False)
    wait("the machines have shut down", 60, lambda: not any(machine.is_on for machine in machines))
    cut_power(machines, seconds)


def cut_power(machines, seconds):
    for machine in machines:
        machine.power_off()
    time.sleep(seconds)
    for machine in machines:
        machine.power_on(wait_for_units=False)
    wait("a daemon answers", 60, lambda: any(machine.status() for machine in machines), interval=0.05)


DISTURBANCES = {
    "all_links_2s": Disturbance(drop_links, "all", 2),
    "all_links_8s": Disturbance(drop_links, "all", 8),
    "all_links_30s": Disturbance(drop_links, "all", 30),
    "primary_link_2s": Disturbance(drop_links, "primary", 2),
    "primary_daemon_killed": Disturbance(kill_daemons, "primary", 4),
    "primary_volume_8s": Disturbance(freeze_volumes, "primary", 8),
    "all_volumes_8s": Disturbance(freeze_volumes, "all", 8),
    "all_processes_10s": Disturbance(stop_processes, "all", 10),
    "all_machines_10s": Disturbance(freeze_machines, "all", 10),
    # With shutdown and boot, they are away for about 30 s.
    "replicas_rebooted": Disturbance(reboot, "replicas", 25),
    "replicas_lose_power": Disturbance(cut_power, "replicas", 25),
}
