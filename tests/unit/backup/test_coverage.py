# SPDX-License-Identifier: GPL-3.0-or-later
"""Every covered second is restorable, and retention removes none of them.

The reference is ``World.restorable``, which examines every single transaction.
"""

from __future__ import annotations

import dataclasses
import itertools
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.contents import Damage, without_removed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.coverage import (
    ArchivedBinlog,
    TimeRange,
    restorable_ranges,
    union,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import (
    DAY,
    ExpiredBackup,
    Plan,
    Policy,
    plan,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from hypothesis import given, settings
from hypothesis import strategies as st

from .world import SERVERS, START, World

HOUR = 3600.0


def covered(world: World) -> tuple[TimeRange, ...]:
    contents = world.contents
    return union(reach.span for reach in restorable_ranges(contents, ArchivedBinlog(contents)).values())


def holds(found: tuple[TimeRange, ...], second: float) -> bool:
    return any(span.start <= second <= span.end for span in found)


def planned(world: World, policy: Policy) -> Plan:
    found = plan(world.contents, policy, world.now)
    assert isinstance(found, Plan), found
    return found


STEPS = st.one_of(
    st.tuples(st.just("commit"), st.integers(1, 4), st.sampled_from([1.0, HOUR, 8 * HOUR])),
    st.tuples(st.just("pause"), st.sampled_from([HOUR, DAY])),
    st.tuples(st.just("rotate")),
    st.tuples(st.just("failover"), st.sampled_from(sorted(SERVERS)), st.integers(0, 2), st.integers(0, 3)),
    st.tuples(
        st.just("fail_over_twice"), *[st.sampled_from(sorted(SERVERS))] * 2, st.integers(1, 4), st.integers(0, 3)
    ),
    st.tuples(st.just("stop")),
    st.tuples(st.just("resume"), st.booleans(), st.integers(0, 2)),
    st.tuples(st.just("reset")),
    st.tuples(st.just("back_up"), st.integers(0, 3), st.sampled_from([5.0, 5 * HOUR]), st.booleans()),
    st.tuples(st.just("retain"), st.integers(0, 2), st.sampled_from([0.0, 1.0, 2.5])),
)


def do(world: World, step: tuple[Any, ...]) -> None:
    """Apply one step other than retention."""
    name, *arguments = step
    if name == "failover" and arguments[0] == world.primary:
        return
    if name == "fail_over_twice" and arguments[0] in (world.primary, arguments[1]):
        return
    if name == "back_up" and arguments[0] > len(world.history):
        return
    getattr(world, name)(*arguments)


def agree(world: World) -> None:
    """Check that covered seconds are restorable, and that seconds restorable from a finished backup are covered."""
    whole = covered(world)
    short = dataclasses.replace(world.contents, entries=without_removed(world.entries))
    read = union(reach.span for reach in restorable_ranges(short, ArchivedBinlog(short)).values())
    for second, found in itertools.product(world.moments(), (whole, read)):
        if holds(found, second):
            assert world.restorable(second), "reported as covered, but not restorable"
        elif world.known(second) and not world.life:
            assert not world.restorable(second, taken=True), "restorable, but not reported as covered"


BACKUP, LONG_BACKUP = ("back_up", 0, 5.0, False), ("back_up", 0, 5 * HOUR, False)
ONE, TWO = ("commit", 1, 1.0), ("commit", 2, 1.0)
KEEP_A_DAY = ("retain", 0, 1.0)
HISTORIES: dict[str, list[tuple[Any, ...]]] = {
    "a GTID is reused after a reset, and the archiver stalls": [
        *(ONE, ("reset",), BACKUP, ("stop",), ONE, BACKUP, ("pause", HOUR), KEEP_A_DAY)
    ],
    "the newest transaction is unacknowledged": [
        *(BACKUP, ("pause", DAY), ("failover", "db2", 1, 0), ("stop",), BACKUP, ("rotate",), KEEP_A_DAY)
    ],
    "the archive has no transaction yet": [
        *(("stop",), ONE, BACKUP, ("pause", DAY), ("back_up", 1, 5.0, False), ONE, BACKUP, KEEP_A_DAY)
    ],
    "a backup is newer than its last transaction": [
        *(ONE, ("pause", DAY), ("stop",), LONG_BACKUP, ("commit", 2, HOUR), ("resume", True, 0), LONG_BACKUP),
        *(("pause", DAY), ONE, ("retain", 0, 2.5)),
    ],
    "another source sends what the first had purged": [
        *(("stop",), BACKUP, TWO, ("resume", True, 1), ("failover", "db2", 0, 2), ("rotate",))
    ],
    "the first copy of a resent file expired, and a lagging replica is backed up": [
        *(TWO, ("rotate",), BACKUP, ("failover", "db2", 0, 2), ("retain", 1, 0.0), ("rotate",)),
        *(("back_up", 2, 5.0, False), ("rotate",), KEEP_A_DAY),
    ],
    "a file is partly resent": [
        *(TWO, BACKUP, ("fail_over_twice", "db2", "db3", 2, 1), ("fail_over_twice", "db2", "db3", 1, 0), KEEP_A_DAY)
    ],
    "a file is partly resent; then there is a gap": [
        *(BACKUP, TWO, ("fail_over_twice", "db2", "db3", 2, 1), ("stop",), ONE, ("resume", True, 0))
    ],
    "the open file has only earlier transactions": [ONE, BACKUP, ("failover", "db2", 0, 1)],
    "what the first source had purged is in the open file, where the window starts": [
        *(LONG_BACKUP, ("stop",), ("pause", DAY), ("commit", 2, 8 * HOUR), ("resume", True, 1)),
        *(("failover", "db2", 0, 2), LONG_BACKUP, LONG_BACKUP, ("retain", 2, 1.0)),
    ],
}


@pytest.mark.parametrize("reports_previous", [False, True])
@pytest.mark.parametrize("history", HISTORIES)
def test_retention_preserves_pitr_window_in_known_histories(history: str, reports_previous: bool) -> None:
    check_pitr_window(HISTORIES[history], reports_previous)


@settings(max_examples=150, deadline=None)
@given(st.lists(STEPS, min_size=12, max_size=40), st.booleans())
def test_retention_preserves_pitr_window_in_random_histories(
    steps: list[tuple[Any, ...]], reports_previous: bool
) -> None:
    check_pitr_window(steps, reports_previous)


def check_pitr_window(steps: list[tuple[Any, ...]], reports_previous: bool) -> None:
    """:param reports_previous: the archiver's status has the Previous_gtids of the open file."""
    world = World()
    world.reports_previous = reports_previous
    for step in steps:
        if step[0] != "retain":
            do(world, step)
            continue
        policy = Policy(step[1], step[2])
        if not step[1] and not step[2]:
            continue
        since = world.now - policy.days * DAY if policy.days else world.now
        before = [second for second in world.moments(since) if world.restorable(second)]
        proven = [backup for backup in world.backups if backup.full.proven_at is not None]
        world.apply(planned(world, policy))
        assert [second for second in before if not world.restorable(second)] == []
        assert not proven or any(backup in world.backups for backup in proven)
        again = planned(world, policy)
        assert not again.fulls and not again.files, "one run removes everything that has expired"
        agree(world)
    agree(world)


def fortnight(days: int = 15, files: int = 4, proven: int = 7) -> World:
    """Build a history with one full backup and four files per day; the eighth backup is verified."""
    world = World()
    for day in range(days):
        world.back_up(proven=day == proven)
        for _file in range(files):
            world.commit(6, 4 * HOUR / files)
            world.rotate()
    return world


def lost(world: World, policy: Policy, found: Plan) -> list[float]:
    """Return the seconds of the PITR window that were restorable before the plan and would not be after it."""
    before = [second for second in world.moments(world.now - policy.days * DAY) if world.restorable(second)]
    world.apply(found)
    return [second for second in before if not world.restorable(second)]


def test_check_detects_removal_of_one_file_or_backup_too_many() -> None:
    """Shows that the check of the property above can fail."""
    policy = Policy(days=5)
    found = planned(fortnight(), policy)
    assert [each.name for each in found.fulls] and found.files and not lost(fortnight(), policy, found)
    assert "restore verification" in found.kept[fortnight().backups[7].full.name]
    # Nothing else may be removed back to the last verified backup; without one, the window's base backup counts.
    unproven = fortnight()
    unproven.backups[7].full = dataclasses.replace(unproven.backups[7].full, proofs=())
    found = planned(unproven, policy)
    following = next(file.entry for file in unproven.files if file.entry not in found.files)
    base = next(backup.full for backup in unproven.backups if backup.full.name in found.kept)
    worse = dataclasses.replace(found, files=(*found.files, following))
    assert lost(unproven, policy, worse)
    unproven = fortnight()
    span = next(span for span in covered(unproven))
    assert lost(unproven, policy, dataclasses.replace(found, fulls=(*found.fulls, ExpiredBackup(base.name, span))))


def test_keep_fulls_retains_backups_with_their_binlog() -> None:
    world = fortnight()
    found = planned(world, Policy(fulls=2))
    assert set(found.kept) == {world.backups[number].full.name for number in (7, 13, 14)}
    assert found.files == tuple(file.entry for file in world.files[:28])


def test_unacknowledged_transactions_do_not_block_retention() -> None:
    """No backup will ever contain these transactions."""
    world = World()
    world.back_up()
    world.commit(3, HOUR)
    world.failover("db2", alone=2)
    for _day in range(6):
        world.back_up()
        world.commit(6, 4 * HOUR)
        world.rotate()
    assert planned(world, Policy(days=2)).files[0] == world.files[0].entry
    # A backup that contains them cannot be rolled forward past the failover.
    errant = World()
    errant.commit(3, HOUR)
    errant.back_up()
    last = errant.history[-1]
    errant.failover("db2")
    errant.commit(3, HOUR)
    epoch = errant.entries[-1]
    assert isinstance(epoch, index.Epoch)
    assert covered(errant)[0].end == errant.now
    errant.entries[-1] = dataclasses.replace(epoch, alone=last.gtid)
    assert covered(errant)[0].end < epoch.at


def test_unacknowledged_transactions_are_discarded_from_every_copy() -> None:
    world = World()
    world.commit(2, HOUR)
    world.failover("db2", again=1)
    last = world.history.pop()
    world.failover("db3")
    epoch = world.entries[-1]
    assert isinstance(epoch, index.Epoch)
    world.entries[-1] = dataclasses.replace(epoch, alone=last.gtid)
    world.commit(2, HOUR)
    world.rotate()
    world.back_up()
    assert planned(world, Policy(fulls=1)).files == tuple(file.entry for file in world.files[:-1])


def test_partially_resent_file_does_not_close_gap() -> None:
    world = World()
    world.commit()
    world.rotate()
    world.back_up()
    world.commit(4, HOUR)
    second, third = world.history[2:4]
    world.fail_over_twice("db2", "db3", again=4, came=2)
    world.commit(3, HOUR)
    lost = world.files[1].entry
    contents = dataclasses.replace(world.contents, absent=frozenset({(lost.epoch, lost.stored)}))
    (reach,) = restorable_ranges(contents, ArchivedBinlog(contents)).values()
    assert reach.span.end == second.at < third.at and lost.file in reach.why and reach.mend


def test_backup_does_not_cover_earlier_transactions_missing_from_archive() -> None:
    world = World()
    world.commit(3, HOUR)
    world.stop()
    world.commit(3, HOUR)
    world.resume(purged=True)
    world.back_up()
    world.commit(3, HOUR)
    assert [span.start for span in covered(world)] == [world.backups[0].full.manifest.finished_at]


def test_unnoticed_reset_is_detected_from_next_file() -> None:
    """Observed on MySQL 8.4: a connected archiver gets nothing of the new first file and continues with the second."""
    world = World()
    world.commit(20, HOUR)
    world.back_up()
    world.commit(5, HOUR)
    before = world.now
    world.reset(unseen=True)
    world.commit(6, HOUR)
    world.back_up()
    world.commit(2, HOUR)
    world.rotate()
    world.commit(3, HOUR)
    world.back_up()
    world.commit(3, HOUR)
    agree(world)
    world.rotate()
    world.reports_previous = False
    assert [span.end for span in covered(world)] == [before, world.backups[1].full.manifest.finished_at, world.now]
    agree(world)


def test_backup_before_lost_file_is_retained() -> None:
    """The retention period starts after a lost file, so for now the backup before it covers none of the period."""
    world = World()
    for _week in range(3):
        world.back_up()
        for _day in range(7):
            world.commit(4, 6 * HOUR)
            world.rotate()
    gone, policy = world.files[7].entry, Policy(days=10)
    found = plan(dataclasses.replace(world.contents, absent=frozenset({(gone.epoch, gone.stored)})), policy, world.now)
    assert isinstance(found, Plan) and [each.name for each in found.fulls] == [world.backups[0].full.name]
    assert not lost(world, policy, found)


def test_newest_binlog_file_is_always_retained() -> None:
    world = fortnight()
    world.back_up(proven=True)
    found = planned(world, Policy(fulls=1))
    assert len(found.fulls) == 15 and found.files == tuple(file.entry for file in world.files[:-1])


def test_idle_archive_or_clock_jump_expires_nothing() -> None:
    world = fortnight()
    usual = planned(world, Policy(days=5))
    later = plan(world.contents, Policy(days=5), world.now + 400 * DAY)
    earlier = plan(world.contents, Policy(days=5), world.now - 400 * DAY)
    assert later == usual and isinstance(earlier, Plan) and not earlier.fulls
    # The backup host's clock was wrong while this one was taken.
    for wrong in (-400 * DAY, 400 * DAY):
        world = fortnight()
        about = world.backups[10].full.manifest
        about = dataclasses.replace(about, finished_at=about.finished_at + wrong, started_at=about.started_at + wrong)
        world.backups[10].full = dataclasses.replace(world.backups[10].full, manifest=about)
        assert not lost(world, Policy(days=5), planned(world, Policy(days=5)))
        assert covered(world)[0].start >= START
        assert all(world.restorable(second) for second in world.moments() if holds(covered(world), second))


@pytest.mark.parametrize(
    ("policy", "against"),
    [
        (Policy(), "neither"),
        (Policy(fulls=-1, days=3), "less than 0"),
        (Policy(days=7, promise=15), "(promise_days) is 15 days, but keep_days is 7"),
        (Policy(fulls=30, promise=15), "keep_days is not set"),
    ],
)
def test_invalid_policy_removes_nothing(policy: Policy, against: str) -> None:
    found = plan(fortnight().contents, policy, START)
    assert isinstance(found, Refusal) and found.codes == ("retention_contradicts",)
    assert against in found.reasons[0].message and found.reasons[0].next_step


def test_unreadable_part_blocks_retention() -> None:
    world = fortnight()
    damage = Damage("full/x/manifest.json", "manifest_broken", "a backup's manifest cannot be read", "Bring it back.")
    found = plan(dataclasses.replace(world.contents, damages=(damage,)), Policy(days=5), world.now)
    assert isinstance(found, Refusal) and found.codes == ("retention_blind",)


def test_backup_with_missing_files_is_not_relied_on() -> None:
    world = fortnight()
    for number in range(9, 15):
        world.backups[number].full = dataclasses.replace(world.backups[number].full, problem="a file is missing")
    found = planned(world, Policy(fulls=1))
    assert set(found.kept) == {backup.full.name for backup in world.backups[7:]}
    assert found.files == tuple(file.entry for file in world.files[:28])
    for backup in world.backups:
        backup.full = dataclasses.replace(backup.full, problem="a file is missing")
    assert planned(world, Policy(fulls=1)) == Plan((), (), {})
