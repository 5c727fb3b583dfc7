"""docs/performance.md, written anew from the figures that are there."""

import itertools
import json
import math
import pathlib
import re

from figures import is_kept, ratio
from svg import bars, curves, number, plain

TEMPLATE = pathlib.Path(__file__).with_name("performance.template")
NOT_IN_LAST_RUN = " **Not part of the last run.**"


def write_page(results, page, names):
    """Tables and plots of every section. One without figures keeps what the page has, or says so. Gives the path of the page."""
    found = {}
    for name in names:
        try:
            found[name] = json.loads((results / f"{name}.json").read_text())
        except FileNotFoundError:
            continue
    newest = max(found.values(), key=lambda section: section["run"], default=None)
    images = page.parent / "images"
    images.mkdir(parents=True, exist_ok=True)
    text, previous = TEMPLATE.read_text().rstrip() + "\n", page.read_text() if page.exists() else ""
    machine = newest["machine"] if newest else machine_of(previous)
    parts = {name: section(found[name], newest, images) if name in found else kept(name, text, previous, machine) for name in names}
    for name, part in {**parts, "machine": machine, "missed": missed(parts.values())}.items():
        text = text.replace("{{" + name + "}}", part)
    for old in images.glob("performance-*.svg"):
        if f"(images/{old.name})" not in text:
            old.unlink()
    page.write_text(text)
    return page


def machine_of(page):
    line = re.search(r"(?m)^Machine: (.*)\.$", page)
    return line[1] if line else "none yet"


def kept(name, template, previous, machine):
    """A section as the previous page has it: a fresh checkout has no figures in .build."""
    fixed, old = template.strip().split("\n\n"), previous.strip().split("\n\n")
    heading = fixed[fixed.index("{{" + name + "}}") - 1]
    parts = old[old.index(heading) + 1:] if heading in old else []
    if len(parts) < 2 or not parts[1].startswith("Measured on"):
        return "Not measured yet."
    method, origin, *rest = parts
    if NOT_IN_LAST_RUN not in origin:
        origin += NOT_IN_LAST_RUN
    if machine_of(previous) != machine and "Another machine" not in origin:
        origin += f" Another machine: {machine_of(previous)}."
    figures = itertools.takewhile(lambda part: part.startswith(("|", "![", "### ")) and part not in fixed, rest)
    return "\n\n".join([method, origin, *figures])


def section(found, newest, images):
    parts = [found["method"].replace("\n", " ").strip(), source(found, newest)]
    if found.get("rows"):
        parts.append(table(found["rows"]))
    for title, rows in (found.get("tables") or {}).items():
        parts += [f"### {title}", table(rows)]
    for plot in found.get("plots") or []:
        path = images / f"performance-{plot['name']}.svg"
        if "groups" in plot:
            path.write_text(bars(plot["title"], plot["unit"], plot["groups"]))
        else:
            path.write_text(curves(plot["title"], plot["across"], plot["up"], plot["lines"], plot["logarithmic"]))
        parts.append(f"![{plot['title']}](images/{path.name})")
        if "lines" in plot:
            parts.append(points(plot))
    return "\n\n".join(parts)


def points(plot):
    """The figures of a curve."""
    places = sorted({place for line in plot["lines"].values() for place, _ in line})
    rows = [[plot["across"], *(f"{place:,}" for place in places)]]
    for name, line in plot["lines"].items():
        values = dict((place, value(one)) for place, one in line)
        rows.append([f"{name}, {plot['up']}", *(values.get(place, "") for place in places)])
    rows.insert(1, ["---"] * len(rows[0]))
    return "\n".join("| " + " | ".join(cells) + " |" for cells in rows)


def source(found, newest):
    """When it was measured, and on how busy a machine."""
    rounds = f"{found['rounds']} round{'s' if found['rounds'] != 1 else ''}"
    busy = f"other programs took {found['others'] * 100:.0f} % of the CPU time"
    text = f"Measured on {found['when'][:10]}, {rounds}; {busy}."
    if found["run"] != newest["run"]:
        text += NOT_IN_LAST_RUN
    if found["machine"] != newest["machine"]:
        text += f" Another machine: {found['machine']}."
    if found.get("problems"):
        text += f" **Not everything could be measured:** {'; '.join(found['problems'])}."
    return text


def table(rows):
    rivals = list(dict.fromkeys(name for one in rows for name in one["rivals"]))
    has_limits = any(one["must"] is not None or one["goal"] is not None for one in rows)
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
    return value(one["rivals"][name]) + (f", **{number(factor)} x**" if factor else "")


def limit(one, kind):
    if one[kind] is None:
        return ""
    text = f"{'≥' if one['higher'] else '≤'} {plain(one[kind])}{' x' if one['limits'] == 'ratio' else ''}"
    return {True: text, False: f"{text} **missed**", None: f"{text} (not measured)"}[is_kept(one, one[kind])]


def missed(sections):
    """The limits that are not kept, for the head of the page. Read from the tables, since a kept section has nothing else."""
    limits = []
    for head, _, *lines in (part.splitlines() for text in sections for part in text.split("\n\n") if part.startswith("| Figure |")):
        if head.endswith("| Must | Goal |"):
            limits += [(cells[1].strip(), cells[-3]) for cells in (line.split("|") for line in lines) if cells[-3].strip()]
    names = [figure for figure, must in limits if "**missed**" in must]
    if not names:
        return "Every limit that was measured is kept."
    return f"{len(names)} of {len(limits)} limits are missed: {'; '.join(names)}."
