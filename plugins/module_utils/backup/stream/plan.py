# SPDX-License-Identifier: BSD-2-Clause
"""Compare a source's binlog with the archive: resume the epoch or start a new one, and at which file. Pure."""

from __future__ import annotations

import dataclasses
from typing import Callable, Optional, Sequence, Union

from ...gtid import EMPTY, GtidSet
from ...refusal import Reason, Refusal
from ..index import FAILOVER, GAP, RESET, START
from ..names import binlog_sort_key

MAX_POSITION = 1 << 32
"""The protocol cannot address a position beyond this, so such a file is requested again from its start."""
BEGINNING = 4


@dataclasses.dataclass(frozen=True)
class LogFile:
    """A binlog file on the source."""

    name: str
    size: int
    encrypted: bool = False


@dataclasses.dataclass(frozen=True)
class Source:
    """A server's binlog state, oldest file first. ``received``: the GTIDs from its replication group, if any."""

    name: str
    server_uuid: str
    version: str
    gtid_mode: str
    executed: GtidSet
    files: tuple[LogFile, ...]
    purged: GtidSet = EMPTY
    received: GtidSet = EMPTY


@dataclasses.dataclass(frozen=True)
class ArchivePosition:
    """The archiver's position.

    :param server_uuid: the source of the newest epoch; empty if the timeline has none yet.
    :param file: the current or last file. ``size`` bytes of it are archived, and its last transaction starts at
        ``begins``. ``closed``: the source has closed it.
    :param had: every transaction that was received or precedes the first file.
    """

    server_uuid: str = ""
    file: str = ""
    size: int = 0
    begins: int = 0
    closed: bool = False
    had: GtidSet = EMPTY


@dataclasses.dataclass(frozen=True)
class Resume:
    """Resume the current epoch. The part of the file that is sent again must match the archive."""

    file: str
    position: int


@dataclasses.dataclass(frozen=True)
class NewEpoch:
    """Start a new epoch. ``missing``, ``alone`` and ``unlogged`` are as in ``index.Epoch``."""

    reason: str
    file: str
    missing: GtidSet = EMPTY
    alone: GtidSet = EMPTY
    unlogged: GtidSet = EMPTY


@dataclasses.dataclass(frozen=True)
class Wait:
    """Wait: the source is about to open its next file, or was elected and has yet to apply archived transactions."""


Decision = Union[Resume, NewEpoch, Wait, Refusal]


def decide(
    known: ArchivePosition,
    source: Source,
    previous: Callable[[str], GtidSet],
    *,
    diverged: bool = False,
    has_key: bool = False,
) -> Decision:
    """Decide how to continue archiving from this source.

    :param previous: returns the Previous_gtids of a file of the source. It is called for few files.
    :param diverged: the source has sent data that differs from the archive.
    :param has_key: the archive is encrypted.
    """
    reasons = _reasons(source, has_key)
    if reasons:
        return Refusal(tuple(reasons))
    if (known.had - source.executed) & source.received:
        return Wait()
    unlogged = source.purged - previous(source.files[0].name) if source.purged else EMPTY
    found = _decide(known, source, lambda file: previous(file) | unlogged, diverged)
    return dataclasses.replace(found, unlogged=unlogged) if isinstance(found, NewEpoch) else found


def _decide(known: ArchivePosition, source: Source, previous: Callable[[str], GtidSet], diverged: bool) -> Decision:
    if not known.server_uuid and not known.had:
        # Restoring an earlier time would need a full backup from that time, and there is none.
        return NewEpoch(START, source.files[-1].name)
    same = source.server_uuid == known.server_uuid
    alone = known.had - source.executed
    if same and not diverged and not known.closed:
        current = next((file for file in source.files if file.name == known.file), None)
        if current is not None and current.size >= known.size:
            position = known.begins or BEGINNING
            return Resume(current.name, position if position < MAX_POSITION else BEGINNING)
    if same and not diverged and known.closed and source.files[-1].name == known.file:
        return Wait()
    if same and (diverged or alone):
        # It may have reused GTIDs of archived transactions, so receive its whole binlog again.
        oldest = source.files[0].name
        return NewEpoch(RESET, oldest, previous(oldest) - known.had, alone)
    number = _newest_file_without_gap(source.files, known.had, previous)
    if number is None and not known.had and not known.file:
        # The first attempt received nothing, so start again.
        newest = source.files[-1].name
        return Resume(newest, BEGINNING) if same else NewEpoch(START, newest)
    if number is None:
        oldest = source.files[0].name
        return NewEpoch(GAP, oldest, previous(oldest) - known.had, alone)
    newest = source.files[number].name
    if same and binlog_sort_key(newest) > binlog_sort_key(known.file):
        return Resume(_next_file(source.files, known.file) or newest, BEGINNING)
    return NewEpoch(RESET if same else FAILOVER if known.server_uuid else START, newest, alone=alone)


def _next_file(files: Sequence[LogFile], name: str) -> str:
    """Return the file after ``name``, or "" if ``name`` no longer exists."""
    names = [file.name for file in files]
    number = names.index(name) + 1 if name in names else len(names)
    return names[number] if number < len(names) else ""


def _reasons(source: Source, has_key: bool) -> list[Reason]:
    found = []
    if source.gtid_mode != "ON":
        found.append(
            Reason(
                "gtid_mode_off",
                f"{source.name} has gtid_mode={source.gtid_mode}: its transactions have no GTIDs to identify them",
                {"member": source.name, "gtid_mode": source.gtid_mode},
                "Run the playbook lossless.mysql_ha.site, or enable GTIDs.",
            )
        )
    if not source.files:
        found.append(
            Reason(
                "binlog_off",
                f"{source.name} has binary logging disabled",
                {"member": source.name},
                "Run the playbook lossless.mysql_ha.site, or remove skip_log_bin from its configuration.",
            )
        )
    elif source.files[-1].encrypted and not has_key:
        found.append(
            Reason(
                "stream_key_missing",
                f"the binlog of {source.name} is encrypted, but it arrives decrypted and would be stored in clear text",
                {"member": source.name, "file": source.files[-1].name},
                "Set mysql_ha_backup_key in the vault, and run the playbook lossless.mysql_ha.backup.",
            )
        )
    return found


def _newest_file_without_gap(
    files: Sequence[LogFile], had: GtidSet, previous: Callable[[str], GtidSet]
) -> Optional[int]:
    """Return the newest file whose Previous_gtids are all archived. They only grow, so a binary search works."""
    low, high = 0, len(files)
    while low < high:
        middle = (low + high) // 2
        if previous(files[middle].name) <= had:
            low = middle + 1
        else:
            high = middle
    return low - 1 if low else None
