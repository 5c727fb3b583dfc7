"""Measures pgbastion beside its rivals, and writes the measured sections of docs/performance.md.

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

import busy
import patroni
import sections
from page import tables, write_page
from processes import adopt_orphans

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
PAGE = ["busy", "availability", "disturbances", "proxy", "footprint", "backup"]
NAMES = [*PAGE, "tightened", "noise", "archive", "consensus", "growth"]


def main():
    parser = argparse.ArgumentParser(prog="report", description=__doc__)
    parser.add_argument("sections", nargs="*", metavar="SECTION", help=f"what to measure: {', '.join(NAMES)} (default: the page's)")
    parser.add_argument("--rounds", type=int, default=3, help="how often each figure is measured (default: 3)")
    parser.add_argument("--quick", action="store_true", help="one short round, to see that all works; the page is not written")
    parser.add_argument("--alone", action="store_true", help="pgbastion without its rivals, where a section allows it; the page is not written")
    parser.add_argument("--trial", action="store_true", help="measure in full, but leave docs/performance.md as it is")
    parser.add_argument("--program", default=ROOT / ".build/install/pgbastion", type=pathlib.Path, help="the program that is measured")
    parser.add_argument("--page-only", action="store_true", help="measure nothing; write the named sections again from their last figures")
    parser.add_argument("--scenarios", nargs="+", choices=list(busy.SCENARIOS), help="only these of `busy`; the page is not written")
    parser.add_argument("--events", nargs="+", choices=busy.EVENTS, help="only these of `busy`; the page is not written")
    parser.add_argument("--logs", type=pathlib.Path, metavar="DIRECTORY", help="keep the logs of daemons and servers there")
    options = parser.parse_args()
    if unknown := set(options.sections) - set(NAMES):
        parser.error(f"unknown section: {', '.join(sorted(unknown))}; there are {', '.join(NAMES)}")
    if not 1 <= options.rounds <= 100:
        parser.error("--rounds is a number from 1 to 100")
    is_trial = options.quick or options.alone or options.trial or options.scenarios or options.events
    results = ROOT / ".build/bench" / ("trial" if is_trial else "")
    results.mkdir(parents=True, exist_ok=True)
    status, measured = (0, options.sections) if options.page_only else measure(options, results)
    names = [name for name in measured if name in PAGE]
    if is_trial or not (names or options.page_only):
        return status
    if missing := [name for name in names if not (results / f"{name}.json").exists()]:
        sys.exit(f"report: there are no figures of {', '.join(missing)} in {results}")
    write_page({name: json.loads((results / f"{name}.json").read_text()) for name in names}, ROOT / "docs/performance.md")
    print("written: docs/performance.md; the table in README.md quotes it")
    return status


def measure(options, results):
    """The status of the worst section, and the names of those that have figures."""
    adopt_orphans()
    folder = sections.work_folder()
    run_id, worst, measured = time.strftime("%Y%m%d-%H%M%S"), 0, []
    try:
        modules = {name: importlib.import_module(name) for name in options.sections or PAGE}
        programs = {"pgbastion": options.program}
        if any(getattr(module, "NEEDS_STEP", False) for module in modules.values()):
            programs["pgbastion-raftstep"] = ROOT / ".build/install/release/pgbastion-raftstep"
        for name, program in programs.items():
            if not program.exists():
                sys.exit(f"report: {program} is missing: `make bench-report` builds it")
            shutil.copy(program, folder / name)
        if patroni.ENVIRONMENT.exists():
            patroni.install(folder)
        elif not options.alone:
            sys.exit(f"report: {patroni.ENVIRONMENT} is missing: `sh Benchmarks/report/install.sh` makes it")
        for name, module in modules.items():
            context = sections.Context(name, options, folder, ROOT / ".build/install/release/pgbastionPackageTests.xctest")
            status = sections.run(module, context, run_id, results)
            if status == sections.INTERRUPTED:
                return status, measured
            if status == 0:
                measured.append(name)
                found = json.loads((results / f"{name}.json").read_text())
                print(*tables(found), sep="\n\n", flush=True)
            worst = max(worst, abs(status))
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    return worst, measured


if __name__ == "__main__":
    sys.exit(main())
