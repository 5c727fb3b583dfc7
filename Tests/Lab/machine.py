"""A machine: a container with systemd as process 1, and with its own disk, network card and power switch."""

import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import uuid
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from . import invariants
from .commands import Output, expect, run, run_on_terminal, wait
from .image import ENVIRONMENT, mount_overlay
from .wire import get

REBOOT_STATUS = 133
VOLUMES = {"machine": "/", "state": "/var/lib/pgbastion", "data": "/var/lib/postgresql"}
# How the command lines of the unit's processes begin. The postmaster's children rename themselves.
COMMAND_LINES = {
    "daemon": r"[^\0]*pgbastion[^\0]*\0serve\0",
    "guard": r"[^\0]*pgbastion[^\0]*\0guard\0",
    "postmaster": r"[^\0]*/postgres\0",
    "server": r"postgres|[^\0]*/postgres\0",
    "everything": "",
}


@dataclass(frozen=True)
class Snapshot:
    volume: str
    directory: Path
    operator_files: dict[str, str | None]


class Machine:
    disk_size = "8g"
    # Who types the commands, and where that user's runs are kept.
    user = "root"
    runs = "/var/lib/pgbastion/runs"

    def __init__(self, lab, name: str, number: int):
        self.lab, self.name, self.number = lab, name, number
        self.port = f"port{number}"
        self.disk = Path(tempfile.mkdtemp(prefix=f"{name}-", dir=lab.directory))
        self.tree = self.disk / "tree"
        self.cgroup = lab.cgroup / self.disk.name
        # Not on the disk: the journal survives a revert, and a full disk.
        self.logs = Path(f"{self.disk}.logs")
        self.power: subprocess.Popen | None = None
        # Path and content (None: any) of the files that must still be there at the end of the test.
        self.operator_files: dict[str, str | None] = {}
        self.logs.mkdir()
        run("mount", "-t", "tmpfs", "-o", f"size={self.disk_size},mode=755", name, self.disk)
        mount_overlay(lab.image, self.disk)
        self.write("/etc/hostname", f"{name}\n")
        self.write("/etc/machine-id", f"{uuid.uuid4().hex}\n")
        if lab.checks_invariants:
            setting = f"{invariants.VARIABLE}={invariants.PATH_ON_MACHINE}"
            self.write("/etc/systemd/system.conf.d/lab.conf", f"[Manager]\nDefaultEnvironment={setting}\n")

    @property
    def address(self) -> str:
        return f"10.0.1.{self.number}"

    # Power

    @property
    def pid(self) -> int | None:
        """The machine's process 1, as the lab numbers it."""
        if power := self.power:
            with suppress(OSError, IndexError):
                return int(Path(f"/proc/{power.pid}/task/{power.pid}/children").read_text().split()[-1])
        return None

    @property
    def is_on(self) -> bool:
        return self.power is not None and self.power.poll() is None

    def power_on(self, wait_for_units: bool = True) -> None:
        """Boots. Returns when the enabled units have started or failed; without `wait_for_units`, as soon as commands can run."""
        if self.is_on:
            return
        self.power_off()
        self.lab.log(f"{self.name}: power on")
        self._connect()
        self.cgroup.mkdir(exist_ok=True)
        command = [
            "sh", "-c", 'echo $$ >"$0" && exec "$@"', self.cgroup / "cgroup.procs",
            "systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--boot", f"--directory={self.tree}", f"--machine={self.name}",
            f"--network-namespace-path=/run/netns/{self.name}", "--capability=CAP_NET_ADMIN,CAP_IPC_LOCK", "--resolv-conf=off",
            "--timezone=off", "--link-journal=no", "--console=pipe",
            f"--bind={self.lab.store}:/store", f"--bind={self.logs}:/run/log/journal",
            f"--bind={self.lab.invariant_log}:{invariants.PATH_ON_MACHINE}",
        ]  # fmt: skip
        console = self.logs / "console"
        with console.open("ab") as file:
            self.power = subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=file,
                start_new_session=True,
                env=ENVIRONMENT | {"SYSTEMD_NSPAWN_TMPFS_TMP": "0"},
            )
        threading.Thread(target=self._boot_again, args=[self.power], daemon=True).start()
        wait(f"{self.name} boots", 60, lambda: not self.is_on or os.path.exists(self.path("/run/systemd/private")), interval=0.05)
        expect(self.is_on, f"{self.name} does not boot: {console.read_text()}")
        target = "multi-user.target" if wait_for_units else "basic.target"
        wait(f"{self.name} reaches {target}", 30, lambda: self.run(f"systemctl start {target}", timeout=150, log=False).status == 0)

    def _boot_again(self, power: subprocess.Popen) -> None:
        """After `systemctl reboot`, systemd-nspawn leaves the next boot to its caller."""
        if power.wait() == REBOOT_STATUS and self.power is power:
            self.power_on()

    def power_off(self) -> None:
        """Cuts the power. The cable goes first, so that peers notice silence, not closed connections."""
        if not self.power:
            return
        self.lab.log(f"{self.name}: power off")
        run("ip", "link", "set", self.port, "down")
        self.kill_all_processes()
        self.power = None
        run("ip", "-batch", "-", stdin=f"link delete {self.port}\nnetns delete {self.name}\n")
        remove_cgroup(self.cgroup)

    def kill_all_processes(self) -> None:
        if self.is_on:
            with suppress(ProcessLookupError):
                os.kill(self.pid or self.power.pid, signal.SIGKILL)
            self.power.wait(60)

    def destroy(self) -> None:
        """Deletes the machine and its disk. Its name and address are free for a new one."""
        self.power_off()
        self.lab.log(f"{self.name}: destroyed")
        self.lab.machines.remove(self)
        run("umount", "--recursive", "--lazy", self.disk)

    # Processes

    def find(self, what: str) -> list[int]:
        """The ids of `daemon`, `guard`, `postmaster`, the whole `server`, or `everything` in pgbastion's unit, as the lab numbers them."""
        commands = {}
        with suppress(FileNotFoundError):
            for process in (self.cgroup / "payload/system.slice/pgbastion.service/cgroup.procs").read_text().split():
                with suppress(OSError):
                    commands[int(process)] = Path(f"/proc/{process}/cmdline").read_text(errors="replace")
        return [process for process, command in commands.items() if re.match(COMMAND_LINES[what], command)]

    def is_server_suspended(self) -> bool:
        processes = self.find("server")
        return bool(processes) and all(map(is_stopped, processes))

    @contextmanager
    def frozen(self):
        """No process of the machine runs meanwhile, and none gets a signal: as when its host pauses it."""
        if not self.is_on:
            yield
            return
        (self.cgroup / "cgroup.freeze").write_text("1")
        try:
            wait(f"{self.name} is frozen", 30, lambda: "frozen 1" in (self.cgroup / "cgroup.events").read_text(), interval=0.01)
            yield
        finally:
            (self.cgroup / "cgroup.freeze").write_text("0")

    def kill_while_frozen(self) -> None:
        """No process runs again. Killing only process 1 would let the others continue after the thaw, until it has exited."""
        (self.cgroup / "payload/cgroup.kill").write_text("1")

    # Network

    def _connect(self) -> None:
        outside = f"""netns add {self.name}
            link add {self.port} type veth peer name eth0 address 02:00:00:00:01:{self.number:02x} netns {self.name}
            link set {self.port} master br0 up\n"""
        run("ip", "-batch", "-", stdin=outside)
        run("ip", "-n", self.name, "-batch", "-", stdin=f"link set lo up\naddress add {self.address}/24 dev eth0\nlink set eth0 up\n")
        self.lab.write_hosts_files()

    def change_address(self, number: int) -> None:
        """Powers off; the machine boots as 10.0.1.`number`. No configuration file is changed."""
        self.power_off()
        self.number, self.port = number, f"port{number}"

    def plug(self, is_in: bool) -> None:
        run("ip", "link", "set", self.port, "up" if is_in else "down")

    # Disk

    def path(self, path: str) -> Path:
        """Where the lab finds a file of the machine, also while that is off. Absolute symbolic links are not translated."""
        if Path(path).is_relative_to("/store"):
            return self.lab.store / Path(path).relative_to("/store")
        return Path(f"/proc/{self.pid}/root{path}" if path.startswith("/run/") else f"{self.tree}{path}")

    def read(self, path: str) -> str:
        return self.path(path).read_text(errors="replace")

    def write(self, path: str, text: str, mode: int = 0o644, owner: str | None = None, must_survive: bool = False) -> None:
        file = self.path(path)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(mode)
        if owner:
            shutil.chown(file, owner, owner)
        if must_survive:
            self.operator_files[path] = text

    def wipe(self, volume: str) -> None:
        """Powers off and deletes everything on the volume `state` or `data`."""
        expect(volume in ("state", "data"), f"cannot wipe the volume {volume}")
        self.power_off()
        self.lab.log(f"{self.name}: {volume} wiped")
        run("find", self._location(volume), "-mindepth", "1", "-delete")
        self._forget_operator_files(volume)

    def snapshot(self, volume: str = "machine") -> Snapshot:
        """A crash-consistent copy of `machine`, `state` or `data`. A running machine is frozen meanwhile."""
        self.lab.log(f"{self.name}: snapshot of {volume}")
        copy = Path(tempfile.mkdtemp(prefix="snapshot-", dir=self.lab.directory))
        with self.frozen():
            run("cp", "--archive", "--no-target-directory", self._location(volume), copy)
        return Snapshot(volume, copy, {path: text for path, text in self.operator_files.items() if path.startswith(VOLUMES[volume])})

    def revert(self, snapshot: Snapshot) -> None:
        """Powers off and puts the volume back in place. As with a block device, files keep their inodes, unless it was wiped meanwhile."""
        self.power_off()
        self.lab.log(f"{self.name}: {snapshot.volume} reverted")
        if snapshot.volume == "machine":
            run("umount", "--lazy", self.tree)
        run("rsync", "-aX", "--delete", "--inplace", "--modify-window=-1", f"{snapshot.directory}/", self._location(snapshot.volume))
        self._forget_operator_files(snapshot.volume)
        self.operator_files |= snapshot.operator_files
        if snapshot.volume == "machine":
            mount_overlay(self.lab.image, self.disk)

    def _location(self, volume: str) -> Path:
        return self.disk / "changes" if volume == "machine" else self.path(VOLUMES[volume])

    def _forget_operator_files(self, volume: str) -> None:
        self.operator_files = {path: text for path, text in self.operator_files.items() if not path.startswith(VOLUMES[volume])}

    # Commands

    def run(self, script: str, timeout: float = 180, check: bool = True, user: str = "", stdin: str = "", log: bool = True) -> Output:
        """Runs a bash script without a terminal, as cron does."""
        output = run(*self._shell(script, user or self.user), timeout=timeout, check=False, stdin=stdin, environment=ENVIRONMENT)
        return self._result(script, output, check, log)

    def type(self, script: str, timeout: float = 300, check: bool = True, answers: dict[str, str] | None = None) -> Output:
        """Runs a bash script on a terminal and agrees to every confirmation prompt. `answers` (pattern: reply) take precedence."""
        answers = dict(answers or {})
        answers.setdefault(r"\[y/N[^]]*\] $", "y")
        answers.setdefault(r"name of the cluster.*: $", self.lab.cluster_name)
        # The node that the command names, else this one.
        named = [word for word in script.split() if any(word == machine.name for machine in self.lab.machines)]
        answers.setdefault(r"name of the node.*: $", named[0] if named and "node reset" not in script else self.name)
        answers.setdefault(r"Type (\S+) to .*: $", r"\1")
        output = run_on_terminal(*self._shell(script, self.user), answers=answers, timeout=timeout, environment=ENVIRONMENT)
        return self._result(script, output, check, log=True)

    def _shell(self, script: str, user: str) -> list[str]:
        expect(self.is_on, f"{self.name} is off: cannot run {script}")
        enter = ["nsenter", f"--target={self.pid}", "--mount", "--uts", "--ipc", "--net", "--pid", "--root", "--wd"]
        if user != "root":
            enter += ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", "--reset-env"]
        return [*enter, "/bin/bash", "-c", f"cd\n{script}"]

    def _result(self, script: str, output: Output, check: bool, log: bool) -> Output:
        if log:
            self.lab.log(f"{self.name}# {script}\n{output}" + (f"(exit status {output.status})" if output.status else ""))
        expect(not check or output.status == 0, f"exit status {output.status} on {self.name}: {script}\n{output}")
        return output

    def sql(self, statements: str, timeout: float = 180, database: str = "postgres") -> str:
        """What the machine's own PostgreSQL returns to its superuser, unaligned."""
        # Debian runs the newest psql that is installed, and conda-forge's looks for the socket elsewhere.
        command = f"psql -XAtq -v ON_ERROR_STOP=1 -h /run/postgresql -p 5434 {database}"
        return self.run(command, timeout, user="postgres", stdin=statements, log=False).strip()

    @property
    def server(self) -> str:
        """The socket of the machine's PostgreSQL."""
        return str(self.path("/run/postgresql/.s.PGSQL.5434"))

    def status(self) -> dict:
        """The data of `pgbastion status -o json`; empty when the daemon does not answer."""
        return (get(str(self.path("/run/pgbastion/api.sock")), "/v1/operations/status") or {}).get("data") or {}

    def journal(self, *options: str) -> str:
        """The journal of all boots, also while the machine is off. `options` are those of journalctl."""
        return run("journalctl", f"--directory={self.logs}", "--merge", "--quiet", "--output=short-precise", *options, check=False)

    def events(self, name: str) -> list[str]:
        """The daemon's log lines with this event, of all boots."""
        return [line for line in self.journal("--unit=pgbastion").splitlines() if f"event={name}" in line.split()]


def is_stopped(process: int) -> bool:
    """Whether a process is stopped by a signal, or has ended."""
    try:
        return Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()[0] in "TZ"
    except OSError:
        return True


def send(process: int, number: int) -> None:
    with suppress(ProcessLookupError):
        os.kill(process, number)


def remove_cgroup(cgroup: Path) -> None:
    for directory, _, _ in os.walk(cgroup, topdown=False):
        with suppress(OSError):
            os.rmdir(directory)
