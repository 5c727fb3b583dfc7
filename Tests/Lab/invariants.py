"""The file in which daemons and guards report broken invariants. Naming it in their environment turns the checks on."""

from pathlib import Path

VARIABLE = "PGBASTION_INVARIANT_LOG"
PATH_ON_MACHINE = "/run/invariants.log"


def create_log(path: Path) -> Path:
    path.touch()
    path.chmod(0o666)
    return path


def violations(log: Path) -> list[str]:
    return [line for line in log.read_text(errors="replace").splitlines() if not line.startswith("checking ")]
