# SPDX-License-Identifier: BSD-2-Clause
"""The server's side of the MySQL client/server protocol, as far as a witness needs it. TLS is required."""

from __future__ import annotations

import contextlib
import os
import socket
import ssl
import struct
import zlib
from typing import Iterable, Mapping, Optional

from ..binlog.stream_protocol import LARGEST
from ..binlog.zstd import zstd

QUIT, QUERY, PING = 0x01, 0x03, 0x0E
_SSL, _ZLIB, _ZSTD = 1 << 11, 1 << 5, 1 << 26
_CAPABILITIES = 0x1 | 0x4 | 0x200 | _SSL | 0x2000 | 0x8000 | 1 << 16 | 1 << 17 | 1 << 19
"""Long password and flags, protocol 4.1, TLS, transactions, secure connection, multiple statements, plugins."""
_COMPRESSION = _ZLIB | (_ZSTD if zstd else 0)
"""A replica that is configured for the compressed protocol refuses a source that does not offer it."""
_AUTOCOMMIT, _MORE_RESULTS = 0x2, 0x8
_PLUGIN = b"caching_sha2_password"
_UTF8MB4, _VAR_STRING = 45, 0xFD
_LOGIN_LIMIT = 1 << 16
_BUFFERED = 1 << 16


class ProtocolError(OSError):
    """The client does not follow the protocol."""


class Wire:
    """One client connection. All methods raise ``OSError``."""

    def __init__(self, connection: socket.socket) -> None:
        self.socket = connection
        self._sequence = 0
        self._out = bytearray()
        self._requested = self._compression = 0
        self._frame = 0
        self._in = bytearray()

    # --- login -------------------------------------------------------------------------------------------------------

    def log_in(self, version: str, number: int, context: ssl.SSLContext) -> tuple[str, bytes]:
        """Greet the client, start TLS, and return the user name and the password that it sends."""
        nonce = os.urandom(10).hex().encode()
        offered = _CAPABILITIES | _COMPRESSION
        flags = struct.pack("<HBHHB", offered & 0xFFFF, _UTF8MB4, _AUTOCOMMIT, offered >> 16, 21)
        self.send(
            b"\x0a%s\0%s%s\0%s%s%s\0%s\0"
            % (version.encode(), struct.pack("<I", number), nonce[:8], flags, bytes(10), nonce[8:], _PLUGIN)
        )
        if not int.from_bytes(self.receive(_LOGIN_LIMIT)[:4], "little") & _SSL:
            self.error(3159, "a witness accepts only TLS connections")
            self.flush()
            raise ProtocolError("no TLS")
        self.socket = context.wrap_socket(self.socket, server_side=True)
        response = self.receive(_LOGIN_LIMIT)
        self._requested = int.from_bytes(response[:4], "little") & _COMPRESSION
        user, _nul, rest = response[32:].partition(b"\0")
        if _PLUGIN not in rest:
            self.send(b"\xfe%s\0%s\0" % (_PLUGIN, nonce))
            has_password = bool(self.receive(_LOGIN_LIMIT).strip(b"\0"))
        else:
            has_password = rest[0] > 1
        if not has_password:
            return user.decode("utf-8", "replace"), b""
        self.send(b"\x01\x04")  # full authentication: the password follows, inside TLS
        return user.decode("utf-8", "replace"), self.receive(_LOGIN_LIMIT).removesuffix(b"\0")

    def admit(self) -> None:
        """End a successful login. The compressed protocol begins here, if the client has requested it."""
        self.ok()
        self.flush()
        self._compression = self._requested

    # --- packets -----------------------------------------------------------------------------------------------------

    def receive(self, limit: int = LARGEST - 1) -> bytes:
        """Send all that is buffered, and return the client's next packet."""
        self.flush()
        header = self._read(4)
        length, self._sequence = int.from_bytes(header[:3], "little"), header[3] + 1
        if length > limit:
            raise ProtocolError(f"a packet of {length} bytes")
        return self._read(length)

    def _read(self, length: int) -> bytes:
        if not self._compression:
            return self._read_socket(length)
        while len(self._in) < length:
            self._in += self._read_frame()
        data, self._in = self._in[:length], self._in[length:]
        return bytes(data)

    def _read_frame(self) -> bytes:
        header = self._read_socket(7)
        data, self._frame = self._read_socket(int.from_bytes(header[:3], "little")), header[3] + 1
        length = int.from_bytes(header[4:], "little")
        if not length:
            return data
        if zstd and self._compression == _ZSTD:
            with contextlib.suppress(zstd.ZstdError):
                return bytes(zstd.ZstdDecompressor().decompress(data, length))
        else:
            with contextlib.suppress(zlib.error):
                return zlib.decompressobj().decompress(data, length)
        raise ProtocolError("a damaged compressed packet")

    def _read_socket(self, length: int) -> bytes:
        data = bytearray()
        while len(data) < length:
            more = self.socket.recv(min(length - len(data), _BUFFERED))
            if not more:
                raise ConnectionResetError("the client closed the connection")
            data += more
        return bytes(data)

    def send(self, payload: bytes) -> None:
        self.send_pieces(len(payload), (payload,))

    def send_pieces(self, length: int, pieces: Iterable[bytes]) -> None:
        """Send a payload of any length, in as many packets as it needs."""
        space, last = self._begin_packet(length), length < LARGEST
        for piece in pieces:
            while piece:
                taken, piece = piece[:space], piece[space:]
                self._out += taken
                space, length = space - len(taken), length - len(taken)
                if not space and not last:
                    space, last = self._begin_packet(length), length < LARGEST
                elif not taken:
                    raise ProtocolError("a payload is longer than announced")
                if len(self._out) >= _BUFFERED:
                    self.flush()
        if length:
            raise ProtocolError("a payload is shorter than announced")

    def _begin_packet(self, left: int) -> int:
        size = min(left, LARGEST)
        self._out += size.to_bytes(3, "little") + bytes([self._sequence & 0xFF])
        self._sequence += 1
        return size

    def flush(self) -> None:
        for start in range(0, len(self._out), _BUFFERED):
            data = self._out[start : start + _BUFFERED]
            if self._compression:
                # The compressed protocol allows frames that are not compressed.
                data[:0] = len(data).to_bytes(3, "little") + bytes([self._frame & 0xFF, 0, 0, 0])
                self._frame += 1
            self.socket.sendall(data)
        self._out.clear()

    # --- responses ---------------------------------------------------------------------------------------------------

    def ok(self, more: bool = False) -> None:
        self.send(struct.pack("<BBBHH", 0, 0, 0, _status(more), 0))

    def error(self, number: int, message: str) -> None:
        self.send(struct.pack("<BH", 0xFF, number) + b"#HY000" + message.encode("utf-8", "replace"))

    def row(self, values: Mapping[str, Optional[object]], more: bool = False) -> None:
        """Send a result of one row. Integers are typed as such."""
        end = struct.pack("<BHH", 0xFE, 0, _status(more))
        self.send(bytes([len(values)]))
        for name, value in values.items():
            kind = 0x08 if isinstance(value, int) else _VAR_STRING
            names = b"".join(_string(each) for each in ("def", "", "", "", name, ""))
            self.send(names + struct.pack("<BHIBHBH", 0x0C, _UTF8MB4, 1 << 24, kind, 0, 0, 0))
        self.send(end)
        self.send(b"".join(b"\xfb" if value is None else _string(str(value)) for value in values.values()))
        self.send(end)


def _status(more: bool) -> int:
    return _AUTOCOMMIT | (_MORE_RESULTS if more else 0)


def _string(text: str) -> bytes:
    data = text.encode("utf-8")
    return (bytes([len(data)]) if len(data) < 251 else b"\xfe" + struct.pack("<Q", len(data))) + data
