# SPDX-License-Identifier: GPL-3.0-or-later
"""mysql_ha_failure_timeout reaches every role."""

import pytest
from ansible.template import trust_as_template
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config

from .rendering import evaluated, variable
from .test_manager import rendered


@pytest.mark.parametrize(
    ("role", "name", "expected"),
    [
        ("vip", "vip_lease", 0.6),
        ("vip", "vip_failover_notice", 0.8),
        ("replication", "replication_heartbeat_period", 0.2),
        ("haproxy", "haproxy_check_interval", 0.12),
    ],
)
def test_role_default_follows_the_timeout(role, name, expected):
    assert variable(role, name, mysql_ha_failure_timeout="0.8") == expected


def test_manager_accepts_what_its_role_writes():
    (cluster,) = config.parse(
        rendered("manager.json.j2", mysql_ha_failure_timeout=0.8, mysql_ha_max_write_stall=False)
    ).clusters
    assert (cluster.timing.silence, cluster.max_write_stall) == (0.74, 0)


def test_contradiction_stops_the_first_role():
    errors = trust_as_template("{{ query('lossless.mysql_ha.unclear', 'vip') }}")
    assert evaluated("vip", errors, {"mysql_ha_failure_timeout": 0.8}) == []
    (message,) = evaluated("vip", errors, {"mysql_ha_failure_timeout": 0.8, "vip_lease": "1.5"})
    assert "vip_lease (1.5 s) must be shorter" in message
