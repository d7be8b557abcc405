# SPDX-License-Identifier: BSD-2-Clause
"""Detects the elections of an InnoDB Cluster from successive polls, for the history and the hooks. Pure."""

from __future__ import annotations

import dataclasses
from typing import Optional

from ..group import health, status
from ..group.state import ONLINE, SINGLE_PRIMARY, Node, Snapshot
from . import verdict


@dataclasses.dataclass(frozen=True)
class Primary:
    """The last member that was seen as the serving primary, and what has been wrong with it since.

    :param verdict: why it had to be replaced, or empty.
    :param node: its state when it last served; None if this manager has not seen it serve.
    """

    name: str = ""
    uuid: str = ""
    verdict: str = ""
    reasons: tuple[str, ...] = ()
    node: Optional[Node] = None


@dataclasses.dataclass(frozen=True)
class Election:
    """A change of primary. ``outage``: seconds from the old primary's last heartbeat to the new one's first."""

    old: Primary
    new: str
    planned: bool
    outage: Optional[float]


def follow(known: Primary, found: status.Status, snapshot: Snapshot) -> tuple[Primary, Optional[Election]]:
    """Return the primary after this poll, and the election if another member has begun to serve."""
    old = next((each for each in found.rows if each.name == known.name), None)
    known = _with_fault(known, old) if old else known
    node = found.primary.node if found.primary else None
    if node is None or node.mode != SINGLE_PRIMARY or health.commits(node) is False or snapshot.apart:
        return known, None
    if node.uuid == known.uuid and (node.disk_full or (node.trouble and node.trouble.replaces_primary)):
        # It still commits, but may be about to give up its role.
        return known, None
    current = Primary(node.name, node.uuid, node=node)
    if known.uuid in ("", node.uuid):
        return current, None
    planned = old is not None and old.state == ONLINE and not known.verdict
    return current, Election(known, node.name, planned, _outage(node, known.uuid))


def _with_fault(known: Primary, row: status.Row) -> Primary:
    """Keep the first sign of a failure, because the later ones are its consequences. A full disk explains them all."""
    if row.node and row.node.disk_full:
        return dataclasses.replace(known, verdict=verdict.DISK_FULL, reasons=_reasons(row))
    if row.node and row.node.trouble and row.node.trouble.replaces_primary:
        return dataclasses.replace(known, verdict=verdict.DEGRADED, reasons=_reasons(row))
    if known.verdict:
        return known
    if row.node and known.node and row.node.restarted_since(known.node):
        return dataclasses.replace(known, verdict=verdict.DEAD, reasons=(f"{row.name}: mysqld has restarted",))
    # A mysqld that has restarted is still in the group's view for some seconds.
    if row.state == ONLINE and (row.node is None or row.node.active):
        return known
    gone = row.node is None or (row.peer is not None and not row.node.active)
    return dataclasses.replace(known, verdict=verdict.DEAD if gone else verdict.DEGRADED, reasons=_reasons(row))


def _reasons(row: status.Row) -> tuple[str, ...]:
    return row.reasons or (f"{row.name}: it is {row.state}",)


def _outage(new: Node, old_uuid: str) -> Optional[float]:
    if len(new.heartbeats) < 2:
        return None
    before, current = new.heartbeats[-2:]
    if (before.server_uuid, current.server_uuid) != (old_uuid, new.uuid):
        return None
    return max(current.first_written_at - before.written_at, 0.0)
