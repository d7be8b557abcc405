"""Find where the complete part of a binlog file ends, by event framing alone, without the collection's code. Pure.

A transaction starts with a GTID event. It ends with its XID (or XA) event, or with a statement that is a transaction by
itself (DDL). Anything after the last complete transaction was being written when the server was killed; crash recovery
must truncate it.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from dataclasses import dataclass

MAGIC = b"\xfebin"
_HEADER = struct.Struct("<IBIIIH")
"""timestamp, type, server_id, length, end position, flags"""
_QUERY = struct.Struct("<IIBHH")
"""thread, seconds, length of the schema's name, error, length of the variables"""
QUERY, ROTATE, XID, GTID, ANONYMOUS_GTID, XA_PREPARE, GTID_TAGGED = 2, 4, 16, 33, 34, 38, 42
CHECKSUM = 4


@dataclass(frozen=True)
class Scan:
    """A scan result. ``whole``: the end of the last complete transaction, or complete event outside a transaction.

    ``largest``: bytes of the largest complete transaction. ``last_began``: the start of the last complete one, or 0.
    """

    size: int
    whole: int
    transactions: int
    largest: int
    last_began: int

    @property
    def torn(self) -> int:
        """Return the number of bytes that belong to no complete transaction."""
        return self.size - self.whole


def scan(content: bytes) -> Scan:
    """Scan a binlog file. A file that was just being created may be empty.

    :raises ValueError: it is not a binlog file.
    """
    if MAGIC.startswith(content):
        return Scan(len(content), 0, 0, 0, 0)
    whole = len(MAGIC)
    began = last_began = transactions = largest = 0
    for position, kind, body in events(content):
        end = position + _HEADER.size + len(body)
        if kind in (GTID, GTID_TAGGED, ANONYMOUS_GTID):
            began = position
        elif not began:
            whole = end
        elif kind in (XID, XA_PREPARE) or (kind == QUERY and _stands_alone(body)):
            whole, transactions = end, transactions + 1
            largest, last_began = max(largest, end - began), began
            began = 0
    return Scan(len(content), whole, transactions, largest, last_began)


def events(content: bytes) -> Iterator[tuple[int, int, bytes]]:
    """Yield the position, type and body of each complete event.

    :raises ValueError: it is not a binlog file.
    """
    if content[: len(MAGIC)] != MAGIC:
        raise ValueError("not a binlog file")
    position = len(MAGIC)
    while position + _HEADER.size <= len(content):
        _at, kind, _server, length, _end, _flags = _HEADER.unpack_from(content, position)
        if length < _HEADER.size or position + length > len(content):
            return
        yield position, kind, content[position + _HEADER.size : position + length]
        position += length


def _stands_alone(body: bytes) -> bool:
    """Return whether a statement is a transaction by itself or ends one, rather than starting or continuing one."""
    _thread, _seconds, schema, _error, variables = _QUERY.unpack_from(body)
    statement = body[_QUERY.size + variables + schema + 1 : -CHECKSUM].strip().upper()
    inside = statement == b"BEGIN" or statement.startswith((b"XA START", b"XA END", b"SAVEPOINT", b"ROLLBACK TO"))
    # CREATE TABLE ... SELECT is one transaction with the rows that follow it.
    return not inside and not statement.endswith(b"START TRANSACTION")
