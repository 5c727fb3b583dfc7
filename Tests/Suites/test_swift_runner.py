"""Tests/run.sh, with a script in place of the Swift tests."""

import os
import signal
import subprocess

import pytest
from Lab import SOURCE

OUTPUT = """\
◇ Test run started.
◇ Suite SocketTests started.
◇ Test "hangs" started.
◇ Test "same name" started.
◇ Test "same name" started.
✔ Test "same name" passed after 0.1 seconds.
◇ Test "has cases" started.
◇ Test case passing 1 argument size → 1 to "has cases" started.
✔ Test "has cases" with 2 test cases passed after 0.1 seconds.
◇ Test fails() started.
✘ Test fails() failed after 0.1 seconds with 1 issue.
last line
"""


@pytest.mark.source
@pytest.mark.timeout(60)
def test_terminated_run_names_its_unfinished_tests():
    command = [SOURCE / "Tests/run.sh", "sh", "-c", 'printf %s "$1"; exec sleep 60', "sh", OUTPUT]
    with subprocess.Popen(command, stdout=subprocess.PIPE, encoding="utf-8", process_group=0) as process:
        try:
            assert "last line\n" in process.stdout
        finally:
            os.killpg(process.pid, signal.SIGTERM)
        assert process.stdout.read().splitlines() == ["== terminated while these tests ran", '"hangs"', '"same name"']
    assert process.returncode == 128 + signal.SIGTERM
