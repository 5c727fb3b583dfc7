"""Running commands, with or without a terminal, and asserting on what happens."""

import os
import re
import select
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]


class Failure(RuntimeError):
    """The test has failed; the message says why."""


class Output(str):
    """Standard output and standard error of a command, with its exit status. Progress lines that were erased are left out."""

    status: int

    def __new__(cls, data: bytes, status: int):
        text = super().__new__(cls, re.sub(r"(?m)^.*\r\x1b\[K", "", data.decode(errors="replace").replace("\r\n", "\n")))
        text.status = status
        return text


TIMED_OUT = 124


def expect(condition, message: str) -> None:
    if not condition:
        raise Failure(message)


def wait(what: str, timeout: float, condition: Callable, interval: float = 0.2, not_yet=Failure):
    """Returns the first true value of `condition`. The exceptions in `not_yet` are retried, and the last one is quoted at the timeout."""
    deadline = time.monotonic() + timeout
    while True:
        reason = ""
        try:
            if value := condition():
                return value
        except not_yet as failure:
            reason = f": {failure}"
        expect(time.monotonic() < deadline, f"not within {timeout} s: {what}{reason}")
        time.sleep(interval)


def run(*command, timeout: float = 120, check: bool = True, stdin: str = "", environment: dict | None = None, cwd=None) -> Output:
    try:
        done = subprocess.run(
            command, input=stdin.encode(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=timeout, env=environment, cwd=cwd
        )
        output = Output(done.stdout, done.returncode)
    except subprocess.TimeoutExpired as expired:
        output = Output((expired.output or b"") + f"(timed out after {timeout} s)\n".encode(), TIMED_OUT)
    expect(not check or output.status == 0, f"{' '.join(map(str, command))}: {output.strip()}")
    return output


def run_on_terminal(*command, answers: dict[str, str], timeout: float, environment: dict) -> Output:
    """`answers` maps the pattern of a prompt to what is typed there, which may refer to the pattern's groups."""
    keyboard, terminal = os.openpty()
    process = subprocess.Popen(["setsid", "--ctty", *command], stdin=terminal, stdout=terminal, stderr=terminal, env=environment)
    deadline, screen, answered = time.monotonic() + timeout, b"", 0
    try:
        while time.monotonic() < deadline:
            has_ended = process.poll() is not None
            if select.select([keyboard], [], [], 0.05)[0]:
                screen += os.read(keyboard, 65536)
                continue
            if has_ended:
                return Output(screen, process.returncode)
            line = screen[answered:].rpartition(b"\n")[2].decode(errors="replace")
            for pattern, answer in answers.items():
                if prompt := re.search(pattern, line):
                    os.write(keyboard, prompt.expand(answer).encode() + b"\n")
                    answered = len(screen)
                    break
        return Output(screen + f"(timed out after {timeout} s)\n".encode(), TIMED_OUT)
    finally:
        process.kill()
        process.wait()
        os.close(keyboard)
        os.close(terminal)
