"""The shell commands of a documentation page, and the machines that the page names for them."""

import re
from dataclasses import dataclass

from .commands import SOURCE, expect


@dataclass(frozen=True)
class Block:
    # Named in bold (`On **node2**, then on **node3**:`) since the previous block; if none is, those of the previous block.
    machines: list[str]
    text: str


def blocks(page: str, heading: str | None = None) -> list[Block]:
    """The `bash`, `sh` and unlabelled code blocks of `page` (relative to the source tree), or of a section with its subsections."""
    found, machines, named, depth = [], [], [], None if heading else 0
    parts = r"^(?P<indent> *)```(?P<language>\w*)\n(?P<code>(?s:.*?))^ *```$|^(?P<marks>#+) (?P<title>.*)$|\*\*(?P<machine>[a-z]+\d+)\*\*"
    for part in re.finditer(parts, (SOURCE / page).read_text(), re.MULTILINE):
        if depth is None:
            depth = len(part["marks"]) if part["title"] == heading else None
        elif part["marks"] and len(part["marks"]) <= depth:
            break
        elif part["machine"]:
            named.append(part["machine"])
        elif part["language"] in ("", "bash", "sh"):
            machines, named = list(dict.fromkeys(named)) or machines, []
            found.append(Block(machines, re.sub(f"(?m)^{part['indent']}", "", part["code"])))
    expect(found, f"{page} has no commands under the heading {heading!r}")
    return found
