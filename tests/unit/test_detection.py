# SPDX-License-Identifier: GPL-3.0-or-later
"""The values that mysql_ha_failure_timeout implies."""

import json

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.detection import contradictions, derive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import lease
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config, verdict
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.semi_sync_report import FRESH_WITHIN


def manager(*clusters):
    common = {"members": [{"name": "db1", "host": "db1"}], "user": "manager", "replication": {}}
    entries = [{**common, "name": f"c{number}", **keys} for number, keys in enumerate(clusters)]
    return config.parse(json.dumps({"clusters": entries})).clusters


def keeper(timeout):
    found = derive(timeout)
    return lease.Timing(heartbeat_interval=found.heartbeat, lease=found.lease, failover_notice=timeout)


def test_default_gives_the_released_values():
    (cluster,), found = manager({}), derive(2.0)
    assert (cluster.timing, cluster.cut.after, keeper(2.0)) == (verdict.Timing(), 3.0, lease.Timing())
    assert (found.watchdog, found.check_interval, found.check_failures, found.expel_timeout) == (5, 0.3, 5, 0)


def test_every_timeout_is_consistent_and_keeps_the_proof_fresh():
    for timeout in (each / 100 for each in (*range(80, 210, 3), *range(300, 6001, 190))):
        (cluster,), own = manager({"failure_timeout": timeout}), keeper(timeout)
        assert not lease.problems(own) and not contradictions(timeout, {})
        assert own.bound < cluster.timing.silence + cluster.timing.confirm == pytest.approx(timeout)
        assert own.bound < cluster.cut.after
        assert cluster.replication.heartbeat_period == own.heartbeat_interval <= FRESH_WITHIN / 6
        # During a change, a manager with any other timeout still sees a heartbeat in time.
        assert own.heartbeat_interval < derive(0.8).silence


def test_explicit_values_win_and_clusters_share_the_shortest_tick():
    quick, slow = manager({"failure_timeout": 0.8}, {"failure_timeout": 30, "thresholds": {"silence": 40}})
    assert (quick.timing.tick, slow.timing.tick, slow.timing.silence) == (0.2, 0.2, 40)


@pytest.mark.parametrize(
    ("key", "value"),
    [("failure_timeout", 0.7), ("failure_timeout", 61), ("max_write_stall", 2), ("max_write_stall", -1)],
)
def test_value_out_of_range_is_refused(key, value):
    with pytest.raises(HaError, match=f"{key} must be"):
        manager({key: value})


@pytest.mark.parametrize(
    ("timeout", "name", "value"),
    [
        (0.8, "vip_lease", 1.5),
        (0.8, "replication_heartbeat_period", 0.5),
        (0.8, "manager_tick", 0.5),
        (30, "silence", 1.85),
        (30, "mysql_ha_max_write_stall", 10),
    ],
)
def test_contradiction_names_the_variable(timeout, name, value):
    (message,) = contradictions(timeout, {name: value})
    assert name in message
