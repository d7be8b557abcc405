# SPDX-License-Identifier: GPL-3.0-or-later
"""A priority does not make a failover wait for a lagging replica."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.election import elect_new_primary
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, Request, Start
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import OFF, Member, Receiver
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import bare, beat, gtids, term, uuid

ROW = term(3, 1)


def server(number, applied, received):
    """The primary committed ten transactions a second."""
    receiver, beats = Receiver(OFF, retrieved=gtids(f"1:1-{received}")), (beat(ROW, written_at=applied / 10),)
    return bare(number, executed=gtids(f"1:1-{applied}"), receiver=receiver, heartbeats=beats)


@pytest.mark.parametrize(
    ("preferred", "other", "elected"),
    [((990, 1000), (1000, 1000), "db2"), ((100, 1000), (990, 1000), "db3"), ((100, 1000), (990, 999), "db2")],
    ids=["close behind", "far behind", "far behind but the only donor"],
)
def test_preferred_replica(preferred, other, elected):
    start = Start(EMERGENCY, "db1", uuid(1), ROW, ("db2", "db3"), 2, 2)
    members = [Member("db2", "", priority=200), Member("db3", "")]
    servers = [server(2, *preferred), server(3, *other)]
    assert elect_new_primary(Request(EMERGENCY), start, servers, members, {}).name == elected
