# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the files of a stopped replica: relay logs, a binlog and the configuration of the pre-start check."""

from __future__ import annotations

import functools
import json
import struct
import uuid
import zlib
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import Flag, Kind
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import file_builder
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.file_builder import OTHER, UUID

COMMITTED_AT = 1_700_000_000
_SOURCE = uuid.UUID(UUID).bytes
_GTID_EVENT = 79


def event(kind: int, body: bytes = b"", flags: int = 0) -> bytes:
    data = file_builder.header(kind, len(body) + 4, flags=flags) + body
    return data + zlib.crc32(data).to_bytes(4, "little")


def rows(content: bytes) -> bytes:
    """Return the four events that follow the GTID event of an insert."""
    inside = (
        file_builder.query("BEGIN"),
        (Kind.TABLE_MAP, b"m" * 30),
        (Kind.WRITE_ROWS, content),
        (Kind.XID, b"x" * 8),
    )
    return b"".join(event(*each) for each in inside)


def transaction(number: int, inside: bytes = rows(b"row"), *, sequence: int = 0, origin: bytes = _SOURCE) -> bytes:
    moment = ((COMMITTED_AT + number) * 10**6).to_bytes(7, "little")
    fields = (origin, number, 2, 0, sequence or number, moment, 252, _GTID_EVENT + len(inside), 90704)
    return event(Kind.GTID, struct.pack("<x16sqBqq7sBHI", *fields)) + inside


def _varlen(value: int, size: int = 0) -> bytes:
    size = size or max(-(-value.bit_length() // 7), 1)
    return (value << size | (1 << size - 1) - 1).to_bytes(size, "little")


@functools.cache
def _varlen_uuid(origin: bytes) -> bytes:
    return b"".join(map(_varlen, origin))


def tagged(number: int, inside: bytes = rows(b"row"), *, tag: bytes = b"batch", origin: bytes = _SOURCE) -> bytes:
    """Like ``transaction``, with a tagged GTID and the fields that mysqld writes."""
    signed, moment = _varlen(number << 1), _varlen(COMMITTED_AT * 10**6)
    values = (_varlen_uuid(origin), signed, len(tag) << 1, tag, signed, signed, moment)
    fields = b"\0\0\x02%b\x04%b\x06%c%b\x08%b\x0a%b\x0c%b\x10" % values
    size = 3 + len(fields) + 3
    return event(Kind.GTID_TAGGED, b"\2%c\0%b%b" % (size << 1, fields, _varlen(23 + size + len(inside), 3))) + inside


def head(received: int) -> bytes:
    """Return the start of a relay log after a connect, with that many transactions in earlier files."""
    own = bytes(file_builder.Log(f"{UUID}:1-{received}" if received else "").data)
    description = own[4 : 4 + int.from_bytes(own[13:17], "little")]
    return own + event(Kind.ROTATE, struct.pack("<Q", 4) + b"binlog.000007", Flag.ARTIFICIAL) + description


def write_config(directory: Path, data: Path) -> Path:
    """Write the configuration for a data directory. Reports and saved bytes go below ``directory``."""
    unused = ("user", "password", "keeper_user", "keeper_password", "replication_user_prefix", "replication_password")
    values = {
        **dict.fromkeys(("cluster", *unused), "unused"),
        "name": "db2",
        "members": [{"name": "db2", "host": "127.0.0.1"}],
        "unix_socket": str(directory / "mysqld.sock"),
        "data_directory": str(data),
        "log_bin_index": str(data / "binlog.index"),
        "relay_log_index": str(data / "relay-bin.index"),
        "record_directory": str(directory / "rejoin"),
        "report_directory": str(directory / "received"),
    }
    path = directory / "rejoin.json"
    path.write_text(json.dumps(values))
    path.chmod(0o600)
    return path


def write_server(data: Path, *, executed: int, relay_logs: int) -> None:
    """Write all but the relay logs themselves."""
    data.mkdir(parents=True, exist_ok=True)
    (data / "auto.cnf").write_text(f"[auto]\nserver-uuid={OTHER}\n")
    (data / "ibdata1").touch()
    binlog = file_builder.Log(f"{UUID}:1-{executed - 1}" if executed > 1 else "")
    if executed:
        binlog.transaction(number=executed)
    (data / "binlog.000001").write_bytes(binlog.data)
    (data / "binlog.index").write_text("./binlog.000001\n")
    (data / "relay-bin.index").write_text("".join(f"./relay-bin.{n + 1:06d}\n" for n in range(relay_logs)))
