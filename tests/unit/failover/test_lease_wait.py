# SPDX-License-Identifier: GPL-3.0-or-later
"""A manual failover waits for the old primary's lease, unless that has ended for certain."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import REFUSED, TIMED_OUT
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.diagnose import diagnose
from ansible_collections.lossless.mysql_ha.tests.unit.topology import situations

from .runs import after_crash, check, run


@pytest.mark.parametrize(
    ("kind", "silent_for", "waits"),
    [(REFUSED, 0, False), (TIMED_OUT, 0, True), (TIMED_OUT, 11, True), (TIMED_OUT, 12, False)],
)
def test_only_a_primary_that_may_still_serve_is_waited_for(kind, silent_for, waits):
    seen = situations.after_crash(situations.term(3, 1), kind)
    later = (dataclasses.replace(state, clock=situations.NOW + silent_for) for state in seen.states.values())
    seen = situations.replaced(seen, *later)
    start = plan.check_preconditions(Request(EMERGENCY), seen, diagnose(seen))
    assert plan.may_hold_lease(start, seen, 3.5) is waits


@pytest.mark.parametrize("holds_lease", [False, True])
def test_promotion_waits_that_long(tmp_path, monkeypatch, holds_lease):
    monkeypatch.setattr(plan, "may_hold_lease", lambda *_arguments: holds_lease)
    cluster = after_crash()
    began = cluster.now
    check(cluster, run(cluster, Request(EMERGENCY, lease_wait=30), tmp_path).new_primary)
    assert (cluster.now - began >= 30) is holds_lease
