#!/usr/bin/env python3
"""manual.py DIRECTORY: the installed manual has every page of the source, and each of its links leads to an installed file."""

import re
import sys
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]


def problems(manual):
    for page in [SOURCE / "README.md", *sorted(SOURCE.glob("docs/**/*.md"))]:
        name = page.relative_to(SOURCE)
        if not (manual / name).is_file():
            yield f"{name} is not installed"
            continue
        prose = re.sub(r"(?ms)^ *```.*?^ *```|`[^`\n]*`", "", (manual / name).read_text())
        for link in re.findall(r"\]\((?![a-z]+:)([^)#\s]+)[^)]*\)", prose):
            target = ((manual / name).parent / link).resolve()
            if not (target.exists() and target.is_relative_to(manual)):
                yield f"{name} links to {link}, which is not installed"


if __name__ == "__main__":
    sys.exit("\n".join(problems(Path(sys.argv[1]).resolve())) or None)
