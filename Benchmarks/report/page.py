"""docs/performance.md, written section by section."""

import math
import pathlib
import re

from figures import is_kept, ratio
from svg import bars, number, plain

TEMPLATE = pathlib.Path(__file__).with_name("performance.template")


def write_page(found, page):
    """found: the figures of some sections, by name. The others stay as they are on the page, with their own date and program."""
    parts = dict(re.findall(r"(?ms)^<!-- section (\w+) -->\n\n(.*?)\n\n<!-- end -->$", page.read_text()))
    parts |= {name: section(figures, page.parent / "images") for name, figures in found.items()}

    def marked(place):
        return f"<!-- section {place[1]} -->\n\n{parts.get(place[1], 'Not measured.')}\n\n<!-- end -->"
    page.write_text(re.sub(r"\{\{(\w+)}}", marked, TEMPLATE.read_text()))


def section(found, images):
    parts = [found["method"].replace("\n", " ").strip(), source(found), *tables(found, has_limits=found.get("shows_limits", False))]
    for plot in found.get("plots") or []:
        images.mkdir(exist_ok=True)
        path = images / f"performance-{plot['name']}.svg"
        path.write_text(bars(plot["title"], plot["unit"], plot["groups"]))
        parts.append(f"![{plot['title']}](images/{path.name})")
    return "\n\n".join(parts)


def tables(found, has_limits=True):
    parts = [table(found["rows"], has_limits)] if found.get("rows") else []
    for title, rows in (found.get("tables") or {}).items():
        parts += [f"### {title}", table(rows, has_limits)]
    return parts + [f"{plot['title']}\n{points(plot)}" for plot in found.get("plots") or [] if "lines" in plot]


def points(plot):
    """The figures of a curve."""
    places = sorted({place for line in plot["lines"].values() for place, _ in line})
    rows = [[plot["across"], *(f"{place:,}" for place in places)]]
    for name, line in plot["lines"].items():
        values = dict((place, value(one)) for place, one in line)
        rows.append([f"{name}, {plot['up']}", *(values.get(place, "") for place in places)])
    rows.insert(1, ["---"] * len(rows[0]))
    return "\n".join("| " + " | ".join(cells) + " |" for cells in rows)


def source(found):
    """When, what and how often it was measured, and on how busy a machine."""
    rounds = f"{found['rounds']} round{'s' if found['rounds'] != 1 else ''}"
    text = f"Measured on {found['when']} with {found['program']}, on {found['machine']}. "
    text += f"{rounds}; other programs took {found['others'] * 100:.0f} % of the CPU time."
    if found.get("problems"):
        text += f" **Not everything could be measured:** {'; '.join(found['problems'])}."
    return text


def table(rows, has_limits=True):
    rivals = list(dict.fromkeys(name for one in rows for name in one["rivals"]))
    has_limits = has_limits and any(one["must"] is not None or one["goal"] is not None for one in rows)
    head = ["Figure", "pgbastion", *rivals, *(["Must", "Goal"] if has_limits else [])]
    lines = ["| " + " | ".join(head) + " |", "|" + "---|" * len(head)]
    for one in rows:
        cells = [f"{one['figure']}, {one['unit']}" if one["unit"] else one["figure"], value(one["ours"])]
        for name in rivals:
            cells.append(rival(one, name))
        if has_limits:
            cells += [limit(one, "must"), limit(one, "goal")]
        lines.append("| " + " | ".join(cells) + " |")
    return "\n".join(lines)


def value(one):
    if one is None:
        return "–"
    if one["most"] == math.inf:
        return "not in time" if one["least"] == math.inf else f"{number(one['least'])}, or not in time"
    if number(one["least"]) == number(one["most"]):
        return number(one["median"])
    return f"{number(one['median'])} ({number(one['least'])} to {number(one['most'])})"


def rival(one, name):
    if name not in one["rivals"]:
        return ""
    factor = ratio(one, name)
    return value(one["rivals"][name]) + (f", **{number(factor)} x**" if factor and math.isfinite(factor) else "")


def limit(one, kind):
    if one[kind] is None:
        return ""
    text = f"{'≥' if one['higher'] else '≤'} {plain(one[kind])}{' x' if one['limits'] == 'ratio' else ''}"
    return {True: f"{text} met", False: f"{text} **missed**", None: f"{text} (not measured)"}[is_kept(one, one[kind])]
