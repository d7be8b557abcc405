# SPDX-License-Identifier: GPL-3.0-or-later
"""What the status and the planner say about a standby city and a last server."""

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import severity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member, TermRow
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import standby
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.layout import build_layout
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.layout_report import plan_layout

from .ui_samples import NOW, cluster

MEMBERS = [Member(n, n, server_uuid=n, city="Bonn", zone=n) for n in "abc"]
MEMBERS += [Member(n, n, server_uuid=n, city="Cork", standby=True) for n in "def"]


def record(primary):
    return TermRow(1, 1, primary, standby.with_roles(MEMBERS, primary), 1)


@pytest.mark.parametrize(
    ("primary", "newest", "city", "rpo"),
    [
        ("a", {"a": 99.5, "b": 100.0, "d": 40.0, "e": 98.0}, "Cork", 2.0),
        ("d", {"d": 100.0, "a": 100.25}, "Bonn", 0.0),
        ("a", {"a": 100.0}, "Cork", None),
        ("a", {"d": 100.0}, "Cork", None),
    ],
)
def test_the_rpo_is_that_of_the_most_advanced_standby_server(primary, newest, city, rpo):
    found = standby.as_status(record(primary), newest)
    assert (found["city"], found["rpo_s"], found["moving"]) == (city, rpo, False)


@pytest.mark.parametrize(
    ("city", "text"), [({"rpo_s": 30}, ""), ({"rpo_s": 31}, "31 s"), ({}, "unknown"), ({"moving": True}, "move_city")]
)
def test_the_status_warns(city, text):
    found = severity.assess("ledger", cluster(standby={"city": "Cork", **city}), NOW)
    assert found.level == (severity.NOTICE if text else severity.WELL)
    assert text in " ".join(found.why)


def test_a_last_server_is_critical_at_once():
    writes = {"state": "unsafe", "since": NOW, "wake_at": NOW + 60}
    found = severity.assess("ledger", cluster(verdict="degraded", k=0, writes=writes), NOW)
    assert (found.level, found.state) == (severity.PERSON, "RPO 0 is suspended")


def test_the_planner_counts_no_standby_server_and_judges_both_cities():
    options = {"servers": map(dataclasses.asdict, MEMBERS), "acknowledgements": 1, "managers": None, "never": ()}
    options |= dict.fromkeys(("lower_k", "other_city", "preferred_zone", "innodb_cluster", "round_trips"), "")
    plan = plan_layout("ledger", build_layout(options), ())
    assert list(plan["commits"]) == list("abc")
    assert [plan["levels"][level]["data_safe"] for level in ("zone", "city")] == [True, False]
    host, zone = (note.partition(": ")[2] for note in plan["notes"] if note.startswith("While Cork is active"))
    assert host != zone
