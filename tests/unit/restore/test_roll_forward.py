# SPDX-License-Identifier: GPL-3.0-or-later
"""PITR is exact: every restorable second yields exactly the transactions committed until then, whatever happened to the
cluster, the binlog archiver and the backups.
"""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.coverage import ArchivedBinlog
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import Plan, Policy, plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import GtidEvent
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.files import membership
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import (
    Moment,
    TargetTracker,
    parse_single_gtid,
)
from ansible_collections.lossless.mysql_ha.tests.unit.backup import test_coverage
from ansible_collections.lossless.mysql_ha.tests.unit.backup.world import Backup, Commit, World
from hypothesis import given, settings
from hypothesis import strategies as st


def restored(world: World, backup: Backup, second: float) -> set[Commit]:
    held, has = set(backup.commits), backup.full.manifest.gtids
    course = TargetTracker(Moment(int(second * 1e6)), membership(has))
    for passage in ArchivedBinlog(world.contents).path(backup.full):
        file = next((file.commits for file in world.files if file.entry == passage.entry), world.open)
        for commit in file:
            event = GtidEvent(parse_single_gtid(str(commit.gtid)), original_commit_timestamp=int(commit.at * 1e6))
            if commit.gtid <= passage.without or not course.includes(event):
                break
            if not commit.gtid <= has:
                held.add(commit)
                has |= commit.gtid
        if course.reached:
            break
    return held


def is_exact(world: World) -> None:
    stream = ArchivedBinlog(world.contents)
    for backup in world.backups:
        span = stream.reach(backup.full).span
        for second in world.moments():
            if span.start <= second <= span.end:
                wanted = {commit for commit in world.history if commit.at <= second}
                assert restored(world, backup, second) == wanted


def check_history(steps: list[tuple[Any, ...]]) -> None:
    world = World()
    for step in steps:
        if step[0] != "retain":
            test_coverage.do(world, step)
        elif step[1] or step[2]:
            found = plan(world.contents, Policy(step[1], step[2]), world.now)
            if isinstance(found, Plan):
                world.apply(found)
    is_exact(world)


@pytest.mark.parametrize("history", test_coverage.HISTORIES)
def test_pitr_is_exact_for_regression_histories(history: str) -> None:
    check_history(test_coverage.HISTORIES[history])


@settings(max_examples=150, deadline=None)
@given(st.lists(test_coverage.STEPS, min_size=12, max_size=40))
def test_pitr_is_exact_for_any_history(steps: list[tuple[Any, ...]]) -> None:
    check_history(steps)
