# SPDX-License-Identifier: GPL-3.0-or-later
"""The lookup ``layout`` gives the planner the managers and settings that the role ``manager`` would deploy."""

from __future__ import annotations

from typing import Any

import pytest
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar, trust_as_template
from ansible_collections.lossless.mysql_ha.plugins.modules.mysql_layout_info import SPEC

from .rendering import GROUPS, PLAYBOOKS, variables

LOWERS = {"manager_cluster_defaults": {"lower_k": "to_remaining"}}


def options(**managers: dict[str, Any]) -> dict[str, Any]:
    """Return the module's options for manager hosts with these variables."""
    known = {**variables(PLAYBOOKS, {}), "groups": {**GROUPS, "mysql_manager": list(managers)}}
    for host, own in managers.items():
        known["hostvars"][host].update(own)
    found = Templar(DataLoader(), known).template(trust_as_template("{{ lookup('lossless.mysql_ha.layout') }}"))
    assert ArgumentSpecValidator(SPEC).validate(found).error_messages == [] and set(found) == set(SPEC)
    return dict(found)


def test_managers_are_those_of_the_group_with_their_locations() -> None:
    assert options()["managers"] == []
    assert options(app1={"mysql_ha_city": "Oslo", "zone": 1})["managers"] == [
        {"name": "app1", "host": "10.0.0.30", "zone": "1", "city": "Oslo"}
    ]


@pytest.mark.parametrize(
    "own",
    [
        {"manager_dry_run": "yes"},
        {"manager_cluster_defaults": '{"automatic": false}'},
        {"manager_clusters": [{"name": "mysql", "dry_run": True}]},
        {"manager_clusters": [{"name": "another"}]},
    ],
)
def test_manager_that_never_fails_over_is_left_out(own: dict[str, Any]) -> None:
    assert [manager["name"] for manager in options(app1=own, control1={})["managers"]] == ["control1"]


def test_most_restrictive_setting_counts() -> None:
    assert options(app1=LOWERS, control1={"mysql_ha_lower_k": "to_remaining"})["lower_k"] == "to_remaining"
    entry = {"name": "mysql", "other_city": "approve", "members": [{"name": "db2", "never": True}]}
    found = options(app1=LOWERS, control1={"manager_clusters": [entry]})
    assert (found["lower_k"], found["other_city"], found["never"]) == ("never", "approve", ["db2"])
