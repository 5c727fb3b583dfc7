"""formats.py on a tree of a few lines."""

import shutil
from pathlib import Path

import pytest
from Lab.commands import run

pytestmark = pytest.mark.source
FILES = {
    "Sources/Operations/Catalogue/BuildInformation.swift": 'static let version = "2.0.0"\n',
    "Sources/Operations/Shapes.swift": "struct Shape: Codable {\n    var width: Int\n}\n",
    "Sources/Core/Roots.swift": "extension JournalLine {\n    enum Kind { case started }\n}\n"
    "extension BootstrapPolicy {\n    enum OperatorAction { case reset }\n}\nprotocol Stored: Codable {}\n",
    "docs/upgrading.md": "\n| 1.0.0 | abc |\n",
}


@pytest.fixture
def tree(tmp_path):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    for directory in ("Tests/Formats", "Sources/New"):
        (tmp_path / directory).mkdir(parents=True)
    shutil.copy(Path(__file__).with_name("formats.py"), tmp_path / "Tests/Formats")
    assert formats(tmp_path, "--record").status == 0
    return tmp_path


def formats(tree, *options):
    return run(tree / "Tests/Formats/formats.py", *options, check=False)


@pytest.mark.parametrize(
    "source, line",
    [
        ("struct Mark: Codable {\n    var count: Int\n}\n", "Mark: var count: Int"),
        ("struct Mark: Stored {\n    var count: Int\n}\n", "Mark: var count: Int"),
        ("struct Mark {\n    var count: Int\n}\nextension Mark: Encodable {}\n", "Mark: var count: Int"),
        ("struct Mark: Codable {\n    var shape: Shape\n}\n", "Shape: var width: Int"),
        ("let shape = try JSONText.decode(Shape.self, from: bytes)\n", "Shape: var width: Int"),
    ],
    ids=["codable", "protocol", "extension", "part", "decoded"],
)
def test_a_new_format_is_found(tree, source, line):
    (tree / "Sources/New/Mark.swift").write_text(source)
    output = formats(tree)
    assert output.status == 1 and f"+{line}" in output


@pytest.mark.parametrize("is_released", [False, True])
def test_only_a_version_in_development_is_recorded_again(tree, is_released):
    (tree / "Sources/New/Mark.swift").write_text("struct Mark: Codable { var count: Int }\n")
    if is_released:
        (tree / "docs/upgrading.md").write_text("\n| 2.0.0 | def |\n")
    assert (formats(tree, "--record").status, formats(tree).status) == ((1, 1) if is_released else (0, 0))
