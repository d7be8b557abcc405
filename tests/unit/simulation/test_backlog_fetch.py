# SPDX-License-Identifier: GPL-3.0-or-later
"""A replica that fetches its backlog unsynced never acknowledges so, wherever the failover is killed."""

from __future__ import annotations

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import election
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import semi_sync

from . import history, seams
from .scenario import Fault, written


def run(*faults):
    behind = Fault("cut_link", value="db3", lasts=4), Fault("crash", lasts=12, after=3)
    with seams.applied([(election, "SMALL_BACKLOG", 1)]):
        return history.run(written("Ax Ay Az", 1, *behind, *faults))


def test_killed_failover_is_safe_and_resumed():
    for change in range(1, 24):
        found = run(Fault("kill_runs", "", lasts=0.5, after=5, at_change=change))
        assert not found.failure, found.describe()


def test_unsynced_acknowledgement_is_found():
    def forgets(_session, on, within):
        return f"SET GLOBAL rpl_semi_sync_replica_enabled = {'ON' if on else 'OFF'}", ()

    with seams.applied([(semi_sync, "acknowledge_statement", forgets)]):
        assert "unsynced" in run().failure
