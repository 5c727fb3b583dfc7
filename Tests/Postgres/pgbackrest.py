"""A pgBackRest that knows PostgreSQL 18, which Debian 12's does not. Debian 13's program runs with the libraries of Debian 12."""

import subprocess
import tempfile
from pathlib import Path

from .servers import ROOT, Missing

PROGRAM = ROOT / ".build" / "pgbackrest-trixie"
SOURCE = "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian trixie main\n"


def download() -> None:
    """Unpacks PROGRAM, once. The system's package lists and packages stay as they are."""
    if PROGRAM.exists():
        return
    PROGRAM.parent.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=PROGRAM.parent) as name:
        work = Path(name)
        (work / "lists/partial").mkdir(parents=True)
        (work / "sources.list").write_text(SOURCE)
        apt = 'apt-get -q -o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$PWD/lists"'
        apt += ' -o Dir::Cache="$PWD"'
        script = f"{apt} update; {apt} download pgbackrest/trixie; dpkg -x pgbackrest_*.deb files; files/usr/bin/pgbackrest version"
        done = subprocess.run(["sh", "-ec", script], cwd=work, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Missing(f"pgBackRest of Debian 13 could not be installed: {' / '.join(done.stderr.strip().splitlines()[-3:])}")
        (work / "files/usr/bin/pgbackrest").rename(PROGRAM)
