# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of applier stall detection and of the reported blockers. The thread states are those of 9.7.4."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.applier_progress import (
    ApplierActivity,
    ApplierThread,
    Holder,
    StallTimer,
    blocks,
)

UUID = "00000001-0000-0000-0000-000000000000"
DONE = GtidSet.parse(f"{UUID}:1-7")
COORDINATOR = ApplierThread("Replica has read all relay log; waiting for more updates")
IDLE = ApplierThread("Waiting for an event from Coordinator")


def at(state: str, *, steps: int = 5, io: int = 100, row_lock: bool = False) -> ApplierActivity:
    worker = ApplierThread(state, f"{UUID}:8", steps, row_lock)
    return ApplierActivity(DONE, (COORDINATOR, worker, IDLE), io)


ROWS = at("Applying batch of row changes (write)")
INDEX = at("alter table (read PK and internal sort)")


@pytest.mark.parametrize(
    ("before", "after", "worked"),
    [
        (ROWS, at("Applying batch of row changes (write)", steps=6), True),
        (ROWS, ROWS, False),
        (INDEX, at("alter table (read PK and internal sort)", io=101), True),
        (at("waiting for handler commit"), at("waiting for handler commit", io=101), True),
        # The worker waits for the next event of a large transaction that is read in pieces.
        (at("Waiting for an event from Coordinator"), at("Waiting for an event from Coordinator", steps=6), True),
        (at("Waiting for an event from Coordinator"), at("Waiting for an event from Coordinator", io=101), False),
        (at("Waiting for global read lock"), at("Waiting for global read lock", io=101, steps=6), False),
        (at("Waiting for table metadata lock"), at("Waiting for table metadata lock", io=101), False),
        (at("updating", row_lock=True), at("updating", row_lock=True, io=101, steps=6), False),
        (ApplierActivity(DONE, (COORDINATOR, IDLE), 5), ApplierActivity(DONE, (COORDINATOR, IDLE), 6), False),
        (ROWS, dataclasses.replace(ROWS, executed=GtidSet.parse(f"{UUID}:1-8")), True),
        # This server does not count file operations.
        (at("altering table", io=0), at("altering table", io=0), True),
    ],
)
def test_applier_progress_is_detected(before: ApplierActivity, after: ApplierActivity, worked: bool) -> None:
    assert after.progressed_since(before) == worked


def test_long_statement_is_not_a_stall_but_a_lock_wait_is() -> None:
    pace = StallTimer(10.0, 0.0)
    for second in range(3600):
        pace.note(at("copy to tmp table", io=100 + second), float(second))
        assert pace.stuck(float(second)) == ""
    holder = Holder(27, "backup", "db2", 400)
    held = dataclasses.replace(at("Waiting for global read lock"), holders=(holder,))
    pace.note(held, 3600.0)
    pace.note(held, 3609.0)
    assert pace.stuck(3608.9) == ""
    assert pace.stuck(3611.0) == (
        "no progress for 10 s: it is waiting for global read lock, held by session 27 of backup from db2"
    )


@pytest.mark.parametrize(
    ("held", "wanted", "blocked"),
    [
        ("SHARED", "INTENTION_EXCLUSIVE", True),
        ("INTENTION_EXCLUSIVE", "INTENTION_EXCLUSIVE", False),
        ("SHARED_READ", "EXCLUSIVE", True),
        ("SHARED_READ", "SHARED_WRITE", False),
        ("SHARED_READ_ONLY", "SHARED_WRITE", True),
        ("SHARED_READ", "SHARED_NO_READ_WRITE", True),
        ("SHARED_READ", "SHARED_UPGRADABLE", False),
        ("SHARED_WRITE", "SHARED_WRITE", False),
        ("SHARED_WRITE", "SHARED_NO_WRITE", True),
    ],
)
def test_metadata_lock_conflicts(held: str, wanted: str, blocked: bool) -> None:
    assert blocks(held, wanted) == blocked
