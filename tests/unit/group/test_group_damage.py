# SPDX-License-Identifier: GPL-3.0-or-later
"""A damaged member of an InnoDB Cluster is hidden, is no target or donor, and is rebuilt if the group can spare it."""

from __future__ import annotations

from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import health, steps, switchover, unappliable
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.desired_state import DesiredState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.plan import decide
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.state import ServiceReport
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Fitness, HostReport

from tests.unit.group.group_snapshots import ALL, GROUP, TWO, node, seen, uuid

DAMAGED = ServiceReport(host=HostReport(fitness=Fitness(("shop/orders.ibd is missing",)), awaits_rebuild=True))
REBUILD = DesiredState(expendable=frozenset({"db3"}), rebuild=frozenset({"db3"}))


def group(*damaged):
    return seen(*(node(n, view=ALL, report=DAMAGED if n in damaged else ServiceReport()) for n in ALL))


def rebuilt(snapshot):
    return [name for name, each in snapshot.nodes.items() if health.may_rebuild(each, snapshot)]


@pytest.mark.parametrize(("damaged", "first"), [((2,), ["db2"]), ((2, 3), ["db2"]), ((1,), []), ((1, 3), [])])
def test_one_secondary_is_rebuilt_at_a_time_and_only_beside_an_intact_primary(damaged, first):
    assert rebuilt(group(*damaged)) == first


def test_no_member_leaves_while_another_is_missing():
    assert rebuilt(seen(TWO[0], node(2, view={1: "ONLINE", 2: "ONLINE"}, report=DAMAGED), silent=[3])) == []


def test_member_outside_the_group_is_rebuilt_unless_it_has_errant_transactions():
    assert rebuilt(seen(*TWO, node(3, report=DAMAGED))) == ["db3"]
    assert rebuilt(seen(*TWO, node(3, report=DAMAGED, own=GtidSet.parse(f"{uuid(3)}:1")))) == []


def test_router_hides_a_damaged_secondary_but_not_the_primary():
    snapshot = group(1, 2)
    assert health.rotation_changes(snapshot.nodes["db1"], snapshot, 10.0) == {uuid(2): True}


def test_switchover_avoids_and_refuses_a_damaged_target():
    assert switchover.choose_target(group(2), "").name == "db3"
    assert list(switchover.choose_target(group(2), "db2").codes) == ["target_damaged"]


def test_damaged_member_is_no_donor():
    def donors(snapshot):
        return [each.donor for each in decide(snapshot, REBUILD, GROUP).steps if isinstance(each, steps.Clone)]

    assert (donors(group()), donors(group(2))) == (["db2"], ["db1"])
    assert list(decide(group(1, 2), REBUILD, GROUP).codes) == ["donor_unfit"]


@pytest.mark.parametrize(("state", "cloned"), [("ONLINE", ["db2"]), ("RECOVERING", ["db2", "db3"])])
def test_rebuild_takes_one_working_member_at_a_time_and_waits_for_none_that_has_failed(state, cloned):
    view, both = {1: "ONLINE", 2: state, 3: state}, frozenset({"db2", "db3"})
    members = (node(n, view=view, applier_failed=view[n] != "ONLINE") for n in view)
    plan = decide(seen(*members), DesiredState(expendable=both, rebuild=both), GROUP)
    assert [each.on for each in plan.steps if isinstance(each, steps.Clone)] == cloned
    assert [each.on for each in plan.steps if isinstance(each, steps.Stop)] == cloned


STUCK = f"{GROUP}:1000"


@pytest.mark.parametrize(
    ("failed", "stuck", "known", "recorded"),
    [
        pytest.param((2, 3), STUCK, [], True, id="on all others"),
        pytest.param((2,), STUCK, [], False, id="another member may apply it"),
        pytest.param((2, 3), f"{GROUP}:1", [], False, id="another member has applied it"),
        pytest.param((2, 3), STUCK, [{"gtid": STUCK}], False, id="recorded before"),
    ],
)
def test_primary_records_a_transaction_that_stops_all_others_once(failed, stuck, known, recorded):
    snapshot = seen(*(node(n, view=ALL, applier_failed=n in failed) for n in ALL))
    primary, peers = mock.Mock(), mock.Mock()
    primary.query.return_value = known
    peers.on_each.return_value = {"db2": [{"gtid": stuck, "at": 5.0}], "db3": None}
    assert unappliable.record(primary, snapshot.nodes["db1"], snapshot, peers, within=1) == [stuck] * recorded
    assert [call.args[1] for call in primary.execute.call_args_list] == [(stuck, 5.0)] * recorded
