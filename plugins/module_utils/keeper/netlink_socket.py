# SPDX-License-Identifier: BSD-2-Clause
"""Requests to the kernel through netlink(7)."""

from __future__ import annotations

import os
import socket
import struct
from typing import Iterator, Mapping

ACK, DUMP = 0x4, 0x300
NESTED = 0x8000
_HEADER, _ATTRIBUTE = struct.Struct("=IHHII"), struct.Struct("=HH")
_NLMSG_ERROR, _NLMSG_DONE = 2, 3
_REQUEST, _DUMP_INTERRUPTED, _ATTRIBUTE_TYPE = 0x1, 0x10, 0x3FFF
_TIMEOUT = 0.5


class Netlink(socket.socket):
    """A socket for one netlink protocol."""

    def __init__(self, protocol: int) -> None:
        super().__init__(socket.AF_NETLINK, socket.SOCK_RAW, protocol)
        self.settimeout(_TIMEOUT)

    def request(self, kind: int, flags: int, body: bytes) -> list[bytes]:
        """Send one message with the flag ``ACK`` or ``DUMP``, and return the bodies of the replies.

        :raises OSError: with the kernel's error number.
        """
        replies: list[bytes] = []
        self.send(_HEADER.pack(_HEADER.size + len(body), kind, _REQUEST | flags, 1, 0) + body)
        while True:
            for fields, reply in _split(self.recv(1 << 16), _HEADER):
                if fields[2] & _DUMP_INTERRUPTED:
                    raise InterruptedError("the kernel's list changed while it was read")
                if fields[1] in (_NLMSG_ERROR, _NLMSG_DONE):
                    if number := -struct.unpack_from("=i", reply)[0]:
                        raise OSError(number, os.strerror(number))
                    return replies
                replies.append(reply)


def pack_attributes(values: Mapping[int, bytes]) -> bytes:
    return b"".join(
        _ATTRIBUTE.pack(_ATTRIBUTE.size + len(value), kind) + value + bytes(-len(value) % 4)
        for kind, value in values.items()
    )


def unpack_attributes(data: bytes) -> dict[int, bytes]:
    return {fields[1] & _ATTRIBUTE_TYPE: value for fields, value in _split(data, _ATTRIBUTE)}


def _split(data: bytes, header: struct.Struct) -> Iterator[tuple[tuple[int, ...], bytes]]:
    """Yield header fields and payload of records that begin with their length and are aligned to four bytes."""
    start = 0
    while len(data) - start >= header.size:
        fields = header.unpack_from(data, start)
        yield fields, data[start + header.size : start + fields[0]]
        start += (max(fields[0], header.size) + 3) & ~3
