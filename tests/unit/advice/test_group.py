# SPDX-License-Identifier: GPL-3.0-or-later
"""The advice for an InnoDB Cluster is the same for a reader that sees neither the accounts nor the metadata."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.group import advise
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.state import Accounts
from ansible_collections.lossless.mysql_ha.tests.unit.group.group_snapshots import beat, changed, node, seen

PLAYBOOK, MANAGER = {"accounts": Accounts()}, {"accounts": Accounts(), "metadata": None}


@pytest.mark.parametrize("unread", [{}, PLAYBOOK, MANAGER])
@pytest.mark.parametrize(
    ("nodes", "lost", "is_automatic"),
    [
        ((node(1, view={1: "ONLINE"}), node(2), node(3)), (), True),
        ((node(1), node(2), node(3)), (), True),
        ((node(1),), (2, 3), False),
    ],
)
def test_stopped_members_are_recovered(nodes, lost, is_automatic, unread):
    read = (
        dataclasses.replace(changed(each, settings={**each.server.settings, "@group": "1"}), **unread) for each in nodes
    )
    found = advise(seen(*read, silent=lost), {f"db{number}" for number in lost})
    assert (found.steps[0].action, found.steps[0].is_automatic) == ("recover_cluster", is_automatic)


@pytest.mark.parametrize(
    ("stalled_for", "others", "action"), [(20, (2, 3), "wait"), (200, (2, 3), "fix"), (20, (), "fix")]
)
def test_group_of_one_that_does_not_commit_waits_for_a_join_but_not_for_ever(stalled_for, others, action):
    primary = node(1, view={1: "ONLINE"}, heartbeats=beat(1, stalled_for))
    found = advise(seen(primary, *(node(number, joining=True) for number in others)))
    assert found.steps[0].action == action and ("db2, db3" in found.text) == (action == "wait")
