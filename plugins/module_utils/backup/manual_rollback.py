# SPDX-License-Identifier: BSD-2-Clause
"""Detect in the binlog index a cluster that was rebuilt by hand from an earlier state. Pure.

The archiver records such a rebuild as a failover, and the discarded transactions as unacknowledged. But a promoted
replica has the shared history in its binlog, and a restored server has none of it. The index is append-only, so every
reader infers the same timelines.
"""

from __future__ import annotations

from typing import Iterable, Iterator

from ..gtid import EMPTY, GtidSet
from .index import FAILOVER, GAP, Closed, Entry, Epoch, Timeline, executed_after


def with_inferred_timelines(entries: Iterable[Entry]) -> Iterator[Entry]:
    """Yield the entries of a complete index, with a ``Timeline`` before each epoch of a rebuilt cluster."""
    number, held, last_commit = 1, EMPTY, 0.0
    sources: set[tuple[str, GtidSet]] = set()
    for entry in entries:
        if isinstance(entry, Timeline):
            number, last_commit = entry.number, 0.0
        elif isinstance(entry, Closed):
            last_commit = entry.last / 1e6 or last_commit
        elif isinstance(entry, Epoch):
            source = entry.server_uuid, entry.unlogged
            if source not in sources and _is_rebuilt(entry, held):
                number += 1
                yield Timeline(
                    number,
                    parent=number - 1,
                    base=entry.unlogged,
                    restored_to=0.0,
                    at=max(entry.at, last_commit),
                    replaced=held,
                    discarded=held - entry.unlogged,
                    inferred=True,
                )
                held = entry.unlogged
            sources.add(source)
        held = executed_after(held, entry)
        yield entry


def _is_rebuilt(epoch: Epoch, held: GtidSet) -> bool:
    """Return whether the source lacks archived transactions, and has none of the others in its binlog.

    A server that kept its UUID may have reused GTIDs of discarded transactions, so its own GTIDs prove nothing.
    """
    if epoch.reason not in (FAILOVER, GAP) or not epoch.alone or not epoch.unlogged & held:
        return False
    return (held - epoch.alone - epoch.unlogged).uuids <= {epoch.server_uuid}
