# SPDX-License-Identifier: BSD-2-Clause
"""Find where the repository's current timeline ends. Changes nothing."""

from __future__ import annotations

import collections
import dataclasses
from typing import Optional

from ...backup import file_codec
from ...backup.coverage import RollForwardFile
from ...backup.index import Closed, executed_after
from ...backup.lineage import Lineage
from ...backup.repository import Repository
from ...binlog.files import membership
from ...binlog.transaction_reader import TransactionReader
from ...binlog.transaction_scanner import TransactionScanner
from ...errors import HaError
from ...gtid import EMPTY, GtidSet
from ...restore import wait_for_archiver
from ...restore.relay_logs import binlog_paths
from ...restore.request import Request
from ...restore.target import Before, Moment, Through
from ..model import HostState
from . import terms
from .model import ArchiveEnd
from .plan import last_of_each_origin

_LAST_TRANSACTIONS = 20_000
"""How many are searched for a heartbeat, which the primary writes twice a second."""
_LARGEST_RECORD = 1 << 16
_LARGEST_GTID_EVENT = 512


def read(request: Request, source: Optional[HostState] = None) -> ArchiveEnd:
    """Return the end of the archive. ``source``: a running server whose binlog is yet to be archived."""
    repository, target = Repository.open(request.directory, request.cluster), request.spec.target
    contents = wait_for_archiver.read(repository)
    lineage = Lineage(contents)
    timeline, archived = lineage.timelines[lineage.current], lineage.archived(lineage.current)
    earlier = {uuid for each in lineage.timelines.values() for uuid in (each.base | each.discarded).uuids}
    end = ArchiveEnd(
        archived | (source.transactions if source else EMPTY),
        retired=sorted({*earlier, *timeline.retired} - (archived - timeline.base).uuids),
        target_gtid=target.gtid.as_set() if isinstance(target, (Through, Before)) else EMPTY,
        target_at=target.at if isinstance(target, Moment) else 0,
    )
    if source is not None and end.gtids - archived:
        return dataclasses.replace(end, tip=last_of_each_origin(end.gtids - archived), term=source.term)
    if only_backed_up := archived - lineage.streamed(lineage.current):
        return dataclasses.replace(end, tip=last_of_each_origin(only_backed_up))
    entry, added = _last_file(lineage)
    end = dataclasses.replace(end, tip=last_of_each_origin(added))
    if not added:
        return end
    path = next(binlog_paths(repository, [RollForwardFile(entry)], contents.status))
    try:
        return _with_last_transaction(end, path, request.key, added)
    except (HaError, OSError):
        # A restore that needs this file reports the error.
        return end


def _last_file(lineage: Lineage) -> tuple[Optional[Closed], GtidSet]:
    """Return the last file that added transactions (None: the open one), and those. A new source repeats old ones."""
    held, streamed = lineage.timelines[lineage.current].base, lineage.streamed(lineage.current)
    found: tuple[Optional[Closed], GtidSet] = None, EMPTY
    for entry in lineage.entries(lineage.current):
        if isinstance(entry, Closed) and (added := (entry.gtids - held) & streamed):
            found = entry, added
        held = executed_after(held, entry)
    return (None, streamed - held) if streamed - held else found


def _with_last_transaction(end: ArchiveEnd, path: str, key: Optional[bytes], added: GtidSet) -> ArchiveEnd:
    scanner, is_added = TransactionScanner(), membership(added)
    scanned = scanner.read(file_codec.read_chunks(path, key, unfinished=True))
    heads = ((each.offset, each.length, each.data[:_LARGEST_GTID_EVENT]) for each in scanned)
    last = collections.deque(heads, _LAST_TRANSACTIONS)
    reader = TransactionReader(file_codec.read_chunks(path, key, unfinished=True))
    tip, tip_at, term = None, 0, 0
    for offset, length, head in last:
        event = scanner.event(head)
        if event.gtid is None or scanner.form is None or not is_added(event.gtid):
            continue
        if tip is not None and tip.uuid != event.gtid.uuid:
            term = 0
        tip, tip_at = event.gtid, event.original_commit_timestamp
        if not term and length <= _LARGEST_RECORD:
            # Any transaction is tried, and the next heartbeat has the same term.
            term, _inherited = terms.read_term(reader.transaction(offset, length, scanner.form), tip.uuid) or (0, EMPTY)
    return dataclasses.replace(end, tip=tip.as_set(), tip_at=tip_at, term=term) if tip else end
