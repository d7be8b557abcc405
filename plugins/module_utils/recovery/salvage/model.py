# SPDX-License-Identifier: BSD-2-Clause
"""Descriptions of the logs that survive on the hosts. They pass between hosts as JSON, and hold no row data. Pure.

Times are original commit times in microseconds since the epoch. A term of 0 is unknown.
"""

from __future__ import annotations

import dataclasses
import functools
from typing import Any, Mapping, Sequence

from ...gtid import EMPTY, GtidSet, union

WITNESS, BINLOG, RELAY_LOG = "witness", "binlog", "relay log"
CHUNK_SIZE = 8 << 20
"""Bytes that one task transfers. An extent ends with the transaction that reaches this size."""

Range = tuple[str, int, int]
"""A path, and the offsets at which a part of that file starts and ends."""


@dataclasses.dataclass(frozen=True)
class ArchiveEnd:
    """Where the current timeline of the repository ends, and where the recovery target may divide what follows.

    :param tip: its last transaction, committed at ``tip_at`` in ``term``. If that is not in the archived binlog, the
        last of each origin that may have written it, and ``tip_at`` is 0.
    :param retired: the origins of earlier timelines.
    """

    gtids: GtidSet
    tip: GtidSet = EMPTY
    tip_at: int = 0
    term: int = 0
    retired: Sequence[str] = ()
    target_gtid: GtidSet = EMPTY
    target_at: int = 0


@dataclasses.dataclass(frozen=True)
class Extent:
    """Consecutive intact transactions. ``description``: their Format_description event, in hexadecimal."""

    gtids: GtidSet
    ranges: Sequence[Range]
    description: str
    last_at: int

    @property
    def size(self) -> int:
        return sum(end - start for _path, start, end in self.ranges)


@dataclasses.dataclass(frozen=True)
class Series:
    """Consecutive transactions of one origin and one term.

    :param before: the transactions that must be restored first; ``first``: its own first one.
    :param inherited: if it begins with a promotion, what the new primary had then.
    :param conflicts: in its log, the archive's last GTID names another transaction.
    """

    origin: str
    before: GtidSet
    first: GtidSet
    first_at: int
    extents: Sequence[Extent] = ()
    term: int = 0
    inherited: GtidSet = EMPTY
    conflicts: bool = False

    @functools.cached_property
    def gtids(self) -> GtidSet:
        return union(each.gtids for each in self.extents)

    @property
    def last_at(self) -> int:
        return max(each.last_at for each in self.extents)


@dataclasses.dataclass(frozen=True)
class Flaw:
    """A part of a file that cannot be read. ``gtids``: all that it can hold; empty if that is unknown."""

    path: str
    why: str
    gtids: GtidSet = EMPTY


@dataclasses.dataclass(frozen=True)
class Log:
    """What one log has beyond the archive.

    :param server_uuid: of the server that wrote it; empty for a witness.
    :param group: that server has run Group Replication.
    """

    host: str
    kind: str
    server_uuid: str = ""
    group: bool = False
    series: Sequence[Series] = ()
    flaws: Sequence[Flaw] = ()

    @property
    def name(self) -> str:
        return f"the {self.kind} on {self.host}"


_LISTS = {"series": Series, "extents": Extent, "flaws": Flaw}


def encode(value: Any) -> Any:
    """Convert one of this module's values, or a list of them, to plain JSON types."""
    if dataclasses.is_dataclass(value):
        return {field.name: encode(getattr(value, field.name)) for field in dataclasses.fields(value)}
    if isinstance(value, (list, tuple)):
        return [encode(each) for each in value]
    return str(value) if isinstance(value, GtidSet) else value


def decode(kind: Any, values: Mapping[str, Any]) -> Any:
    """Reverse ``encode`` for a value of the class ``kind``."""
    found = dict(values)
    for field in dataclasses.fields(kind):
        if field.type == "GtidSet":
            found[field.name] = GtidSet.parse(values[field.name])
        elif field.name in _LISTS:
            found[field.name] = [decode(_LISTS[field.name], each) for each in values[field.name]]
    return kind(**found)
