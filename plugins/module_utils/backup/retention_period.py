# SPDX-License-Identifier: BSD-2-Clause
"""Find where the retention period starts, even if the clocks of all hosts have jumped ahead. Pure.

A jump leaves an interval in which no backup was taken and no binlog file was closed. So such an interval does not
count if it is more than twice as long as the usual one between backups. A real pause looks the same. It only delays
the expiry, and the repository hardly grows meanwhile.
"""

from __future__ import annotations

import statistics
from typing import Iterable, NamedTuple

from .contents import Contents
from .index import Closed

DAY = 86400.0
_RECENT = 9
"""The number of intervals between backups from which the usual one is taken."""


class Period(NamedTuple):
    """The retention period.

    ``steady_until``: the time before its first interval that does not count; without one, its end.
    """

    start: float
    steady_until: float


def find(contents: Contents, end: float, days: float) -> Period:
    """Return the period that has this many days, and ends at this time."""
    backups = [*(full.manifest.finished_at for full in contents.fulls), *(each.start for each in contents.gone)]
    files = [entry.last / 1e6 for entry in contents.entries if isinstance(entry, Closed) and entry.last]
    longest = 2 * _usual_interval(at for at in backups if at <= end)
    start, steady_until, later = end - days * DAY, end, end
    for at in sorted((at for at in (*backups, *files) if at <= end), reverse=True):
        if later < start:
            break
        if later - at > longest:
            start, steady_until = start - (later - at), at
        later = at
    return Period(start, steady_until)


def _usual_interval(backups: Iterable[float]) -> float:
    """Return whole days, at least one, so that extra backups on one day change nothing."""
    days = sorted({at // DAY for at in backups})[-_RECENT - 1 :]
    return DAY * statistics.median_low([later - earlier for earlier, later in zip(days, days[1:])] or [1])
