"""A CDC client that reads the binlog and may ask for semi-sync. Run it with ``harness.program.Program``.

It logs one line for each connection that begins to read, and one when that ends. ``retry``: the seconds after which it
reconnects, if it does. ``variables``: what it sets before it requests the binlog.
"""

from __future__ import annotations

import json
import struct
import sys
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import pymysql

SEMI_SYNC = "@rpl_semi_sync_replica = 1, @rpl_semi_sync_slave = 1"
"""As the libraries set it, without a UUID."""
_ENCRYPTION_HEADER = 512
_COM_BINLOG_DUMP, _MAGIC, _ROTATE_EVENT = 0x12, b"\xef", 4


def _read(config: Mapping[str, Any], note: Callable[[str], None]) -> None:
    connection: Any = pymysql.connect(**config["connect"])
    with connection.cursor() as cursor:
        checksums = "@master_binlog_checksum = 'CRC32', @source_binlog_checksum = 'CRC32'"
        cursor.execute(f"SET {', '.join((checksums, *config['variables']))}")
        cursor.execute("SHOW BINARY LOGS")
        name, size, encrypted = cursor.fetchall()[-1]
    file, position = name.encode(), size - (_ENCRYPTION_HEADER if encrypted == "Yes" else 0)
    connection._execute_command(_COM_BINLOG_DUMP, struct.pack("<IHI", position, 0, config["server_id"]) + file)
    connection._read_packet()  # a refusal, or the name of the file
    note("reading")
    while len(header := connection._rfile.read(4)) == 4:
        packet = connection._rfile.read(int.from_bytes(header[:3], "little"))
        if packet[:1] != b"\0":
            return
        if not config["acknowledges"]:
            continue
        event = packet[3:]
        if event[4] == _ROTATE_EVENT:
            file = event[27:-4]
        if packet[2]:
            reply = _MAGIC + event[13:17] + bytes(4) + file
            connection._sock.sendall(struct.pack("<I", len(reply)) + reply)


def main() -> None:
    config = json.loads(Path(sys.argv[-1]).read_text())
    with Path(config["log"]).open("w", buffering=1) as log:

        def note(event: str, error: str = "") -> None:
            log.write(json.dumps({"event": event, "at": time.time(), "error": error}) + "\n")

        while True:
            try:
                _read(config, note)
                note("ended")
            except (OSError, pymysql.MySQLError) as error:
                note("ended", str(error))
            if config["retry"] is None:
                return
            time.sleep(config["retry"])


if __name__ == "__main__":
    main()
