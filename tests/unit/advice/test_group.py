# SPDX-License-Identifier: GPL-3.0-or-later
"""The advice for an InnoDB Cluster is the same for a reader that sees neither the accounts nor the metadata."""

from __future__ import annotations

import dataclasses
import itertools

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.group import advise
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import stall
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.state import Accounts, ServiceReport, Trouble
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Fitness, HostReport
from ansible_collections.lossless.mysql_ha.tests.unit.group.group_snapshots import ALL, beat, changed, node, seen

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


def with_faults(faults):
    """Return a group with these faults, by member. The services report what they would."""
    view = {n: "ONLINE" for n in ALL if faults.get(n) not in ("crashed", "stopped")}
    nodes = []
    for n in (n for n in ALL if faults.get(n) != "crashed"):
        report = ServiceReport()
        if faults.get(n) == "damaged":
            trouble = Trouble("it is damaged", stall.SWITCH_OVER) if n == min(view) else None
            report = ServiceReport(host=HostReport(fitness=Fitness(("t.ibd is missing",))), trouble=trouble)
        each = node(n, view=view if n in view else (), report=None if faults.get(n) == "no service" else report)
        nodes.append(changed(each, settings={**each.server.settings, "@group": "1"}))
    return seen(*nodes, silent=[n for n in ALL if faults.get(n) == "crashed"])


@pytest.mark.parametrize("members", list(itertools.combinations(ALL, 2)))
@pytest.mark.parametrize(
    "kinds", list(itertools.product(("", "crashed", "stopped", "no service", "damaged"), repeat=2))
)
def test_no_pair_of_faults_waits_for_an_operator(members, kinds):
    found = advise(with_faults(dict(zip(members, kinds, strict=True))))
    assert [step.is_automatic for step in found.steps[:1]] == [True] * any(kinds), found.text


@pytest.mark.parametrize(
    ("next_step", "action"), [(stall.SWITCH_OVER, "switchover"), (stall.AWAIT_END, "wait"), ("Run KILL 7.", "fix")]
)
def test_trouble_of_the_primary_becomes_a_step(next_step, action):
    primary = node(1, view=ALL, report=ServiceReport(trouble=Trouble("its disk is slow", next_step)))
    assert advise(seen(primary, node(2, view=ALL), node(3, view=ALL))).steps[0].action == action


@pytest.mark.parametrize("state", ["RECOVERING", "ERROR"])
def test_member_whose_applier_has_failed_is_rebuilt_even_while_mysql_retries(state):
    view = {1: "ONLINE", 2: "ONLINE", **({3: state} if state == "RECOVERING" else {})}
    error = "Worker 1 failed executing transaction 'a:7'"
    failed = node(3, view={**view, 3: state}, applier_failed=True, errors=(error,))
    (step,) = advise(seen(node(1, view=view), node(2, view=view), failed)).steps
    assert (step.action, step.why, step.is_automatic) == ("rebuild", "db3 cannot apply a:7.", False)
