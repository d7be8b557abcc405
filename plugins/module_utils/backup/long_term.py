# SPDX-License-Identifier: BSD-2-Clause
"""Choose the weekly, monthly and yearly full backups. Pure.

A period is represented by its first backup, which has all that the period before it committed. Only periods with a
backup count, so nothing expires while no backups are taken.
"""

from __future__ import annotations

import datetime
from typing import Iterable

from .contents import FullBackup


def choose(fulls: Iterable[FullBackup], now: float, *, weekly: int, monthly: int, yearly: int) -> dict[str, str]:
    """Return the reason to keep each chosen backup, by name. Periods are in UTC, and weeks are those of ISO 8601."""
    # A backup from the future was taken with a wrong clock, and must not displace a real period.
    usable = sorted((full for full in fulls if not full.problem and full.manifest.finished_at <= now), key=_rank)
    kept = {}
    for kind, count, pattern in (("weekly", weekly, "%G-W%V"), ("monthly", monthly, "%Y-%m"), ("yearly", yearly, "%Y")):
        first: dict[str, str] = {}
        for full in usable if count else ():
            started = datetime.datetime.fromtimestamp(full.manifest.started_at, datetime.timezone.utc)
            first.setdefault(started.strftime(pattern), full.name)
        for period in sorted(first, reverse=True)[:count]:
            kept[first[period]] = f"the {kind} backup of {period}"
    return kept


def _rank(full: FullBackup) -> tuple[bool, float]:
    has_failed = full.proven_at is None and any(proof.tried for proof in full.proofs)
    return has_failed, full.manifest.started_at
