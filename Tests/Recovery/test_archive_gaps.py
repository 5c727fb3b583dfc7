"""Archives whose history files have gaps."""

from functools import partial

import pytest
from archive_site import Site
from archive_steps import accept
from Lab import expect, wait
from Lab.marks import short
from offsite_cluster import RESTORE
from stock_restore import Software
from test_upgrades import NEW, install_old_program
from Upgrade.released import needs_release

pytestmark = pytest.mark.recovery
DOCTOR = "pgbastion doctor postgres"


def missing_timelines(site: Site) -> set[int]:
    """After timeline 2, which is that of the base backup."""
    numbers = {int(path.stem, 16) for path in site.stock.files() if path.suffix == ".history"}
    return set(range(3, max(numbers))) - numbers


def restore_on_new_machine(site: Site, prepare=None) -> None:
    site.replace_machines(1)
    (node,) = site.nodes
    if prepare:
        prepare(node)
    node.run(RESTORE)
    accept(node)
    site.commit()


@short
def test_doctor_finds_gaps_and_repair_fills_them(lab):
    site = Site(lab, Software(15), size=1)
    site.commit()
    restore_on_new_machine(site)
    (node,) = site.nodes
    site.stock.check("after a restore")
    for path in sorted(path for path in site.stock.files() if path.suffix == ".history" and int(path.stem, 16) > 2)[:3]:
        path.unlink()
    gaps = missing_timelines(site)
    expect(len(gaps) == 3 and site.stock.restore(site.stock.files()) < lab.ledger.acknowledged, "the gaps hide no commit")

    wait("doctor reports the gaps", 60, lambda: "3 history files are missing" in node.run(DOCTOR, check=False))
    node.run("pgbastion archive repair --dry-run")
    expect(missing_timelines(site) == gaps, "a dry run changed the archive")
    node.run("pgbastion archive repair")
    expect("archive repair" not in node.run(DOCTOR, check=False), "doctor still asks for a repair")
    site.stock.check("after the repair")


def old_site_with_gaps(lab) -> Site:
    """Without restore_command, d4b8510 leaves out most numbers that a restore skips."""
    install = partial(install_old_program, commit="d4b8510")
    install(lab.nodes(1)[0])
    site = Site(lab, Software(15), size=1)
    site.stock.has_old_backup = True
    site.commit()
    restore_on_new_machine(site, prepare=install)
    restore_on_new_machine(site, prepare=install)
    expect(missing_timelines(site), "the old program left no gap")
    expect(site.stock.restore(site.stock.files()) < lab.ledger.acknowledged, "the gaps hide no commit")
    return site


@needs_release("d4b8510")
def test_archive_of_d4b8510_is_restored_whole(lab):
    site = old_site_with_gaps(lab)
    restore_on_new_machine(site)
    lab.check_rows()
    wait("the gaps are filled", 120, lambda: not missing_timelines(site))
    expect(site.stock.check("after the new version's restore") == lab.ledger.acknowledged, "a plain restore has other rows")


@needs_release("d4b8510")
def test_upgrade_repairs_archive_of_d4b8510(lab):
    site = old_site_with_gaps(lab)
    site.nodes[0].run(f"install {NEW} /usr/bin/pgbastion && systemctl restart pgbastion")
    wait("the gaps are filled", 120, lambda: not missing_timelines(site))
    expect(site.stock.check("after the upgrade") == lab.ledger.acknowledged, "a plain restore has other rows")
