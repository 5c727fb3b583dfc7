"""The programs of past releases, for tests that start from one."""

import lzma
import os
import shutil
import subprocess
from functools import partial
from pathlib import Path

from Lab import SOURCE
from Lab.commands import run
from Lab.marks import needs

# Version 1.2.0, from which a rolling upgrade starts.
PREVIOUS = "dc49c22"
CACHE = SOURCE / ".build/released"


def needs_release(commit: str = PREVIOUS):
    """The mark of a test that calls `program` or `install`: inside a lab, nothing can be built."""
    return needs(partial(program, commit))


def program(commit: str = PREVIOUS) -> bytes:
    """From OLD_PROGRAM for the previous release, or else from ../shared/released, or else built from the git history."""
    named = os.environ.get("OLD_PROGRAM") if commit == PREVIOUS else None
    packed = SOURCE.parent / f"shared/released/pgbastion-{commit}.xz"
    path = Path(named) if named else packed if packed.exists() else _built(commit)
    return lzma.decompress(path.read_bytes()) if path.suffix == ".xz" else path.read_bytes()


def install(lab, commit: str = PREVIOUS) -> Path:
    """Puts the program into a loopback lab, beside the one under test."""
    path = lab.program.with_name(f"pgbastion-{commit}")
    with lab.as_root():
        path.write_bytes(program(commit))
        path.chmod(0o755)
    return path


def _built(commit: str) -> Path:
    path, tree = CACHE / f"pgbastion-{commit}", CACHE / commit
    if not path.exists():
        print(f"-- building release {commit} in {tree}", flush=True)
        tree.mkdir(parents=True, exist_ok=True)
        run("git", "-c", f"safe.directory={SOURCE}", "-C", SOURCE, "archive", "--output", tree / "source.tar", commit)
        run("tar", "-xf", "source.tar", cwd=tree)
        # The variables of a make that runs the tests are not meant for this one.
        subprocess.run(["make", "program"], cwd=tree, env=os.environ | {"MAKEFLAGS": ""}, stdin=subprocess.DEVNULL, check=True)
        (tree / ".build/install/pgbastion").rename(path)
        shutil.rmtree(tree)
    return path
