"""Runs runbooks as an operator does, and reports each result for the table of `make test-runbooks`."""

import json
import re
import shlex

from Lab import expect

RESULT_MARK = "runbook result:"
KILLS_MARK = "runbook kills:"
HELD = 7

# Kills the runner once in every step, right after the step was journaled, and resumes it. Exits with the status of the run.
KILL_LOOP = r"""
started() {
    jq -r 'select(.kind == "step_started") | input_filename + .key' $runs/*-$name-*/journal.jsonl 2>/dev/null | sort -u | wc -l
}
has_grown() {
    for journal in $runs/*-$name-*/journal.jsonl; do [ -e $journal ] && ! [ $journal -ot .polled ] && echo >.polled && return; done
    return 1
}
for _ in $(seq 200); do
    seen=$(started)
    eval "exec pgbastion runbook $command $options" &
    while kill -0 $! 2>/dev/null && { ! has_grown || [ "$(started)" = "$seen" ]; }; do sleep 0.02; done
    sleep 0.0$((RANDOM % 10))
    kill -KILL $! 2>/dev/null
    wait $!
    status=$?
    [ $status = 137 ] || exit $status
    journal=$(ls -t $runs/*-$name-*/journal.jsonl | head -n 1)
    command="resume $(basename $(dirname $journal))"
    echo "killed; continuing with: $command"
    status=$(tail -n 1 $journal | jq 'select(.kind == "ended") | .exit' 2>/dev/null)
    # The run has ended, and may have been killed before it released its lock.
    [ "$status" != 0 ] || eval "pgbastion runbook $command $options"
    [ -z "$status" ] || exit $status
done
exit 1
"""

# Kills the runner $delay seconds into the first step whose key begins with $key and is not in $passed. A held run has ended by itself.
# Without $delay, its journal cannot grow from then on, as on a full disk: it exits when the step is done, without recording that.
KILL_ONCE = r"""
before=$(ls $runs 2>/dev/null)
eval "exec pgbastion runbook run $arguments" &
until run=$(ls $runs 2>/dev/null | grep -vxF "$before") && [ -e $runs/$run/journal.jsonl ]; do
    kill -0 $! || exit 1
    sleep 0.02
done
started='"key":"([^"]*)".*"kind":"step_started"'
while read -r line || { kill -0 $! 2>/dev/null && sleep 0.01; }; do
    [[ $line =~ $started && ${BASH_REMATCH[1]} == "$key"* && " $passed " != *" ${BASH_REMATCH[1]} "* ]] && break
done <$runs/$run/journal.jsonl
if [ "$delay" ]; then
    sleep $delay
    kill -KILL $! 2>/dev/null
else
    prlimit --pid $! --core=0 --fsize=$(stat --format=%s $runs/$run/journal.jsonl)
fi
wait
"""


def last_run(machine, name):
    """The id and the journal of the newest run of a runbook."""
    journals = machine.path(machine.runs).glob(f"*-{name}-*/journal.jsonl")
    run = max(journals, key=lambda path: path.stat().st_mtime_ns).parent.name
    return run, [json.loads(line) for line in machine.read(f"{machine.runs}/{run}/journal.jsonl").splitlines()]


def report(machine, name, expected="succeeded", result=None):
    """Checks the status of the newest run, prints its line of the table, and returns the number of steps that a person did."""
    _, journal = last_run(machine, name)
    done = {line["key"]: line["step_kind"] for line in journal if line["kind"] == "step_ended" and line["outcome"] != "skipped"}
    remote = {line["key"] for line in journal if line["kind"] == "step_ended" and line["outcome"] == "succeeded"}
    # A killed runner cannot journal the end of an operation whose effect the resumed one finds.
    remote |= {line["key"] for line in journal if line["kind"] == "step_started"} - done.keys()
    manual = sum(kind == "manual" and f"remote.{key}#1" not in remote for key, kind in done.items())
    expect(journal[-1].get("status") == expected, f"{name} ended with {journal[-1]}")
    print(RESULT_MARK, name, manual, result or expected, flush=True)
    return manual


def plan_of(machine, arguments):
    plan = json.loads(machine.run(f"pgbastion runbook plan {arguments} -o json 2>/dev/null", check=False, log=False, timeout=600))
    return plan.get("data") or plan


def consent(confirm):
    """The options that answer every question. `confirm` lists the words to type."""
    return "--yes" + "".join(f" --confirm {word}" for word in (confirm or "").split())


def assignments(**values):
    return "".join(f"{name}={shlex.quote(str(value))}\n" for name, value in values.items())


def run_unattended(machine, arguments, confirm=None, kills=False, holds=None, manual=0, access="--ssh"):
    """Runs a runbook to its end, as its plan has said. `confirm` lists the words to type. `kills` kills the runner in every step.

    `holds` maps the steps that must wait for an acknowledgement, in order, to a function that does their work. `manual` is the number of
    further steps that are left to a person, who reads run.log. `access` has the options for ssh, which every command needs.
    """
    name, holds = arguments.split()[0], holds or {}
    plan, options = plan_of(machine, f"{arguments} {access}"), f"{access} {consent(confirm)}"

    def execute(command, status):
        loop = assignments(name=name, command=command, options=options, runs=machine.runs) + KILL_LOOP
        script = loop if kills else f"pgbastion runbook {command} {options}"
        if manual:
            script = f"set -o pipefail; ({script}) 2>&1 | tee --append run.log"
        output = machine.run(script, check=False, timeout=1200 if kills else 900)
        expect(output.status == status, f"exit status {output.status} instead of {status}: runbook {command}\n{output}")
        return output

    command, output = f"run {arguments}", ""
    for step, work in holds.items():
        output += execute(command, HELD)
        run, journal = last_run(machine, name)
        expect((journal[-1]["status"], journal[-1]["step"]) == ("held", step), f"{name} does not wait at {step}: {journal[-1]}")
        work()
        command = f"resume {run} --ack {step}"
    output += execute(command, 0)
    _, journal = last_run(machine, name)
    expect(report(machine, name) == len(holds) + manual, f"{name} did not have {len(holds) + manual} manual steps")
    expect_agreement(plan, journal)
    if kills:
        count, steps = output.count("killed; continuing"), {line["key"] for line in journal if line["kind"] == "step_started"}
        expect(count >= min(3, len(steps) // 3), "the runner was not killed")
        print(KILLS_MARK, name, count, len(steps), flush=True)
    return output


def kill_in_step(machine, arguments, delay, key="", passed=()):
    """Starts a run, and kills it in the first step whose key begins with `key` and is not one of `passed`. Returns the journal.

    It is killed `delay` seconds into the step; with None, it dies when the step is done and not yet journaled.
    """
    values = assignments(arguments=arguments, runs=machine.runs, key=key, passed=" ".join(passed), delay="" if delay is None else delay)
    output = machine.run(values + KILL_ONCE, timeout=600, check=False, log=False)
    machine.lab.log(f"{machine.name}# pgbastion runbook run {arguments}  # killed, delay {delay}\n{output}")
    expect(output.status == 0, f"the run did not start:\n{output}")
    return last_run(machine, arguments.split()[0])[1]


def expect_agreement(plan, journal):
    """The plan was feasible, and had every operation of the run. The Raft leader may move by itself, and a plan cannot know it."""
    checks = plan["preconditions"] + plan["postconditions"]
    blocking = [check for check in checks if check["status"] != "pass" and check["level"] == "block"]
    failures = [warning for warning in plan["warnings"] if "would fail" in warning]
    expect(not blocking and not failures, f"the run has succeeded, but its plan was not feasible: {blocking} {failures}")
    planned = {
        (step["id"], step["item"], call["operation"])
        for step in plan["steps"] + plan["always"]
        for call in [step, *step.get("remote", [])]
    }
    done = {(line["id"], line["item"], line["operation"]) for line in journal if line["kind"] == "step_started" and line["operation"]}
    unplanned = {call for call in done - planned if call[2] != "raft.transfer"}
    expect(not unplanned, f"the plan lacked {unplanned}")


def run_attended(machine, arguments):
    """On a terminal, agreeing to every question."""
    output = machine.type(f"pgbastion runbook run {arguments}", timeout=600)
    report(machine, arguments.split()[0])
    return output


def run_until_held(machine, arguments):
    """Returns the id of a run that waits for an acknowledgement."""
    output = machine.run(f"pgbastion runbook run {arguments}", check=False, timeout=600)
    expect(output.status == HELD, f"the run is not held:\n{output}")
    return re.search(r"^run (\S+);", output, re.MULTILINE)[1]
