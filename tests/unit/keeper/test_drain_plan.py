# SPDX-License-Identifier: GPL-3.0-or-later
"""Which sessions a drain ends."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.drain import plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.drain.activity import plain_address


@pytest.mark.parametrize(
    ("state", "at_first", "later", "at_the_limit"),
    [
        ({"idle_for": 1}, True, True, True),
        ({"idle_for": 0.05}, False, False, False),
        ({"idle_for": 0.05, "concluded": True}, True, True, True),
        ({"idle_for": 1, "in_transaction": True}, False, True, True),
        ({"at_gate": True, "in_transaction": True}, False, True, True),
        ({}, False, False, False),
        ({"writes": True}, False, False, False),
        ({"writes": True, "at_gate": True}, False, False, True),
        ({"writes": True, "idle_for": 1}, False, False, True),
        ({"writes": True, "idle_for": 60}, True, True, True),
    ],
)
def test_a_primary_ends_no_running_statement_and_no_writer_before_the_limit(state, at_first, later, at_the_limit):
    session = plan.Activity(1, 1, **state)
    assert [plan.ends_on_primary(session, elapsed, 2, had_turn=True) for elapsed in (0, 1, 2)] == [
        at_first,
        later,
        at_the_limit,
    ]


@pytest.mark.parametrize(
    ("state", "at_first", "later"),
    [
        ({"idle_for": 1}, True, True),
        ({"busy_for": 100}, False, False),
        ({"busy_for": 100, "idle_for": 1, "in_transaction": True}, False, False),
        ({"busy_for": 100, "idle_for": 99, "in_transaction": True}, True, True),
        ({"busy_for": 0.001}, False, True),
    ],
)
def test_a_replica_lets_reports_finish(state, at_first, later):
    assert [plan.ends_on_replica(plan.Activity(1, 1, **state), elapsed) for elapsed in (0, 60)] == [at_first, later]


def test_a_request_that_has_only_just_reached_the_gate_may_finish():
    assert not plan.ends_on_primary(plan.Activity(1, 1, at_gate=True), 1, 2, had_turn=False)


def test_addresses_of_mysql_ss_and_conntrack_compare_equal():
    assert set(map(plain_address, ["::ffff:10.0.0.5", "[::ffff:10.0.0.5]", "[10.0.0.5]"])) == {"10.0.0.5"}
    assert plain_address("[fe80::0:1]%eth0") == "fe80::1"
