# SPDX-License-Identifier: GPL-3.0-or-later
"""Drills and the release check default to MySQL 8.4 on Debian 12; the demo and the tests stay on Debian sid."""

from __future__ import annotations

import os
import re
import subprocess

import pytest

from drills.registry import GROUP
from lab import config
from tests.release.steps import BOOKWORM, gate, rotation

STABLE, SID = ("bookworm", "mysql-8.4"), ("sid", None)


@pytest.mark.parametrize(
    ("goals", "given", "existing", "expected"),
    [
        ("drill", {}, None, STABLE),
        ("managed drills", {}, None, STABLE),
        ("drill", {}, SID, SID),
        ("drill", {"LAB_MYSQLD": "9.7"}, STABLE, SID),
        ("drill", {"LAB_MYSQLD": "8.0"}, None, ("bookworm", "mysql-8.0")),
        ("lab-up", {}, None, SID),
        ("lab-up", {}, STABLE, STABLE),
        ("demo", {}, STABLE, SID),
        ("test", {}, STABLE, SID),
    ],
)
def test_target_and_existing_lab_select_the_platform(tmp_path, goals, given, existing, expected):
    command, path = ["make", "-np", *goals.split()], {"PATH": os.environ["PATH"]}
    database = subprocess.check_output(command, cwd=config.CHECKOUT, env=path, text=True)
    lab = config.load({}, tmp_path)
    lab.inventory.parent.mkdir(parents=True)
    for file in {None: (), SID: (lab.inventory,), STABLE: (lab.inventory, lab.reference_marker)}[existing]:
        file.touch()
    lab = config.load({**dict(re.findall(r"(?m)^(LAB_PLATFORM) = (\w+)", database)), **given}, tmp_path)
    assert (lab.suite, lab.mysqld and lab.mysqld.name) == expected


def test_release_check_runs_the_drills_on_the_reference():
    elsewhere = [step for step in (*gate(), *rotation()) if "drill" in step.arguments and step.platform != BOOKWORM]
    without_router = [step for step in elsewhere if step.feature != GROUP and "CASE=innodb_cluster" not in step.name]
    assert [step.arguments for step in without_router] == [("drill", "SCENARIO=upgrade")]
