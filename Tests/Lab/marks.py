"""Marks that test files share; pytest.ini describes them."""

import os
from functools import partial

import pytest
from Postgres import servers

short = pytest.mark.short
loopback = pytest.mark.loopback

# The program of a released version, which may be packed with xz.
OLD_PROGRAM = os.environ.get("OLD_PROGRAM", "")
needs_old_program = pytest.mark.skipif(not OLD_PROGRAM, reason="OLD_PROGRAM is not set")


def needs(download):
    return pytest.mark.needs.with_args(download)


def needs_postgres(*versions):
    return [needs(partial(servers.programs, version)) for version in versions]


def numbers(variable, default):
    """The numbers that an environment variable lists, separated by spaces."""
    return [int(word) for word in os.environ.get(variable, "").split()] or list(default)
