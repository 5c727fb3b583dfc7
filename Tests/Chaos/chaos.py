"""No fault, once it is over, leaves an outage: random faults on three machines with real servers, under load.

After each round the cluster has to be whole and writable within 60 s by itself. No acknowledged row may be missing on any server, and
never may two servers be writable at once. A logical subscriber has to receive every acknowledged row too, unless pgbastion reports
otherwise. The first failure ends the run; what explains it is printed and kept.
"""

import json
import os
import shutil
import statistics
import sys
import threading
import time

sys.dont_write_bytecode = True

import starved
from faults import Run, round_of
from Lab import Failure, image
from Lab.commands import run
from Lab.lab import SERVER_LOG
from Lab.runner import run_alone
from Lab.wire import SQLError
from load import Load, missing
from machines import FaultyMachine
from subscriber import PUBLISHER_SETUP, SLOT, WARNING, Subscriber, is_slot_ready, programs, slot_report

WHOLE_WITHIN = 60
# Starved seconds do not count, but a cluster that never recovers is not excused.
AT_MOST = 3 * WHOLE_WITHIN
# It has to stay whole for so long: what a daemon says of the others is a second old.
STAYS = 3
# A round begins only when so many seconds are left.
ROUND = 30


class Clock(threading.Thread):
    """Counts the seconds in which the machine gave its work too little, as Tests/starved.py measures it."""

    def __init__(self):
        super().__init__(daemon=True)
        self.starved = 0.0

    def run(self):
        before, last = starved.readings(), time.monotonic()
        while True:
            time.sleep(1)
            now, moment = starved.readings(), time.monotonic()
            passed = moment - last
            stolen = (now[1] - before[1]) / max(1, now[0] - before[0])
            blocked = (now[2] - before[2]) / 1e6 / passed
            if stolen > starved.STOLEN or blocked > starved.BLOCKED or passed > 3:
                self.starved += passed
            before, last = now, moment


class Chaos:
    def __init__(self, options, lab):
        self.options, self.lab, self.directory = options, lab, lab.results
        # What else is in the configuration of each machine.
        self.settings = {}
        self.began = lab.started
        self.machines, self.load, self.clock = [], None, Clock()
        self.current = []
        self.recoveries, self.kinds, self.pauses = [], {}, []
        self.audited = self.lost = 0

    def say(self, text):
        line = f"{time.strftime('%H:%M:%S', time.gmtime())} {time.monotonic() - self.began:6.1f} s  {text}"
        print(line, flush=True)
        self.lab.log(text)

    # The cluster

    def form(self):
        self.machines = [self.lab.machine(f"node{number}", watched=False, kind=FaultyMachine) for number in (1, 2, 3)]
        first = self.machines[0]
        self.prepare(first)
        self.lab.configure(first, settings=self.settings)
        first.run("systemctl enable --now pgbastion")
        self.until("the first server is writable", 90, lambda: self.sql(first, "CREATE TABLE ledger (number int)"))
        # Clients need no password here. The rules are copied with the data.
        rules = first.path(first.sql("SHOW hba_file"))
        rules.write_text("local all chaos trust\nhost all chaos,subscriber samenet trust\n" + rules.read_text())
        for statement in (
            "CREATE ROLE chaos LOGIN",
            # Each look at a replica is an error there: the server's log would hold nothing else.
            "ALTER ROLE chaos SET log_min_messages = fatal",
            "CREATE TABLE attempts (number int)", "CREATE TABLE reports (number int)",
            "ALTER TABLE ledger OWNER TO chaos", "ALTER TABLE attempts OWNER TO chaos", "ALTER TABLE reports OWNER TO chaos",
            "SELECT pg_reload_conf()",
        ):
            self.until(statement, 20, lambda: self.sql(first, statement))
        self.before_replicas(first)
        for other in self.machines[1:]:
            self.lab.configure(other, join=first, settings=self.settings)
            other.run("systemctl enable --now pgbastion")
        self.load = Load(self.machines)
        self.lab.watchers += self.load.watchers
        self.until("the cluster is whole", 120, lambda: not self.flaw(0))

    def prepare(self, first):
        """For runs that want another cluster: what is on the disk of the first machine before it starts."""

    def before_replicas(self, first):
        """For runs that need more than the ledger: called when the first server is writable."""

    def sql(self, machine, statement):
        try:
            machine.sql(statement, timeout=30)
            return True
        except RuntimeError:
            return False

    def until(self, what, seconds, condition):
        end = time.monotonic() + seconds
        while not condition():
            if time.monotonic() > end:
                raise Failure(f"not within {seconds} s: {what} {self.flaw(0) if self.load else ''}")
            time.sleep(0.3)

    def flaw(self, since):
        """What is missing to a whole cluster; `since`: rows sent earlier prove nothing. None: it is whole."""
        writable = self.load.writable()
        if len(writable) != 1:
            return f"writable: {', '.join(machine.name for machine in writable) or 'no server'}"
        for watcher in self.load.watchers:
            if watcher.machine is not writable[0] and not watcher.is_replica:
                return f"the server of {watcher.machine.name} does not answer: {watcher.error}"
        for machine, writer in zip(self.machines, self.load.writers):
            if writer.sent <= since:
                return f"no row through the proxy of {machine.name}: {writer.error}"
        for machine in self.machines:
            status = machine.status()
            if not status:
                return f"the daemon of {machine.name} does not answer"
            if (status.get("primary") or {}).get("name") != writable[0].name:
                return f"{machine.name} does not know the primary"
            if status.get("operation"):
                return f"{machine.name} tells of an operation under way"
            bad = [node["name"] for node in status["nodes"] if not node["healthy"]]
            if bad or len(status["nodes"]) != 3:
                return f"{machine.name} does not call healthy: {', '.join(bad)}"
            if status["synchronous"]["mode"] == "off" or status["synchronous"]["degraded"]:
                return f"{machine.name}: commits do not wait for a replica"
        return None

    def target(self, role):
        """The machine that has the role now. Without a primary, the one that was writable last."""
        primary = max(self.load.watchers, key=lambda watcher: watcher.last_writable).machine
        if role == "primary":
            return primary
        if role == "leader":
            for machine in self.machines:
                leader = (machine.status().get("raft") or {}).get("leader_id")
                for one in self.machines:
                    if one.name == leader:
                        return one
            return primary
        return next(machine for machine in self.machines if machine is not primary)

    # Rounds

    def round(self, number):
        self.current = round_of(self.options.seed, number)
        begun = time.monotonic()
        for index, fault in enumerate(self.current):
            if index:
                time.sleep(self.current[index - 1].pause)
            machine = self.target(fault.target)
            under_way = Run(fault, machine, self.machines, self.say)
            link = f" toward {under_way.other.name}" if "link" in fault.kind or "route" in fault.kind else ""
            self.say(f"round {number}: {fault.kind}: {machine.name} ({fault.target}){link} for {fault.seconds} s")
            self.kinds[fault.kind] = self.kinds.get(fault.kind, 0) + 1
            under_way.carry_out()
        self.say(f"round {number}: the last fault is over")
        took = self.recovery()
        now = time.monotonic()
        self.recoveries.append(took)
        self.pauses.append(self.load.longest_pause(begun, now))
        self.say(f"round {number}: whole after {took:.1f} s, longest pause of writes {self.pauses[-1]:.1f} s")
        self.audit()

    def recovery(self):
        """Seconds from the end of the last fault until the cluster is whole and stays so."""
        over, starved_before = time.monotonic(), self.clock.starved
        whole_since, flaw, is_late = None, "", False
        while True:
            looked = time.monotonic()
            flaw = self.flaw(over)
            if flaw:
                whole_since = None
            elif not whole_since:
                whole_since = looked
            if whole_since and looked - whole_since >= STAYS:
                took = whole_since - over
                if is_late:
                    raise Failure(f"whole only {took:.1f} s after the last fault, {self.clock.starved - starved_before:.0f} s of it starved")
                return took
            passed = looked - over
            if not is_late and not whole_since and (passed - (self.clock.starved - starved_before) > WHOLE_WITHIN or passed > AT_MOST):
                is_late = True
                self.say(f"not whole {passed:.0f} s after the last fault: {flaw}")
                self.explain()
            # Whether it is late or never is worth another minute.
            if is_late and passed > WHOLE_WITHIN + 60 and not whole_since:
                raise Failure(f"not whole {passed:.0f} s after the last fault: {flaw}")
            time.sleep(0.3)

    def audit(self):
        """No second writer, and every acknowledged row on every server."""
        self.lab.check_single_writer()
        expected = self.load.acknowledged()
        for machine in self.machines:
            lost = missing(machine, expected, 15)
            if lost:
                self.lost = max(self.lost, len(lost))
                raise Failure(f"{machine.name} lacks {len(lost)} acknowledged rows: {sorted(lost)[:10]}")
        self.audited = len(expected)

    def go(self):
        self.clock.start()
        self.say(f"seed {self.options.seed}; what is kept of a failure: {self.directory}")
        number, end = self.options.first, self.began + 60 * self.options.minutes
        try:
            self.form()
            self.lab.expect_no_failover(self.machines)
            self.say("the cluster is whole")
            while number == self.options.first or time.monotonic() + ROUND < end:
                self.round(number)
                number += 1
        except RuntimeError as failure:
            self.fail(number)
            raise Failure(f"FAILED in round {number}: {failure}") from failure
        finally:
            self.summary()

    # Reports

    def fail(self, number):
        for fault in self.current:
            self.say(f"  {fault}, then {fault.pause} s")
        self.explain()
        for machine in self.machines:
            try:
                machine.keep(f"{self.directory}/kept-{machine.name}")
            except (OSError, shutil.Error) as error:
                self.say(f"not all of {machine.name} is kept: {str(error)[:200]}")
        self.say(f"once more: make test-chaos SEED={self.options.seed}; from this round on: FIRST_ROUND={number}")
        self.say(f"kept: {self.directory}")

    def explain(self):
        for machine in self.machines:
            for verb in ("status", "explain") if machine.is_on else ():
                self.say(f"{machine.name}: pgbastion {verb}\n{machine.run('pgbastion ' + verb, timeout=20, check=False, log=False)}")
            self.say(f"{machine.name}: end of the journal\n{machine.journal('--lines=25')}")
            self.say(f"{machine.name}: end of the server's log\n{run('tail', '-n', '12', machine.path(SERVER_LOG), check=False)}")

    def summary(self):
        kinds = ", ".join(f"{count} {kind}" for kind, count in sorted(self.kinds.items()))
        self.say(f"seed {self.options.seed}: {len(self.recoveries)} rounds; faults: {kinds or 'none'}")
        if self.recoveries:
            self.say(
                f"whole after {statistics.median(self.recoveries):.1f} s (median), {max(self.recoveries):.1f} s (most); "
                f"longest pause of writes {max(self.pauses):.1f} s; {self.clock.starved:.0f} s starved")
        rows = len(self.load.acknowledged()) if self.load else 0
        self.say(f"{rows} rows acknowledged, {self.audited} of them looked for on every server, {self.lost} lost")


class SubscribedChaos(Chaos):
    """The chaos run with a logical subscriber, which is held to docs/logical-replication.md after each round."""

    def __init__(self, options, lab):
        super().__init__(options, lab)
        self.subscriber = None
        self.was_slot_ready = False
        self.received = self.ready_rounds = self.resynchronizations = 0

    def prepare(self, first):
        data = f"{programs().parent.name}/main"
        first.run(
            f"{programs()}/initdb -D {data} --auth-local=peer --auth-host=scram-sha-256 --data-checksums --no-sync\n"
            f"echo 'wal_level = logical' >> {data}/postgresql.conf", user="postgres")

    def before_replicas(self, first):
        # Early, because replicas copy a slot only when it is 30 s old.
        for statement in PUBLISHER_SETUP:
            self.until(statement, 20, lambda: self.sql(first, statement))
        self.subscriber = Subscriber(self.lab, self.machines)
        self.subscriber.start()
        self.until("the subscriber accepts sessions", 30, self.subscriber.accepts_sessions)
        self.subscriber.subscribe()

    def form(self):
        super().form()
        self.wait_for_slot()

    def wait_for_slot(self):
        self.until("both replicas have the subscriber's slot", 150, lambda: is_slot_ready(self.target("primary")))
        self.until("the cluster is whole", 120, lambda: not self.flaw(0))

    def round(self, number):
        self.was_slot_ready = is_slot_ready(self.target("primary"))
        self.ready_rounds += self.was_slot_ready
        super().round(number)

    def audit(self):
        super().audit()
        try:
            self.audit_subscriber(self.target("primary"))
        except (OSError, SQLError) as error:
            raise Failure(f"the subscriber: {error}") from error

    def audit_subscriber(self, primary):
        if not slot_report(primary):
            # A second fault may come before a former primary has its copy.
            if self.was_slot_ready and len(self.current) == 1:
                raise Failure(f"{primary.name} has lost the subscriber's slot, although both replicas were reported to have it")
            self.resynchronize(primary, reason="the slot is reported as lost")
            return
        expected = self.load.acknowledged()
        skipped = self.subscriber.skipped(expected, self.load.writers)
        if not skipped:
            self.received = len(expected)
        elif WARNING in json.dumps(primary.status()):
            self.resynchronize(primary, reason=f"it skipped {len(skipped)} rows, and status warns of that")
        else:
            raise Failure(f"the subscriber silently skipped {len(skipped)} acknowledged rows: {sorted(skipped)[:10]}")

    def resynchronize(self, primary, reason):
        self.say(f"resynchronizing the subscriber: {reason}")
        self.resynchronizations += 1
        self.subscriber.drop_subscription_and_rows()
        drop = f"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '{SLOT}'"
        self.until("the old slot is dropped", 30, lambda: self.sql(primary, drop))
        self.subscriber.subscribe()
        # A replica restarts for a copy only once in ten minutes, so the copies may take longer; `round` notes whether they are there.
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline and not is_slot_ready(self.target("primary")):
            time.sleep(1)
        self.until("the cluster is whole", 120, lambda: not self.flaw(0))

    def summary(self):
        super().summary()
        self.say(
            f"{self.received} rows found on the subscriber; {self.ready_rounds} rounds began with its slot on both replicas; "
            f"{self.resynchronizations} resynchronizations")

    def go(self):
        try:
            super().go()
        finally:
            if self.subscriber:
                self.subscriber.stop()


def in_lab(name, test, program=None):
    """Runs `test(lab)` on machines that have `program`, by default PGBASTION_BINARY, and returns an exit status."""
    program = program or os.environ.get("PGBASTION_BINARY", "")
    if not os.path.isfile(program):
        sys.exit(f"{name}: no program at {program!r}; `make program` builds it, and PGBASTION_BINARY names it")
    return run_alone(name, test, lambda directory: image.with_program(directory, os.path.realpath(program)))
