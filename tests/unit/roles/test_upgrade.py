# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests for detecting a new release from package manager output, and for refusing another series."""

from __future__ import annotations

from typing import Any

import pytest
from ansible.template import trust_as_template

from .rendering import evaluated, tasks
from .test_redhat import given

APT = """mysql-server:
  Installed: {}
  Candidate: {}
  Version table:
 *** {} 100
"""
CHECK_TASKS = tasks("server", "upgrade_look")


def detect_release(known: dict[str, Any]) -> tuple[bool, str]:
    task = CHECK_TASKS["Upgrade | Record whether an upgrade is due, and its release"]
    facts = task["ansible.builtin.set_fact"]
    known = {"server_upgrade_tasks": "", "__server_version": "8.4.5", **known}
    due, release = (
        evaluated("server", facts[f"server_upgrade_{name}"], known, task["vars"]) for name in ("due", "release")
    )
    return due, release


@pytest.mark.parametrize(
    ("installed", "candidate", "due", "release"),
    [
        ("8.4.5-1debian12", "8.4.5-1debian12", False, "8.4.5"),
        ("8.4.5-1debian12", "8.4.7-1debian12", True, "8.4.7"),
        # The same release, repackaged; and a version that starts with the old version.
        ("8.4.5-1", "8.4.5-2", True, "8.4.5"),
        ("8.4.5-1", "8.4.5-1.1", True, "8.4.5"),
        ("1:8.4.5-1", "1:9.7.4-1", True, "9.7.4"),
    ],
)
def test_release_is_detected_from_apt_output(installed: str, candidate: str, due: bool, release: str) -> None:
    output = {"stdout": APT.format(installed, candidate, installed)}
    assert detect_release({"__server_policy": output}) == (due, release)


@pytest.mark.parametrize(("output", "expected"), [("", (False, "8.4.5")), ("Candidate: 8.4.7\n", (True, "8.4.7"))])
def test_release_is_detected_from_dnf_output(output: str, expected: tuple[bool, str]) -> None:
    assert detect_release(given("9", __server_upgrades={"stdout": output})) == expected


def test_broken_package_database_is_detected_before_any_upgrade() -> None:
    """apt would report it only at that host's turn: on the second replica, or on the former primary."""
    apt_tasks = CHECK_TASKS["Upgrade | Query the repositories on Debian and Ubuntu"]["block"]
    refusal = next(task for task in apt_tasks if "ansible.builtin.assert" in task)["ansible.builtin.assert"]
    output = "E: dpkg was interrupted, you must manually run 'dpkg --configure -a' to correct the problem. "
    known = {"__server_packages_checked": {"rc": 100, "stderr": output}, "inventory_hostname": "db2"}
    assert not evaluated("server", trust_as_template(f"{{{{ {refusal['that']} }}}}"), known)
    message = evaluated("server", refusal["fail_msg"], known)
    assert message.startswith("db2 cannot install packages: E: dpkg was interrupted, you must")


def test_custom_upgrade_tasks_always_run() -> None:
    assert detect_release({"server_upgrade_tasks": "/srv/upgrade.yml"}) == (True, "8.4.5")


@pytest.mark.parametrize(("release", "stays"), [("8.4.7", True), ("9.7.4", False), ("8.0.45", False)])
def test_another_series_is_refused(release: str, stays: bool) -> None:
    condition = CHECK_TASKS["Upgrade | Refuse a release of another series than expected"]["ansible.builtin.assert"][
        "that"
    ]
    known = {"server_upgrade_release": release, "__server_version": "8.4.5"}
    assert evaluated("server", trust_as_template(f"{{{{ {condition} }}}}"), known) is stays


@pytest.mark.parametrize(("release", "accepted"), [("8.4.7", True), ("8.0.45", False), ("9.7.4", False)])
def test_named_series_must_be_the_one_on_offer(release: str, accepted: bool) -> None:
    task = CHECK_TASKS["Upgrade | Refuse a release of another series than expected"]
    known = {"server_upgrade_release": release, "__server_version": "8.0.40", "mysql_ha_upgrade_series": 8.4}
    condition = trust_as_template(f"{{{{ {task['ansible.builtin.assert']['that']} }}}}")
    assert evaluated("server", condition, known) is accepted
