# SPDX-License-Identifier: BSD-2-Clause
"""Choose the weekly, monthly and yearly full backups. Pure.

A period is represented by its first backup, which has all that the period before it committed. Only periods with a
backup count, so nothing expires while no backups are taken.
"""

from __future__ import annotations

from typing import Iterable

from ..coerce import utc
from .contents import FullBackup

_WEEK, _FIRST_MONDAY = 7 * 86400, 4 * 86400


def choose(fulls: Iterable[FullBackup], now: float, *, weekly: int, monthly: int, yearly: int) -> dict[str, str]:
    """Return the reason to keep each chosen backup, by name. Periods are in UTC, and weeks begin on Monday."""
    # A backup from the future was taken with a wrong clock, and must not displace a real period.
    usable = sorted((full for full in fulls if not full.problem and full.manifest.finished_at <= now), key=_rank)
    kept = {}
    for kind, count in (("weekly", weekly), ("monthly", monthly), ("yearly", yearly)):
        first: dict[str, str] = {}
        for full in usable if count else ():
            first.setdefault(_period(kind, full.manifest.started_at), full.name)
        for period in sorted(first, reverse=True)[:count]:
            kept[first[period]] = f"the {kind} backup of {period}"
    return kept


def _period(kind: str, moment: float) -> str:
    """Return the year, the month, or the date of the week's Monday."""
    if kind == "weekly":
        return utc(moment - (moment - _FIRST_MONDAY) % _WEEK)[: len("YYYY-MM-DD")]
    return utc(moment)[: len("YYYY-MM" if kind == "monthly" else "YYYY")]


def _rank(full: FullBackup) -> tuple[bool, float]:
    has_failed = full.proven_at is None and any(proof.tried for proof in full.proofs)
    return has_failed, full.manifest.started_at
