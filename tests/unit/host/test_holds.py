# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the package holds. The drill journey and tests/system/test_package_holds.py use the real programs."""

from __future__ import annotations

import os

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host import holds
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host.package_managers import Apt, Update

BOTH = {"mysql-server", "mysql-server-core"}


class FakeApt(Apt):
    def __init__(self):
        self.held, self.indexed, self.published = set(), "", ""

    def find_server_packages(self):
        return sorted(BOTH)

    def find_held(self, names):
        return self.held & set(names)

    def hold(self, names):
        self.held |= set(names)

    def release(self, names):
        self.held -= set(names)

    def refresh(self):
        self.indexed = self.published

    def find_updates(self, names):
        return [Update(name, "8.4.2-1", self.indexed) for name in names if self.indexed]


@pytest.fixture
def apt(tmp_path, monkeypatch):
    monkeypatch.setattr(holds, "RECORD", str(tmp_path / "record"))
    monkeypatch.setattr(holds, "NEEDRESTART", str(tmp_path / "conf.d/needrestart"))
    return FakeApt()


def test_each_state_is_idempotent_and_predicted_by_check_mode(apt):
    for state, held in (("held", BOTH), ("released", set()), ("held", BOTH), ("absent", set())):
        assert [holds.converge(apt, state, dry=dry).changed for dry in (True, False, False)] == [True, True, False]
        assert apt.held == held and os.path.exists(holds.NEEDRESTART) == (state != "absent")


def test_hold_of_the_operator_is_never_released(apt):
    apt.held = {"mysql-server"}
    for state in holds.STATES:
        assert holds.converge(apt, state).foreign == ["mysql-server"]
    assert apt.held == {"mysql-server"}


@pytest.mark.parametrize(("published", "held"), [("8.4.7-1", set()), ("1:8.4.2-1", set()), ("9.7.4-1", BOTH)])
def test_system_update_cannot_change_the_series(apt, published, held):
    holds.converge(apt, "held")
    apt.published = published
    holds.converge(apt, "released", same_series=True)
    assert apt.held == held


def test_update_is_reported_only_while_it_is_held_back(apt):
    apt.indexed = "8.4.7-1"
    holds.converge(apt, "held")
    assert holds.describe(holds.find_held_back(apt)).startswith("mysql-server is held at 8.4.2-1, and 8.4.7-1 is")
    holds.converge(apt, "absent")
    assert holds.find_held_back(apt) == []
