# SPDX-License-Identifier: GPL-3.0-or-later
"""The command line behind make release-gate, make release-check and the first step of make archive."""

from __future__ import annotations

import argparse
import math
import sys
from collections.abc import Sequence

from tests.release import results, steps
from tests.release.run import LAB_NAME, LOGS, Check
from tests.release.sources import PAGE, RESULTS, Sources
from tests.release.steps import Step


def require_clean(sources: Sources) -> None:
    if changes := sources.uncommitted():
        raise SystemExit(f"The release gate checks one commit. Commit or remove these changes first:\n{changes}")


def verify(check: Check) -> None:
    """Exit with an error unless every step of the gate has passed on the sources as they are now."""
    require_clean(check.sources)
    commit = check.sources.commit()
    if missing := results.due(check.gate, check.results(), check.sources):
        raise SystemExit(
            f"Commit {commit} has not passed {len(missing)} of the release gate's {len(check.gate)} steps."
            " Run them with: make release-gate"
        )
    print(f"Commit {commit} has passed the release gate.")


def select(every: Sequence[Step], words: Sequence[str]) -> list[Step]:
    """Return the steps whose name contains one of the words."""
    for word in words:
        if not any(word in step.name for step in every):
            raise SystemExit(f"no step contains {word}; list the steps with LIST=1")
    return [step for step in every if any(word in step.name for word in words)]


def show(every: Sequence[Step], due: Sequence[Step], found: results.Results) -> None:
    for step in (*due, *(each for each in every if each not in due)):
        result = found.get(step.name)
        last = f"{'passed' if result.passed else 'FAILED'} {result.date} {result.commit}" if result else "not run"
        print(f"{'due' * (step in due):4}{last:31} make {step.name}")


def main(check: Check, argv: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.release", description=__doc__)
    parser.add_argument("part", choices=("gate", "rotation", "verify"))
    parser.add_argument("--only", default="", help="run the steps with one of these words, even if they have passed")
    parser.add_argument("--seed", nargs="+", default=(), help="run the steps with these existing MySQL settings")
    parser.add_argument("--minutes", type=float, default=math.inf, help="start no step after this time")
    parser.add_argument("--list", action="store_true", help="show the result of each step, and run none")
    options, found = parser.parse_args(argv), check.results()
    if options.part == "verify":
        verify(check)
        return 0
    is_gate = options.part == "gate"
    every = check.gate if is_gate else results.oldest_first(check.rotation, found)
    due = results.due(every, found, check.sources)
    check.publish()
    if options.list:
        show(every, due, found)
        return 0
    if is_gate:
        require_clean(check.sources)
    words = [*options.only.split(), *(f"LAB_SEED={seed}" for seed in options.seed)]
    try:
        passed = check.run(select(every, words) if words else due, options.minutes)
    except KeyboardInterrupt:
        print(f"interrupted. Run this again to continue, or remove its hosts: make lab-down LAB_NAME={LAB_NAME}")
        return 130
    print(f"Logs: {LOGS}\nResults, to be committed: {PAGE} {RESULTS}")
    if is_gate and not words:
        verify(check)
    return int(not passed)


if __name__ == "__main__":
    sys.exit(main(Check(steps.gate(), steps.rotation(), Sources()), sys.argv[1:]))
