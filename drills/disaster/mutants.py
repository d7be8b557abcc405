"""The mutant of each drill, and the check that must fail. A mutant run ends after that check.

Each gives the outcome that a defect of the playbook would have, by changing its input or undoing part of its work.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple


class Mutant(NamedTuple):
    drill: str
    check: str


STOPS_EARLY = "stops_early"
"""The restore ends some seconds before the last archived transaction."""
UPLOAD_STALLS = "upload_stalls"
"""Nothing is uploaded after the full backup, as if the open binlog file were never copied."""
CONFIRMATION_ASSUMED = "confirmation_assumed"
"""The run that must be refused overwrites the cluster."""
EVENTS_ON = "events_on"
"""The copy runs production's events."""

MUTANTS: Mapping[str, Mutant] = {
    STOPS_EARLY: Mutant("total_loss", "archived"),
    UPLOAD_STALLS: Mutant("total_loss_offsite", "bounded"),
    CONFIRMATION_ASSUMED: Mutant("rollback", "unconfirmed"),
    EVENTS_ON: Mutant("staging_copy", "events"),
}
