# SPDX-License-Identifier: GPL-3.0-or-later
"""A wrong clock makes retention remove no backup that the right one would keep."""

from __future__ import annotations

import calendar
import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import DAY, Policy, plan

from .world import World

POLICY = Policy(2, 5, 5, weekly=2, monthly=2, yearly=2)


def live(world, days, policy=POLICY, *, every=1, backs_up=True):
    """Take a backup at that interval, close a binlog file every day, and apply retention after each."""
    for day in range(days):
        if backs_up and day % every == 0:
            world.back_up()
        world.commit(1, DAY - 5)
        world.rotate()
        world.apply(plan(world.contents, policy, world.now))
    return world


def started():
    return World(calendar.timegm((2025, 12, 24, 1, 0, 0)))


def names(world):
    return {backup.full.name for backup in world.backups}


@pytest.mark.parametrize("jump", [3, 30, 365])
@pytest.mark.parametrize("days", [1, 3])
def test_jump_of_all_clocks_removes_no_backup(jump, days):
    right, wrong = live(started(), 14), live(started(), 14)
    before = names(right)
    wrong.pause(jump * DAY)
    assert names(live(right, days)) & before <= names(live(wrong, days))


def test_backups_expire_again_after_a_jump():
    policy = Policy(days=5)
    world = live(started(), 8, policy)
    before = names(world)
    world.pause(365 * DAY)
    assert before.isdisjoint(names(live(world, 8, policy)))


def test_jump_of_the_backup_host_displaces_no_long_term_backup():
    world = live(started(), 14)
    before = names(world)
    world.back_up()
    full = world.backups[-1].full
    ahead = {"started_at": world.now + 365 * DAY, "finished_at": world.now + 365 * DAY}
    world.backups[-1].full = dataclasses.replace(full, manifest=dataclasses.replace(full.manifest, **ahead))
    assert before <= set(plan(world.contents, POLICY, world.now + 365 * DAY).kept)


def test_backups_from_the_future_do_not_displace_the_newest():
    policy = Policy(fulls=2)
    world = live(started(), 2, policy)
    world.pause(30 * DAY)
    live(world, 3, policy).pause(-30 * DAY)
    assert {"20251230T010000Z-clone", "20251231T010000Z-clone"} <= names(live(world, 3, policy))


def test_backups_expire_while_new_ones_fail_and_the_binlog_grows():
    policy = Policy(days=5)
    assert len(live(live(started(), 8, policy), 8, policy, backs_up=False).backups) == 1


@pytest.mark.parametrize("every", [7, 30])
def test_long_intervals_of_a_schedule_count(every):
    world = started()
    for _each in range(6):
        world.back_up()
        world.commit(1, every * DAY)
        world.apply(plan(world.contents, Policy(days=5), world.now))
    assert len(world.backups) == 1
