"""What `make check` selects."""

import pytest
from check import SLOW, select
from Lab import SOURCE

pytestmark = pytest.mark.source


def test_every_module_has_tests() -> None:
    for module in [*SOURCE.glob("Sources/*"), *SOURCE.glob("Tests/Support/*")]:
        targets = select([f"{module.relative_to(SOURCE)}/File.swift"]) - {"TidyTests"}
        assert targets and not targets & SLOW, f"{module.name} needs a row in TESTED_BY"
        assert all((SOURCE / "Tests" / target).is_dir() for target in targets - {"Simulate"}), module.name


def test_changed_files_select_their_targets() -> None:
    assert select(["docs/sites.md", "Tests/RemovedTests/Old.swift"]) == {"TidyTests"}
    assert select(["Sources/Guard/GuardLoop.swift", "Tests/HostTests/HostTests.swift"]) == {"TidyTests", "GuardTests", "HostTests"}
    assert select(["Sources/RaftCore/Raft.swift"]) == {"TidyTests", "RaftCoreTests", "Simulate"}
    assert select(["Sources/Recovery/NodeReset.swift", "runbooks/pitr.yaml"]) == {"TidyTests", "BastionTests", "RunbooksTests"}
