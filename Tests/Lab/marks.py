"""Marks that test files share; pytest.ini describes them."""

import os
from functools import partial

import pytest
from Postgres import servers

short = pytest.mark.short
loopback = pytest.mark.loopback
# For tests that make and restore no backup of the cluster state, and run no runbook.
without_backups_and_runbooks = pytest.mark.unaffected_by("Sources/BackupArchive", "Sources/Runbooks", "runbooks")


def needs(download):
    return pytest.mark.needs.with_args(download)


def needs_postgres(*versions):
    return [needs(partial(servers.programs, version)) for version in versions]


def numbers(variable, default):
    """The numbers that an environment variable lists, separated by spaces."""
    return [int(word) for word in os.environ.get(variable, "").split()] or list(default)
