"""Backups of the cluster's state beside a script with cp and tar, and the way back from one."""

import pathlib
import subprocess
import time

from figures import row
from lanes import drive, get
from pgbastion import Pgbastion
from processes import Failure, kill, run, wait

TITLE = "Backup and restore"
SECONDS = 600
METHOD = """Three nodes with {entries} Raft log entries. The rival is a shell script that runs `cp -a`, `sha256sum` and `tar -czf` on the Raft
directory and verifies nothing; `pgbastion backup` verifies in full. They alternate. The restore is timed from `restore --bootstrap` until the
first node is the Raft leader. It does not include table data, for which `pgbastion backup drill --data` measures your own RTO."""
# Read on import, before the measurement changes its user. Empty where the original operations guide is absent.
SCRIPT = subprocess.check_output([pathlib.Path(__file__).resolve().parent.parent / "baseline.sh"], text=True)


def measure(context):
    context.say("a cluster")
    cluster = Pgbastion(context.folder / "pgbastion", context.program)
    lanes = cluster.lanes(16)
    drive(lanes, 1 if context.is_quick else 10)
    for lane in lanes:
        lane.close()
    ours, theirs = [], []
    context.say("backups" if SCRIPT else "backups; the comparison is skipped: ../shared/operations-guide.md is absent")
    for number in range(3 * context.rounds + 1):
        if SCRIPT:
            theirs.append(guide(context.folder / f"guide{number}", cluster))
        ours.append(create(context.folder / f"backup{number}", cluster))
    context.say("restore")
    entries = cluster.state()["raft"]["last_log_index"]
    restored = [restore(context, cluster, context.folder / f"backup{number}") for _ in range(context.rounds)]
    # The first pair finds nothing in memory, and does not count.
    rows = [
        row("backup of a small state, ms", "", ours[1:], {"cp and tar": theirs[1:] or None}, 1.0, 0.3, "ratio"),
        row("restore of the cluster state, s", "", restored, None, 5, 1),
    ]
    return {"rows": rows, "method": METHOD.format(entries=f"{entries:,}")}


def guide(folder, cluster):
    """Milliseconds of the guide's script."""
    began = time.perf_counter()
    run("bash", "-c", SCRIPT, "guide", folder, cluster.home(1) / "raft", cluster.configuration(1))
    return (time.perf_counter() - began) * 1000


def create(folder, cluster):
    """Milliseconds of a backup. It is named after its second: in a directory of its own it waits for nobody."""
    folder.mkdir(mode=0o700)
    began = time.perf_counter()
    run(cluster.program, "backup", "create", "--quiet", "--no-prune", "--dir", folder, "-c", cluster.configuration(1))
    return (time.perf_counter() - began) * 1000


def restore(context, cluster, folder):
    """Seconds from a machine without anything but the archive to a leader."""
    for number in cluster.numbers:
        kill(cluster.managers(number) + cluster.servers(number))
    began = time.perf_counter()
    run(cluster.program, "restore", folder / "latest.tar.gz", "--bootstrap", "--confirm", "sandbox", "-c", cluster.configuration(1))
    cluster.start_node(1)

    def leads():
        try:
            return get(cluster.api(1), "/raft/state").get("is_leader")
        except (OSError, Failure, ValueError):
            return False
    wait("a leader of the restored cluster", 60, leads, pause=0.01)
    return time.perf_counter() - began
