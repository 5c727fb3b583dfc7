"""Where the server programs of a major version come from."""

import os
import pathlib
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Missing(RuntimeError):
    pass


def programs(version):
    """The directory with the programs: Debian's, one that was installed by an earlier run, or a new one from conda-forge."""
    own = ROOT / ".build" / "postgresql" / str(version)
    for directory in (pathlib.Path(f"/usr/lib/postgresql/{version}/bin"), own / "bin"):
        if os.access(directory / "postgres", os.X_OK):
            return directory
    installer = next(filter(None, map(shutil.which, ("micromamba", "mamba", "conda"))), None)
    if not installer:
        raise Missing(f"PostgreSQL {version} is not installed: apt-get install postgresql-{version}, or put micromamba into PATH")
    print(f"-- PostgreSQL {version} comes from conda-forge into {own}", flush=True)
    # What an interrupted run left is no server.
    shutil.rmtree(own, ignore_errors=True)
    made = subprocess.run(
        [installer, "create", "-y", "-p", str(own), "--override-channels", "-c", "conda-forge", f"postgresql={version}"],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    if made.returncode != 0 or not os.access(own / "bin" / "postgres", os.X_OK):
        shutil.rmtree(own, ignore_errors=True)
        raise Missing(f"PostgreSQL {version} could not be installed: {' / '.join(made.stdout.strip().splitlines()[-3:])}")
    return own / "bin"
