"""Where the server programs of a major version come from."""

import os
import pathlib
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
# What conda-forge is asked for. None may be older than that of a lower major version, whose catalog its pg_upgrade might not understand.
RELEASES = {14: "14.23", 15: "15.18", 16: "16.14", 17: "17.10", 18: "18.6"}


class Missing(RuntimeError):
    pass


def pinned(version: int | str) -> str:
    """The release for either side of an upgrade, such as "15.18" for 15. Debian's is not used there: it changes with each update."""
    return RELEASES[version] if isinstance(version, int) else version


def major(version: int | str) -> int:
    return int(str(version).split(".")[0])


def programs(version):
    """The directory with the programs. A major version is Debian's if that is installed; a release is always conda-forge's."""
    debian = pathlib.Path(f"/usr/lib/postgresql/{version}/bin")
    if os.access(debian / "postgres", os.X_OK):
        return debian
    version = pinned(version)
    own = ROOT / ".build" / "postgresql" / version
    if any(own.glob(f"conda-meta/postgresql-{version}-*.json")) and os.access(own / "bin" / "postgres", os.X_OK):
        return own / "bin"
    installer = next(filter(None, map(shutil.which, ("micromamba", "mamba", "conda"))), None)
    if not installer:
        raise Missing(f"PostgreSQL {version} comes from conda-forge: put micromamba into PATH")
    print(f"-- PostgreSQL {version} comes from conda-forge into {own}", flush=True)
    # What an interrupted run left is no server.
    shutil.rmtree(own, ignore_errors=True)
    made = subprocess.run(
        [installer, "create", "-y", "-p", str(own), "--override-channels", "-c", "conda-forge", f"postgresql=={version}"],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    if made.returncode != 0 or not os.access(own / "bin" / "postgres", os.X_OK):
        shutil.rmtree(own, ignore_errors=True)
        raise Missing(f"PostgreSQL {version} could not be installed: {' / '.join(made.stdout.strip().splitlines()[-3:])}")
    return own / "bin"
