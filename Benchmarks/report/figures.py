"""What a section hands over: rows of measured values beside their limits, and curves."""

import statistics


def summary(values):
    """Median, least and most; a single value may be given as it is."""
    values = list(values) if isinstance(values, (list, tuple)) else [values]
    if not values:
        return None
    return {"median": statistics.median(values), "least": min(values), "most": max(values), "count": len(values)}


def row(figure, unit, ours, rivals=None, must=None, goal=None, limits="value", higher=False):
    """One line of a table.

    ours, rivals: lists of measured values, the latter by name; None where a rival has no such thing
    must, goal: limits of the value, or with `limits="ratio"` of pgbastion's median divided by the first rival's
    higher: more is better
    """
    return {
        "figure": figure, "unit": unit, "ours": summary(ours), "must": must, "goal": goal, "limits": limits, "higher": higher,
        "rivals": {name: None if values is None else summary(values) for name, values in (rivals or {}).items()}}


def ratio(one, rival=None):
    """pgbastion's median beside that of a rival, the first one when none is named; None where one of them is missing."""
    theirs = one["rivals"].get(rival) if rival else next(iter(one["rivals"].values()), None)
    if not one["ours"] or not theirs or not theirs["median"]:
        return None
    return one["ours"]["median"] / theirs["median"]


def is_kept(one, limit):
    """Whether a limit is kept; None when there is none, or nothing to judge."""
    value = ratio(one) if one["limits"] == "ratio" else one["ours"] and one["ours"]["median"]
    if limit is None or value is None:
        return None
    # What reads the same as the limit keeps it.
    return value >= limit * 0.999 if one["higher"] else value <= limit * 1.001


def curve(name, title, across, up, lines):
    """A series. lines: by name, pairs of a place on the horizontal axis and the values measured there"""
    return {
        "name": name, "title": title, "across": across, "up": up,
        "lines": {line: [[place, summary(values)] for place, values in points] for line, points in lines.items()}}
