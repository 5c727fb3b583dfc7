"""Runs runbooks as an operator does, and reports each result for the table of `make test-runbooks`."""

import json
import re
import shlex

from Lab import expect

RESULT_MARK = "runbook result:"

# Kills the runner once in every step, right after the step was journaled, and resumes it.
KILL_LOOP = r"""
runs=${runs:-/var/lib/pgbastion/runs}
before=$(ls $runs 2>/dev/null)
started() {
    jq -r 'select(.kind == "step_started") | input_filename + .key' $runs/*-$name-*/journal.jsonl 2>/dev/null | sort -u | wc -l
}
has_grown() {
    for journal in $runs/*-$name-*/journal.jsonl; do [ -e $journal ] && ! [ $journal -ot .polled ] && echo >.polled && return; done
    return 1
}
command="run $arguments"
for _ in $(seq 200); do
    seen=$(started)
    eval "exec pgbastion runbook $command $options" &
    while kill -0 $! 2>/dev/null && { ! has_grown || [ "$(started)" = "$seen" ]; }; do sleep 0.02; done
    sleep 0.0$((RANDOM % 10))
    kill -KILL $! 2>/dev/null
    wait $!
    status=$?
    [ $status = 137 ] || exit $status
    command="resume $(ls $runs | grep -vxF "$before")"
    echo "killed; continuing with: $command"
    ! tail -n 1 $runs/${command#resume }/journal.jsonl | grep -q '"kind":"ended"' || exit 0
done
exit 1
"""


def last_run(machine, name):
    """The id and the journal of the newest run of a runbook."""
    run = sorted(path.name for path in machine.path(machine.runs).glob(f"*-{name}-*"))[-1]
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


def run_unattended(machine, arguments, confirm=None, kills=False):
    """One command and no manual step, as its plan has said. `confirm` lists the words to type. `kills` kills the runner in every step."""
    name, options = arguments.split()[0], "--ssh --yes" + "".join(f" --confirm {word}" for word in (confirm or "").split())
    plan = json.loads(machine.run(f"pgbastion runbook plan {arguments} --ssh -o json 2>/dev/null", check=False, log=False, timeout=600))
    if kills:
        values = {"name": name, "arguments": arguments, "options": options, "runs": machine.runs}
        output = machine.run(" ".join(f"{key}={shlex.quote(value)}" for key, value in values.items()) + KILL_LOOP, timeout=1200)
        steps = {line["key"] for line in last_run(machine, name)[1] if line["kind"] == "step_started"}
        expect(output.count("killed; continuing") >= min(3, len(steps) // 3), "the runner was not killed")
    else:
        output = machine.run(f"pgbastion runbook run {arguments} {options}", timeout=900)
    expect(report(machine, name) == 0, f"{name} had a manual step")
    expect_agreement(plan.get("data") or plan, last_run(machine, name)[1])
    return output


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
    expect(output.status == 7, f"the run is not held:\n{output}")
    return re.search(r"^run (\S+);", output, re.MULTILINE)[1]
