"""When the scheduler starts more tests than there are processors."""

import pytest
from Lab.processors import WINDOW_SECONDS, Processors

pytestmark = pytest.mark.source


def after(idle_by_second):
    processors, total = Processors(2), 0
    processors.note(0, total)
    for second, idle in enumerate(idle_by_second, start=1):
        total += idle
        processors.note(second, total)
    return processors


def test_a_busy_machine_runs_one_test_on_each_processor():
    processors = after([0.1] * 60)
    assert [processors.have_room(running) for running in range(4)] == [True, True, False, False]


def test_only_the_whole_last_window_counts():
    assert after([0] * 60 + [0.5] * WINDOW_SECONDS).have_room(2)
    assert not after([2] * 60 + [0] * WINDOW_SECONDS).have_room(2)
    assert not after([2] * (WINDOW_SECONDS - 1)).have_room(2)


def test_a_new_test_is_measured_before_the_next_starts():
    processors = after([2] * 60)
    processors.forget()
    assert not processors.have_room(3)
