# SPDX-License-Identifier: BSD-2-Clause
"""The off-site RPO of a cluster, from the last catalogue of its backup host. Pure."""

from __future__ import annotations

import math
from typing import Optional

from ...coerce import mapping, real
from .formatting import age
from .member_status import Fields


def _offsite(cluster: Fields) -> Fields:
    return mapping(mapping(mapping(cluster.get("backups")).get("catalogue")).get("offsite"))


def limit(cluster: Fields) -> Optional[float]:
    """Return the configured RPO in seconds; None if there is none."""
    return real(_offsite(cluster).get("rpo_limit_s")) or None


def measured(cluster: Fields, now: float) -> Optional[float]:
    """Return the RPO in seconds, plus the time for which the backup host has been unreachable.

    It is infinite if the off-site copy can restore nothing, and None if the backup host does not report it.
    """
    known, offsite = mapping(cluster.get("backups")), _offsite(cluster)
    if "rpo_s" not in offsite:
        return None
    given = real(offsite["rpo_s"])
    unreachable = age(known.get("known_at"), now) if known.get("trouble") else 0.0
    return math.inf if given is None else given + (unreachable or 0.0)


def is_exceeded(cluster: Fields, now: float) -> bool:
    return (measured(cluster, now) or 0.0) > (limit(cluster) or math.inf)
