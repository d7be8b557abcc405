# SPDX-License-Identifier: BSD-2-Clause
"""The terms that a primary's binlog remembers after its tables have lost them.

The last membership record may be months old and purged, but every heartbeat carries the term and names its primary.
"""

from __future__ import annotations

import re
from typing import Iterable, Iterator, Optional, Union

from ..binlog import events
from ..binlog.events import Kind
from ..binlog.files import Content
from ..binlog.rows import Change, Decoder, LoggedStatement
from ..server.schema import SCHEMA
from .schema_repair_plan import LoggedTerms

Events = Iterable[tuple[int, Content]]

_NAME = SCHEMA.encode()
_DESTRUCTIVE = re.compile(
    rf"\b(DROP|TRUNCATE|RENAME)\b.*(\b(term|heartbeat|rejoin)\b|(DATABASE|SCHEMA)\b.*\b{SCHEMA}\b)",
    re.IGNORECASE | re.DOTALL,
)


def search(files: Iterable[Events], changed_at: Optional[float] = None) -> LoggedTerms:
    """Read the files back to a heartbeat that precedes the damage, and older ones up to their first heartbeat.

    The older ones matter if an earlier dump has already set the term back.

    :param files: the newest first.
    :param changed_at: damage is only suspected, at this time. Later files are sampled, and without damage the search
        ends there.
    """
    found, is_before_damage = LoggedTerms(), False
    for file in files:
        rest = iter(file)
        began, _format = next(rest)
        is_sample = is_before_damage or (changed_at is not None and began > changed_at + 1)
        has_damage = has_earlier_heartbeat = False
        for at, item in _own_changes(rest):
            if isinstance(item, Change):
                _note(found, item)
            if isinstance(item, LoggedStatement) or (item.table.table == "term" and item.before):
                has_damage, found.damaged_at = True, max(found.damaged_at, at)
            elif item.operation == "update" and not has_damage:  # a dump only inserts
                has_earlier_heartbeat = True
                if is_sample:
                    break
        is_before_damage = is_before_damage or (found.damaged_at > 0 and has_earlier_heartbeat)
        if changed_at is not None and began < changed_at and not found.damaged_at:
            break
    return found


def _note(found: LoggedTerms, change: Change) -> None:
    for image in filter(None, (change.before, change.after)):
        # By position, because the names depend on binlog_row_metadata.
        values = [each.decode() if isinstance(each, bytes) else each for each in list(image.values())[:3]]
        if len(image) < len(change.table.columns):
            continue
        if change.table.table == "term":
            found.revision = max(found.revision, int(values[0]))
        found.primaries.add((int(values[1]), str(values[2 if change.table.table == "term" else 0])))


def _own_changes(file: Events) -> Iterator[tuple[int, Union[Change, LoggedStatement]]]:
    """Yield the changed rows of ``term`` and ``heartbeat``, and the statements that destroy the schema's tables."""
    decoder, is_own = Decoder(), False
    for at, (kind, body, form) in file:
        if kind == Kind.TABLE_MAP:
            table = events.decode_table_map(body, form) if _NAME in body else None
            is_own = table is not None and table.schema == SCHEMA and table.table in ("term", "heartbeat")
        if is_own and (kind == Kind.TABLE_MAP or kind in events.ROWS_KINDS):
            yield from ((at, each) for each in decoder.feed(kind, body, form))
        elif kind == Kind.QUERY and _NAME in body:
            for each in decoder.feed(kind, body, form):
                if isinstance(each, LoggedStatement) and _DESTRUCTIVE.search(each.text):
                    yield at, each
