"""A lab for programs that are no pytest tests: benchmarks, the guide's machines, and the tests of the packages."""

import os
import shutil
import sys
import tempfile
import traceback
from collections.abc import Callable
from pathlib import Path

from .commands import Failure
from .lab import Lab
from .namespaces import inside


def run_test(test: Callable, layers: list[Path], results: Path) -> int:
    """Runs `test(lab)` in new namespaces, and returns an exit status. Only a failure leaves `results` behind. Once per process."""

    def body():
        try:
            with Lab(layers, results) as lab:
                test(lab)
        except Failure as failure:
            frames = [frame for frame in traceback.extract_tb(failure.__traceback__) if Path(frame.filename).parent.name != "Lab"]
            message = "".join(f"{Path(frame.filename).name}:{frame.lineno}: " for frame in frames) + f"{failure}\n"
            (results / "failure").write_text(message)
            diagnosis = results / "diagnosis"
            print(f"{results.name}: {message}{diagnosis.read_text() if diagnosis.exists() else ''}logs: {results}", file=sys.stderr)
            return 1
        except KeyboardInterrupt:
            print(f"interrupted; logs: {results}", file=sys.stderr)
            return 130
        shutil.rmtree(results)
        return 0

    return inside(body)


def run_alone(name: str, test: Callable, make_image: Callable[[Path], list[Path]]) -> int:
    """For programs with a single lab. `make_image` gets a directory to work in. Once per process."""
    return _with_results(lambda results: run_test(test, make_image(results / "image"), results / name))


def _with_results(body: Callable[[Path], int]) -> int:
    if os.geteuid() != 0:
        sys.exit("lab: machines are made of namespaces: run it as root")
    sys.stdout.reconfigure(line_buffering=True)
    os.umask(0o022)
    results = Path(tempfile.mkdtemp(prefix="pgbastion-lab-"))
    status = inside(lambda: body(results))
    if status == 0:
        shutil.rmtree(results)
    return status
