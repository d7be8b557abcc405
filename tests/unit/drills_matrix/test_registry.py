# SPDX-License-Identifier: GPL-3.0-or-later
"""The registry of drills, its command line, and the demo's output."""

from __future__ import annotations

import os
import shlex
import subprocess

import pytest

from drills import __main__ as cli
from drills import demo, registry
from drills.registry import DRILLS
from drills.scenarios import BY_NAME
from lab import config


def selected(line):
    command, environment = ["make", "-n", *shlex.split(line)], {"PATH": os.environ["PATH"]}
    recipe = subprocess.check_output(command, cwd=config.CHECKOUT, env=environment, text=True).splitlines()[-1]
    return cli.select(cli.parser().parse_intermixed_args(recipe.partition("-m drills --prepare")[2].split()))


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("drill", "primary_crash main managed"),
        ("drill SCENARIO=primary_hangs", "matrix main deployed primary_hangs"),
        ("drill SCENARIO=rewind CASE='one large'", "rewind main deployed one large"),
        ("drill SCENARIO=routed_crash", "routed_crash routed managed"),
        ("drills SCENARIO=routed_crash", "matrix routed deployed routed_crash"),
        ("drills SCENARIO=primary_crash", "matrix main deployed primary_crash"),
        ("drill SCENARIO=total_loss CASE=innodb_cluster", "total_loss main lab-up innodb_cluster"),
        ("drill SCENARIO=power_loss CASE=innodb_cluster", "power_loss power venv innodb_cluster"),
        ("drill SCENARIO=cluster_month", "cluster_month main lab-up"),
        ("soak", "week main managed"),
        ("soak DRIVER=procedure", "soak main deployed"),
        ("soak ROUND_SEED=7", "soak main deployed"),
    ],
)
def test_make_selects_the_drill_its_lab_and_its_prerequisite(line, expected):
    drill, options = selected(line)
    assert [drill.name, drill.layout, drill.prerequisite(options.cases), *options.cases] == expected.split()


def test_make_forwards_every_option():
    values = {"driver": "manager", "load": "insert", "gate": True}
    for drill in {tuple(each.options): each for each in DRILLS.values()}.values():
        given = {name: values.get(name, 7) for name in drill.options}
        variables = " ".join(f"{name.upper()}={value}" for name, value in given.items())
        options = selected(f"drill SCENARIO={drill.name} CASE={next(iter(drill.cases), '')} {variables}")[1]
        assert {name: getattr(options, name) for name in given} == given
    assert selected("drill SCENARIO=stream_torn")[1].rounds == 500


@pytest.mark.parametrize(
    ("line", "meant"),
    [("rewnid", "rewind"), ("rewind lage", "large"), ("rewind --mutant gate_absnt", "gate_absent")],
)
def test_misspelt_name_fails_before_a_lab_is_started(line, meant, monkeypatch, capsys):
    monkeypatch.setattr(cli, "_prepare", lambda *_all: pytest.fail("a lab was started"))
    with pytest.raises(SystemExit, match="2"):
        cli.main(["--prepare", *line.split()])
    assert f"Did you mean {meant}?" in capsys.readouterr().err


def test_list_shows_every_drill_and_no_name_is_taken_twice():
    assert {line.split()[0] for line in cli.listing([])} == {"DRILL", *DRILLS, *BY_NAME}
    assert len(registry.ALL) == len(DRILLS)
    assert "  mutants: gate_absent, row_changed" in cli.listing(["rewind"])


@pytest.mark.parametrize(
    ("name", "given", "state", "servers"),
    [
        ("read_replicas", {"LAB_ROUTED": "yes", "LAB_COMPANION": "routed"}, "lab.replicas", 5),
        ("balancer", {"LAB_ROUTED": "yes", "LAB_NAME": "own", "LAB_COMPANION": ""}, "lab-own", 3),
        ("balancer", {"LAB_NAME": "own"}, "lab-own.routed", 3),
        ("journey", {}, "lab.production", 2),
        ("rewind", {"LAB_DB_HOSTS": "5"}, "lab", 5),
    ],
)
def test_environment_selects_the_lab(name, given, state, servers):
    lab = config.load(DRILLS[name].environment(given))
    assert (lab.state.name, lab.db_hosts) == (state, servers)


def test_demo_logs_all_output_and_shows_only_the_failed_task(tmp_path, capsys):
    fails = ["sh", "-c", "echo 'TASK [Start]'; echo 'fatal: [db1]: no space'; exit 2"]
    assert demo.run({"first": ["echo", "chatter"], "second": fails, "third": ["true"]}, tmp_path / "log") == 2
    shown = capsys.readouterr().out
    assert "no space" in shown and "chatter" not in shown and "third" not in shown
    assert "chatter" in (tmp_path / "log").read_text()
