"""Runs runbooks as an operator does, and reports each result for the table of `make test-runbooks`."""

import json
import re

from Lab import expect

RUNS = "/var/lib/pgbastion/runs"
RESULT_MARK = "runbook result:"

# Kills the runner once in every step, right after the step was journaled, and resumes it.
KILL_LOOP = r"""
runs=/var/lib/pgbastion/runs
started() {
    jq -r 'select(.kind == "step_started") | input_filename + .key' $runs/*-$name-*/journal.jsonl 2>/dev/null | sort -u | wc -l
}
command="run $arguments"
for _ in $(seq 200); do
    seen=$(started)
    $program runbook $command $options &
    while kill -0 $! 2>/dev/null && [ "$(started)" = "$seen" ]; do sleep 0.02; done
    sleep 0.0$((RANDOM % 10))
    kill -KILL $! 2>/dev/null
    wait $!
    status=$?
    [ $status = 137 ] || exit $status
    command="resume $(cd $runs && ls -d *-$name-* | tail -n 1)"
    echo "killed; continuing with: $command"
    ! tail -n 1 $runs/${command#resume }/journal.jsonl | grep -q '"kind":"ended"' || exit 0
done
exit 1
"""


def last_run(machine, name):
    """The id and the journal of the newest run of a runbook."""
    run = sorted(path.name for path in machine.path(RUNS).glob(f"*-{name}-*"))[-1]
    return run, [json.loads(line) for line in machine.read(f"{RUNS}/{run}/journal.jsonl").splitlines()]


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


def run_unattended(machine, arguments, confirm=None, kills=False, program="pgbastion"):
    """One command, at most one confirmation, no manual step. With `kills`, the runner is killed in every step."""
    name, options = arguments.split()[0], f"--ssh --confirm {confirm}" if confirm else "--ssh --yes"
    if kills:
        variables = f"name={name} arguments='{arguments}' options='{options}' program={program}"
        output = machine.run(variables + KILL_LOOP, timeout=1200)
        expect(output.count("killed; continuing") >= 3, "the runner was not killed")
    else:
        output = machine.run(f"{program} runbook run {arguments} {options}", timeout=600)
    expect(report(machine, name) == 0, f"{name} had a manual step")
    return output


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
