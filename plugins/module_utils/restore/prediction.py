# SPDX-License-Identifier: BSD-2-Clause
"""Predict the GTID set that a restore will reach, without writing anything.

The index lists the transactions of each file. Only a file that is restored in part is read, and the last one for the
commit time.
"""

from __future__ import annotations

import dataclasses
from typing import Callable, Iterable, Optional

from ..backup.coverage import RollForwardFile
from ..backup.stream.contents import GtidCollector
from ..binlog.events import GtidEvent
from ..binlog.files import membership
from ..gtid import EMPTY, GtidSet
from .plan import RestorePlan
from .target import Before, Moment, Target, TargetTracker, Through, committed_at
from .truncate import TruncationFinder

ReadFile = Callable[[RollForwardFile], Iterable[bytes]]


@dataclasses.dataclass(frozen=True)
class Prediction:
    """The result of a restore, as its metadata will state it.

    :param gtids: the copy's gtid_executed, including skipped transactions.
    :param last_at: Unix commit time of the last transaction; the time of the backup if none follows it.
    :param transactions: the number of transactions after the backup.
    :param reached: the target was found before the archived binlog ended.
    """

    plan: RestorePlan
    gtids: GtidSet
    last_at: float
    transactions: int
    reached: bool = False


def predict(plan: RestorePlan, target: Target, read: ReadFile) -> Prediction:
    """Return the GTID set and the point in time that the plan would reach for this target.

    :raises HaError: as ``read``.
    """
    held = plan.full.gtids
    tracker = TargetTracker(target, membership(held))
    gtids, last_at = EMPTY, 0
    unread: Optional[RollForwardFile] = None
    for file in plan.files:
        if tracker.reached:
            break
        if file.entry is not None and _is_restored_whole(file, target):
            if file.entry.gtids - held:
                gtids, unread = gtids | (file.entry.gtids - held), file
            continue
        found, at = _scan(file, read, tracker, held)
        if found:
            gtids, last_at, unread = gtids | found, at, None
    if unread is not None:
        last_at = _scan(unread, read, TargetTracker(target, membership(held)), held)[1]
    return Prediction(
        plan, held | gtids, last_at / 1e6 if gtids else plan.full.finished_at, len(gtids), tracker.reached
    )


def cut_off(plan: RestorePlan, gtids: GtidSet, *, reached: bool) -> GtidSet:
    """Return the transactions that a restore needs, but does not get because a file is cut before them.

    A file ends at its first transaction past a fork. Inherited ones can follow that, if the timeline was restored from
    a backup of a server that committed in another order.

    :param gtids: the transactions that were read; ``reached``: reading ended at the target.
    """
    for file in plan.files:
        entry = file.entry
        if entry is None or not entry.gtids & file.without:
            continue
        missing = entry.gtids - file.without - plan.full.gtids - gtids
        if missing and (not reached or gtids - entry.previous - entry.gtids):
            return missing
    return EMPTY


def _is_restored_whole(file: RollForwardFile, target: Target) -> bool:
    entry = file.entry
    if entry is None or entry.gtids & file.without:
        return False
    if isinstance(target, (Through, Before)):
        return not target.gtid.as_set() <= entry.gtids
    return not isinstance(target, Moment) or max(entry.first, entry.last) <= target.at


def _scan(file: RollForwardFile, read: ReadFile, tracker: TargetTracker, held: GtidSet) -> tuple[GtidSet, int]:
    """Return the transactions that the restore takes from a file, and the commit time of the last one."""
    in_backup, is_excluded, found = membership(held), membership(file.without), GtidCollector()
    pending: Optional[GtidEvent] = None
    last_at = 0

    def record_pending() -> None:
        nonlocal pending, last_at
        if pending is not None and pending.gtid is not None and not in_backup(pending.gtid):
            found.add(pending.gtid)
            last_at = committed_at(pending)
        pending = None

    def includes(event: GtidEvent) -> bool:
        nonlocal pending
        record_pending()
        pending = None if is_excluded(event.gtid) or not tracker.includes(event) else event
        return pending is not None

    cut = TruncationFinder(includes)
    for piece in read(file):
        if not cut.feed(piece):
            break
    if cut.complete:
        record_pending()
    return found.taken(), last_at
