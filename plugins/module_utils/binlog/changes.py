# SPDX-License-Identifier: BSD-2-Clause
"""Read the row changes and statements of complete transactions from a binlog file."""

from __future__ import annotations

from typing import Iterator, NamedTuple, Optional

from . import events
from .events import GTID_KINDS
from .files import BinlogFile
from .rows import Decoder
from .rows_json import Item


def changes(file: BinlogFile, start: int, end: int, decoder: Optional[Decoder] = None) -> Iterator[Item]:
    """Yield the row changes and statements of the transaction at these offsets (``Transaction.start``, ``end``).

    :param decoder: a decoder to reuse, which avoids rebuilding the plans for the same tables.
    :raises HaError: as ``BinlogFile.contents`` and ``Decoder.feed``.
    """
    decoder = decoder or Decoder()
    for kind, body, form in file.contents(start, end):
        yield from decoder.feed(kind, body, form)


class GtidChange(NamedTuple):
    """A row change or statement with the GTID of its transaction; empty for an anonymous transaction."""

    gtid: str
    item: Item


def all_changes(file: BinlogFile) -> Iterator[GtidChange]:
    """Yield the changes of all transactions in a file that ends with a complete transaction, as an archive does."""
    decoder = Decoder()
    gtid = ""
    for kind, body, form in file.contents(len(events.MAGIC), file.size):
        if kind in GTID_KINDS:
            gtid = str(events.decode_any_gtid(kind, body).gtid or "")
        for item in decoder.feed(kind, body, form):
            yield GtidChange(gtid, item)
