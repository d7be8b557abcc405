# SPDX-License-Identifier: GPL-3.0-or-later
"""Run steps on a lab of their own. Each result is saved at once, so a run can be stopped at any time."""

from __future__ import annotations

import datetime
import math
import os
import re
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from lab.config import CHECKOUT, path_hash
from tests.release import page, results
from tests.release.results import Result
from tests.release.sources import PAGE, RESULTS, Sources
from tests.release.steps import Step

LOGS = CHECKOUT / "build" / "release-check"
LAB_NAME = f"release-{path_hash(CHECKOUT)[:4]}"
_OF_THIS_MACHINE = ("LAB_MIRROR", "LAB_BASE_IMAGE", "LAB_DISK", "LAB_DISK_SIZE")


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


@dataclass(frozen=True)
class Check:
    """All steps, with the checkout that they test and that holds their results."""

    gate: Sequence[Step]
    rotation: Sequence[Step]
    sources: Sources
    make: Callable[[Sequence[str], str], bool] = make

    def results(self) -> dict[str, Result]:
        return results.load(self.sources.checkout / RESULTS)

    def publish(self) -> None:
        path = self.sources.checkout / PAGE
        results.replace(path, page.update(path.read_text(), self.gate, self.rotation, self.results()))

    def run(self, chosen: Sequence[Step], minutes: float = math.inf) -> bool:
        """Run the steps, but start none after that time. Return whether all have run and passed."""
        ends, lab, passes = time.monotonic() + 60 * minutes, None, 0
        for number, step in enumerate(chosen, 1):
            if time.monotonic() > ends:
                break
            print(f"{time.strftime('%T')} [{number}/{len(chosen)}] make {step.name} ... ", end="", flush=True)
            passed = self._run_step(step, on_new_hosts=lab != step.lab)
            lab, passes = step.lab if passed else None, passes + passed
            if not passed:
                self.make(["lab-logs", *step.variables], f"{step.name} hosts")
        if lab:
            self.make(["lab-down"], "lab-down")
        return passes == len(chosen)

    def _run_step(self, step: Step, *, on_new_hosts: bool) -> bool:
        began, commit = time.monotonic(), self._clean_commit()
        # Hosts keep the settings with which they were created, and the faults of a failed or interrupted step.
        if on_new_hosts and not self.make(["lab-down"], "lab-down"):
            raise SystemExit(f"cannot remove the previous lab: see {LOGS / 'lab-down.log'}")
        passed = self.make([*step.arguments, *step.variables], step.name)
        seconds, counts = round(time.monotonic() - began), bool(commit) and commit == self._clean_commit()
        remark = "" if counts else "; not recorded, because the sources were not those of one commit"
        print(f"{'passed' if passed else 'FAILED'} after {seconds} s{remark}", flush=True)
        if counts:
            self._record(step, Result(commit, datetime.datetime.now(datetime.UTC).date().isoformat(), passed, seconds))
        return passed

    def _clean_commit(self) -> str:
        return "" if self.sources.uncommitted() else self.sources.commit()

    def _record(self, step: Step, result: Result) -> None:
        found = self.results()
        last = found.get(step.name)
        failures = last.failures if last and last.commit == result.commit else 0
        found[step.name] = result._replace(failures=failures + (not result.passed))
        # The gate keeps the results of one commit: the last on which one of its steps ran.
        gate = [each for each in self.gate if each.name in found]
        current = [each for each in gate if step not in gate or found[each.name].commit == result.commit]
        kept = {each.name: found[each.name] for each in (*current, *self.rotation) if each.name in found}
        results.save(self.sources.checkout / RESULTS, kept)
        self.publish()
