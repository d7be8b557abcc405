"""The reference platform, MySQL 8.4 on Debian 12, which a new lab gets if a drill creates it.

make names the platform of its target in LAB_PLATFORM. A marker file lets later commands recognize such a lab.
"""

from __future__ import annotations

from collections.abc import Mapping

from lab.errors import LabError

REFERENCE, DISTRIBUTION = "reference", "distribution"
SUITE, SERIES, DISTRIBUTION_SERIES = "bookworm", "8.4", "9.7"
VARIABLES = {"LAB_SUITE": SUITE, "LAB_MYSQLD": SERIES}


def applies(given: Mapping[str, str], *, exists: bool, is_marked: bool) -> bool:
    """Return whether ``VARIABLES`` are the defaults. A drill takes an existing lab as it is. Pure."""
    platform = given.get("LAB_PLATFORM", "")
    if platform not in ("", REFERENCE, DISTRIBUTION):
        raise LabError(f"LAB_PLATFORM={platform}: must be {REFERENCE} or {DISTRIBUTION}")
    if platform == DISTRIBUTION or given.get("LAB_MYSQLD") == DISTRIBUTION_SERIES:
        return False
    if given.get("LAB_BASE_IMAGE") or given.get("LAB_SUITE") in ("sid", "unstable"):
        return False
    return is_marked or (platform == REFERENCE and not exists)
