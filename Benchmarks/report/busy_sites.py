"""The two products as the section `busy` needs them: sized for its loads, and with the interface of `Lab.loads.Site`."""

import pathlib
import signal
import time
import urllib.error

from Lab import loads
from Lab.wire import Session
from patroni import SynchronousPatroni
from pgbastion import Pgbastion
from processes import Failure, free_ports, is_alive, kill, postgres_programs, send, wait
from product import Product


class BusySite(Product):
    name: str
    # Seconds between two rounds of the product's health check.
    period: float
    programs: pathlib.Path
    scratch: pathlib.Path
    entrance: tuple[str, int]

    def furnish(self, scratch: pathlib.Path, entrance: tuple[str, int]) -> None:
        self.programs, self.scratch, self.entrance = pathlib.Path(postgres_programs()), scratch, entrance
        self.prepare([loads.ACCESS_RULE])
        loads.create_role(self.primary_session())

    def replicas(self) -> list[int]:
        primary: int | None = self.primary()  # type: ignore[attr-defined]
        return [number for number in self.numbers if number != primary]

    def replica_sessions(self) -> list[Session]:
        return [self.session(number) for number in self.replicas()]

    def free_port(self) -> int:
        return int(free_ports(1)[0])

    def wait_for_phase(self, fraction: float) -> None:
        """Until that part of `period` has passed since a health check, or else since any moment."""
        time.sleep(fraction * self.period)

    def shut_down(self) -> None:
        """Unlike `sandbox stop`, this leaves the logs."""
        kill([process for number in self.numbers for process in self.managers(number)])  # type: ignore[attr-defined]
        servers: list[int] = [process for number in self.numbers for process in self.servers(number)]
        for process in servers:
            send(process, signal.SIGQUIT)
        wait(f"the end of {self.name}'s servers", 60, lambda: not any(map(is_alive, servers)))


class BusyPgbastion(Pgbastion, BusySite):
    period = 1

    def __init__(self, folder: pathlib.Path, program: pathlib.Path) -> None:
        super().__init__(folder, program)
        self.ask("pgconfig", "set", *(f"{key}={value}" for key, value in loads.SETTINGS.items()), "--yes")
        self.restart_servers([*self.replicas(), self.primary()])
        self.furnish(folder, self.proxy(1))

    def restart_servers(self, numbers: list[int]) -> None:
        for number in numbers:
            self.ask("node", "restart", f"node{number}", "--postgres", "--yes")
            wait("pgbastion is whole", 150, self.is_whole, pause=0.1)

    def spare_replica(self) -> pathlib.Path:
        return pathlib.Path(self.data(self.replicas()[0]))

    def create_slot(self) -> None:
        """The replicas would restart by themselves to copy it, but only after 30 s."""
        loads.ask(self.primary_session(), loads.CREATE_SLOT)
        self.restart_servers(self.replicas())

    def has_slot_copies(self) -> bool:
        return any(slot["name"] == loads.SLOT and len(slot["ready_on"] or []) == 2 for slot in self.ask("replication", "slots")["slots"])

    def switch_over(self, to: None = None) -> None:
        """A check may refuse while the replicas' last reports are from before the load. That stops no write."""

        def has_switched() -> bool:
            try:
                self.ask("switchover", "--yes", number=self.primary(), within=loads.PATIENCE)
            except Failure as failure:
                if "replica.caught_up" not in str(failure):
                    raise
                return False
            return True

        wait("a replica is caught up", 30, has_switched, pause=0.2)


class BusyPatroni(SynchronousPatroni, BusySite):
    """Between measurements its loop is woken instead of waited for, which changes no setting."""

    period = 10
    parameters = loads.SETTINGS
    connections = int(loads.SETTINGS["max_connections"])

    def __init__(self, folder: pathlib.Path) -> None:
        self.woken: float = 0
        super().__init__(folder)
        self.furnish(folder, ("127.0.0.1", self.proxies[0]))

    def wake(self, numbers: tuple[int, ...]) -> None:
        self.woken = time.monotonic()
        for number in numbers:
            try:
                self.ask(number, "PATCH", "/config", {"loop_wait": self.period})
            except OSError:
                # It is still starting.
                continue

    def hurry(self, is_done: bool) -> bool:
        if not is_done and time.monotonic() > self.woken + 1:
            self.wake(self.numbers)
        return is_done

    def is_whole(self) -> bool:
        return self.hurry(super().is_whole())

    def wait_for_phase(self, fraction: float) -> None:
        self.wake((self.primary(),))
        super().wait_for_phase(fraction)

    def spare_replica(self) -> pathlib.Path:
        """Only the synchronous standby may be promoted, so the other one lags."""
        return pathlib.Path(self.data(next(int(member["name"][-1]) for member in self.members() if member["role"] == "replica")))

    def create_slot(self) -> None:
        slots = {loads.SLOT: {"type": "logical", "database": "postgres", "plugin": "pgoutput"}}
        self.ask(self.primary(), "PATCH", "/config", {"slots": slots})
        wait("Patroni has copied its permanent slot", loads.PATIENCE, self.has_slot_copies, pause=0.2)

    def has_slot_copies(self) -> bool:
        """Both replicas have it, and their feedback protects it."""
        copies: str = f"SELECT count(*) FROM pg_replication_slots WHERE slot_name = '{loads.SLOT}'"
        feedback: str = "SELECT count(catalog_xmin) FROM pg_replication_slots WHERE slot_type = 'physical' AND active"
        try:
            found: list[str | None] = [loads.ask(session, copies) for session in self.replica_sessions()]
            return self.hurry([*found, loads.ask(self.primary_session(), feedback)] == ["1", "1", "2"])
        except loads.NOT_YET:
            return False

    def switch_over(self, to: None = None) -> None:
        old: int = self.primary()
        try:
            self.ask(old, "POST", "/switchover", {"leader": f"node{old}"})
        except urllib.error.HTTPError as error:
            # Its API waits for 20 s at most.
            if "status unknown" not in (answer := error.read().decode()):
                raise Failure(f"switchover: {answer}") from None
        wait("another primary", loads.PATIENCE, lambda: self.primary() not in (None, old), pause=0.2)
