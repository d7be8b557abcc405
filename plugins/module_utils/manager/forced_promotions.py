# SPDX-License-Identifier: BSD-2-Clause
"""Records in the history the promotions that an operator has made without a proof, from whichever host."""

from __future__ import annotations

import contextlib
from typing import Callable, Sequence

from ..server import schema
from ..server.state import TermRow
from ..topology.lineage import first_term_of_timeline
from ..topology.observe import Members
from ..topology.proof import UNPROVEN
from .config import ClusterConfig
from .history import KEEP, History
from .policy import FORCED, PROMOTED
from .recover import Cause, entry

TIMEOUT = 2.0

ReadPromotions = Callable[[ClusterConfig, str], Sequence[TermRow]]


def read_promotions(config: ClusterConfig, primary: str) -> Sequence[TermRow]:
    """Return the first membership record of each term.

    :raises HaError: the primary could not be queried.
    """
    with contextlib.closing(Members(config.members, config.login, connect_within=TIMEOUT)) as pool:
        return schema.read_promotions(pool.session(primary), within=TIMEOUT)


def record(history: History, config: ClusterConfig, promotions: Sequence[TermRow]) -> None:
    """Add the newest promotion if it is unproven, and neither a restore nor known already."""
    row = promotions[-1] if promotions else None
    if row is None or row.proof != UNPROVEN or row.term <= first_term_of_timeline(row.term) + 1:
        return
    if any(
        each["outcome"] == PROMOTED and (each["term"] or 0) >= row.term for each in history.entries(config.name, KEEP)
    ):
        return
    names = {member.server_uuid: member.name for member in row.members}
    # The first term of a cluster has no promotion.
    old = promotions[-2] if promotions[:-1] else None
    cause = Cause(reasons=(row.reason,), old_primary=names.get(old.primary_uuid, "") if old else "")
    recorded = entry(config, cause, FORCED, PROMOTED, row.written_at)
    recorded.update(ended_at=row.written_at, new_primary=names[row.primary_uuid], term=row.term, zero_loss=UNPROVEN)
    history.remember(recorded["id"], **recorded)
    # That was the operator's answer to the refused failovers.
    history.acknowledge_before(config.name, row.term, row.reason)
