# SPDX-License-Identifier: GPL-3.0-or-later
"""A name server on a container's loopback. It answers from a JSON file of IPv4 addresses, and hangs without it."""

from __future__ import annotations

import json
import socket
import struct
import sys
from pathlib import Path


def answer(query: bytes, zone: dict[str, str]) -> bytes:
    labels, at = [], 12
    while query[at]:
        labels.append(query[at + 1 : at + 1 + query[at]].decode())
        at += 1 + query[at]
    address, record = zone.get(".".join(labels)), b""
    if address and query[at + 1 : at + 3] == b"\0\1":
        record = struct.pack("!HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address)
    header = struct.pack("!5H", 0x8180 if address else 0x8183, 1, bool(record), 0, 0)
    return query[:2] + header + query[12 : at + 5] + record


if __name__ == "__main__":
    listener = socket.socket(type=socket.SOCK_DGRAM)
    listener.bind(("127.0.0.2", 53))
    while True:
        received, client = listener.recvfrom(512)
        try:
            listener.sendto(answer(received, json.loads(Path(sys.argv[1]).read_text())), client)
        except (OSError, ValueError):
            continue
