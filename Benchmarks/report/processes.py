"""What a section starts: found by process id wherever it went, weighed, and ended."""

import concurrent.futures.thread
import ctypes
import encodings.idna  # Looked for with the first name of a host: then this Python may be out of reach (`become`).
import glob
import itertools
import math
import os
import pwd
import signal
import socket
import subprocess
import time

PR_SET_CHILD_SUBREAPER = 36
TICK = os.sysconf("SC_CLK_TCK")


class Failure(Exception):
    """Why something could not be measured."""


def adopt_orphans():
    """Who leaves its parent, as servers and daemons do, becomes a child of this process, and is found when the end comes.

    This process has to collect those that end (`collect`): others wait until they are gone.
    """
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise Failure("orphans cannot be adopted")


def collect():
    """Takes note of children that ended: their exit status by process id."""
    ended = {}
    try:
        while (found := os.waitpid(-1, os.WNOHANG))[0]:
            ended[found[0]] = os.waitstatus_to_exitcode(found[1])
    except ChildProcessError:
        pass
    return ended


def become(user, keeps_root=False):
    """In this process: another one might not be allowed to read this Python. With `keeps_root`, a fork can become root again."""
    entry = pwd.getpwnam(user)
    os.initgroups(user, entry.pw_gid)
    os.setgid(entry.pw_gid)
    os.setresuid(entry.pw_uid, entry.pw_uid, 0 if keeps_root else entry.pw_uid)
    os.environ["HOME"] = entry.pw_dir


def start(command, log, environment=None, directory="/"):
    """Starts a program that runs until it is ended; what it says goes to the file `log`."""
    with open(log, "ab") as file:
        return subprocess.Popen(
            [str(word) for word in command], stdin=subprocess.DEVNULL, stdout=file, stderr=file, cwd=directory, start_new_session=True,
            env={**os.environ, **(environment or {})})


def run(*command, within=60, environment=None, errors=False):
    """The output of a command that ends by itself, with what it says on standard error if `errors`."""
    words = [str(word) for word in command]
    try:
        done = subprocess.run(
            words, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", timeout=within, cwd="/",
            env={**os.environ, **(environment or {})})
    except subprocess.TimeoutExpired:
        raise Failure(f"no end within {within} s: {' '.join(words)}") from None
    if done.returncode != 0:
        raise Failure(f"{' '.join(words)}: {(done.stderr.strip() or done.stdout.strip())[-600:]}")
    return done.stdout + done.stderr if errors else done.stdout


def wait(what, within, condition, pause=0.05):
    """The first answer of `condition` that counts as true."""
    end = time.monotonic() + within
    while True:
        answer = condition()
        if answer:
            return answer
        if time.monotonic() > end:
            raise Failure(f"{what}: not within {within} s")
        time.sleep(pause)


def together(*bodies):
    """Calls all of them at the same time. Their results, or the first failure when all are over."""
    with concurrent.futures.ThreadPoolExecutor(len(bodies)) as pool:
        return [future.result() for future in [pool.submit(body) for body in bodies]]


# Which processes there are


def _fields(process):
    """The fields of /proc/PID/stat behind the name: state, parent, ..."""
    with open(f"/proc/{process}/stat") as file:
        return file.read().rsplit(")", 1)[1].split()


def started():
    """Everything that the section has started: what left its parent is a sibling of this process."""
    mine = os.getpid()
    return [process for process in below(os.getppid()) if process != mine]


def below(root):
    """The living descendants of a process."""
    children = {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        try:
            state, parent = _fields(name)[:2]
        except (OSError, ValueError):
            continue
        if state != "Z":
            children.setdefault(int(parent), []).append(int(name))
    found = [root]
    for process in found:
        found += children.get(process, [])
    return found[1:]


def words(process):
    try:
        with open(f"/proc/{process}/cmdline") as file:
            return file.read().rstrip("\0").split("\0")
    except OSError:
        return []


def is_server(process):
    """Whether it is one of PostgreSQL's, which name themselves after what they do."""
    name = (words(process) or [""])[0]
    return name.startswith("postgres:") or name.endswith("/postgres")


def is_alive(process):
    try:
        return _fields(process)[0] != "Z"
    except (OSError, ValueError):
        return False


def send(process, number):
    try:
        os.kill(process, number)
    except ProcessLookupError:
        pass


def kill(processes):
    """All at once: they stand still first, so that nobody sees another one die and reacts."""
    for number in (signal.SIGSTOP, signal.SIGKILL):
        for process in processes:
            send(process, number)
    wait("the end of killed processes", 20, lambda: not any(map(is_alive, processes)), pause=0.005)


def end_all():
    """Ends every descendant of this process. PostgreSQL gets a moment to give its memory back.

    Thousands of backends can take long to exit, so the timeout counts from the last time that their number fell.
    """
    began = last_progress = time.monotonic()
    fewest = math.inf
    while running := below(os.getpid()):
        if len(running) < fewest:
            fewest, last_progress = len(running), time.monotonic()
        elif time.monotonic() - last_progress > 20:
            raise Failure(f"{len(running)} processes do not end, among them {running[:10]}")
        servers = [process for process in running if is_server(process)]
        for process in set(running) - set(servers):
            send(process, signal.SIGKILL)
        for process in servers:
            send(process, signal.SIGCONT)
            send(process, signal.SIGQUIT if time.monotonic() - began < 5 else signal.SIGKILL)
        collect()
        time.sleep(0.05)
    collect()


# What they use


def processor_seconds(processes):
    """User and system time, with that of children which ended and were collected."""
    total = 0
    for process in processes:
        try:
            total += sum(map(int, _fields(process)[11:15]))
        except (OSError, ValueError):
            continue
    return total / TICK


def exact_processor_seconds(processes):
    """CPU time of all threads, including those that have ended, in the scheduler's resolution rather than in ticks of 10 ms."""
    total, library = 0, ctypes.CDLL(None)
    for process in processes:
        clock = ctypes.c_int()
        if library.clock_getcpuclockid(process, ctypes.byref(clock)) != 0:
            raise Failure(f"process {process} ended during the measurement")
        total += time.clock_gettime(clock.value)
    return total


def proportional_memory(processes):
    """PSS in MiB: what several processes share is divided among them."""
    return _kibibytes(processes, "smaps_rollup", "Pss:") / 1024


def resident_memory(processes):
    """MiB, what is shared counted for each."""
    return _kibibytes(processes, "status", "VmRSS:") / 1024


def _kibibytes(processes, file, name):
    total = 0
    for process in processes:
        try:
            with open(f"/proc/{process}/{file}") as lines:
                total += sum(int(line.split()[1]) for line in lines if line.startswith(name))
        except (FileNotFoundError, ProcessLookupError):
            # It ended meanwhile.
            continue
    return total


# Places


_last_port = itertools.count(20_000 + os.getpid() % 10_000)


def free_ports(count):
    """Ports of the loopback interface that nobody has and nobody was given, below those that the kernel gives to outgoing connections."""
    found = []
    for port in itertools.islice(_last_port, 12_000):
        if len(found) == count:
            return found
        port = 20_000 + port % 12_000
        with socket.socket() as one:
            one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                one.bind(("127.0.0.1", port))
                found.append(port)
            except OSError:
                continue
    raise Failure("no free ports")


def postgres_programs():
    """The directory of the newest PostgreSQL in Debian's layout."""
    found = glob.glob("/usr/lib/postgresql/*/bin")
    if not found:
        raise Failure("PostgreSQL is not installed")
    return max(found, key=lambda path: int(path.split("/")[4]))
