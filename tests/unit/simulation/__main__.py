# SPDX-License-Identifier: GPL-3.0-or-later
"""Replay the history of one seed, or search a range of seeds: ``python -m tests.unit.simulation SEED``."""

from __future__ import annotations

import argparse
import importlib
import sys


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.unit.simulation", description=__doc__)
    parser.add_argument("seed", type=int)
    parser.add_argument(
        "--full", action="store_true", help="show every event, and every statement that changes a server"
    )
    parser.add_argument("--count", type=int, help="run this many seeds, and show only the failures")
    parser.add_argument("--processes", type=int, default=1, help="with --count")
    options = parser.parse_args()
    importlib.import_module("tests.unit.conftest")  # makes the collection importable
    history, scenario, search = (
        importlib.import_module(f".{n}", __package__) for n in ("history", "scenario", "search")
    )
    if options.count:
        summary = search.search(range(options.seed, options.seed + options.count), options.processes)
        sys.stdout.write(f"{summary}\n")
        return int(bool(summary.failures))
    ended = history.run(scenario.generate(options.seed))
    ended = history.shrink(ended) if ended.failure else ended
    sys.stdout.write(f"{ended.describe(full=options.full)}\n")
    return int(bool(ended.failure))


if __name__ == "__main__":
    raise SystemExit(main())
