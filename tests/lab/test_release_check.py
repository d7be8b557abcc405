# SPDX-License-Identifier: GPL-3.0-or-later
"""The release gate holds for one clean commit, and the rotation covers everything else, oldest first."""

from __future__ import annotations

import dataclasses
import os
import subprocess
import sys
from pathlib import Path

import pytest

from drills import registry
from lab.config import CHECKOUT
from lab.existing_server import COVERING_SEEDS, SETTINGS, draw
from tests import fresh_clone
from tests.release import mutants, page, results, run, steps
from tests.release.__main__ import main
from tests.release.results import Result
from tests.release.sources import PAGE, RESULTS, Sources
from tests.release.steps import Step


def step(name, **more):
    return Step("Failover", (name,), variables=(), **more)


class Project:
    """A Git repository with a gate of two steps. ``outcomes``: what a step does instead of passing."""

    def __init__(self, path):
        self.path, self.ran, self.outcomes = path, [], {}
        rotation = [*map(step, ("recent", "old", "never")), step("mutant", inputs=("drills",))]
        self.check = run.Check([step("first"), step("second")], rotation, Sources(path), self.make)
        self.git("init")
        markers = "".join(f"<!-- begin {each} -->\n<!-- end {each} -->\n" for each in ("gate", "rotation"))
        for name, text in {RESULTS: "{}", PAGE: markers, "plugins/code.py": "", "drills/judge.py": ""}.items():
            self.write(name, text)
        self.commit()

    def git(self, *arguments):
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        subprocess.run([*command, *arguments], cwd=self.path, check=True, capture_output=True)

    def write(self, name, text="changed"):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).write_text(text)

    def commit(self):
        self.git("add", ".")
        self.git("commit", "-m", "Change it")

    def make(self, arguments, _title):
        self.ran.extend(arguments)
        return self.outcomes.get(arguments[0], lambda: True)()

    def run(self, *arguments):
        """Return the steps that this command line has run."""
        self.ran.clear()
        self.status = main(self.check, arguments)
        return [each for each in self.ran if not each.startswith("lab-")]

    @property
    def page(self):
        return (self.path / PAGE).read_text()


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def interrupt():
    raise KeyboardInterrupt


def test_gate_holds_after_its_results_are_committed(project):
    commit = project.check.sources.commit()
    assert project.run("gate") == ["first", "second"] and project.status == 0
    assert project.ran == ["lab-down", "first", "second", "lab-down"]
    project.commit()
    assert project.run("gate") == project.run("verify") == [] and project.status == 0
    assert f"**Commit `{commit}` passed the gate**" in project.page


@pytest.mark.parametrize("file", ["plugins/code.py", "plugins/new.py", "README.md", "drills/judge.py"])
def test_any_change_invalidates_the_gate(project, file):
    project.run("gate")
    project.write(file)
    for command in ("verify", "gate"):
        with pytest.raises(SystemExit, match=f"(?s)Commit or remove these changes first.*{file}"):
            project.run(command)
    project.commit()
    with pytest.raises(SystemExit, match="has not passed 2 of the release gate's 2 steps"):
        project.run("verify")
    assert project.run("gate") == ["first", "second"]


def test_passes_of_two_commits_do_not_add_up(project):
    project.run("gate", "--only", "first")
    project.write("plugins/code.py")
    project.commit()
    project.run("gate", "--only", "second")
    assert "has not passed the gate:** only 1 of 2" in project.page
    with pytest.raises(SystemExit, match="has not passed 1 of"):
        project.run("verify")


def test_interrupted_gate_continues_and_a_second_attempt_is_shown(project):
    project.outcomes = {"first": lambda: False, "second": interrupt}
    project.run("gate")
    assert project.ran == ["lab-down", "first", "lab-logs", "lab-down", "second"] and project.status == 130
    assert "| FAILED |" in project.page and "| not run |" in project.page
    project.outcomes = {}
    assert project.run("gate") == ["first", "second"] and project.status == 0
    assert project.page.count("at attempt 2") == 1


def test_gate_with_a_failed_step_fails(project):
    project.outcomes = {"second": lambda: False}
    with pytest.raises(SystemExit, match="has not passed 1 of"):
        project.run("gate")


@pytest.mark.parametrize("is_committed", [False, True])
def test_step_during_which_the_sources_change_does_not_count(project, is_committed):
    def edit():
        project.write("plugins/code.py")
        return not (is_committed and project.commit())

    project.outcomes = {"old": edit}
    project.run("rotation", "--only", "old")
    assert project.check.results() == {}


def test_pass_from_a_modified_tree_does_not_count(project, capsys):
    project.write("plugins/code.py")
    assert project.run("rotation", "--only", "old") == ["old"]
    assert project.check.results() == {} and "not recorded" in capsys.readouterr().out


def test_rotation_runs_the_oldest_first_and_shows_the_age_of_the_rest(project):
    project.run("gate")
    days = {"recent": "2027-01-02", "old": "2026-12-30", "mutant": "2026-12-31"}
    older = {name: Result("0" * 12, day, True, 1) for name, day in days.items()}
    results.save(project.path / RESULTS, project.check.results() | older)
    assert project.run("rotation", "--minutes", "-1") == [] and project.status == 1
    assert "| Failover | 3 passed (oldest: 2026-12-30), 1 not run |" in project.page
    project.outcomes = {"mutant": interrupt}
    assert project.run("rotation") == ["never", "old", "mutant"]
    assert "| Failover | 2 passed on that commit, 2 passed (oldest: 2026-12-31) |" in project.page
    project.outcomes = {}
    assert project.run("rotation") == ["mutant", "recent"] and project.status == 0
    project.run("verify")


def test_mutants_run_again_only_when_their_drill_changes(project):
    project.run("rotation")
    for file, is_due in (("plugins/code.py", False), ("drills/judge.py", True)):
        project.write(file)
        project.commit()
        assert ("mutant" in project.run("rotation")) is is_due


def test_listing_beside_a_running_check_does_not_take_its_temporary_file(project, monkeypatch):
    replace = Path.replace

    def list_in_between(source, target):
        monkeypatch.setattr(Path, "replace", replace)
        monkeypatch.setattr(os, "getpid", lambda: 0)
        project.check.publish()
        return replace(source, target)

    monkeypatch.setattr(Path, "replace", list_in_between)
    project.check.publish()
    assert [each.name for each in (project.path / PAGE).parent.iterdir()] == [Path(PAGE).name]


def test_hosts_that_cannot_be_removed_are_not_tested(project):
    project.check = dataclasses.replace(project.check, make=lambda given, _title: given != ["lab-down"])
    with pytest.raises(SystemExit, match="cannot remove the previous lab"):
        project.run("gate")


def test_misspelt_step_is_refused(project):
    with pytest.raises(SystemExit, match="no step contains odl"):
        project.run("rotation", "--only", "recent odl")


def test_its_labs_together_have_every_value_of_every_setting():
    covered = {each for seed in COVERING_SEEDS for each in draw(seed).items()}
    assert covered == {(name, value) for name, values in SETTINGS.items() for value in values}


@pytest.fixture(scope="module")
def real():
    return run.Check(steps.gate(), steps.rotation(), Sources())


def test_every_drill_and_seed_has_one_step_and_the_manual_has_the_tables(real):
    every = [*real.gate, *real.rotation]
    words = {word for each in every for word in each.name.split()}
    drills = registry.DRILLS.keys() - {registry.MATRIX, *registry.PLAYBOOK_SCENARIOS}
    assert {*(f"SCENARIO={name}" for name in drills), *(f"LAB_SEED={seed}" for seed in COVERING_SEEDS)} <= words
    assert len({each.name for each in every}) == len(every)
    assert all("LAB_MYSQLD=8.4" in each.variables for each in real.gate)
    text = (CHECKOUT / PAGE).read_text()
    assert page.update(text, real.gate, real.rotation, real.results()) == text, "run: make release-check LIST=1"


def test_mutants_depend_on_their_drill_and_the_checkers_but_not_on_the_product(real):
    files = {str(each.relative_to(CHECKOUT)) for each in CHECKOUT.glob("tests/system/test_*.py")}
    assert {each for each in files if "mutant" in (CHECKOUT / each).read_text()} == {
        mutants.GENERIC_TEST,
        *mutants.OWN_TESTS,
    }
    (inputs,) = (each.inputs for each in real.rotation if "test_rejoin.py" in each.name)
    assert {"tests/system/test_rejoin.py", "drills/comeback/rewind.py", "drills/core/checks.py"} <= set(inputs)
    assert "roles/drill/files" in inputs and not any(each.startswith(("plugins", "drills/gray")) for each in inputs)


@pytest.mark.parametrize(("body", "passes"), [("assert pytest", True), ("pytest.skip()", False), ("assert 0", False)])
def test_step_with_a_skipped_test_fails(body, passes, tmp_path, monkeypatch):
    monkeypatch.setattr(run, "LOGS", tmp_path)
    (tmp_path / "test_it.py").write_text(f"import pytest\ndef test_it(): {body}\n")
    (tmp_path / "Makefile").write_text(f"all:\n\tPYTEST_DISABLE_PLUGIN_AUTOLOAD=1 {sys.executable} -m pytest\n")
    assert run.make(["-C", str(tmp_path)], "step") is passes


@pytest.mark.parametrize("command", ["true", "false"])
def test_fresh_clone_has_no_cache_and_removes_only_its_own_lab(command, tmp_path, monkeypatch):
    recipes = f"demo:\n\ttouch shown\ntest:\n\ttest -e shown -a ! -e $$RATTLER_CACHE_DIR && {command}\n"
    recipes += f"lab-down:\n\techo $$LAB_NAME >{tmp_path}/down\n"
    (tmp_path / "Makefile").write_text(recipes)
    for words in ("init -q", "add Makefile", "-c user.name=t -c user.email=t commit -qmt"):
        subprocess.run(["git", *words.split()], cwd=tmp_path, check=True)
    monkeypatch.setattr(fresh_clone, "CHECKOUT", tmp_path)
    monkeypatch.setenv("MAKEFLAGS", "-- LAB_NAME=mine")
    has_failed = bool(fresh_clone.run_in_clone(tmp_path / "fresh"))
    assert has_failed == (tmp_path / "fresh").exists() == (command == "false")
    assert (tmp_path / "down").read_text().startswith("fresh-")
