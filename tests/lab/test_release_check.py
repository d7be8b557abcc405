# SPDX-License-Identifier: GPL-3.0-or-later
"""make release-check covers every existing MySQL setting, and can be resumed."""

from __future__ import annotations

import pytest

from lab.existing_server import COVERING_SEEDS, SETTINGS, draw
from tests import release_check


def test_its_labs_together_have_every_value_of_every_setting():
    covered = {each for seed in COVERING_SEEDS for each in draw(seed).items()}
    assert covered == {(name, value) for name, values in SETTINGS.items() for value in values}


def test_second_run_repeats_the_failed_and_the_interrupted_lab_on_new_hosts(tmp_path):
    good, bad, interrupted = seeds = COVERING_SEEDS[:3]

    def first_run(target, seed, _log):
        if (target, seed) == ("demo", interrupted):
            raise KeyboardInterrupt
        return (target, seed) != ("system", bad)

    assert not release_check.run([good, bad], tmp_path, first_run)
    with pytest.raises(KeyboardInterrupt):
        release_check.run(seeds, tmp_path, first_run)
    assert (tmp_path / "results.md").read_text().splitlines()[2:5] == [
        f"| {good} | passed | passed |",
        f"| {bad} | FAILED | passed |",
        f"| {interrupted} | passed | not run |",
    ]
    ran = []
    assert release_check.run(seeds, tmp_path, lambda target, seed, _log: not ran.append((seed, target)))
    assert ran == [(seed, each) for seed in (bad, interrupted) for each in ("lab-down", "system", "demo", "lab-down")]


def test_hosts_that_cannot_be_removed_are_not_tested(tmp_path):
    with pytest.raises(SystemExit, match="cannot remove the previous lab"):
        release_check.run(COVERING_SEEDS, tmp_path, lambda target, _seed, _log: target != "lab-down")


def test_journals_of_a_failed_lab_are_saved_before_it_is_removed(tmp_path):
    ran = []
    release_check.run(COVERING_SEEDS[:2], tmp_path, lambda target, _seed, _log: ran.append(target) or target != "demo")
    assert ran[:5] == ["lab-down", "system", "demo", "lab-logs", "lab-down"]
