"""Namespaces around a lab: whatever it starts or mounts disappears with it, and it reaches no network but its own."""

import ctypes
import os
import pathlib
import signal
import stat
import sys
import tempfile

from .commands import run

NEW_MOUNTS, NEW_PROCESSES, NEW_NETWORK = 0x00020000, 0x20000000, 0x40000000
PR_SET_PDEATHSIG = 1


def inside(body):
    """Runs `body` in namespaces that take every process, mount and interface with them, however it ends. Gives its exit status."""
    libc = ctypes.CDLL(None, use_errno=True)
    # This process stays outside of the mounts, so that they are gone when the others are.
    _unshare(libc, NEW_PROCESSES)
    sys.stdout.flush()
    first = os.fork()
    if first == 0:
        libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
        _unshare(libc, NEW_MOUNTS | NEW_NETWORK)
        os._exit(_first_process(body))
    # Ctrl-C reaches the body by itself, which then has something to say.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, lambda *_: os.kill(first, signal.SIGTERM))
    return os.waitstatus_to_exitcode(os.waitpid(first, 0)[1])


def make_mounts_private():
    """What this process mounts from now on disappears with it."""
    _unshare(ctypes.CDLL(None, use_errno=True), NEW_MOUNTS)
    run("mount", "--make-rprivate", "/")


def make_reachable(path):
    """Lets every user of this namespace pass through the directories above `path`, such as a private home."""
    for directory in reversed(path.parents):
        if directory.stat().st_mode & stat.S_IXOTH:
            continue
        cover = pathlib.Path(tempfile.mkdtemp(dir="/run"))
        run("mount", "-t", "tmpfs", "-o", "mode=0711", "none", cover)
        for entry in filter(pathlib.Path.exists, directory.iterdir()):
            place = cover / entry.name
            if entry.is_dir():
                place.mkdir()
            else:
                place.touch()
            run("mount", "--rbind", entry, place)
        run("mount", "--move", cover, directory)
        cover.rmdir()


def _interrupt(*_):
    """The first signal ends the run; what comes after it, perhaps the same one on another way, does not disturb the end."""
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: None)
    raise KeyboardInterrupt


def _unshare(libc, kinds):
    if libc.unshare(kinds) != 0:
        print(f"lab: cannot create namespaces (run it as root): {os.strerror(ctypes.get_errno())}", file=sys.stderr, flush=True)
        os._exit(2)


def _first_process(body):
    """Process 1 of the namespace: it collects orphans. All others end with it."""
    worker = os.fork()
    if worker == 0:
        status = 1
        signal.signal(signal.SIGINT, _interrupt)
        signal.signal(signal.SIGTERM, _interrupt)
        try:
            run("mount", "--make-rprivate", "/")
            run("mount", "-t", "proc", "proc", "/proc")
            run("mount", "-t", "tmpfs", "run", "/run")
            status = body()
        except SystemExit as end:
            status = end.code if isinstance(end.code, int) else 1
            if isinstance(end.code, str):
                print(end.code, file=sys.stderr)
        except BaseException:
            sys.excepthook(*sys.exc_info())
        finally:
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(status)
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, lambda *_: os.kill(worker, signal.SIGINT))
    while True:
        process, status = os.wait()
        if process == worker:
            return max(1, os.waitstatus_to_exitcode(status)) if status else 0
