"""What `make check` selects."""

import re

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


def test_every_test_target_links_alone() -> None:
    """SwiftPM finds an undeclared module in a full build, but `make check` builds only the declared ones."""
    manifest = (SOURCE / "Package.swift").read_text()
    declarations = re.split(r"\.(?:target|testTarget|executableTarget|systemLibrary)\(\s*name: ", manifest)[1:]
    named = {names[0]: names[1:] for names in (re.findall(r'"(\w+)"', text) for text in declarations)}
    for target in filter(lambda name: name.endswith("Tests"), named):
        reached, pending = set(), [target]
        while pending:
            reached.add(name := pending.pop())
            pending += [each for each in named[name] if each in named and each not in reached]
        text = "".join(path.read_text() for path in (SOURCE / "Tests" / target).rglob("*.swift"))
        imported = set(re.findall(r"(?m)^(?:@testable )?import (\w+)$", text)) & named.keys()
        assert imported <= reached, f"Package.swift: {target} does not depend on {sorted(imported - reached)}"
