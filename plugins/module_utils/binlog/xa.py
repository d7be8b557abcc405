# SPDX-License-Identifier: BSD-2-Clause
"""XA transactions in a binlog: find their halves, and convert a first half to SQL.

An XA transaction is logged as two transactions with a GTID each. The first has the rows and ends with XA PREPARE; the
second is only XA COMMIT or XA ROLLBACK. Any number of transactions and files may lie between them, and the XID may be
used again afterwards.
"""

from __future__ import annotations

import base64
import re
from typing import Callable, Iterable, Iterator, NamedTuple, Optional, Sequence

from ..errors import HaError
from . import events
from .events import HEADER, HEADER_LENGTH, ROWS_KINDS, FormatDescription, Gtid, Kind
from .files import Content
from .transaction_reader import TransactionReader
from .transaction_scanner import TransactionScanner

PREPARE, COMMIT, ROLLBACK = "PREPARE", "COMMIT", "ROLLBACK"
_STATEMENT = re.compile(r"XA (START|COMMIT|ROLLBACK) (X'[0-9a-f]*',X'[0-9a-f]*',\d+)")
_WITHOUT_EFFECT = ("XA START ", "XA END ", "SAVEPOINT ")
_ANY_SERVER_ID = 0xFFFFFFFF

Pieces = Callable[[], Iterable[bytes]]
"""Reads one binlog file from its start."""


class Half(NamedTuple):
    """One half of an XA transaction, and its position in the file. ``what``: PREPARE, COMMIT or ROLLBACK."""

    what: str
    xid: str
    gtid: Gtid
    offset: int
    length: int


def halves(pieces: Pieces, wanted: Callable[[Optional[Gtid]], bool]) -> Iterator[Half]:
    """Yield the halves among the wanted transactions of a file. A one-phase commit is an ordinary transaction.

    :raises HaError: see ``TransactionScanner.read`` and ``TransactionReader.transaction``.
    """
    scanner, reader = TransactionScanner(), TransactionReader(pieces())
    for head in scanner.read(pieces()):
        gtid = scanner.event(head.data).gtid
        if gtid is None or scanner.form is None or not wanted(gtid):
            continue
        try:
            found = _classify(reader.transaction(head.offset, head.length, scanner.form))
        except EOFError:
            return
        if found is not None:
            yield Half(*found, gtid, head.offset, head.length)


def _classify(transaction: Iterator[Content]) -> Optional[tuple[str, str]]:
    _kind, body, form = next((each for each in transaction if each.kind == Kind.QUERY), (0, b"", None))
    if form is None or b"XA " not in body:
        return None
    named = _STATEMENT.fullmatch(events.decode_query(body, form).text)
    if named is None:
        return None
    if named[1] != "START":
        return named[1], named[2]
    end = next((each for each in transaction if each.kind == Kind.XA_PREPARE), None)
    return None if end is None or events.decode_xa_prepare(end.body).one_phase else (PREPARE, named[2])


def as_sql(pieces: Pieces, prepares: Sequence[Half]) -> Iterator[bytes]:
    """Yield a script for the mysql client that prepares these transactions of one file again, without their GTIDs.

    :param prepares: in the order of the file.
    :raises HaError: ``xa_prepare_missing``: one was logged as statements; ``binlog_event_malformed``.
    """
    scanner, checker, reader = TransactionScanner(), TransactionReader(pieces()), TransactionReader(pieces())
    next(scanner.read(pieces()), None)
    form = scanner.form
    if form is None:
        raise events.malformed("binlog file", "it has no format description")
    for half in prepares:
        checker.verify(half.offset, half.length, form)
        yield _begin(half.xid, b"BINLOG '" + base64.b64encode(scanner.form_event) + b"';\n")
        yield from _row_statements(half, reader.transaction(half.offset, half.length, form))
        yield _prepare(half.xid)


def empty_as_sql(xid: str) -> bytes:
    """Return a script that prepares a transaction without changes."""
    return _begin(xid) + _prepare(xid)


def _begin(xid: str, format_statement: bytes = b"") -> bytes:
    # Gap locks that the original transactions did not hold could make one wait for another.
    isolation = b"SET SESSION transaction_isolation = 'READ-COMMITTED';\n"
    # After a format description, the server takes a transaction without a GTID event for an anonymous one.
    return isolation + format_statement + f"SET gtid_next = 'AUTOMATIC';\nXA START {xid};\n".encode()


def _prepare(xid: str) -> bytes:
    return f"XA END {xid};\nXA PREPARE {xid};\n".encode()


def _row_statements(half: Half, transaction: Iterable[Content]) -> Iterator[bytes]:
    """Yield a BINLOG statement for each original statement: the server forgets the table maps after each."""
    begun = False
    for kind, body, form in transaction:
        if kind == Kind.TABLE_MAP or kind in ROWS_KINDS:
            yield (b"" if begun else b"BINLOG '\n") + base64.encodebytes(_event(kind, body, form))
            begun = kind == Kind.TABLE_MAP or not events.decode_rows(body, kind, form).statement_ends
            if not begun:
                yield b"';\n"
        elif kind in (Kind.QUERY, Kind.EXECUTE_LOAD_QUERY):
            text = events.decode_query(body, form, kind).text
            if not text.startswith(_WITHOUT_EFFECT):
                raise HaError(
                    "xa_prepare_missing",
                    f"the rows of the prepared XA transaction {half.xid} are not in the binlog: {half.gtid} was logged"
                    " as statements",
                    evidence={"xids": [half.xid], "gtid": str(half.gtid)},
                    next_step="Use a backup taken by clone, and keep binlog_format=ROW in every session.",
                )


def _event(kind: int, body: bytes, form: FormatDescription) -> bytes:
    event = HEADER.pack(0, kind, _ANY_SERVER_ID, HEADER_LENGTH + len(body) + form.trailer, 0, 0) + body
    return events.append_checksum(event) if form.trailer else event
