# SPDX-License-Identifier: BSD-2-Clause
"""The errant transactions of a running server: which they are, whether a client may have been told OK, their archives.

A former primary has them in its binlog. A replica that was ahead of the new primary may have them in its relay logs
only; if it has applied none, deleting the relay logs is enough.
"""

from __future__ import annotations

import dataclasses

from ..gtid import GtidSet
from ..refusal import Reason
from ..server.session import Session
from ..server.state import ServerState
from ..topology.lineage import abandoned
from ..topology.observe import Members
from . import peers
from .plan import Successor, promised, surplus
from .rewind import Evidence, archive_surplus
from .stopped_server import Place
from .verdict import Replica

STATEMENT_WITHIN = 10.0


@dataclasses.dataclass(frozen=True)
class Errant:
    """``applied``: in the data and the binlog. ``unapplied``: in the relay logs only."""

    applied: GtidSet
    unapplied: GtidSet

    @property
    def gtids(self) -> GtidSet:
        return self.applied | self.unapplied


def find(state: ServerState, knows: Successor) -> Errant:
    """Pure. ``state`` has to be read before ``knows``, or what arrives in between would look errant."""
    gtids = surplus(state.received, knows.executed, knows.server_uuid)
    gtids = gtids | abandoned(state.received, knows.executed, knows.promotions)
    return Errant(gtids & state.executed, gtids - state.executed)


def is_registered(state: ServerState, found: Replica) -> bool:
    """Whether its acknowledgement counts."""
    return any(m.server_uuid == state.server_uuid for m in found.term.acknowledgers)


def can_discard(errant: Errant, state: ServerState, found: Replica) -> bool:
    """Whether deleting the relay logs removes them all, and the primary can send the rest again. Pure."""
    return not errant.applied and not is_registered(state, found) and found.primary.purged <= state.executed


def doubts(errant: Errant, state: ServerState, pool: Members, found: Replica) -> tuple[Reason, ...]:
    """Why a client may have been told OK for any of them. Each server on which some began is judged as a primary.

    :raises HaError: the primary could not be asked.
    """
    since = state.term.term if state.term else 0
    reasons: list[Reason] = []
    for origin in sorted(errant.gtids.uuids):
        knows = peers.successor(pool, found, origin, within=STATEMENT_WITHIN, since=since)
        reasons += [reason for reason in promised(knows) if reason not in reasons]
    return tuple(reasons)


def archive(errant: Errant, session: Session, place: Place, evidence: Evidence, *, now: float, apply: bool) -> str:
    """Archive them; returns the directory, or both where binlog and relay logs each hold a part.

    :raises HaError: as ``archive.archive``.
    """
    paths = []
    if errant.applied:
        paths.append(archive_surplus(errant.applied, place, evidence, now=now, apply=apply))
    if errant.unapplied:
        index = session.one("SELECT @@GLOBAL.relay_log_index AS path", within=STATEMENT_WITHIN)["path"]
        relay_logs = Place(place.data_directory, str(index))
        paths.append(archive_surplus(errant.unapplied, relay_logs, evidence, now=now, apply=apply))
    return ", ".join(paths)
