# SPDX-License-Identifier: BSD-2-Clause
"""The replica's side of the replication protocol: the commands that make a server send its binlog. Pure."""

from __future__ import annotations

import struct
from typing import Callable

from ..gtid import GtidSet
from .events import Cursor, decode_gtid_set, encode_gtid_set

OK, EOF, ERROR = 0x00, 0xFE, 0xFF
"""The first byte of a packet."""
LARGEST = 0xFFFFFF
"""Maximum size of a packet in bytes; longer data continues in the next packet."""

REGISTER, DUMP, DUMP_GTID = 0x15, 0x12, 0x1E
SEMI_SYNC = "SET @rpl_semi_sync_replica = 1, @rpl_semi_sync_slave = 1"
"""Makes the connection that of a semi-sync replica. Requesting the binlog then acknowledges all that is not requested.
"""
_SEMI_SYNC_MAGIC = 0xEF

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
    return _packet(REGISTER, struct.pack("<IB", server_id, len(name)) + name + b"\0\0" + struct.pack("<HII", 0, 0, 0))


def dump(file: str, position: int, server_id: int) -> bytes:
    """Return COM_BINLOG_DUMP, which requests this file from this position, and all later files.

    :param position: less than 4 GiB, the limit of the protocol.
    """
    return _packet(DUMP, struct.pack("<IHI", position, 0, server_id) + file.encode())


def dump_gtid(has: GtidSet, server_id: int) -> bytes:
    """Return COM_BINLOG_DUMP_GTID, which requests all transactions but these."""
    gtids = encode_gtid_set(has)
    return _packet(DUMP_GTID, struct.pack("<HIIQI", 0, server_id, 0, 4, len(gtids)) + gtids)


def requested_without(body: bytes) -> GtidSet:
    """Return the GTID set of a COM_BINLOG_DUMP_GTID, given without its first byte.

    :raises HaError: ``binlog_event_malformed``.
    """
    field = Cursor(body, "COM_BINLOG_DUMP_GTID", 6)
    field.take(field.unsigned(4) + 8)
    return decode_gtid_set(field.take(field.unsigned(4)))


def acknowledgement(file: str, position: int) -> bytes:
    """Return the semi-sync acknowledgement of everything up to this position. The source does not respond."""
    return _packet(_SEMI_SYNC_MAGIC, struct.pack("<Q", position) + file.encode())


def _packet(command: int, body: bytes) -> bytes:
    return (len(body) + 1).to_bytes(3, "little") + b"\0" + bytes([command]) + body


def failure(packet: bytes) -> tuple[int, str]:
    """Return the error number and message of an ERROR packet."""
    text = packet[3:]
    if text[:1] == b"#":
        text = text[6:]
    return int.from_bytes(packet[1:3], "little"), text.decode("utf-8", "replace")


def read_packet(read: Callable[[int], bytes]) -> bytes:
    """Return the next packet with its continuations. Raises ``ConnectionError``."""
    parts, length = [], LARGEST
    while length == LARGEST:
        head = read(4)
        length = int.from_bytes(head[:3], "little")
        parts.append(read(length))
        if len(head) < 4 or len(parts[-1]) < length:
            raise ConnectionError("the connection was lost")
    return b"".join(parts)
