#!/usr/bin/env python3
"""Runs the recovery tests of this directory in the lab; see --help and ../Lab/README.md."""

import sys
from pathlib import Path

if __name__ == "__main__":
    here = Path(__file__).resolve().parent
    sys.dont_write_bytecode = True
    sys.path.insert(1, str(here.parent))
    from Lab.runner import main

    sys.exit(main(here))
