# SPDX-License-Identifier: BSD-2-Clause
"""Build the content of new relay log files: a seal, and a copy of intact transactions.

At every start, MySQL 8.4 and later look for the newest relay log with a transaction boundary. They delete all newer
files, and truncate that one at the first event that they find wrong, which includes the second use of an XA identifier.
A *seal* is a last file with such a boundary and no transactions, so that mysqld changes nothing.
"""

from __future__ import annotations

import errno
from typing import Iterable, Iterator, Sequence

from ..gtid import GtidSet
from . import events, log_file
from .events import CHECKSUM_LENGTH, HEADER, HEADER_LENGTH, MAGIC, ChecksumAlgorithm, Flag, Kind, Rotate
from .relay_file import CHUNK
from .relay_parts import Run

_CREATED = slice(52, 56)
"""In the body of a FORMAT_DESCRIPTION event. Unless it is zero, the applier assumes a restart of the source."""


def seal(description: bytes, received: GtidSet, source: Rotate) -> bytes:
    """Return a seal. Its ROTATE event has this server's ID, so the applier skips it.

    :param description: a FORMAT_DESCRIPTION event that this server wrote.
    :param received: what mysqld is to report as Retrieved_Gtid_Set.
    :param source: the receiver's position, which mysqld takes from the seal.
    """
    flags = Flag.ARTIFICIAL | Flag.IGNORABLE
    return _head(description, received) + _rotate(source, _server_id(description), flags)


def copy(description: bytes, received: GtidSet, runs: Iterable[Run], paths: Sequence[str]) -> Iterator[bytes]:
    """Yield a file with these transactions, for the applier or for mysqlbinlog.

    Each run starts like a new connection, so that the applier does not compare its logical clock with the last one.

    :raises OSError:
    """
    yield _head(description, received)
    checksums = True
    for run in runs:
        server_id = run.first.server_id
        yield _rotate(Rotate(len(MAGIC), run.first.source.file), server_id, Flag.ARTIFICIAL, checksums)
        checksums = not run.description or events.format_has_checksums(run.description)
        yield _description(run.description or description, server_id, 0, checksums)
        for piece in run.pieces:
            yield from read_range(paths[piece.file], piece.start, piece.end)


def read_range(path: str, start: int, end: int, *, as_stored: bool = False) -> Iterator[bytes]:
    """Yield a part of a file in chunks.

    :param as_stored: do not decrypt it, and count an encryption header in the offsets.
    :raises OSError:
    """
    with open(path, "rb") if as_stored else log_file.reading(path) as stream:
        stream.seek(start)
        while start < end:
            chunk = stream.read(min(CHUNK, end - start))
            if not chunk:
                raise OSError(errno.EIO, "the file has shrunk", path)
            start += len(chunk)
            yield chunk


def _head(description: bytes, previous: GtidSet) -> bytes:
    server_id = _server_id(description)
    gtids = _event(Kind.PREVIOUS_GTIDS, server_id, Flag.RELAY_LOG | Flag.IGNORABLE, events.encode_gtid_set(previous))
    return MAGIC + _description(description, server_id, Flag.RELAY_LOG, True) + gtids


def _description(template: bytes, server_id: int, flags: int, checksums: bool) -> bytes:
    body = bytearray(template[HEADER_LENGTH:-CHECKSUM_LENGTH])
    body[_CREATED] = bytes(4)
    body[-1] = ChecksumAlgorithm.CRC32 if checksums else ChecksumAlgorithm.OFF
    return _event(Kind.FORMAT_DESCRIPTION, server_id, flags, bytes(body))


def _rotate(target: Rotate, server_id: int, flags: int, checksum: bool = True) -> bytes:
    return _event(Kind.ROTATE, server_id, flags, target.position.to_bytes(8, "little") + target.file.encode(), checksum)


def _event(kind: int, server_id: int, flags: int, body: bytes, checksum: bool = True) -> bytes:
    length = HEADER_LENGTH + len(body) + (CHECKSUM_LENGTH if checksum else 0)
    event = HEADER.pack(0, kind, server_id, length, 0, flags) + body
    return events.append_checksum(event) if checksum else event


def _server_id(event: bytes) -> int:
    return events.decode_header(event[:HEADER_LENGTH]).server_id
