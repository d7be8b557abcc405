# SPDX-License-Identifier: GPL-3.0-or-later
"""A fake replication source: binlog files of real servers, sent as replication protocol packets."""

from __future__ import annotations

import zlib
from collections.abc import Iterator, Sequence

MAGIC = b"\xfebin"
LARGEST = 0xFFFFFF


def events(data: bytes) -> Iterator[bytes]:
    at = len(MAGIC)
    while at < len(data):
        length = int.from_bytes(data[at + 9 : at + 13], "little")
        yield data[at : at + length]
        at += length


def packets(event: bytes) -> bytes:
    """Return one event in as many packets as it needs."""
    body = b"\0" + event
    pieces = [body[at : at + LARGEST] for at in range(0, len(body), LARGEST)]
    if len(pieces[-1]) == LARGEST:
        pieces.append(b"")
    return b"".join(len(piece).to_bytes(3, "little") + bytes([n & 255]) + piece for n, piece in enumerate(pieces))


def made(kind: int, body: bytes, *, position: int = 0, flags: int = 0x20) -> bytes:
    """Return an artificial event, which is in no file."""
    length = 19 + len(body) + 4
    head = bytes(4) + bytes([kind]) + (1).to_bytes(4, "little") + length.to_bytes(4, "little")
    event = head + (position & 0xFFFFFFFF).to_bytes(4, "little") + flags.to_bytes(2, "little") + body
    return event + zlib.crc32(event).to_bytes(4, "little")


def sent(files: Sequence[tuple[str, bytes]], file: str, position: int, *, heartbeat: bool = True) -> bytes:
    """Return everything that a server with these files sends for a dump request at this position."""
    found = []
    names = [name for name, _data in files]
    for name, data in files[names.index(file) :]:
        start = position if name == file else 4
        found.append(made(4, start.to_bytes(8, "little") + name.encode()))
        at = 4
        for number, event in enumerate(events(data)):
            if number == 0 and start > 4:
                # It has no log position, because it is not part of the requested range.
                body = event[19:-4]
                found.append(made(15, body, flags=0))
            elif at >= start:
                found.append(event)
            at += len(event)
    if heartbeat:
        found.append(made(27, files[-1][0].encode(), position=len(files[-1][1]), flags=0))
    return b"".join(packets(event) for event in found)
