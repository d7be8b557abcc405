# SPDX-License-Identifier: GPL-3.0-or-later
"""While one server has all the data, the product's own instructions bring the cluster back."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import last_server, plan

from . import history, seams
from .scenario import WITH_DEAD_ENDS, Fault, written
from .search import search


@pytest.mark.extended
@pytest.mark.parametrize("count", [20, pytest.param(1000, marks=pytest.mark.long)])
def test_cluster_becomes_whole(count):
    found = search(range(WITH_DEAD_ENDS, WITH_DEAD_ENDS + count))
    assert not found.failures, found


@pytest.mark.parametrize(
    ("fault", "owner", "name"),
    [("expire_binlogs", plan.Planner, "_clone_registered"), ("lose_other_disks", last_server, "decide")],
)
def test_dead_end_is_found(fault, owner, name):
    scenario = written("Ax Ay Az", 1, Fault(fault))
    assert not history.run(scenario).failure
    with seams.applied([(owner, name, lambda *_arguments: None)]):
        assert "not_whole" in history.run(scenario).failure
