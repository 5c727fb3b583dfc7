"""The README quotes docs/performance.md, which the benchmark writes."""

import re

import pytest
from Lab import SOURCE

pytestmark = pytest.mark.source
NUMBER = r"\d[\d,]*(?:\.\d+)?"


def cells(text):
    """Of every table row below the heads, without the first column."""
    rows = re.findall(r"(?m)^\|(?!-).*\|$(?!\n\|-)", text)
    return [cell.strip() for row in rows for cell in row.split("|")[2:-1]]


def unmeasured(table, page):
    """The figures with a unit in `table` that are no median of `page`, rounded. Milliseconds may be microseconds there."""
    medians = [float(found[0].replace(",", "")) for cell in cells(page) if (found := re.match(NUMBER, cell))]
    missing = []
    for cell in cells(table):
        if quoted := re.fullmatch(rf"((?:{NUMBER}(?:, | and )?)+) (s|ms|µs|MiB)", cell):
            scales = (1, 1000) if quoted[2] == "ms" else (1,)
            for figure in re.findall(r"\d+(?:\.\d+)?", quoted[1]):
                tolerance = 0.5001 * 10 ** -len(figure.partition(".")[2])
                if not any(abs(median / scale - float(figure)) <= tolerance for median in medians for scale in scales):
                    missing.append(figure)
    return missing


def test_a_figure_that_was_not_measured_is_found():
    page = "| Figure | 7 |\n|---|---|\n| a, s | 0.233 (0.111 to 0.300) |\n| b, µs | 431, **9.00 x** |\n"
    table = "| Figure | ours |\n|---|---|\n| a | 0.23, 0.11 and 9.0 s |\n| b | 0.43 ms |\n| c | 7 s |\n"
    assert unmeasured(table, page) == ["0.11", "9.0", "7"]


def test_every_figure_of_the_readme_was_measured():
    table = (SOURCE / "README.md").read_text().split("\n## Performance\n")[1].split("\n## ")[0]
    assert cells(table)
    assert unmeasured(table, (SOURCE / "docs/performance.md").read_text()) == []
