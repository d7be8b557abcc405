# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of what the roles decide on a new host. The drill journey runs these cases on real ones."""

from __future__ import annotations

import pytest

from .rendering import CHECKOUT, load, tasks, variable
from .test_redhat import applies


@pytest.mark.parametrize(
    ("zone", "refused"),
    [("UTC", True), ("'Etc/GMT+1'", True), ("+01:00", False), ("'-8:00'", False), ("system", False)],
)
def test_named_time_zone_is_refused_before_the_installation(zone, refused):
    refusal, *_later = tasks("server", "install_first").values()
    assert applies(refusal, server_settings={"default-time-zone": zone}) is refused


@pytest.mark.parametrize(("value", "answered"), [(1, True), ("1", True), (0, False)])
def test_package_is_told_of_lower_case_table_names(value, answered):
    _refusal, preparation = tasks("server", "install_first").values()
    assert applies(preparation["block"][-1], server_settings={"lower-case-table-names": value}) is answered


def test_only_log_directories_outside_the_data_directory_are_prepared():
    names = {"server_binlog_basename": "/binlog/mysql-bin", "server_relay_log_basename": "/var/lib/mysql/relay"}
    assert variable("server", "__server_log_directories", **names) == ["/binlog"]
    assert variable("server", "__server_log_directories") == []


def test_no_role_relies_on_useradd_for_a_group():
    for path in CHECKOUT.glob("roles/*/tasks/*.yml"):
        if "ansible.builtin.user:" in (text := path.read_text()):
            users = [task["ansible.builtin.user"] for task in load(path) if "ansible.builtin.user" in task]
            assert "ansible.builtin.group:" in text and all("group" in each for each in users), path
