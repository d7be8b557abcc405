# SPDX-License-Identifier: BSD-2-Clause
"""The transactions that no replica could apply. A restore would probably stop at them too. Pure.

They limit only what the catalogue claims. A restore still tries to pass them, and retention ignores them.
"""

from __future__ import annotations

import dataclasses
from typing import Mapping, NamedTuple, Sequence

from ..gtid import GtidSet
from .contents import Contents, Unappliable
from .coverage import RestorableRange, TimeRange
from .lineage import Lineage

FILE = "unappliable.json"
"""In ``stream/``. A systemd unit starts a full backup when it changes."""
CONFIRM_AFTER = 20.0
"""Seconds in which the replicas may still apply it row by row, or one that lags may apply it as usual."""


class Reading(NamedTuple):
    """What one member says, with the commit time of each transaction by its GTID.

    ``failed``: its applier has stopped there. ``recorded``: an operator has skipped it, or a group has lost its other
    members to it.
    """

    executed: GtidSet
    failed: Mapping[str, float]
    recorded: Mapping[str, float]


@dataclasses.dataclass(frozen=True)
class Suspects:
    """The transactions on which an applier has failed, while at most one member has them."""

    by_gtid: Mapping[str, Unappliable] = dataclasses.field(default_factory=dict)

    def after(self, readings: Sequence[Reading], now: float) -> Suspects:
        failed = {gtid: Unappliable(gtid, at, now) for each in readings for gtid, at in each.failed.items()}
        candidates = {**failed, **self.by_gtid}.items()
        return Suspects({gtid: each for gtid, each in candidates if _holders(gtid, readings) <= 1})

    def confirmed(self, readings: Sequence[Reading], now: float) -> list[Unappliable]:
        failing = {gtid for each in readings for gtid in each.failed}
        found = [
            each for each in self.by_gtid.values() if each.gtid in failing and now - each.noticed_at >= CONFIRM_AFTER
        ]
        return found + [Unappliable(gtid, at, now) for each in readings for gtid, at in each.recorded.items()]


def _holders(gtid: str, readings: Sequence[Reading]) -> int:
    return sum(GtidSet.parse(gtid) <= each.executed for each in readings)


def limit(contents: Contents, timeline: int, ranges: Mapping[str, RestorableRange]) -> Mapping[str, RestorableRange]:
    """End the range of each backup at the first such transaction, unless a later verification has passed it."""
    if not contents.unappliable:
        return ranges
    lineage, limited = Lineage(contents), dict(ranges)
    own = lineage.streamed(timeline) - lineage.timelines[timeline].base
    for each in contents.unappliable:
        gtid = GtidSet.parse(each.gtid)
        for full in (full for full in contents.fulls if full.name in limited and gtid <= own - full.manifest.gtids):
            span = limited[full.name].span
            if each.committed_at < span.end and (full.proven_at or 0.0) <= each.noticed_at + CONFIRM_AFTER:
                end = max(span.start, each.committed_at)
                limited[full.name] = RestorableRange(TimeRange(span.start, end), f"no replica could apply {each.gtid}")
    return limited
