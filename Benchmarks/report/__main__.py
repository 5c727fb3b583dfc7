"""Measures pgbastion beside its rivals, and writes docs/performance.md.

Each section prints its figures beside their limits, and leaves them in .build/bench/. As root, all but what needs machines
made of namespaces goes on as the user postgres.
"""

import argparse
import importlib
import json
import pathlib
import shutil
import sys
import time

sys.dont_write_bytecode = True

import sections
from page import tables, write_page
from processes import adopt_orphans

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
PAGE = ["availability", "disturbances", "proxy", "footprint", "backup"]
NAMES = [*PAGE, "tightened", "noise", "archive", "consensus", "growth"]


def main():
    parser = argparse.ArgumentParser(prog="report", description=__doc__)
    parser.add_argument("sections", nargs="*", metavar="SECTION", help=f"what to measure: {', '.join(NAMES)} (default: the page's)")
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured (default: 3)")
    parser.add_argument("--quick", action="store_true", help="one short round, to see that all works; the page is not written")
    parser.add_argument("--alone", action="store_true", help="pgbastion without its rivals, where a section allows it; the page is not written")
    parser.add_argument("--trial", action="store_true", help="measure in full, but leave docs/performance.md as it is")
    parser.add_argument("--program", default=ROOT / ".build/install/pgbastion", type=pathlib.Path, help="the program that is measured")
    parser.add_argument("--page-only", action="store_true", help="write the page again from the figures of its last run")
    options = parser.parse_args()
    if unknown := set(options.sections) - set(NAMES):
        parser.error(f"unknown section: {', '.join(sorted(unknown))}; there are {', '.join(NAMES)}")
    if not 1 <= options.rounds <= 100:
        parser.error("--rounds is a number from 1 to 100")
    is_trial = options.quick or options.alone or options.trial or options.sections
    results = ROOT / ".build/bench" / ("trial" if is_trial else "")
    results.mkdir(parents=True, exist_ok=True)
    status = 0 if options.page_only else measure(options, results)
    if status or is_trial:
        return status
    found = {name: json.loads((results / f"{name}.json").read_text()) for name in PAGE if (results / f"{name}.json").exists()}
    if len(found) < len(PAGE) or len({figures["run"] for figures in found.values()}) > 1:
        sys.exit("report: the page needs one complete run")
    write_page(found, ROOT / "docs/performance.md")
    print("written: docs/performance.md")
    return 0


def measure(options, results):
    """The status of the worst section."""
    adopt_orphans()
    folder = sections.work_folder()
    run_id, worst = time.strftime("%Y%m%d-%H%M%S"), 0
    try:
        modules = {name: importlib.import_module(name) for name in options.sections or PAGE}
        programs = {"pgbastion": options.program}
        if any(getattr(module, "NEEDS_STEP", False) for module in modules.values()):
            programs["pgbastion-raftstep"] = ROOT / ".build/install/release/pgbastion-raftstep"
        for name, program in programs.items():
            if not program.exists():
                sys.exit(f"report: {program} is missing: `make bench-report` builds it")
            shutil.copy(program, folder / name)
        for name, module in modules.items():
            context = sections.Context(name, options, folder, ROOT / ".build/install/release/pgbastionPackageTests.xctest")
            status = sections.run(module, context, run_id, results)
            if status == sections.INTERRUPTED:
                return status
            if status == 0:
                found = json.loads((results / f"{name}.json").read_text())
                print(*tables(found), sep="\n\n", flush=True)
            worst = max(worst, abs(status))
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    return worst


if __name__ == "__main__":
    sys.exit(main())
