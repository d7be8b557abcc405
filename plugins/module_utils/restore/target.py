# SPDX-License-Identifier: BSD-2-Clause
"""Recovery targets for PITR. A restore always ends at a transaction boundary. Pure.

The ``repr`` of a target is stored in ``restored.json``, so the names of these classes and their fields are fixed.
"""

from __future__ import annotations

import dataclasses
from typing import Callable, Iterable, Optional, Union

from ..binlog.events import Gtid, GtidEvent
from ..errors import HaError
from ..gtid import GtidSet, union


@dataclasses.dataclass(frozen=True)
class Moment:
    """Restore everything committed up to and including this time, in microseconds since the epoch."""

    at: int


@dataclasses.dataclass(frozen=True)
class Through:
    """Restore up to and including this transaction."""

    gtid: Gtid


@dataclasses.dataclass(frozen=True)
class Before:
    """Restore up to, but not including, this transaction."""

    gtid: Gtid


@dataclasses.dataclass(frozen=True)
class Newest:
    """Restore everything available."""


Target = Union[Moment, Through, Before, Newest]


def parse_single_gtid(text: str) -> Gtid:
    """Parse a single GTID.

    :raises HaError: ``gtid_invalid``; ``restore_target_unclear``: the set does not hold exactly one GTID.
    """
    found = GtidSet.parse(text)
    if len(found) != 1:
        raise HaError(
            "restore_target_unclear",
            f"{text!r} contains {len(found)} transactions, but a recovery target must be exactly one",
            next_step="Give a single GTID, as uuid:number.",
        )
    (uuid, tag), (number, _last) = next(iter(found))
    return Gtid(uuid, tag, number)


_MAX_SKIPPED = 10_000


def expand_gtids(texts: Iterable[str]) -> tuple[Gtid, ...]:
    """Expand GTID sets into individual GTIDs.

    :raises HaError: ``gtid_set_invalid``; ``restore_target_unclear``: there are too many to skip individually.
    """
    found = union(GtidSet.parse(text) for text in texts)
    if len(found) > _MAX_SKIPPED:
        raise HaError(
            "restore_target_unclear",
            f"cannot skip {len(found)} transactions: the maximum is {_MAX_SKIPPED}",
            next_step="End the restore before the first of them with mysql_ha_restore_before, or skip fewer.",
        )
    return single_gtids(found)


def single_gtids(found: GtidSet) -> tuple[Gtid, ...]:
    return tuple(Gtid(uuid, tag, number) for (uuid, tag), (first, last) in found for number in range(first, last + 1))


def committed_at(event: GtidEvent) -> int:
    """Return the commit time on the original source. A replica writes the transaction to its own binlog later."""
    return event.original_commit_timestamp or event.immediate_commit_timestamp


class TargetTracker:
    """Tracks transactions in binlog order until the recovery target is reached.

    :param held: returns whether a transaction is already in the backup. Such a transaction never ends the restore.
    """

    def __init__(self, target: Target, held: Callable[[Optional[Gtid]], bool]) -> None:
        self._target = target
        self._in_backup = held
        self.reached = False
        """The target has been passed, so all further transactions are excluded."""

    def includes(self, event: GtidEvent) -> bool:
        """Return whether to include this transaction. After the first exclusion, all later ones are excluded."""
        target = self._target
        if self.reached:
            return False
        if isinstance(target, Moment):
            self.reached = committed_at(event) > target.at and not self._in_backup(event.gtid)
        elif isinstance(target, Before):
            self.reached = event.gtid == target.gtid
        elif isinstance(target, Through) and event.gtid == target.gtid:
            self.reached = True
            return True
        return not self.reached
