# SPDX-License-Identifier: GPL-3.0-or-later
"""The expected failover time, the warnings about lag, and the throttle route."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.flow_control.backlog import Position
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import throttle
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.failover_time import (
    Estimate,
    Replica,
    receiver_position,
    update,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import metrics, severity

from .ui_samples import NOW, cluster, member, status


def after(seconds, apply_rate, limit=2.0):
    """The primary commits 1,000 a second. db3 keeps up, but is never promoted."""
    estimate = Estimate()
    for at in range(seconds + 1):
        behind = Replica(Position(at, 1000 * at, apply_rate * at), at * (1 - apply_rate / 1000), True)
        estimate = update(estimate, {"db2": behind, "db3": Replica(None, 0.0, False)}, 0.5, limit, NOW - seconds + at)
    return cluster(failover=estimate.as_status(limit))


@pytest.mark.parametrize(("apply_rate", "expected"), [(1000, 0.5), (100, 90.5), (0, 10.5)])
def test_estimate_is_the_backlog_over_the_apply_rate_or_else_the_lag(apply_rate, expected):
    text = metrics.render(status({"a": after(10, apply_rate)}), [], NOW)
    assert f'mysql_ha_cluster_expected_failover_seconds{{cluster="a"}} {expected}\n' in text


@pytest.mark.parametrize(("seconds", "limit", "warns"), [(5, 2.0, False), (15, 2.0, True), (15, 0.0, False)])
def test_status_warns_when_the_limit_stays_exceeded(seconds, limit, warns):
    found = severity.assess("a", after(seconds, 100, limit), NOW)
    assert (found.needs_attention, "failover would be slow" in found.headline) == (warns, warns)


def with_replica(**changes):
    members = {"db1": member(1), "db2": member(2, "db1", lag_s=0.0), "db3": member(3, "db1", **changes)}
    return cluster(members=members, writes={"state": "open"})


def test_replica_two_minutes_behind_is_a_warning():
    found = severity.assess("a", with_replica(lag_s=120.0), NOW)
    assert found.needs_attention and found.why[0].startswith("db3 is 2 min behind")


@pytest.mark.parametrize(
    ("replica", "changes", "code"),
    [
        ({"lag_s": 0.5}, {}, 200),
        ({"lag_s": 1.5}, {}, 429),
        ({"lag_s": None}, {}, 200),
        ({"lag_s": 99.0, "out_of_service": "repair"}, {}, 200),
        ({"lag_s": 99.0, "replication_delay_s": 3600}, {}, 200),
        ({"lag_s": 0.5}, {"failover": {"max_lag_s": 2.0, "backlog_s": 0.9}}, 429),
        ({"lag_s": 0.0}, {"writes": {"state": "closed"}}, 500),
        ({"lag_s": 0.0}, {"updated_at": NOW - 60}, 500),
        ({}, {"members": {}}, 500),
    ],
)
def test_throttle(replica, changes, code):
    assert throttle.check({**with_replica(**replica), **changes}, 1.0, NOW)["StatusCode"] == code


@pytest.mark.parametrize(("receive_rate", "spare", "expected"), [(1000, 0, 0.5), (500, 0, 10.5), (500, 1, 0.5)])
def test_estimate_includes_a_slow_receiver_that_the_new_primary_needs(receive_rate, spare, expected):
    estimate, uuid = Estimate(), "11111111-1111-1111-1111-111111111111"
    for at in range(1, 11):
        primary = Sample("db1", at, at, uuid, True, executed=f"{uuid}:1-{1000 * at}:batch:1-99999")
        slow = Replica(None, 5.0, True, receiver_position(primary, f"{uuid}:{receive_rate * at}"))
        estimate = update(estimate, {"db2": Replica(None, 0.0, True), "db3": slow}, 0.5, 2.0, at, spare)
    assert estimate.expected == expected
    assert receiver_position(primary, "") is receiver_position(primary, f"{uuid}:batch:5") is None
