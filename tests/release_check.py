# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the system tests and the demo on labs that together have every existing MySQL setting: make release-check.

A second run on the same sources repeats only the labs that have not passed.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from lab.config import CHECKOUT
from lab.existing_server import COVERING_SEEDS

RESULTS = CHECKOUT / "build" / "release-check"
LAB_NAME = "release"
TARGETS = ("system", "demo")
PASSED, FAILED, NOT_RUN = "passed", "FAILED", "not run"

Make = Callable[[str, int, Path], bool]
Rows = Mapping[str, Mapping[str, str]]


def sources() -> str:
    """Identify the commit, and any change to its files."""
    commit = subprocess.check_output(["git", "rev-parse", "--short", "HEAD"], cwd=CHECKOUT, text=True).strip()
    changes = subprocess.check_output(["git", "diff", "HEAD"], cwd=CHECKOUT)
    return f"{commit}-modified-{hashlib.sha256(changes).hexdigest()[:8]}" if changes else commit


def make(target: str, seed: int, log: Path) -> bool:
    """Run a target on this check's own lab, whichever lab and tests the caller has selected."""
    selecting = ("LAB_STATE_DIR", "LAB_COMPANION", "MAKEFLAGS", "PYTEST_ARGS")
    environment = {name: value for name, value in os.environ.items() if name not in selecting}
    environment.update(LAB_NAME=LAB_NAME, LAB_SEED=str(seed), LAB_UNTIDY="yes")
    print(f"{time.strftime('%T')} LAB_NAME={LAB_NAME} LAB_SEED={seed} make {target} > {log}", flush=True)
    with log.open("w") as out:
        return not subprocess.call(
            ["make", target], cwd=CHECKOUT, env=environment, stdin=subprocess.DEVNULL, stdout=out, stderr=out
        )


def table(rows: Rows) -> str:
    lines = [["LAB_SEED", *(f"make {each}" for each in TARGETS)], ["---"] * (len(TARGETS) + 1)]
    lines += [[seed, *(rows.get(seed, {}).get(each, NOT_RUN) for each in TARGETS)] for seed in map(str, COVERING_SEEDS)]
    return "".join(f"| {' | '.join(cells)} |\n" for cells in lines)


def run(seeds: Sequence[int], directory: Path, run_target: Make = make) -> bool:
    """Check each of these labs that has not passed yet, on new hosts. Return whether all have passed."""
    directory.mkdir(parents=True, exist_ok=True)
    stored, all_passed = directory / "results.json", dict.fromkeys(TARGETS, PASSED)
    rows = json.loads(stored.read_text()) if stored.exists() else {}
    for seed in seeds:
        if rows.get(str(seed)) == all_passed:
            continue
        row = rows[str(seed)] = {}
        # Hosts keep the settings with which they were created.
        if not run_target("lab-down", seed, directory / "lab-down.log"):
            raise SystemExit(f"cannot remove the previous lab: see {directory / 'lab-down.log'}")
        for target in TARGETS:
            row[target] = PASSED if run_target(target, seed, directory / f"{seed}-{target}.log") else FAILED
            stored.write_text(json.dumps(rows))
            (directory / "results.md").write_text(table(rows))
            if row[target] == FAILED:
                run_target("lab-logs", seed, directory / f"{seed}-{target}-hosts.log")
        if row == all_passed:
            run_target("lab-down", seed, directory / "lab-down.log")
    print(f"{table(rows)}Table and logs: {directory}")
    return all(rows[str(seed)] == all_passed for seed in seeds)


def main() -> int:
    parser = argparse.ArgumentParser(prog="make release-check", description=__doc__)
    parser.add_argument("--seed", type=int, nargs="+", choices=COVERING_SEEDS, default=COVERING_SEEDS)
    return 0 if run(parser.parse_args().seed, RESULTS / sources()) else 1


if __name__ == "__main__":
    sys.exit(main())
