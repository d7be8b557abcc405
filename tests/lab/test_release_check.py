# SPDX-License-Identifier: GPL-3.0-or-later
"""make release-check covers every drill and existing MySQL setting, and can be resumed."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from drills import registry
from lab.existing_server import COVERING_SEEDS, SETTINGS, draw
from tests import fresh_clone, release_check
from tests.release_steps import Step, steps


def test_its_labs_together_have_every_value_of_every_setting():
    covered = {each for seed in COVERING_SEEDS for each in draw(seed).items()}
    assert covered == {(name, value) for name, values in SETTINGS.items() for value in values}


STEPS = [Step("Failover", (name,), variables=()) for name in ("good", "bad", "interrupted")]


@pytest.fixture
def load(tmp_path):
    (tmp_path / "page.md").write_text("before\n| feature |\n\nafter\n")
    return lambda: release_check.Results(STEPS, tmp_path / "results.json", tmp_path / "page.md")


def test_second_run_repeats_the_failed_and_the_interrupted_step_on_new_hosts(load, tmp_path):
    ran = []

    def first_run(arguments, _title):
        ran.extend(arguments)
        if arguments == ["interrupted"]:
            raise KeyboardInterrupt
        return arguments != ["bad"]

    with pytest.raises(KeyboardInterrupt):
        release_check.run(STEPS, load(), first_run)
    assert ran == ["lab-down", "good", "bad", "lab-logs", "lab-down", "interrupted"]
    assert "| Failover | 1 FAILED, 1 passed, 1 not run | - |" in load().table()
    assert (tmp_path / "page.md").read_text() == f"before\n{load().table()}\nafter\n"
    ran.clear()
    assert release_check.run(
        release_check.select(STEPS, load(), ()), load(), lambda given, _title: not ran.extend(given)
    )
    assert ran == ["lab-down", "bad", "interrupted", "lab-down"]
    assert release_check.select(STEPS, load(), ["goo"]) == STEPS[:1]


def test_failed_or_unfinished_run_is_no_pass_and_a_new_version_starts_again(load, monkeypatch):
    assert not release_check.run(STEPS, load(), lambda given, _title: given != ["bad"])
    assert not release_check.run(STEPS[:1], load(), lambda *_all: True, minutes=-1)
    monkeypatch.setattr(release_check, "VERSION", "99.0.0")
    assert release_check.select(STEPS, load(), ()) == STEPS


def test_listing_beside_a_running_check_does_not_take_its_temporary_file(load, tmp_path, monkeypatch):
    replace = Path.replace

    def list_in_between(source, target):
        monkeypatch.setattr(Path, "replace", replace)
        monkeypatch.setattr(os, "getpid", lambda: 0)
        load().save()
        return replace(source, target)

    monkeypatch.setattr(Path, "replace", list_in_between)
    load().record(STEPS[0], result=release_check.PASSED)
    assert load().of(STEPS[0]) == release_check.PASSED
    assert {each.name for each in tmp_path.iterdir()} == {"page.md", "results.json"}


def test_hosts_that_cannot_be_removed_are_not_tested(load):
    with pytest.raises(SystemExit, match="cannot remove the previous lab"):
        release_check.run(STEPS, load(), lambda given, _title: given != ["lab-down"])


def test_misspelt_step_is_refused(load):
    with pytest.raises(SystemExit, match="no step contains bda"):
        release_check.select(STEPS, load(), ["good", "bda"])


def test_every_drill_and_seed_has_a_step_and_the_manual_has_the_table():
    every = steps()
    words = {word for step in every for word in step.name.split()}
    drills = registry.DRILLS.keys() - {registry.MATRIX, *registry.PLAYBOOK_SCENARIOS}
    assert {*(f"SCENARIO={name}" for name in drills), *(f"LAB_SEED={seed}" for seed in COVERING_SEEDS)} <= words
    assert len({step.name for step in every}) == len(every)
    assert release_check.Results(every).table() in release_check.PAGE.read_text(), "run: make release-check LIST=1"


@pytest.mark.parametrize(("body", "passes"), [("assert pytest", True), ("pytest.skip()", False), ("assert 0", False)])
def test_step_with_a_skipped_test_fails(body, passes, tmp_path, monkeypatch):
    monkeypatch.setattr(release_check, "LOGS", tmp_path)
    (tmp_path / "test_it.py").write_text(f"import pytest\ndef test_it(): {body}\n")
    (tmp_path / "Makefile").write_text(f"all:\n\tPYTEST_DISABLE_PLUGIN_AUTOLOAD=1 {sys.executable} -m pytest\n")
    assert release_check.make(["-C", str(tmp_path)], "step") is passes


@pytest.mark.parametrize("command", ["true", "false"])
def test_fresh_clone_has_no_cache_and_removes_only_its_own_lab(command, tmp_path, monkeypatch):
    recipes = f"test:\n\ttest ! -e $$RATTLER_CACHE_DIR && {command}\nlab-down:\n\techo $$LAB_NAME >{tmp_path}/down\n"
    (tmp_path / "Makefile").write_text(recipes)
    for words in ("init -q", "add Makefile", "-c user.name=t -c user.email=t commit -qmt"):
        subprocess.run(["git", *words.split()], cwd=tmp_path, check=True)
    monkeypatch.setattr(fresh_clone, "CHECKOUT", tmp_path)
    monkeypatch.setenv("MAKEFLAGS", "-- LAB_NAME=mine")
    has_failed = bool(fresh_clone.run_in_clone(tmp_path / "fresh"))
    assert has_failed == (tmp_path / "fresh").exists() == (command == "false")
    assert (tmp_path / "down").read_text().startswith("fresh-")


def test_only_a_change_beside_the_results_marks_the_commit_as_modified(tmp_path):
    files = [tmp_path / name for name in ("tests/release_results.json", "docs/test-coverage.md", "plugins/code.py")]
    for file in files:
        file.parent.mkdir()
        file.write_text("committed")
    git = ["git", "-C", tmp_path, "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for command in (["init"], ["add", "."], ["commit", "--no-gpg-sign", "-m", "first"]):
        subprocess.run([*git, *command], check=True, capture_output=True)
    commit, named = release_check.sources(tmp_path), []
    for file in files:
        file.write_text("changed")
        named.append(release_check.sources(tmp_path))
    assert named == [commit, commit, f"{commit}-modified"]
