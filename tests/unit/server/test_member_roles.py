# SPDX-License-Identifier: GPL-3.0-or-later
"""A member's role, and why it is not promoted."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member, database_servers


@pytest.mark.parametrize(
    ("fields", "role", "obstacle", "promotable", "sidecar"),
    [
        ({}, "replica", "", True, 3316),
        ({"acknowledges": False}, "replica", "", False, 0),
        ({"never_promote": True}, "replica", "marked never_promote", False, 3316),
        ({"acknowledges": False, "read_replica": True, "replication_delay": 60}, "read_replica", "delayed", False, 0),
        ({"witness": True, "never_promote": True}, "witness", "a witness", False, 0),
    ],
)
def test_role_follows_from_the_stored_fields(fields, role, obstacle, promotable, sidecar):
    member = Member("a", "a", **fields)
    assert (member.role, member.promotion_obstacle, member.promotable) == (role, obstacle, promotable)
    assert member.with_sidecar(3316).sidecar_port == sidecar
    assert database_servers([member]) == ([] if role == "witness" else [member])
