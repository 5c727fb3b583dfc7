"""How the costs grow: with nodes, with what replicas have yet to replay, and with the length of the log."""

import time

from availability import Outage
from figures import curve
from pgbastion import Pgbastion
from processes import run, wait
from step import Step

TITLE = "How cost grows"
NEEDS_STEP = True
SECONDS = 1500
METHOD = """pgbastion alone: write downtime after the loss of the primary's node, by cluster size and by replay lag; the commit time of
the core and its store on one node; and `pgbastion status` as a whole process."""


def measure(context):
    losses, statuses, plots = [], [], []
    for count in (3,) if context.is_quick else (3, 5, 7, 9):
        context.say(f"{count} nodes")
        folder = context.folder / f"nodes{count}"
        cluster = Pgbastion(folder, context.program, nodes=count)
        cluster.prepare()
        statuses.append((count, status(cluster)))
        losses.append((count, [lose(cluster) for _ in range(context.rounds)]))
        if count == 3:
            context.say("replicas that lag")
            plots.append(lag(context, cluster, losses[0][1]))
        cluster.stop()
    context.say("a log that grows")
    return {"method": METHOD, "plots": [
        curve("nodes", "Write downtime after the loss of a node", "nodes", "seconds", {"pgbastion": losses}), *plots,
        commits(context), curve("status", "Time of pgbastion status", "nodes", "milliseconds", {"pgbastion": statuses})]}


def lose(cluster, prepare=None):
    return Outage(cluster, 75, prepare).happen("lose").gaps["pgbastion"]


def status(cluster, count=15):
    """Milliseconds of the whole process."""
    took = []
    for _ in range(count):
        began = time.perf_counter()
        run(cluster.program, "status", "-c", cluster.configuration(1))
        took.append((time.perf_counter() - began) * 1000)
    return took[1:]


def lag(context, cluster, without):
    """The loss of a node whose replicas have yet to replay so many MiB; `without`: when there was nothing to replay."""
    points = [(0, without)]
    for mebibytes in (16,) if context.is_quick else (64, 256):
        points.append((mebibytes, [lose(cluster, lambda: fall_behind(cluster, mebibytes)) for _ in range(context.rounds)]))
    return curve(
        "lag", "Write downtime after the loss of a node, by lag", "MiB that replicas have yet to replay", "seconds", {"pgbastion": points})


def fall_behind(cluster, mebibytes):
    """The replicas receive everything, and begin to replay it as late as possible."""
    primary = cluster.primary()
    replicas = [cluster.session(number) for number in cluster.numbers if number != primary]
    for replica in replicas:
        replica.query("SELECT pg_wal_replay_pause()")
    session = cluster.session(primary)
    session.query("CREATE TABLE IF NOT EXISTS filler (text text)")
    for _ in range(mebibytes // 16):
        session.query("INSERT INTO filler SELECT repeat(md5(n::text), 32) FROM generate_series(1, 15000) n", within=60)

    def is_received():
        waiting = "SELECT count(*) FROM pg_stat_replication WHERE flush_lsn < pg_current_wal_flush_lsn() - 65536"
        return session.query(waiting)[0] == [["0"]]
    wait("the replicas have received everything", 60, is_received)
    for replica in replicas:
        replica.query("SELECT pg_wal_replay_resume()")
        replica.close()
    session.close()


def commits(context):
    """Milliseconds of a commit behind so many others."""
    step, points, size = Step(context.step, context.folder), [], 0
    step.lead_alone()
    for entries in (1000, 10_000) if context.is_quick else (1000, 10_000, 100_000, 1_000_000):
        step.ask("fill", node=1, entries=entries - size)
        took = []
        for _ in range(200):
            began = time.perf_counter()
            step.ask("fill", node=1, entries=1)
            took.append((time.perf_counter() - began) * 1000)
        size = entries + len(took)
        # One commit may meet a flush of somebody else: the least and the most are those of nine in ten.
        points.append((entries, sorted(took)[len(took) // 20 : -len(took) // 20]))
    step.close()
    return curve("commits", "Time of a commit against the length of the log", "entries of the log", "milliseconds", {"pgbastion": points})
