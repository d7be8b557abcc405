# SPDX-License-Identifier: BSD-2-Clause
"""Read one binlog file from a running server, which also decrypts it."""

from __future__ import annotations

import io
import socket
from typing import Iterator, Optional

from ..errors import HaError
from . import events, stream_protocol
from .events import HEADER_LENGTH, FormatDescription, Kind
from .files import Content, contents_of

_WITHOUT_GTID = "Cannot replicate anonymous transaction"
"""Only this text tells it from the other causes of error 1236. MySQL has no translation of it."""


def read_events(connection: socket.socket, name: str) -> Iterator[tuple[int, Content]]:
    """Yield the time and content of each event, including those in compressed transactions.

    A file that was written without GTIDs, as before the server's adoption, ends at its first transaction: the server
    sends no more of it.

    :param connection: has logged in and run ``stream_protocol.prepare``.
    :raises HaError: ``binlog_not_sent``; see ``contents_of``.
    """
    form: Optional[FormatDescription] = None
    try:
        # For server_id 0, the server ends the stream at the end of its last file.
        connection.sendall(stream_protocol.dump(name, 4, 0))
        with connection.makefile("rb", 1 << 16) as stream:
            while (packet := stream_protocol.read_packet(stream.read))[0] == stream_protocol.OK:
                header = events.decode_header(packet[1 : 1 + HEADER_LENGTH])
                if header.kind == Kind.FORMAT_DESCRIPTION:
                    if form:
                        return  # the next file
                    form = events.decode_format_description(packet[1:])
                if form is None:
                    continue
                body = packet[1 + HEADER_LENGTH : len(packet) - form.trailer]
                if header.kind == Kind.TRANSACTION_PAYLOAD:
                    payload = events.decode_payload(body)
                    for each in contents_of(payload, io.BytesIO(body[payload.offset :]).read, form):
                        yield header.timestamp, each
                else:
                    yield header.timestamp, Content(header.kind, body, form)
        if packet[0] == stream_protocol.ERROR and _WITHOUT_GTID not in (why := stream_protocol.failure(packet)[1]):
            raise ConnectionError(why)
    except OSError as error:
        raise HaError(
            "binlog_not_sent",
            f"cannot read {name} from the server: {error}",
            next_step="See the server's error log. If the file is lost or damaged, and older than the damage to the"
            " schema, run PURGE BINARY LOGS TO with the next file's name. Then run this again.",
        ) from error
