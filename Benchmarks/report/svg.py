"""Bars of outages as SVG, readable on light and dark pages."""

import math
from xml.sax.saxutils import escape

WIDTH, MARGIN = 760, 16
STYLE = """
svg { font: 13px system-ui, sans-serif; }
.page { fill: #fff; stroke: #d4d8dd; } text { fill: #1f2933; } .soft { fill: #5b6672; } .title { font-weight: 600; font-size: 15px; }
.grid { stroke: #e4e7eb; } .span { stroke: #1f2933; stroke-width: 1.5; opacity: .65; } .limit { stroke: #c02626; stroke-dasharray: 5 4; }
.a { --c: #1d6fd1; } .b { --c: #d9730d; } .c { --c: #7b52c7; } .d { --c: #2a8a57; } .e { --c: #8a6d3b; } .f { --c: #6b7785; }
.bar, .dot { fill: var(--c); } .line { fill: none; stroke: var(--c); stroke-width: 2.5; }
@media (prefers-color-scheme: dark) {
  .page { fill: #15191e; stroke: #343b44; } text { fill: #e6e9ed; } .soft { fill: #a3adb8; } .grid { stroke: #2a3038; }
  .span { stroke: #e6e9ed; } .limit { stroke: #ff7b72; }
  .a { --c: #58a6ff; } .b { --c: #f0a04b; } .c { --c: #b392f0; } .d { --c: #56c98b; } .e { --c: #cbb07a; } .f { --c: #9aa5b1; }
}"""
COLOURS = "abcdef"


def number(value):
    """As a person would write it: three digits that matter."""
    if value == int(value):
        return f"{value:,.0f}"
    size = abs(value)
    if size >= 100:
        return f"{value:,.0f}"
    return f"{value:.{max(0, 2 - math.floor(math.log10(size)))}f}" if size >= 0.01 else f"{value:.2g}"


def plain(value):
    """A round number as it is."""
    return f"{value:,.0f}" if value == int(value) else f"{value:g}"


def bars(title, unit, groups):
    """groups: by event, a summary of what was measured for each product; endless where it never came to an end"""
    names = list(dict.fromkeys(name for products in groups.values() for name in products))
    groups = {event: {name: one if one["most"] < math.inf else None for name, one in products.items()} for event, products in groups.items()}
    longest = max(one["most"] for products in groups.values() for one in products.values() if one)
    left, right, step, gap = 190, 70, 17, 14
    ticks = nice(longest)
    scale = (WIDTH - left - right - 2 * MARGIN) / ticks[-1]
    drawing, at = Drawing(title), legend_height(names) + 50
    top = at - 6
    body = []
    for event, products in groups.items():
        body.append(text(left - 10, at + step * len(products) / 2 + 2, event, "end"))
        for name, one in products.items():
            colour = COLOURS[names.index(name) % len(COLOURS)]
            if one:
                end = left + one["median"] * scale
                body.append(f'<rect class="bar {colour}" x="{left}" y="{at:.0f}" width="{max(1, end - left):.1f}" height="{step - 4}" rx="2"/>')
                if one["most"] > one["least"]:
                    body.append(line(left + one["least"] * scale, at + step / 2 - 2, left + one["most"] * scale, at + step / 2 - 2, "span"))
                body.append(text(max(end, left + one["most"] * scale) + 6, at + step - 6, number(one["median"])))
            else:
                body.append(text(left + 6, at + step - 6, "not in the time it was given", kind="soft"))
            at += step
        at += gap
    for tick in ticks:
        drawing.add(line(left + tick * scale, top, left + tick * scale, at - 6, "grid"))
        drawing.add(text(left + tick * scale, at + 10, plain(tick), "middle", "soft"))
    drawing.add(*body)
    drawing.add(text(left + ticks[-1] * scale / 2, at + 30, unit, "middle", "soft"), *(legend(names) if len(names) > 1 else []))
    return drawing.end(at + 44)


class Drawing:
    def __init__(self, title):
        self.title, self.parts = title, []

    def add(self, *parts):
        self.parts += parts

    def end(self, height):
        head = (f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height:.0f}" width="{WIDTH}" height="{height:.0f}" role="img">'
                f"<title>{escape(self.title)}</title><style>{STYLE}</style>"
                f'<rect class="page" x=".5" y=".5" width="{WIDTH - 1}" height="{height - 1:.0f}" rx="8"/>')
        return "\n".join([head, text(MARGIN, 28, self.title, kind="title"), *self.parts, "</svg>"]) + "\n"


def nice(most):
    """Ticks from 0 to at least `most`, at round numbers."""
    if most <= 0:
        return [0, 1]
    rough = most / 5
    power = 10 ** math.floor(math.log10(rough))
    step = next(step * power for step in (1, 2, 2.5, 5, 10) if step * power >= rough * 0.999)
    return [step * index for index in range(math.ceil(most / step * 0.999) + 1)]


def legend_height(names):
    return 20 * len(list(_legend_rows(names))) if len(names) > 1 else 0


def _legend_rows(names):
    """Names with their places, as many in a row as fit."""
    row, used = [], MARGIN
    for name in names:
        width = 30 + 7.2 * len(name)
        if row and used + width > WIDTH - MARGIN:
            yield row
            row, used = [], MARGIN
        row.append((name, used))
        used += width
    if row:
        yield row


def legend(names):
    names, parts = list(names), []
    for index, row in enumerate(_legend_rows(names)):
        for name, at in row:
            colour = COLOURS[names.index(name) % len(COLOURS)]
            parts.append(f'<rect class="bar {colour}" x="{at:.0f}" y="{42 + 20 * index}" width="12" height="12" rx="2"/>')
            parts.append(text(at + 18, 52 + 20 * index, name))
    return parts


def text(x, y, words, anchor="start", kind=""):
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}" class="{kind}">{escape(str(words))}</text>'


def line(x1, y1, x2, y2, kind):
    return f'<line class="{kind}" x1="{x1:.1f}" y1="{y1:.1f}" x2="{x2:.1f}" y2="{y2:.1f}"/>'
