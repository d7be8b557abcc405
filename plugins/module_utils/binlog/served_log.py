# SPDX-License-Identifier: BSD-2-Clause
"""Read a binlog file through this host's running mysqld, if only mysqld can get its key.

The server sends the events as they are in the file, but without the in-use flag. Nothing is stored: to go back, the
file is requested again from an event that was seen before.
"""

from __future__ import annotations

import bisect
import contextlib
import errno
import os
import uuid
from typing import Callable, Generator, Optional

from ..errors import HaError
from ..files import durable_file
from ..server import reserved_connection
from ..server.deadline import Deadline
from ..server.session import Login, Session
from . import events, log_file, stream_protocol
from .events import HEADER_LENGTH, MAGIC, Flag, Kind

_WITHIN = 30.0
_SYNCED_WITHIN, _RETRY_EVERY = 5.0, 0.2
"""The end of the active file is sent only once it is synced."""
_PIECE = 1 << 18
_POSITIONS = 1 << 32
"""The protocol's positions have four bytes."""


class ServedLog:
    """Random access to the first ``size`` bytes of the binlog file ``name``."""

    def __init__(self, connect: Callable[[], Session], name: str, size: int) -> None:
        self._connect, self._name, self.size = connect, name, size
        self._starts = [len(MAGIC)]
        self._base, self._piece = 0, MAGIC
        self._pieces = self._request(len(MAGIC))

    def read(self, offset: int, length: int) -> bytes:
        """Return at least one byte from this offset. Raises ``OSError``, or ``HaError`` if the login fails."""
        if offset < len(MAGIC):
            return MAGIC[offset : offset + length]
        start = self._starts[bisect.bisect_right(self._starts, offset) - 1]
        if offset < self._base or start > self._base + len(self._piece):
            self._restart(start)
        if not self._advance(offset):
            for _poll in Deadline(_SYNCED_WITHIN).polls(_RETRY_EVERY):
                self._restart(self._starts[-1])
                if self._advance(offset):
                    break
            else:
                raise OSError(errno.EIO, f"mysqld sends nothing at offset {offset}")
        return self._piece[offset - self._base : offset - self._base + length]

    def close(self) -> None:
        self._pieces.close()

    def _restart(self, start: int) -> None:
        self.close()
        self._base, self._piece, self._pieces = start, b"", self._request(start)

    def _advance(self, offset: int) -> bool:
        while offset >= self._base + len(self._piece):
            self._base, self._piece = self._base + len(self._piece), next(self._pieces, b"")
            if not self._piece:
                return False
            if self._starts[-1] < self._base < _POSITIONS:
                self._starts.append(self._base)
        return True

    def _request(self, offset: int) -> Generator[bytes, None, None]:
        """Yield the file from an event on, in pieces of whole events."""
        with contextlib.closing(self._connect()) as session:
            session.execute(stream_protocol.prepare(0), (str(uuid.uuid4()),) * 2, within=_WITHIN)
            connection = session.take_socket()
        piece = bytearray()
        with connection:
            connection.settimeout(_WITHIN)
            # For server_id 0, the server ends the stream at the end of its last file.
            connection.sendall(stream_protocol.dump(self._name, offset, 0))
            with connection.makefile("rb", _PIECE) as stream:
                while offset < self.size:
                    packet = stream_protocol.read_packet(stream.read)
                    if packet[0] == stream_protocol.ERROR:
                        raise OSError(errno.EIO, stream_protocol.failure(packet)[1])
                    if packet[0] != stream_protocol.OK:
                        break
                    if _is_stored_at(packet[1 : 1 + HEADER_LENGTH], offset):
                        piece += packet[1:]
                        offset += len(packet) - 1
                    if len(piece) >= _PIECE:
                        yield bytes(piece)
                        piece.clear()
        yield bytes(piece)


def _is_stored_at(raw: bytes, offset: int) -> bool:
    """Return whether this is the header of the file's next event, and not of one that announces the stream."""
    header = events.decode_header(raw)
    if header.flags & Flag.ARTIFICIAL or (header.kind == Kind.FORMAT_DESCRIPTION and not header.end_log_pos):
        return False
    if header.end_log_pos != (offset + header.length) % _POSITIONS:
        raise OSError(errno.EIO, f"mysqld does not send the event at offset {offset}")
    return True


def find(path: str) -> Optional[ServedLog]:
    """Return access to the file, if it is a binlog of this host's member and that is running.

    :raises OSError:
    """
    config = durable_file.read_json_or_empty(reserved_connection.CONFIG_PATH)
    if "unix_socket" not in config:
        return None
    login = Login(config.get("root", "root"), unix_socket=config["unix_socket"])

    def connect() -> Session:
        return Session.connect("this server", "localhost", 0, login, within=_WITHIN)

    with contextlib.suppress(HaError), contextlib.closing(connect()) as session:
        basename = session.one("SELECT @@GLOBAL.log_bin_basename AS path", within=_WITHIN)["path"]
        if basename and os.path.realpath(basename) == os.path.realpath(os.path.splitext(path)[0]):
            return ServedLog(connect, os.path.basename(path), log_file.size_of(path))
    return None
