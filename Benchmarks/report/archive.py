"""Backups of large states: the archive's own code in a test, beside cp and tar."""

import re

from figures import curve, row
from processes import Failure, run

TITLE = "Large states"
SECONDS = 900
# The test is run by whoever built it.
KEEPS_USER = True
METHOD = """Synthetic states of 107-byte history entries, archived and fully verified by the backup code in a test, beside `cp` and
`tar` on the same bytes."""
LINE = re.compile(
    r"guide (\d+) ms \(processor (\d+) ms\); archive (\d+) ms \(processor (\d+) ms\), verify (\d+) ms \(processor (\d+) ms\) "
    r"\((\d+) MB of state .* peak (\d+) MiB")


def measure(context):
    if not context.tests.exists():
        raise Failure(f"{context.tests} is missing: `make build` builds it")
    points, rate = {"pgbastion": [], "cp and tar": []}, None
    for mebibytes in (4, 16) if context.is_quick else (4, 16, 64):
        context.say(f"{mebibytes} MiB")
        answer = run(
            context.tests, "--testing-library", "swift-testing", "--no-parallel", "--filter", r"^BackupArchiveTests\.BackupBenchmark", within=600,
            environment={"PGBASTION_BENCHMARK_BYTES": str(mebibytes << 20), "TMPDIR": str(context.folder)}, errors=True)
        found = LINE.search(answer)
        if not found:
            raise Failure(f"the test said nothing of its times: {answer[-300:]}")
        script, script_used, archive, archive_used, verify, verify_used, rate, peak = map(int, found.groups())
        points["pgbastion"].append((mebibytes, (archive + verify) / 1000))
        points["cp and tar"].append((mebibytes, script / 1000))
    name = f"state of {mebibytes:,} MiB"
    rows = [
        row(f"{name}, s", "", (archive + verify) / 1000, {"cp and tar": script / 1000}),
        row(f"{name}, processor time, s", "", (archive_used + verify_used) / 1000, {"cp and tar": script_used / 1000}),
        row(f"{name}, memory, MiB", "", peak),
        row("full verification, MB of state for a second of processor time", "", rate),
    ]
    plot = curve("state", "Time of a backup against the size of the state", "MiB of state", "seconds", points)
    return {"rows": rows, "method": METHOD, "plots": [plot], "rounds": 1}
