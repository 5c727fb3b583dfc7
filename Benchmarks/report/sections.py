"""A section runs in a process of its own, with a deadline. What it started ends with it, however it ends."""

import json
import os
import pathlib
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback

from machine import Load, describe
from processes import Failure, become, collect, end_all

INTERRUPTED = 130


class Context:
    """What a section is given."""

    def __init__(self, name, options, folder, tests):
        self.name, self.is_quick, self.rounds = name, options.quick, 1 if options.quick else options.rounds
        self.has_rivals = not options.alone
        self.program, self.step = folder / "pgbastion", folder / "pgbastion-raftstep"
        self.tests = tests
        # What the section `busy` is limited to, and where logs are kept; None when not given.
        self.scenarios, self.events, self.logs = (getattr(options, name, None) for name in ("scenarios", "events", "logs"))
        # Its own, and gone when it ends.
        self.folder = folder / name
        self.began = time.monotonic()
        # What could not be measured.
        self.problems = []

    def note(self, problem):
        self.problems.append(problem)
        self.say(f"PROBLEM: {problem}")

    def say(self, text):
        print(f"{self.name:12} {time.monotonic() - self.began:4.0f} s  {text}", flush=True)


def run(module, context, run_id, results):
    """Measures one section and keeps its figures in `results`. Gives the exit status."""
    context.folder.mkdir()
    user = "postgres" if os.geteuid() == 0 and not getattr(module, "KEEPS_USER", False) else None
    if user:
        shutil.chown(context.folder, user, user)
    found, load = context.folder.with_suffix(".json"), Load()
    sys.stdout.flush()
    with open(found, "w") as file:
        child = os.fork()
        if child == 0:
            os._exit(_measure(module, context, user, file))
    try:
        status = _wait_for(child, module.SECONDS + 30)
    finally:
        end_all()
        if context.logs:
            keep_logs(context)
        shutil.rmtree(context.folder, ignore_errors=True)
    if status == 0:
        about = {"run": run_id, "when": time.strftime("%Y-%m-%d"), "machine": describe(), "rounds": context.rounds, **load.end()}
        about["program"] = subprocess.run([context.program, "--version"], capture_output=True, text=True, check=True).stdout.strip()
        text = json.dumps({"title": module.TITLE, **about, **json.loads(found.read_text())}, indent=1)
        unfinished = results / f"{context.name}.json.new"
        unfinished.write_text(text)
        unfinished.replace(results / f"{context.name}.json")
        context.say("done")
    return status


def keep_logs(context):
    """Those of daemons, servers and loads, under their paths in the section's folder."""
    for log in context.folder.rglob("*.log"):
        copy = context.logs / context.name / log.relative_to(context.folder)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(log, copy)
    context.say(f"logs: {context.logs / context.name}")


def work_folder():
    """On a disk: what is flushed to memory costs nothing."""
    place = tempfile.gettempdir()
    kind = subprocess.run(["stat", "-f", "-c", "%T", place], capture_output=True, text=True, check=True).stdout.strip()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="pgbastion-report-", dir="/var/tmp" if kind == "tmpfs" else place))
    os.chmod(folder, 0o755)
    return folder


def raise_file_limit():
    """Ten thousand sessions are twice as many files for a proxy."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    for limit in (max(most, 100_000), most):
        try:
            return resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        except ValueError:
            continue


def _wait_for(child, within):
    """The exit status of a child. Ctrl-C reaches it by itself; when it oversleeps its own deadline it is killed."""
    before = signal.signal(signal.SIGINT, signal.SIG_IGN), signal.signal(signal.SIGTERM, lambda *_: os.kill(child, signal.SIGTERM))
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
    end = time.monotonic() + within
    while child not in (ended := collect()):
        if time.monotonic() > end:
            os.kill(child, signal.SIGKILL)
        signal.sigtimedwait([signal.SIGCHLD], 1)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGCHLD])
    signal.signal(signal.SIGINT, before[0])
    signal.signal(signal.SIGTERM, before[1])
    return ended[child]


def _measure(module, context, user, file):
    """The life of the child; its exit status."""
    def interrupted(*_):
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_IGN)
        raise KeyboardInterrupt

    def late(*_):
        raise Failure(f"the section did not end within {module.SECONDS} s")

    for number, action in ((signal.SIGINT, interrupted), (signal.SIGTERM, interrupted), (signal.SIGALRM, late)):
        signal.signal(number, action)
    try:
        raise_file_limit()
        if user:
            become(user)
        signal.alarm(module.SECONDS)
        json.dump({**module.measure(context), "problems": context.problems}, file)
        signal.alarm(0)
        file.flush()
        return 0
    except KeyboardInterrupt:
        context.say("interrupted")
        return INTERRUPTED
    except Exception as failure:
        place = traceback.extract_tb(failure.__traceback__)[-1]
        context.say(f"FAILED: {failure if isinstance(failure, Failure) else repr(failure)} ({os.path.basename(place.filename)}:{place.lineno})")
        return 1
    finally:
        sys.stdout.flush()
