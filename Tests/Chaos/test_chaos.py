"""Random faults on three machines under load; chaos.py says what must hold."""

import random
from types import SimpleNamespace

import pytest
from chaos import SubscribedChaos
from Lab.marks import numbers, short, without_backups_and_runbooks

(MINUTES,), (FIRST_ROUND,) = numbers("MINUTES", [10]), numbers("FIRST_ROUND", [0])
SEED = numbers("SEED", [random.randrange(1_000_000)])[0]


@pytest.mark.chaos
@without_backups_and_runbooks
@pytest.mark.timeout(60 * MINUTES + 1800)
@pytest.mark.parametrize("minutes, seed", [pytest.param(2, 1, marks=short, id="short"), pytest.param(MINUTES, SEED, id="long")])
def test_no_fault_leaves_an_outage(lab, minutes, seed):
    lab.verbose = False
    SubscribedChaos(SimpleNamespace(minutes=minutes, seed=seed, first=FIRST_ROUND), lab).go()
