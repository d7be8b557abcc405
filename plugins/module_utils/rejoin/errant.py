# SPDX-License-Identifier: BSD-2-Clause
"""Find and archive the errant transactions of a running server, and check whether they may have been acknowledged.

An old primary has them in its binlog. A replica that was ahead of the new primary may have them only in its relay logs;
if it has applied none of them, deleting the relay logs is enough.
"""

from __future__ import annotations

import dataclasses
from typing import Optional

from ..binlog import log_file
from ..binlog.index import read_index
from ..errors import HaError
from ..gtid import GtidSet
from ..refusal import Reason
from ..replication import repoint
from ..server.session import Session
from ..server.state import ServerState, TermRow
from ..topology.lineage import abandoned
from ..topology.observe import Members
from . import peers, record, without_gtid
from .plan import NewPrimary, acknowledgement_risks, surplus
from .rewind import ArchiveSettings, archive_transactions
from .stopped_server import ServerPaths
from .verdict import Replica

STATEMENT_WITHIN = 10.0


@dataclasses.dataclass(frozen=True)
class Errant:
    """Errant GTIDs. ``applied``: in the data and the binlog. ``unapplied``: only in the relay logs."""

    applied: GtidSet
    unapplied: GtidSet

    @property
    def gtids(self) -> GtidSet:
        return self.applied | self.unapplied


def find(state: ServerState, new_primary: NewPrimary) -> Errant:
    """Return the server's errant GTIDs. Pure.

    Read ``state`` before ``new_primary``, or transactions replicated in between would look errant.
    """
    gtids = surplus(state.received, new_primary.executed, new_primary.server_uuid)
    gtids = gtids | abandoned(state.received, new_primary.executed, new_primary.promotions)
    return Errant(gtids & state.executed, gtids - state.executed)


def is_registered(state: ServerState, found: Replica) -> bool:
    """Return whether the server is a registered semi-sync replica, whose acknowledgements count."""
    return any(m.server_uuid == state.server_uuid for m in found.term.acknowledgers)


def can_discard(errant: Errant, state: ServerState, found: Replica) -> bool:
    """Return whether deleting the relay logs removes all errant GTIDs, and the primary can resend the rest. Pure."""
    return not errant.applied and not is_registered(state, found) and found.primary.purged <= state.executed


def find_acknowledgement_risks(errant: Errant, state: ServerState, pool: Members, found: Replica) -> tuple[Reason, ...]:
    """Return the reasons why a client may have received a commit acknowledgement for an errant transaction.

    Each server on which one of them originated is evaluated as an old primary.

    :raises HaError: the primary could not be queried.
    """
    since = state.term.term if state.term else 0
    reasons = without_gtid.find_risks(errant.gtids)
    for origin in sorted(errant.gtids.uuids):
        new_primary = peers.successor(pool, found, origin, within=STATEMENT_WITHIN, since=since)
        reasons += _continued_alone(state.term, new_primary)
        reasons += [reason for reason in acknowledgement_risks(new_primary) if reason not in reasons]
    return tuple(reasons)


def _continued_alone(own: Optional[TermRow], new_primary: NewPrimary) -> list[Reason]:
    """Detect that the old primary lowered k without the new primary's knowledge, which voids the proof. Pure."""
    before = new_primary.before
    if own is None or before is None or own.primary_uuid != before.primary_uuid:
        return []
    if own.revision <= before.revision or own.k >= before.k:
        return []
    return [
        Reason(
            "semi_sync_degraded",
            f"the old primary lowered k, and {new_primary.name} never learned of it: {own.reason}",
            {"k": own.k, "revision": own.revision},
            "Review the archived transactions first: clients may have received OK for them.",
        )
    ]


def apply_if_unreadable(
    errant: Errant, state: ServerState, found: Replica, session: Session, paths: ServerPaths, *, stall: Optional[float]
) -> bool:
    """Apply relay logs that only mysqld can decrypt, and return whether it did. The receiver must be stopped.

    mysqld sends no relay log, so their errant transactions can be archived only from its binlog.

    :param stall: as for ``wait_executed``. A caller that holds the cluster lock gives None, and retries.
    :raises HaError: ``not_applied``, ``applier_broken``.
    """
    if not errant.unapplied or is_registered(state, found) or (state.applier and state.applier.delay):
        return False
    try:
        if not log_file.lacks_key(*read_index(_relay_log_index(session), paths.data_directory)):
            return False
    except (HaError, OSError):
        return False  # archiving reports it, after the proof was checked
    repoint.start_applier(session, within=STATEMENT_WITHIN)
    repoint.wait_executed(session, within=STATEMENT_WITHIN, stall=stall)
    repoint.stop_applier(session, within=STATEMENT_WITHIN)
    return True


def _relay_log_index(session: Session) -> str:
    return str(session.one("SELECT @@GLOBAL.relay_log_index AS path", within=STATEMENT_WITHIN)["path"])


def archive(
    errant: Errant, session: Session, paths: ServerPaths, archive_settings: ArchiveSettings, *, now: float, apply: bool
) -> str:
    """Archive the errant transactions. Return the directory, or two if binlog and relay logs each contain some.

    :raises HaError: as ``archive.archive``.
    """
    applied, directories = without_gtid.split_archived(errant.applied)
    if applied:
        directories += _archive_applied(applied, paths, archive_settings, now, apply)
    if errant.unapplied:
        relay_logs = ServerPaths(paths.data_directory, _relay_log_index(session))
        directories.append(archive_transactions(errant.unapplied, relay_logs, archive_settings, now=now, apply=apply))
    return ", ".join(directories)


def _archive_applied(
    gtids: GtidSet, paths: ServerPaths, archive_settings: ArchiveSettings, now: float, apply: bool
) -> list[str]:
    """Archive errant transactions from the binlog, and return the archives that hold them.

    Transactions that a rewind truncated from the binlog, but could not roll back, are already in that rewind's archive.
    """
    try:
        return [archive_transactions(gtids, paths, archive_settings, now=now, apply=apply)]
    except HaError as error:
        rewound = record.read(archive_settings.records)
        if error.code != "gtids_not_in_binlog" or rewound is None or not rewound.pending:
            raise
    rest = gtids - GtidSet.parse(rewound.gtids)
    others = [archive_transactions(rest, paths, archive_settings, now=now, apply=apply)] if rest else []
    return [rewound.archive, *others]
