# SPDX-License-Identifier: BSD-2-Clause
"""Remove a torn tail from the relay log of a stopped Group Replication member.

That log has no checksums. mysqld counts a transaction whose end a power loss has zeroed as received, so a recovery may
choose this member for it, and its applier then fails at every start. No commit depends on that log (docs/safety.md).
"""

from __future__ import annotations

import io
import os
from typing import Callable

from ..binlog import events, files, relay_index
from ..binlog.events import CONTROL_KINDS, GTID_KINDS, HEADER_LENGTH, KIND_AND_LENGTH, MAGIC, Kind
from ..binlog.relay_file import RelayFile
from ..errors import HaError
from . import relay_check, stopped_server, torn_binlog
from .config import Config

_CHANNEL = "group_replication_applier"
_CHANCE_ZEROS = 3
"""So many zero bytes at the end of an encrypted file may be data."""
_MAY_END_TRANSACTION = CONTROL_KINDS | {Kind.XID, Kind.XA_PREPARE, Kind.QUERY, Kind.TRANSACTION_PAYLOAD}


def truncate_torn_tail(settings: Config, log: Callable[[str], None]) -> None:
    """Truncate the newest relay log before a transaction that was only partly written.

    :raises HaError: it cannot be truncated; ``server_runs``.
    """
    if stopped_server.shut_down_cleanly(settings.paths):
        return
    stem, extension = os.path.splitext(relay_check.index_path(settings))
    try:
        for path in relay_index.read(f"{stem}-{_CHANNEL}{extension}", settings.paths.data_directory).files[-1:]:
            with open(path, "rb") as stream:
                file = RelayFile(stream.fileno(), path)
                whole = _whole_length(file)
            if len(MAGIC) < whole < file.size:
                torn_binlog.cut(path, whole, file.size, settings.paths, settings.records, log)
    except OSError as error:
        log(f"cannot check the group's relay log: {error}")


def _whole_length(file: RelayFile) -> int:
    if file.read(0, len(MAGIC)) != MAGIC:
        return file.size
    written = file.stored.data_end(0)
    offset = _late_transaction(file, written)
    begun, previous = offset, int(Kind.STOP)
    # Zeros in an encrypted file decrypt to random bytes, which the applier must not take for an event.
    end = min(file.size, written + _CHANCE_ZEROS) if file.stored.key else file.size
    while offset + HEADER_LENGTH <= end:
        kind, length = KIND_AND_LENGTH.unpack_from(*file.window(offset))
        if not HEADER_LENGTH <= length <= end - offset:
            break
        if kind in GTID_KINDS:
            begun = offset
        if offset + length > written and not _is_whole(file, kind, offset, length):
            return begun
        offset, previous = offset + length, kind
    return offset if previous in _MAY_END_TRANSACTION else begun


def _late_transaction(file: RelayFile, written: int) -> int:
    """Return the start of a transaction near the end, before which every event is complete. Reads only the headers."""
    unpack, gtid_kinds = KIND_AND_LENGTH.unpack_from, frozenset(map(int, GTID_KINDS))
    offset = before_last = last = len(MAGIC)
    while offset + HEADER_LENGTH <= written:
        buffer, at = file.window(offset)
        base = offset - at
        limit = min(len(buffer), written - base) - HEADER_LENGTH
        while at <= limit:
            kind, length = unpack(buffer, at)
            if length < HEADER_LENGTH:
                return before_last
            if kind in gtid_kinds:
                before_last, last = last, base + at
            at += length
        if base + at == offset:
            break
        offset = base + at
    return before_last


def _is_whole(file: RelayFile, kind: int, offset: int, length: int) -> bool:
    """Return whether the applier can use the last event, although it ends in zeros."""
    if kind != Kind.TRANSACTION_PAYLOAD:
        return kind == Kind.XID or kind in CONTROL_KINDS
    first = file.event(len(MAGIC))
    if first is None:
        return False
    body, last = io.BytesIO(file.read(offset + HEADER_LENGTH, length - HEADER_LENGTH)), 0
    try:
        payload = events.decode_payload(body.getvalue())
        body.seek(payload.offset)
        for content in files.contents_of(payload, body.read, events.decode_format_description(first.data)):
            last = content.kind
    except HaError as error:
        return error.code == "binlog_compressed"
    return last in _MAY_END_TRANSACTION
