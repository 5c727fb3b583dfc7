"""Seeded sequences of recoveries: stock tools restore every archived commit at any moment, and intact data can be promoted.

SEED selects other seeds than 1 to 100.
"""

from functools import partial

import pytest
import archive_steps
from archive_sequences import Step, draw
from archive_site import Site
from Lab import Failure, expect
from Lab.marks import numbers
from stock_restore import Software

pytestmark = pytest.mark.recovery


def take(site: Site, step: Step) -> None:
    site.lab.log(f"step: {step}")
    getattr(archive_steps, step.action)(site, step)
    site.wait_healthy()
    site.commit()


def check_end(site: Site, moment: str) -> set[int]:
    """The last commit is archived, so a restore equals the primary: it does not follow an abandoned timeline either."""
    site.lab.check_rows()
    restored, rows = site.stock.check(moment), site.lab.rows(site.primary())
    expect(restored == rows, f"a plain restore {moment} and the primary differ in the rows {sorted(restored ^ rows)}")
    return rows


def check_middle(site: Site, step: Step, first: int) -> None:
    """Restores what a power cut during the step would have left: files only arrive, so that is a prefix of them."""
    files = site.stock.files()
    middle = range(first, len(files) - 1)
    # History files can be many. As a group they are as likely as one segment.
    histories = [index for index in middle if files[index].suffix == ".history"]
    cuts = [index for index in middle if index not in histories] + ([archive_steps.pick(histories, step)] if histories else [])
    if cuts:
        site.stock.check(f"in the middle of {step}", files[: cuts[int(step.choice * 1000) % len(cuts)] + 1])


def check_promotion(site: Site, step: Step, on_every_node: set[int]) -> None:
    """Only one machine returns from the power cut: preferably one that was about to replace its data. Without intact data, none does."""
    intact = [node for node in site.nodes if site.is_intact(node)]
    site.lab.log(f"intact: {[node.name for node in intact]}")
    if intact:
        survivor = archive_steps.pick([node for node in intact if node in site.replacing] or intact, step)
        site.abandon(site.lab.ledger.acknowledged - on_every_node)
        site.nodes = [survivor]
        kept = {path.name for path in survivor.path(f"{site.software.data}/pg_wal").iterdir()}
        archive_steps.promote_alone(survivor)
        site.commit(is_archived=False)
        # A recent clone lacks the WAL that its lost primary had yet to archive.
        if lost := site.stock.lost_segments(survivor, kept):
            site.lab.log(f"lost with the other machines: {sorted(lost)}")
            site.stock.take_base_backup(survivor)
    else:
        site.abandon(site.lab.ledger.acknowledged - site.stock.archived_rows(site.stock.files()))
        site.replace_machines(1)
        site.follow("Everything is lost", part=slice(1))
    site.commit()
    check_end(site, "after the power cut and the recovery from it")


@pytest.mark.parametrize("seed", [Software(draw(seed).version).case(seed) for seed in numbers("SEED", range(1, 101))])
def test_archive_sequence(seed: int, lab) -> None:
    sequence = draw(seed)
    lab.log(str(sequence))
    try:
        site = Site(lab, Software(sequence.version), has_restore_command=sequence.has_restore_command)
        site.commit()
        lab.check_rows()
        on_every_node = set(lab.ledger.acknowledged)
        *steps, last = sequence.steps
        for step in steps:
            first = len(site.stock.files())
            take(site, step)
            on_every_node = check_end(site, f"after {step}")
            check_middle(site, step, first)
            for node in site.replicas():
                site.wait(f"{node.name} can be promoted", partial(node.run, f"pgbastion failover {node.name} --dry-run"), 60, interval=2)
        site.interrupt(partial(take, site, last), sequence.kill)
        site.stock.check(f"after a power cut during {last}")
        check_promotion(site, last, on_every_node)
        lab.check()
    except Failure as failure:
        raise Failure(f"{failure}\n{sequence}\nagain: make test-recovery K=archive_sequence SEED={seed}") from failure
