"""The operator's own machine."""

import re

from .machine import Machine

USER = "dba"
PACKAGE = f"/home/{USER}/pgbastion.deb"


class Workstation(Machine):
    """An ordinary user who has the program without its package, and ssh and sudo on every other machine of the lab."""

    runs = f"/home/{USER}/.local/state/pgbastion/runs"

    def prepare(self) -> None:
        script = f"""cp /usr/bin/pgbastion /root && dpkg --purge pgbastion && mv /root/pgbastion /usr/local/bin
            useradd --create-home {USER} && install -o {USER} /root/pgbastion.deb {PACKAGE}"""
        self.run(script, log=False)
        self.user = USER
        self.lab.enable_ssh(self, users=(USER,))

    def admit_to(self, machine: Machine) -> None:
        machine.run(f"useradd --create-home {USER} && echo '{USER} ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/{USER}", log=False)
        self.lab.enable_ssh(machine, users=(USER,))

    def add_context(self, nodes: list[Machine], name: str = "main") -> None:
        """As docs/command-line.md describes it. The first one is selected."""
        first = nodes[0].name
        fingerprint = re.search(r"SHA-256 ([\w:]+)", self.run(f"ssh {first} sudo pgbastion doctor security", check=False, log=False))[1]
        addresses = " ".join(f"--addr https://{node.address}:8080" for node in nodes)
        self.run(f"umask 077; ssh {first} sudo cat /etc/pgbastion/api-token >{name}-token")
        self.run(f"pgbastion context add {name} {addresses} --token-file {name}-token --fingerprint {fingerprint}")
        if name == "main":
            self.run("pgbastion context use main")
