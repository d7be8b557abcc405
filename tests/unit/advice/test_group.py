# SPDX-License-Identifier: GPL-3.0-or-later
"""The advice for an InnoDB Cluster is the same for a reader that sees neither the accounts nor the metadata."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.group import advise
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.state import Accounts
from ansible_collections.lossless.mysql_ha.tests.unit.group.group_snapshots import changed, node, seen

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
