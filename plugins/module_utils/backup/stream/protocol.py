# SPDX-License-Identifier: BSD-2-Clause
"""The replica's side of the replication protocol: the commands that make a server send its binlog. Pure."""

from __future__ import annotations

import struct

OK, EOF, ERROR = 0x00, 0xFE, 0xFF
"""The first byte of a packet."""
LARGEST = 0xFFFFFF
"""Maximum size of a packet in bytes; longer data continues in the next packet."""

_REGISTER, _DUMP = 0x15, 0x12

PREPARE = (
    "SET @source_heartbeat_period = {period}, @master_heartbeat_period = {period},"
    " @source_binlog_checksum = @@GLOBAL.binlog_checksum, @master_binlog_checksum = @@GLOBAL.binlog_checksum,"
    " @replica_uuid = %s, @slave_uuid = %s"
)
"""Sets both the current names and those of 8.0. Without a heartbeat period an idle source sends nothing, and a dead
connection looks like an idle one. The UUID lets the server end the dump thread of our earlier connection.
"""


def prepare(heartbeat: float) -> str:
    """Return the statement to run before requesting the binlog. It takes our UUID twice as parameters.

    :param heartbeat: the heartbeat period in seconds.
    """
    return PREPARE.format(period=int(heartbeat * 1e9))


def register(server_id: int, host: str) -> bytes:
    """Return COM_REGISTER_SLAVE, which makes the archiver appear in SHOW REPLICAS."""
    name = host.encode("utf-8", "replace")[:60]
    return _packet(_REGISTER, struct.pack("<IB", server_id, len(name)) + name + b"\0\0" + struct.pack("<HII", 0, 0, 0))


def dump(file: str, position: int, server_id: int) -> bytes:
    """Return COM_BINLOG_DUMP, which requests this file from this position, and all later files.

    :param position: less than 4 GiB, the limit of the protocol.
    """
    return _packet(_DUMP, struct.pack("<IHI", position, 0, server_id) + file.encode())


def _packet(command: int, body: bytes) -> bytes:
    return (len(body) + 1).to_bytes(3, "little") + b"\0" + bytes([command]) + body


def failure(packet: bytes) -> tuple[int, str]:
    """Return the error number and message of an ERROR packet."""
    text = packet[3:]
    if text[:1] == b"#":
        text = text[6:]
    return int.from_bytes(packet[1:3], "little"), text.decode("utf-8", "replace")
