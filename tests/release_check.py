# SPDX-License-Identifier: GPL-3.0-or-later
"""Run every suite and drill that has not passed for this version, and write the table of results: make release-check.

The results are saved after each step, so it can be stopped at any time.
"""

from __future__ import annotations

import argparse
import json
import math
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import yaml

from lab.config import CHECKOUT, path_hash
from tests.release_steps import PLATFORMS, Step, steps

RESULTS, PAGE = CHECKOUT / "tests" / "release_results.json", CHECKOUT / "docs" / "test-coverage.md"
LOGS = CHECKOUT / "build" / "release-check"
VERSION = yaml.safe_load((CHECKOUT / "galaxy.yml").read_text())["version"]
LAB_NAME = f"release-{path_hash(CHECKOUT)[:4]}"
PASSED, FAILED, NOT_RUN = "passed", "FAILED", "not run"
_OF_THIS_MACHINE = ("LAB_MIRROR", "LAB_BASE_IMAGE", "LAB_DISK", "LAB_DISK_SIZE")

Make = Callable[[Sequence[str], str], bool]


class Results:
    """The last result of each step, with its commit. Another version starts with none."""

    def __init__(self, every: Sequence[Step], stored: Path = RESULTS, page: Path = PAGE) -> None:
        self._steps, self._stored, self._page = every, stored, page
        self._by_name: dict[str, Any] = json.loads(stored.read_text()).get(VERSION, {}) if stored.exists() else {}

    def of(self, step: Step) -> str:
        return str(self._by_name.get(step.name, {}).get("result", NOT_RUN))

    def record(self, step: Step, **fields: object) -> None:
        self._by_name[step.name] = fields
        self.save()

    def save(self) -> None:
        page = re.sub(r"(?m)^\| feature.*\n(?:\|.*\n)*", self.table(), self._page.read_text(), count=1)
        stored = json.dumps({VERSION: self._by_name}, indent=2, sort_keys=True) + "\n"
        for path, text in ((self._stored, stored), (self._page, page)):
            temporary = path.with_suffix(f".{os.getpid()}.new")  # LIST=1 may run beside a check
            temporary.write_text(text)
            temporary.replace(path)

    def table(self) -> str:
        lines = [[f"feature of {VERSION}", *PLATFORMS], ["---"] * (len(PLATFORMS) + 1)]
        for feature in dict.fromkeys(step.feature for step in self._steps):
            lines.append([feature, *(self._cell(feature, platform) for platform in PLATFORMS)])
        return "".join(f"| {' | '.join(cells)} |\n" for cells in lines)

    def _cell(self, feature: str, platform: str) -> str:
        found = [self.of(step) for step in self._steps if (step.feature, step.platform) == (feature, platform)]
        return ", ".join(f"{found.count(each)} {each}" for each in (FAILED, PASSED, NOT_RUN) if each in found) or "-"


def sources(checkout: Path = CHECKOUT) -> str:
    """Name the commit, and whether anything but the results has changed since."""
    commit = subprocess.check_output(["git", "rev-parse", "--short", "HEAD"], cwd=checkout, text=True).strip()
    # Git would read the first slash of an absolute path as "from the top of the checkout".
    excluded = [f":!{path.relative_to(CHECKOUT)}" for path in (RESULTS, PAGE)]
    changes = subprocess.check_output(["git", "status", "--porcelain", *excluded], cwd=checkout)
    return f"{commit}-modified" if changes else commit


def make(arguments: Sequence[str], title: str) -> bool:
    """Run make on this check's own lab, whichever lab, tests and options the caller has selected."""
    # make exports the variables of its command line, such as MINUTES.
    selecting = {"MAKEFLAGS", "PYTEST_ARGS", "MINUTES", "SEED", *re.findall(r"(\w+)=", os.environ.get("MAKEFLAGS", ""))}
    environment = {
        name: value
        for name, value in os.environ.items()
        if name in _OF_THIS_MACHINE or not (name in selecting or name.startswith("LAB_"))
    }
    LOGS.mkdir(parents=True, exist_ok=True)
    log = LOGS / (re.sub(r"[^\w.]+", "-", title) + ".log")
    with log.open("w") as out, tempfile.TemporaryDirectory() as packed:
        # The demos and Molecule run an unmodified Ansible.
        if "drill" in arguments or "test-long" in arguments:
            environment |= {"PACKED_ONCE": packed, "ANSIBLE_CALLBACK_PLUGINS": str(CHECKOUT / "tests/callback_plugins")}
        command = ["env", f"LAB_NAME={LAB_NAME}", "PYTEST_ADDOPTS=-ra", "make", *arguments]
        status = subprocess.call(
            command, cwd=CHECKOUT, env=environment, stdin=subprocess.DEVNULL, stdout=out, stderr=out
        )
    # A skipped test has shown nothing. The log says what it needs.
    return not status and b"\nSKIPPED [" not in log.read_bytes()


def run(chosen: Sequence[Step], results: Results, run_make: Make = make, minutes: float = math.inf) -> bool:
    """Run the steps, but start none after that time. Return whether all have run and passed."""
    ends, lab, passes = time.monotonic() + 60 * minutes, None, 0
    for number, step in enumerate(chosen, 1):
        if time.monotonic() > ends:
            break
        # Hosts keep the settings with which they were created, and the faults of a failed or interrupted step.
        if lab != (step.group, step.variables) and not run_make(["lab-down"], "lab-down"):
            raise SystemExit(f"cannot remove the previous lab: see {LOGS / 'lab-down.log'}")
        print(f"{time.strftime('%T')} [{number}/{len(chosen)}] make {step.name} ... ", end="", flush=True)
        began, commit = time.monotonic(), sources()
        passed = run_make([*step.arguments, *step.variables], step.name)
        results.record(
            step, result=PASSED if passed else FAILED, commit=commit, seconds=round(time.monotonic() - began)
        )
        print(results.of(step), flush=True)
        lab, passes = (step.group, step.variables) if passed else None, passes + passed
        if not passed:
            run_make(["lab-logs", *step.variables], f"{step.name} hosts")
    if lab:
        run_make(["lab-down"], "lab-down")
    return passes == len(chosen)


def select(every: Sequence[Step], results: Results, words: Sequence[str]) -> list[Step]:
    """Return the steps whose name contains one of the words; without words, those that have not passed."""
    for word in words:
        if not any(word in step.name for step in every):
            raise SystemExit(f"no step contains {word}; see: make release-check LIST=1")
    return [step for step in every if (any(w in step.name for w in words) if words else results.of(step) != PASSED)]


def main() -> int:
    parser = argparse.ArgumentParser(prog="make release-check", description=__doc__)
    parser.add_argument("--only", default="", help="run the steps with one of these words, even if they have passed")
    parser.add_argument("--seed", nargs="+", default=(), help="run the steps with these existing MySQL settings")
    parser.add_argument("--minutes", type=float, default=math.inf, help="start no step after this time")
    parser.add_argument("--list", action="store_true", help="show the result of each step, and run none")
    options, every = parser.parse_args(), steps()
    results = Results(every)
    results.save()
    if options.list:
        print(*(f"{results.of(step):8} make {step.name}" for step in every), sep="\n")
        return 0
    chosen = select(every, results, [*options.only.split(), *(f"LAB_SEED={seed}" for seed in options.seed)])
    try:
        return 0 if run(chosen, results, minutes=options.minutes) else 1
    except KeyboardInterrupt:
        print(f"interrupted. Run this again to continue, or remove its hosts: make lab-down LAB_NAME={LAB_NAME}")
        return 130
    finally:
        print(f"{results.table()}Logs: {LOGS}")


if __name__ == "__main__":
    sys.exit(main())
