# SPDX-License-Identifier: GPL-3.0-or-later
"""The catalogue: whether the PITR window is kept, young or broken, since when, and how to fix it."""

from __future__ import annotations

import dataclasses
import json
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.catalogue import (
    BROKEN,
    KEPT,
    SILENT,
    YOUNG,
    Catalogue,
    catalogue,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.contents import Contents, Status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import DAY, Plan, Policy, plan

from .test_coverage import HOUR, fortnight
from .world import START, World


def days(world: World, number: int) -> None:
    """Add four binlog files and one full backup per day."""
    for _day in range(number):
        for _file in range(4):
            world.commit(6, HOUR)
            world.rotate()
        world.back_up()


def catalogue_of(world: World, promise: float = 5, **changes: Any) -> Catalogue:
    return catalogue(dataclasses.replace(world.contents, **changes), promise, world.now)


def test_pitr_window_is_young_until_history_is_long_enough() -> None:
    world = World()
    assert catalogue_of(world).promise.state == BROKEN and "full backup now" in catalogue_of(world).promise.mend
    world.back_up()
    began = world.now
    days(world, 4)
    found = catalogue_of(world)
    assert (found.promise.state, found.promise.since, found.promise.until) == (YOUNG, began, began + 5 * DAY)
    assert not found.gaps and not found.promise.mend
    days(world, 2)
    assert (catalogue_of(world).promise.state, catalogue_of(world).promise.since) == (KEPT, began + 5 * DAY)


def test_kept_since_survives_expiry_of_first_backups() -> None:
    world = World()
    world.back_up()
    since = world.now + 5 * DAY
    for _each in range(20):
        days(world, 1)
        found = plan(world.contents, Policy(days=5), world.now)
        assert isinstance(found, Plan)
        world.apply(found)
    assert (
        len(world.backups) < 8
        and catalogue_of(world).promise.state == KEPT
        and catalogue_of(world).promise.since == since
    )


def test_gap_breaks_pitr_window_until_it_ages_out() -> None:
    world = fortnight()
    world.stop()
    stopped = world.now
    world.commit(3, HOUR)
    world.resume(purged=True)
    world.commit(2, HOUR)
    found = catalogue_of(world)
    assert (found.promise.state, found.promise.since, found.promise.until) == (BROKEN, stopped, None)
    assert found.promise.why == "3 transactions were purged before they were archived"
    assert found.promise.mend.startswith("Take a full backup now")
    assert [(gap.start, gap.end) for gap in found.gaps] == [(stopped, None)]
    world.back_up()
    fixed_at = world.now
    days(world, 3)
    found = catalogue_of(world)
    assert (found.promise.state, found.promise.since, found.promise.until) == (BROKEN, stopped, fixed_at + 5 * DAY)
    assert [(gap.start, gap.end) for gap in found.gaps] == [(stopped, fixed_at)]
    days(world, 3)
    assert (catalogue_of(world).promise.state, catalogue_of(world).promise.since) == (KEPT, fixed_at + 5 * DAY)


def test_consecutive_gaps_count_as_one_broken_period() -> None:
    world = fortnight()
    stopped = world.now
    for _gap in range(2):
        world.stop()
        world.commit(3, HOUR)
        world.resume(purged=True)
        world.back_up()
        days(world, 4)
    found = catalogue_of(world)
    assert len(found.gaps) == 2 and found.gaps[0].end is not None and found.gaps[0].end < world.now - 5 * DAY
    assert (found.promise.state, found.promise.since) == (BROKEN, stopped)


def test_stalled_archiver_is_distinguished_from_missing_backup() -> None:
    world = fortnight()
    world.stop()
    stopped = world.status.through
    world.pause(300)
    found = catalogue_of(world)
    assert found.promise.state == BROKEN and found.promise.since == stopped and "archiver running" in found.promise.mend
    assert found.stream is not None and found.stream.behind_s == world.now - stopped
    # The status is no longer updated.
    old = dataclasses.replace(world.status, at=world.now - 60, state="streaming")
    assert (catalogue_of(world, status=old).stream or old).state == SILENT
    # One minute of lag is not a gap yet.
    world = fortnight()
    world.stop()
    world.pause(59)
    assert catalogue_of(world).promise.state == KEPT and not catalogue_of(world).gaps


def test_lost_binlog_file_suggests_offsite_copy() -> None:
    world = fortnight()
    for backup in world.backups[12:]:
        backup.full = dataclasses.replace(backup.full, problem="a file is missing")
    file = world.files[50].entry
    found = catalogue_of(world, absent=frozenset({(file.epoch, file.stored)}))
    assert found.promise.state == BROKEN and "binlog.000051" in found.promise.why and "off-site" in found.promise.mend


def test_failover_is_not_a_gap() -> None:
    world = fortnight()
    for to in ("db2", "db3", "db1"):
        world.failover(to, alone=1)
        days(world, 1)
    found = catalogue_of(world)
    assert found.promise.state == KEPT and not found.gaps and len(found.covered) == 1


def test_each_backup_reports_range_and_verification() -> None:
    world = fortnight()
    world.prove(7, "42 rows differ")
    world.prove(9)
    found = catalogue_of(world).fulls
    assert [entry.name for entry in found] == [backup.full.name for backup in world.backups]
    assert all(entry.end == world.files[-1].entry.last / 1e6 or entry.end == world.now for entry in found)
    assert (found[7].proven_at, found[7].verdict) == (None, "42 rows differ")
    assert (found[9].proven_at, found[9].verdict) == (world.now, "pass")


def test_catalogue_is_json_even_for_empty_repository() -> None:
    for contents in (fortnight().contents, Contents("ledger"), Contents("ledger", status=Status(START, "connecting"))):
        found = catalogue(contents, 15, START).as_json()
        assert json.loads(json.dumps(found, allow_nan=False))["cluster"] == "ledger"
