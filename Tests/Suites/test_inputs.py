"""Which changes make `--resume` run a test again."""

import re
import shutil
import sys
from pathlib import Path

import pytest
from Lab import SOURCE
from Lab.commands import run
from Lab.inputs import FEATURES, Record, Tree
from test_programs import SIMULATED

pytestmark = pytest.mark.source
TEST = "Tests/Area/test_one.py"
FILES: dict[str, str] = {
    TEST: '"""See docs/mentioned.md."""\nimport helper\nfrom Other import shared\n\nPAGE = "docs/typed.md"\n',
    "Tests/Area/helper.py": "def later():\n    from indirect import value\n",
    "Tests/Area/indirect.py": 'value = "docs" / "joined.md"\n',
    "Tests/Area/test_two.py": "",
    "Tests/Area/drivers/client.py": "",
    "Tests/Other/shared.py": "",
    "Tests/Other/for_the_lab.py": "",
    "Tests/Other/unused.py": "",
    "Tests/Lab/lab.py": "from Other import for_the_lab\n",
    "Tests/Lab/README.md": "",
    "Tests/GuardTests/GuardTests.swift": "",
    "Sources/Guard/Guard.swift": "",
    "Sources/VirtualIP/AddressKeeper.swift": "",
    "Sources/VirtualIP/NetworkInterface.swift": "",
    "docs/typed.md": "A vip in prose.\n```sh\npgbastion status\n```\n",
    "docs/joined.md": "",
    "docs/mentioned.md": "",
    "runbooks/one.yaml": "",
    "packaging/unit.in": "",
    "CHANGELOG.md": "",
    ".gitignore": ".build/\n*.o\n",
}


def append(root: Path, name: str, text: str = "# changed\n") -> None:
    (root / name).parent.mkdir(parents=True, exist_ok=True)
    with (root / name).open("a") as file:
        file.write(text)


@pytest.fixture
def root(tmp_path: Path) -> Path:
    run("git", "init", tmp_path)
    for name, text in FILES.items():
        append(tmp_path, name, text)
    run("git", "-C", tmp_path, "add", ".")
    return tmp_path


def key(root: Path, **marks: list[str]) -> str:
    tree = Tree(root)
    return tree.key(tree.inputs(TEST, **marks))


def without_effect(root: Path, names: list[str], **marks: list[str]) -> set[str]:
    """Changes each file in turn, and returns those that leave the key as it was."""
    found = set()
    for name in names:
        before = key(root, **marks)
        append(root, name)
        found |= {name} if key(root, **marks) == before else set()
    return found


def test_only_inputs_change_the_key(root: Path) -> None:
    assert without_effect(root, [*FILES, "Sources/New/New.swift", "Sources/Guard/Guard.o"]) == {
        "Tests/Area/test_two.py",
        "Tests/Other/unused.py",
        "Tests/Lab/README.md",
        "Tests/GuardTests/GuardTests.swift",
        "Sources/VirtualIP/AddressKeeper.swift",
        "Sources/Guard/Guard.o",
        "docs/mentioned.md",
        "CHANGELOG.md",
        ".gitignore",
    }


def test_deletions_and_variables_change_the_key(root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    keys = {key(root)}
    (root / "Sources/Guard/Guard.swift").unlink()
    keys.add(key(root))
    monkeypatch.setenv("SEED", "1 2 3 5 8")
    assert len(keys | {key(root)}) == 3


@pytest.mark.parametrize("name, text", [("Tests/Area/helper.py", 'KEY = "vip.address"\n'), ("docs/typed.md", "```\npgbastion vip\n```\n")])
def test_feature_that_is_named_is_an_input(root: Path, name: str, text: str) -> None:
    append(root, name, text)
    assert not without_effect(root, ["Sources/VirtualIP/AddressKeeper.swift"])


def test_marks_add_and_remove_inputs(root: Path) -> None:
    names = ["Sources/Guard/Guard.swift", "Sources/GuardLink/Link.swift", "Sources/VirtualIP/AddressKeeper.swift"]
    assert without_effect(root, names, extra=["Sources/VirtualIP"], unaffected_by=["Sources/Guard"]) == {"Sources/Guard/Guard.swift"}


def test_record_keeps_every_key_and_the_latest_duration(tmp_path: Path) -> None:
    path = tmp_path / "passed.jsonl"
    Record(path, {"one": "a"}).add("one", 10)
    Record(path, {"one": "b"}).add("one", 20)
    assert [Record(path, {"one": name}).passed for name in "abc"] == [{"one"}, {"one"}, set()]
    assert Record(path, {}).seconds == {"one": 20}


def test_resume_repeats_failed_and_affected_tests(root: Path) -> None:
    for name in ("Lab", "Postgres"):
        shutil.copytree(SOURCE / "Tests" / name, root / "Tests" / name, dirs_exist_ok=True)
    for name in ("conftest.py", "pytest.ini"):
        shutil.copy(SOURCE / "Tests" / name, root / "Tests")
    tests = "@pytest.mark.inputs('docs')\ndef test_narrow(): assert True\ndef test_broad(): assert True\ndef test_failing(): assert False\n"
    append(root, "Tests/Area/test_two.py", f"import pytest\n{tests}")

    def resume() -> set[str]:
        output = run(sys.executable, "-B", "-m", "pytest", "-q", "Tests/Area/test_two.py", "--resume", cwd=root, check=False)
        return set(re.findall(r"\d s  \S+::test_(\w+)", output))

    assert resume() == {"narrow", "broad", "failing"}
    append(root, "CHANGELOG.md")
    assert resume() == {"broad", "failing"}


def test_shared_files_of_features_exist() -> None:
    assert not [name for feature in FEATURES for name in feature.shared if not (SOURCE / feature.directory / f"{name}.swift").exists()]


def test_simulator_imports_only_the_simulated_targets() -> None:
    folders = ["Tests/Support/Simulate", "Tests/Support/SimulationKit", *(f"Sources/{name}" for name in SIMULATED)]
    texts = [path.read_text() for folder in folders for path in (SOURCE / folder).rglob("*.swift")]
    imported = {name for text in texts for name in re.findall(r"(?m)\bimport (\w+)$", text)}
    assert {name for name in imported if (SOURCE / "Sources" / name).is_dir()} == set(SIMULATED)
