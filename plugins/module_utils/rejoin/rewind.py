# SPDX-License-Identifier: BSD-2-Clause
"""Truncate the unacknowledged transactions from a stopped server's binlog.

The order is: archive them, save a copy of the bytes, write the local record, announce the rewind, truncate. The first
three are synced to disk.

It can be rerun after a crash at any point. Before truncation the binlog still contains the transactions, and a complete
archive or copy is reused. After truncation it contains none, and the record shows that the server must be verified.
"""

from __future__ import annotations

import dataclasses
import errno
import fcntl
import hashlib
import os
import shutil
from contextlib import contextmanager
from typing import BinaryIO, Callable, Iterator

from ..binlog import archive, log_file
from ..errors import HaError
from ..files import durable_file
from ..gtid import GtidSet
from . import record
from .plan import Rewind
from .stopped_server import ServerPaths, last_file

POINTS = ("archive:before", "archive:after", "keep:after", "record:after", "cut:after")
"""Fault points at which a drill may kill this process."""

MAX_SAVED_BYTES = 1 << 30
"""Maximum number of bytes saved from the tail of a binlog that must not be truncated."""

_CHUNK = 1 << 20


@dataclasses.dataclass(frozen=True)
class ArchiveSettings:
    """Where to archive. ``archives``: directory for transactions; ``records``: for the record and truncated bytes."""

    cluster: str
    host: str
    archives: str
    records: str = record.DIRECTORY


def rewind(
    plan: Rewind,
    own_uuid: str,
    paths: ServerPaths,
    archive_settings: ArchiveSettings,
    *,
    now: float,
    announce: Callable[[record.Record], None] = lambda made: None,
    reach: Callable[[str], None] = lambda point: None,
) -> record.Record:
    """Rewind the server, holding a lock that prevents mysqld from starting.

    :param now: seconds since the epoch, for the record.
    :param announce: publishes what is about to be truncated; an exception from it aborts the rewind.
    :param reach: called at each of ``POINTS``.
    :raises HaError: ``server_runs``, ``log_changed``, ``no_space``, ``record_unwritable``, or an archiving error. The
        binlog is then not truncated.
    """
    with block_startup(paths.data_directory):
        reach("archive:before")
        archived = archive_transactions(plan.surplus, paths, archive_settings, now=now, defer_rows=True)
        reach("archive:after")
        size = log_file.size_of(plan.path)
        name = f"{own_uuid}-{os.path.basename(plan.path)}-{plan.offset}.cut"
        kept = os.path.join(archive_settings.records, name)
        digest = save_bytes(plan.path, plan.offset, size, kept)
        reach("keep:after")
        made = record.Record(
            state=record.CUTTING,
            server_uuid=own_uuid,
            successor_uuid=plan.successor_uuid,
            term=plan.term,
            gtids=str(plan.surplus),
            file=plan.path,
            offset=plan.offset,
            size=size,
            archive=archived,
            kept=kept,
            sha256=digest,
            at=now,
        )
        record.write(made, archive_settings.records)
        reach("record:after")
        announce(made)
        truncate(plan.path, plan.offset, size)
        reach("cut:after")
        return made


def archive_transactions(
    gtids: GtidSet,
    paths: ServerPaths,
    archive_settings: ArchiveSettings,
    *,
    now: float,
    apply: bool = True,
    defer_rows: bool = False,
) -> str:
    """Archive transactions that only this server has, and return the directory. Raises like ``archive.archive``."""
    request = archive.Request(
        gtids, paths.index, archive_settings.archives, archive_settings.cluster, data_directory=paths.data_directory
    )
    request = dataclasses.replace(request, defer_rows=defer_rows)
    return archive.archive(request, apply=apply, now=now, host=archive_settings.host).path


@contextmanager
def block_startup(data_directory: str) -> Iterator[None]:
    """Prevent mysqld from starting by holding its lock on the system tablespace.

    :raises HaError: ``server_runs``; ``data_directory_unusable``.
    """
    path = os.path.join(data_directory, "ibdata1")
    try:
        handle = os.open(path, os.O_RDWR | os.O_CLOEXEC)
    except OSError as error:
        raise HaError(
            "data_directory_unusable",
            f"cannot open {path}: {error.strerror or error}",
            evidence={"path": path, "errno": error.errno},
            next_step="Run on the database host as root, and check the data directory.",
        ) from error
    try:
        try:
            fcntl.lockf(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            raise HaError(
                "server_runs",
                f"cannot truncate the binlog: mysqld is running on {data_directory}",
                evidence={"path": path},
                next_step="A running server has already committed these transactions, so it cannot be rewound. Run the"
                " playbook lossless.mysql_ha.rejoin, or mysql_rejoin with way=auto.",
            ) from error
        yield
    finally:
        os.close(handle)


def save_binlog_tail(paths: ServerPaths, records: str, own_uuid: str, log: Callable[[str], None]) -> None:
    """Save an exact copy of the binlog's tail: crash recovery modifies the file, and a clone deletes it.

    :raises HaError: as ``save_bytes``.
    """
    path = last_file(paths)
    size = log_file.size_of(path)
    begin = max(0, size - MAX_SAVED_BYTES)
    name = f"{own_uuid or 'unknown'}-{os.path.basename(path)}-{begin}-{size}.kept"
    target = os.path.join(records, name)
    if os.path.exists(target):
        log(f"binlog tail already saved in {target}")
        return
    save_bytes(path, begin, size, target)
    log(f"saved the last {size - begin} bytes of {path} in {target}")


def save_bytes(path: str, begin: int, end: int, target: str) -> str:
    """Copy a file's bytes from ``begin`` up to ``end``, sync and verify the copy, and return its SHA-256.

    :raises HaError: ``no_space``, ``log_changed``.
    """
    partial = target + ".new"
    try:
        durable_file.make_directory(os.path.dirname(target))
        free = shutil.disk_usage(os.path.dirname(target)).free
        if free < end - begin + archive.RESERVE:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), target)
        key = log_file.key_for_copy(path)
        with open(partial, "wb", opener=_open_private) as file, log_file.writing(file, key) as made:
            digest = _copy(path, made, begin, end)
        with log_file.reading(partial) as made:
            if _sha256(made) != digest or log_file.size_of(path) != end:
                raise _changed_error(path)
        os.rename(partial, target)
        durable_file.sync_directory(os.path.dirname(target))
    except OSError as error:
        raise HaError(
            "no_space" if error.errno in (errno.ENOSPC, errno.EDQUOT) else "archive_unwritable",
            f"cannot save {end - begin} bytes of {path} in {target}: {error.strerror or error}",
            evidence={"path": target, "bytes": end - begin, "errno": error.errno},
            next_step="Free disk space there (never by deleting binlogs manually). The binlog was not truncated.",
        ) from error
    return digest


def _open_private(path: str, flags: int) -> int:
    return os.open(path, flags | os.O_NOFOLLOW | os.O_CLOEXEC, 0o600)


def _copy(path: str, target: BinaryIO, begin: int, end: int) -> str:
    digest = hashlib.sha256()
    with log_file.reading(path) as source:
        source.seek(begin)
        left = end - begin
        while left:
            chunk = source.read(min(_CHUNK, left))
            if not chunk:
                raise _changed_error(path)
            digest.update(chunk)
            target.write(chunk)
            left -= len(chunk)
    return digest.hexdigest()


def _sha256(stream: BinaryIO) -> str:
    digest = hashlib.sha256()
    while True:
        chunk = stream.read(_CHUNK)
        if not chunk:
            return digest.hexdigest()
        digest.update(chunk)


def truncate(path: str, offset: int, size: int) -> None:
    """Truncate a log at ``offset`` and sync it. Neither that nor ``size`` counts an encryption header.

    :param size: the size that the file must have before truncation.
    :raises HaError: ``log_changed``, ``cut_failed``.
    """
    try:
        handle = os.open(path, os.O_RDWR | os.O_CLOEXEC | os.O_NOFOLLOW)
        try:
            if log_file.content_size(handle) != size:
                raise _changed_error(path)
            os.ftruncate(handle, log_file.header_size(handle) + offset)
            os.fsync(handle)
        finally:
            os.close(handle)
    except OSError as error:
        raise HaError(
            "cut_failed",
            f"cannot truncate {path}: {error.strerror or error}",
            evidence={"path": path, "errno": error.errno},
            next_step="Check the disk. To clone the server instead, run the playbook lossless.mysql_ha.rejoin with"
            " -e mysql_ha_returning=NAME -e mysql_ha_way=clone.",
        ) from error


def _changed_error(path: str) -> HaError:
    return HaError(
        "log_changed",
        f"{path} changed while it was being read",
        evidence={"path": path},
        next_step="Find the process that writes to this file. The binlog was not truncated.",
    )
