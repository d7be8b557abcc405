# SPDX-License-Identifier: BSD-2-Clause
"""Record on the primary a transaction that no other member could apply, for the binlog archiver.

The failed members are in ``offline_mode``, so the archiver cannot ask them, as it asks semi-sync replicas.
"""

from __future__ import annotations

from ..gtid import GtidSet
from ..server import schema
from ..server.applier_errors import FAILED_TRANSACTIONS
from ..server.pool import Pool
from ..server.session import Session
from . import heartbeat
from .state import Node, Snapshot

TABLE = schema.UNAPPLIABLE_TABLE
_CREATE = f"""CREATE TABLE IF NOT EXISTS {TABLE} (
        gtid VARCHAR(100) CHARACTER SET ascii NOT NULL PRIMARY KEY,
        committed_at DOUBLE NOT NULL
    ) ENGINE=InnoDB"""
_INSERT = f"INSERT INTO {TABLE} (gtid, committed_at) SELECT %s, %s FROM DUAL WHERE {heartbeat.SERVES}"


def record(primary: Session, own: Node, seen: Snapshot, peers: Pool, *, within: float) -> list[str]:
    """Record the transactions at which all other reachable members have stopped, and return the new ones."""
    others = [each for each in seen.nodes.values() if each.name != own.name]
    if not others or not all(each.applier_failed for each in others):
        return []
    names = [each.name for each in others]
    answers = peers.on_each(names, lambda peer: peer.query(FAILED_TRANSACTIONS, within=within), within=within)
    failed = {row["gtid"]: row["at"] for rows in answers.values() if isinstance(rows, list) for row in rows}
    known = schema.query_if_exists(primary, f"SELECT gtid FROM {TABLE}", within=within)
    new = sorted(
        gtid
        for gtid in failed.keys() - {row["gtid"] for row in known or ()}
        if not any(GtidSet.parse(gtid) <= each.server.executed for each in others)
    )
    if new and known is None:
        heartbeat.create_table(primary, _CREATE, within=within)
    for gtid in new:
        primary.execute(_INSERT, (gtid, float(failed[gtid])), within=within)
    return new
