"""The fixture and the options of the system tests; Lab/README.md shows how to use them."""

import os
from pathlib import Path

import pytest
from Lab import SOURCE, Lab
from Lab.loopback import LoopbackLab
from Lab.scheduler import Scheduler

FAILURE = pytest.StashKey[BaseException]()


def pytest_addoption(parser):
    parser.addoption("--program", type=Path, default=SOURCE / ".build/install/pgbastion", help="the program under test")
    parser.addoption("--package", type=Path, help="the .deb that machines install (default: the one in .build/lab-package)")
    parser.addoption("--jobs", type=int, default=2 * os.cpu_count(), help="the most tests that run at the same time")
    parser.addoption("--resume", action="store_true", help="skip the tests that have passed with the same inputs, and record the others")
    parser.addoption("--list", action="store_true", help="only list the tests that would run, with their recorded durations")
    parser.addoption("--build", help="a shell command that runs beside the first tests; those marked `swift` wait for it")


def pytest_runtestloop(session):
    if session.config.option.collectonly or session.testsfailed:
        return None
    Scheduler(session).run()
    return True


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    if call.excinfo:
        item.stash[FAILURE] = call.excinfo.value
    yield


@pytest.fixture
def program(pytestconfig) -> Path:
    return pytestconfig.option.program.resolve()


@pytest.fixture
def lab(request, program):
    """Makes clusters. The closing checks run after the test, and whatever it has started ends with its namespaces."""
    results = Scheduler.results_of(request.node)
    is_loopback = request.node.get_closest_marker("loopback")
    made = LoopbackLab(program, results) if is_loopback else Lab(request.config.stash[Scheduler.IMAGE], results, verbose=True)
    made.open()
    yield made
    made.close(request.node.stash.get(FAILURE, None))


@pytest.fixture
def desk(lab):
    """`lab.workstation`, booted before the nodes, so that `lab.cluster` gives it a context."""
    return lab.workstation
