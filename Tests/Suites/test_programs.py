"""Test programs that are not written for pytest: the Swift tests, the linters and the checks of the package."""

import os
import signal
import subprocess

import pytest
from check import ADAPTERS
from Lab import SOURCE, expect
from Lab.marks import short

BUILD = SOURCE / ".build/install"
SWIFT_TESTS = [BUILD / "release/pgbastionPackageTests.xctest", "--testing-library", "swift-testing"]
# Network interfaces and namespaces are made by root only.
ROOT_TESTS = r"^(VirtualIP|Guide)Tests\."
SCENARIOS = r"^ScenarioTests\."
FIRST_SCENARIOS, SECOND_SCENARIOS = (rf"{SCENARIOS}ScenarioTests/{suites}" for suites in ("[A-I]", "([M-Q]|Re)"))
OWN_NETWORK = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
# The targets that SimulationKit depends on; test_inputs.py compares them with the imports.
SIMULATED = ["ClusterModel", "RaftCore", "FailoverCore", "NodeCore", "DataCore", "Digests", "COpenSSL"]
NOT_SIMULATED = [f"Sources/{path.name}" for path in sorted(SOURCE.glob("Sources/*")) if path.name not in SIMULATED]


def execute(*command, **variables):
    environment = os.environ | {name: str(value) for name, value in variables.items()}
    process = subprocess.Popen(command, cwd=SOURCE, stdin=subprocess.DEVNULL, env=environment, process_group=0)
    try:
        status = process.wait()
    finally:
        # After a timeout or an interruption. SIGKILL would keep a script from stopping its servers.
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGTERM)
            process.wait(60)
    expect(status == 0, f"exit status {status}: {' '.join(map(str, command))}")


@pytest.mark.source
@pytest.mark.parametrize("command", ["Lint/lint.py", "Lint/test_lint.py", "Formats/formats.py", "Mutations/mutations.py --check"])
def test_source(command):
    execute(*f"Tests/{command}".split())


@short
@pytest.mark.swift
@pytest.mark.timeout(3600)
@pytest.mark.parametrize(
    "prefix, selection",
    [
        pytest.param(OWN_NETWORK, ["--no-parallel", "--filter", FIRST_SCENARIOS], id="scenarios-1"),
        pytest.param(OWN_NETWORK, ["--no-parallel", "--filter", SECOND_SCENARIOS], id="scenarios-2"),
        pytest.param(
            OWN_NETWORK, ["--no-parallel", "--filter", SCENARIOS, "--skip", FIRST_SCENARIOS, "--skip", SECOND_SCENARIOS], id="scenarios-3"
        ),
        pytest.param(OWN_NETWORK, ["--no-parallel", "--filter", ADAPTERS], id="adapters"),
        pytest.param(["nice"], ["--skip", SCENARIOS, "--skip", ADAPTERS, "--skip", ROOT_TESTS], id="pure"),
        pytest.param([], ["--no-parallel", "--filter", ROOT_TESTS], id="virtual-ip-and-guide", marks=pytest.mark.guide),
    ],
)
def test_swift(program, prefix, selection):
    execute("Tests/run.sh", *prefix, *SWIFT_TESTS, *selection, PGBASTION_BINARY=program, SWIFT_BACKTRACE="enable=no")


@short
def test_model_of_the_protocol():
    execute("nice", "Tests/Model/check.sh")


@short
def test_contents_of_the_package():
    execute("bash", "Tests/Packages/package.sh", BUILD)


@pytest.mark.conformance
@pytest.mark.inputs("Tests/Conformance", "Sources")
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("examples", [pytest.param(1, marks=short), 20])
def test_conformance_of_the_api(program, examples):
    execute("bash", "Tests/Conformance/run.sh", program, str(examples))


@pytest.mark.deb
@pytest.mark.inputs("Tests/Packages", "Sources", "completions", "docs/container.md", "docs/first-hour.md")
@pytest.mark.timeout(3600)
def test_packages_on_a_new_debian(program):
    execute("Tests/Packages/run.sh", BUILD, subprocess.check_output([program, "--version"], text=True).split()[1])


@pytest.mark.runbooks
@pytest.mark.inputs("Sources")
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("words", ["lint --strict", "test runbooks/tests --coverage --strict", "test runbooks/tests --on sandbox"])
def test_shipped_runbooks(program, words):
    execute(program, "runbook", *words.split(), "--dir", "runbooks")


@pytest.mark.simulation
@pytest.mark.inputs("Tests/Support/SimulationKit", "Tests/Support/Simulate", "Tests/Mutations", "Tests/simulate.sh")
@pytest.mark.unaffected_by(*NOT_SIMULATED, "packaging", "runbooks")
@pytest.mark.timeout(8 * 3600)
@pytest.mark.parametrize("arguments", ["simulate", "simulate SITES=1 SEEDS=10000", "mutations"])
def test_simulator(arguments):
    execute("nice", "make", *arguments.split())
