# SPDX-License-Identifier: GPL-3.0-or-later
"""The primary dies during an operation, or restarts during a slow failover."""

from __future__ import annotations

import contextlib
import dataclasses
import math

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import peers
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import primary_watch

from . import history, seams
from .scenario import Fault, written

LONGEST_DELAY = 2.0
OPERATIONS = {
    "switchover": ("Ax Ay Az", 1, Fault("switch_over", "db2")),
    "switchover, k=2": ("Ax Ay Az Ax Ay", 2, Fault("switch_over", "db2")),
    "take_out": ("Ax Ay Az Ax", 1, Fault("take_out", "db4")),
    "bring_back": ("Ax Ay Az Ax", 1, Fault("take_out", "db4"), Fault("bring_back", "db4", after=2)),
    "site": ("Ax Ay Az Ax", 1, Fault("change_role", "db4", "read replica")),
}


def ended(scenario, acknowledgement=""):
    return history.run(dataclasses.replace(scenario, acknowledgement=acknowledgement))


def outage(found, kind):
    """Return the seconds from the death of db1 until another server has the lease."""
    assert not found.failure, found.describe()
    died = next(each.at for each in found.events if each.who == "FAULT" and each.text.startswith(kind))
    leases = (each.at for each in found.events if each.text == "has the lease" and each.who != "keeper db1")
    return min(leases, default=math.inf) - died


def delays(operation, kind, changes, acknowledgement=""):
    places, k, *faults = OPERATIONS[operation]
    death = Fault(kind, "db1", lasts=8)
    alone = outage(ended(written(places, k, *faults[:-1], death), acknowledgement), kind)
    for change in changes:
        found = ended(written(places, k, *faults, dataclasses.replace(death, at_change=change)), acknowledgement)
        yield outage(found, kind) - alone, found


@pytest.mark.extended
@pytest.mark.parametrize("changes", [range(1, 22, 4), pytest.param(range(1, 50), marks=pytest.mark.long)], ids=len)
@pytest.mark.parametrize("acknowledgement", ["", pytest.param("witness", marks=pytest.mark.long)])
@pytest.mark.parametrize("kind", ["crash", "hang"])
@pytest.mark.parametrize("operation", OPERATIONS)
def test_no_step_of_an_operation_holds_up_the_failover(operation, kind, acknowledgement, changes):
    repeated = {"site", "finish site"} if operation == "site" else set()
    for delay, found in delays(operation, kind, changes, acknowledgement):
        assert delay <= LONGEST_DELAY and set(found.actions) <= repeated, found.describe()


@pytest.mark.parametrize(
    "mutant",
    [
        lambda: [(run, "YIELD_SECONDS", 0)],
        lambda: seams.everywhere(primary_watch.yielding, lambda *_arguments: contextlib.nullcontext()),
    ],
    ids=["the failover does not wait", "the operation does not yield"],
)
def test_delay_is_found(mutant):
    with seams.applied(mutant()):
        assert next(delays("site", "hang", [1]))[0] > LONGEST_DELAY


@pytest.mark.parametrize("kind", ["crash", "hang"])
def test_switchover_that_waits_for_its_target_keeps_all_replicas_and_yields(kind):
    faults = Fault("backlog", "db2", lasts=40), Fault("switch_over", "db2", after=20), Fault(kind, lasts=8, after=2)
    found = ended(written("Ax Ay Az", 1, *faults))
    by_operator = [each for each in found.events if each.who == "operator"]
    died = next(each.at for each in found.events if each.text == f"{kind} db1")
    assert "[primary_lost]" in by_operator[1].text and by_operator[1].at - died <= LONGEST_DELAY, found.describe()
    assert (found.failure, found.promotions) == ("", 1), found.describe()


def restart_during_failover(backlog, restart_after):
    """Return whether db1 was rewound. It dies with commits that no replica has."""
    faults = (
        Fault("backlog", lasts=backlog * 2),
        Fault("cut_replication", lasts=1, after=backlog),
        Fault("crash", lasts=restart_after, after=0.6),
    )
    found = ended(written("Ax Ay Az", 1, *faults))
    assert not found.failure, found.describe()
    return any("crash recovery will roll them back" in each.text for each in found.events) and not found.actions


def test_old_primary_is_rewound_however_long_the_failover_takes():
    assert restart_during_failover(40, 1)
    with seams.applied([(peers, "_is_failing_over", lambda *_arguments: False)]):
        assert not restart_during_failover(40, 1)
