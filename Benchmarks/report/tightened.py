"""The unplanned outages of availability.py, with each product's shortest timeouts."""

from typing import Any

from availability import prepared_series
from sections import Context

TITLE: str = "Tightened settings"
SECONDS: int = 2400
METHOD: str = """pgbastion's lease is 1 s; Patroni has its documented minimum (`ttl` 20, `loop_wait` 1, `retry_timeout` 3);
pg_auto_failover's monitor checks every second and gives a node up after 3 s."""
# (must, goal) in seconds.
LIMITS: dict[str, tuple[None, float]] = {"lose": (None, 1.5), "crash": (None, 0.4), "freeze": (None, 2.0)}


def measure(context: Context) -> dict[str, Any]:
    series = prepared_series(context)
    for subject in series.subjects:
        subject.tighten()
    for _ in range(context.rounds):
        series.at_once("lose")
        series.in_turn("crash")
        series.at_once("freeze")
    return {"rows": series.rows(LIMITS) + series.losses(), "method": METHOD}
