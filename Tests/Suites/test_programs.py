"""Test programs that are not written for pytest: the Swift tests, the linters and the checks of the package."""

import os
import signal
import subprocess

import pytest
from check import ADAPTERS
from Lab import SOURCE, expect
from Lab.marks import short
from Lab.namespaces import make_mounts_private, make_reachable

BUILD = SOURCE / ".build/install"
SWIFT_TESTS = [BUILD / "release/pgbastionPackageTests.xctest", "--testing-library", "swift-testing"]
# Network interfaces and namespaces are made by root only.
VIRTUAL_IP, GUIDE = r"^VirtualIPTests\.", r"^GuideTests\."
SCENARIOS, SIMULATIONS = r"^ScenarioTests\.", r"^SimulationTests\."
# These mostly wait for servers, so they run in two halves.
POSTGRES, FIRST_POSTGRES = r"^PostgresControlTests\.", r"^PostgresControlTests\.[A-M]"
THREE_NODES, BACKUPS, MONITORING = (rf"{SCENARIOS}ScenarioTests/{suite}/" for suite in ("ThreeNodes", "Backups", "Monitoring"))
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


def group(name, mark, prefix, only=None, without=()):
    """What runs with `nice` is computation, which may use all processors. The tests of the other groups run one at a time."""
    selection = [*(["--filter", only] if only else []), *(word for pattern in without for word in ("--skip", pattern))]
    return pytest.param(prefix, selection if "nice" in prefix else ["--no-parallel", *selection], id=name, marks=mark)


@pytest.mark.swift
@pytest.mark.timeout(3600)
@pytest.mark.parametrize(
    "prefix, selection",
    [
        group("three-nodes", short, OWN_NETWORK, THREE_NODES),
        group("postgres-1", short, OWN_NETWORK, FIRST_POSTGRES),
        group("postgres-2", short, OWN_NETWORK, POSTGRES, without=[FIRST_POSTGRES]),
        group("pure", short, ["nice"], without=[SCENARIOS, SIMULATIONS, ADAPTERS, VIRTUAL_IP, GUIDE]),
        group("adapters", short, OWN_NETWORK, ADAPTERS, without=[POSTGRES]),
        group("backups", short, OWN_NETWORK, BACKUPS),
        group("simulations", short, ["nice"], SIMULATIONS),
        group("virtual-ip", short, [], VIRTUAL_IP),
        group("monitoring", pytest.mark.scenarios, OWN_NETWORK, MONITORING),
        group("other-scenarios", pytest.mark.scenarios, OWN_NETWORK, SCENARIOS, without=[THREE_NODES, BACKUPS, MONITORING]),
        group("guide", pytest.mark.guide, [], GUIDE),
        group("all-seeds", pytest.mark.simulation, ["nice", "env", "PGBASTION_ALL_SEEDS=1"], SIMULATIONS),
    ],
)
def test_swift(program, prefix, selection):
    # An exit test starts the test program again, as user postgres.
    make_mounts_private()
    make_reachable(BUILD)
    execute("Tests/run.sh", *prefix, *SWIFT_TESTS, *selection, PGBASTION_BINARY=program, SWIFT_BACKTRACE="enable=no")


@pytest.mark.simulation
@pytest.mark.inputs("Tests/Model")
def test_model_of_the_protocol():
    execute("nice", "Tests/Model/check.sh")


@short
def test_contents_of_the_package():
    execute("bash", "Tests/Packages/package.sh", BUILD)


@pytest.mark.conformance
@pytest.mark.inputs("Tests/Conformance", "Sources")
@pytest.mark.timeout(3600)
def test_conformance_of_the_api(program):
    execute("bash", "Tests/Conformance/run.sh", program, "20")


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
