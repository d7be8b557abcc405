# SPDX-License-Identifier: BSD-2-Clause
"""The transactions that a witness stores: numbered files (``segment.py``), of which only the last one grows.

``received`` grows only in ``sync``, so it never names a transaction that a power loss could remove. One thread writes;
any thread may read ``view``, and call ``delete_oldest`` and ``encrypt``. Offsets and sizes are those of the content.
"""

from __future__ import annotations

import contextlib
import dataclasses
import errno
import json
import os
import re
import threading
import time
from typing import BinaryIO, ContextManager, Optional, Sequence, Union

from ..binlog import events, log_file
from ..binlog.log_file import StoredLog
from ..binlog.log_keys import Key
from ..errors import HaError
from ..files import durable_file
from ..gtid import EMPTY, GtidSet
from ..services.service_log import INFO, WARNING, log
from . import forgotten, salvage, segment

FILE_SIZE = 16 << 20
"""Bytes after which a new file begins. The last file is verified at each start, so it should be small."""
_PADDING = bytes(256 << 10)
"""Zeros after the last transaction. Overwriting them changes no metadata, so a sync needs no journal commit."""
INDEX, ARCHIVE = "tail.json", "archive"
_NAME = re.compile(r"witness\.(\d{6,})")


@dataclasses.dataclass(frozen=True)
class File:
    """One of the numbered files in which the witness stores transactions.

    :param previous: all transactions that were received before this file.
    :param size: the number of bytes that are synced.
    """

    number: int
    previous: GtidSet
    size: int

    @property
    def name(self) -> str:
        return f"witness.{self.number:06d}"


@dataclasses.dataclass(frozen=True)
class View:
    """The durable state at one moment."""

    files: tuple[File, ...]
    received: GtidSet

    @property
    def purged(self) -> GtidSet:
        """Return the part of ``received`` that only the database servers have."""
        return self.files[0].previous if self.files else self.received

    @property
    def size(self) -> int:
        return sum(file.size for file in self.files)

    def through(self, index: int) -> GtidSet:
        """Return all that was received up to the end of a file."""
        return self.files[index + 1].previous if index + 1 < len(self.files) else self.received


class Tail:
    """The files in one directory. All methods raise ``OSError`` if the disk fails or is full.

    ``last``: the GTID and commit time of the last synced transaction, if known. ``damaged_file``: the number of the
    newest file that was found damaged while the witness ran, or 0.
    """

    def __init__(
        self,
        directory: str,
        server_id: int,
        file_size: int = FILE_SIZE,
        synced: GtidSet = EMPTY,
        keys: Sequence[Key] = (),
    ) -> None:
        """Open the files, and cut the last one before the first transaction that is incomplete or damaged.

        :param synced: transactions that are known to have been synced. A loss is recorded with ``forgotten``.
        :param keys: those of encrypted files. The first is for new ones.
        :raises HaError: ``witness_damaged``.
        """
        self.directory = directory
        self.description = b""
        self._server_id = server_id
        self._file_size = file_size
        self._guard = threading.Lock()
        self._keys = keys
        self.encrypts = False
        self._last_file: Optional[StoredLog] = None
        self._was_cut = False
        self._number = 0
        self._complete = self._written = self._padded = 0
        self._unsynced: list[events.Gtid] = []
        self._committed_at = 0.0
        self.last: Optional[tuple[events.Gtid, float]] = None
        self.damaged_file = 0
        self.view = self._recover(synced)

    def path(self, file: File) -> str:
        return os.path.join(self.directory, file.name)

    def reading(self, file: File) -> ContextManager[BinaryIO]:
        """Open a file's content.

        :raises HaError: ``binlog_encrypted``.
        """
        return log_file.reading(self.path(file), self._keys)

    def encrypt(self) -> None:
        """Encrypt all that is written from the next transaction on. That outlasts a restart."""
        if self._keys and not self.encrypts:
            log(INFO, f"the binlog is encrypted, so new files are encrypted with the key {self._keys[0].name}")
            self.encrypts = True

    def report_damage(self, file: File, cause: str) -> None:
        with self._guard:
            if file in self.view.files:
                log(WARNING, f"{file.name} is damaged, so no failover counts this witness while it is needed: {cause}")
                self.damaged_file = max(self.damaged_file, file.number)

    @property
    def damage(self) -> str:
        """Return a clause about ``damaged_file``, until no server needs that file and it is deleted."""
        return next((f"its file {f.name} is damaged" for f in self.view.files if f.number == self.damaged_file), "")

    # --- starting ----------------------------------------------------------------------------------------------------

    def _recover(self, synced: GtidSet) -> View:
        base, newest = self._read_index()
        numbers = sorted(int(found[1]) for found in map(_NAME.fullmatch, os.listdir(self.directory)) if found)
        if newest > max(numbers, default=0) or (numbers and numbers[-1] - numbers[0] >= len(numbers)):
            raise self._damaged("a file is missing")
        files = [self._read_file(number) for number in numbers]
        if not files:
            self._record_if_lost(synced - base)
            return View((), base)
        last = files.pop()
        handle = os.open(self.path(last), os.O_RDWR | os.O_NOFOLLOW | os.O_CLOEXEC)
        # A killed process leaves unsynced data. And after a failed sync, only the disk shows what was written.
        os.fdatasync(handle)
        os.posix_fadvise(handle, 0, 0, os.POSIX_FADV_DONTNEED)
        self._last_file = StoredLog(handle, self.path(last), self._keys)
        with self.reading(last) as stream:
            head = segment.read_head(stream)
            found = list(segment.transactions(stream, head.end, last.size, verify=True))
        end = found[-1].end if found else head.end
        received = last.previous | segment.as_set([each.gtid for each in found])
        self._save_remainder(last, end, synced - received)
        self.description, self._number = head.description, last.number
        self.encrypts = bool(self._keys and self._last_file.key)
        self._truncate(end)
        self._was_cut = True  # if not now, then perhaps before the restart
        os.fdatasync(handle)
        durable_file.sync_directory(self.directory)
        self.last = (found[-1].gtid, found[-1].committed_at) if found else self._find_last(files)
        return View((*files, dataclasses.replace(last, size=end)), received)

    def _find_last(self, files: list[File]) -> Optional[tuple[events.Gtid, float]]:
        for file in reversed(files):
            with self.reading(file) as stream:
                found = list(segment.transactions(stream, segment.read_head(stream).end, file.size, verify=False))
            if found:
                return found[-1].gtid, found[-1].committed_at
        return None

    def _record_if_lost(self, lost: GtidSet) -> None:
        if lost:
            forgotten.record(self.directory, f"its files end before {lost}, which it had synced")

    def _save_remainder(self, file: File, start: int, lost: GtidSet) -> None:
        """Save the bytes that are about to be truncated, and record if they may hold acknowledged transactions."""
        stored, archive = self._open_file, os.path.join(self.directory, ARCHIVE)
        end = stored.data_end(start)
        if end == start:
            self._record_if_lost(lost)
            return
        is_torn = not lost and salvage.is_torn(log_file.as_stream(stored), start, end)
        kind = salvage.TORN if is_torn else salvage.DAMAGED
        what = f"{file.name} was {kind} at offset {start}"
        try:
            place, intact = salvage.save(stored, file.name, start, archive, kind)
        except OSError as error:
            # A failover may need this witness, and nothing needs a part of an unacknowledged transaction.
            if kind != salvage.TORN or error.errno not in (errno.ENOSPC, errno.EDQUOT):
                raise
            log(WARNING, f"{what}; cutting {end - start} bytes without a copy, because the disk is full")
            return
        recovered = f"; {salvage.RECOVERED} there has the intact transactions {intact}" if intact else ""
        log(WARNING, f"{what}; cutting {end - start} bytes, which are saved in {place}{recovered}")
        if kind == salvage.DAMAGED:
            forgotten.record(self.directory, f"its file {what} (the rest is saved in {place})")

    def _read_file(self, number: int) -> File:
        file = File(number, EMPTY, 0)
        try:
            with self.reading(file) as stream:
                return File(number, segment.read_head(stream).previous, stream.seek(0, os.SEEK_END))
        except HaError as error:
            if error.code == log_file.NO_KEY:
                raise self._damaged(error.message, "Put back a lost key file, and start the witness. Or: ") from error
            raise self._damaged(f"{self.path(file)}: {error.message}") from error

    def _read_index(self) -> tuple[GtidSet, int]:
        try:
            with open(os.path.join(self.directory, INDEX), encoding="utf-8") as stream:
                index = json.load(stream)
            return GtidSet.parse(index["base"]), int(index["newest"])
        except (FileNotFoundError, KeyError, TypeError, ValueError, HaError) as error:
            raise self._damaged(f"cannot read {INDEX}") from error

    def _damaged(self, why: str, first: str = "") -> HaError:
        return HaError(
            "witness_damaged",
            f"the witness may have lost transactions that it acknowledged: {why}",
            evidence={"directory": self.directory},
            next_step=f"{first}Move {self.directory} away, and run the playbook lossless.mysql_ha.site with the primary"
            " up.",
        )

    # --- writing -----------------------------------------------------------------------------------------------------

    def describe(self, event: bytes) -> None:
        """Begin a new file, unless the last one has the format that this Format_description event describes."""
        described = segment.description(event, self._server_id)
        if self._last_file is None or described != self.description:
            self.sync()
            self._begin_file(described)

    def write(self, data: Union[bytearray, memoryview]) -> None:
        offset, self._written = self._written, self._written + len(data)
        self._open_file.write(offset, data)

    def pad(self) -> None:
        """Prepare the file for the next small transactions, if there is space."""
        if self._last_file is not None and self._padded <= self._written:
            self._padded = self._written + len(_PADDING)
            with contextlib.suppress(OSError):
                self._last_file.write_stored(self._written, _PADDING)

    def _truncate(self, size: int) -> None:
        self._was_cut |= size < self._written
        self._open_file.truncate(size)
        self._complete = self._written = self._padded = size

    def completed(self, gtid: events.Gtid, length: int, committed_at: float = 0.0) -> None:
        """Note that the next ``length`` bytes are this transaction. They must be written before the next ``sync``."""
        self._unsynced.append(gtid)
        self._complete += length
        self._committed_at = committed_at

    def sync(self) -> None:
        """Make the complete transactions durable, with one system call for all of them."""
        if not self._unsynced:
            return
        os.fdatasync(self._open_file.handle)
        self.last = (self._unsynced[-1], self._committed_at)
        added, self._unsynced = segment.as_set(self._unsynced), []
        with self._guard:
            *older, last = self.view.files
            self.view = View((*older, File(last.number, last.previous, self._complete)), self.view.received | added)

    @property
    def file_is_full(self) -> bool:
        """Return whether the next transaction needs a new file.

        A plain file ends when encryption begins. An encrypted one ends at a cut, so that no key stream is used twice.
        """
        last = self._last_file
        must_end = last is not None and (self._was_cut if last.key else self.encrypts)
        return must_end or self._complete >= self._file_size

    def rotate(self) -> None:
        """Begin a new file if the last one is full. Call it between two transactions."""
        if self.file_is_full:
            self.sync()
            self._begin_file(self.description)

    def discard_unsynced(self) -> None:
        """Remove all that was written since the last successful ``sync``. None of it was acknowledged."""
        self._unsynced = []
        if self._last_file is not None:
            self._truncate(self.view.files[-1].size)

    @property
    def _open_file(self) -> StoredLog:
        if self._last_file is None:
            raise HaError("stream_damaged", "the source sent a transaction before a Format_description event")
        return self._last_file

    def _begin_file(self, described: bytes) -> None:
        if self._last_file is not None:
            # Only the last file may end in padding.
            self._truncate(self._complete)
            os.fdatasync(self._last_file.handle)
        head = segment.head_bytes(described, self.view.received, self._server_id)
        file, temporary = File(self._number + 1, self.view.received, len(head)), os.path.join(self.directory, "new")
        handle = durable_file.open_file(temporary, os.O_RDWR | os.O_CREAT | os.O_TRUNC)
        try:
            key = self._keys[0] if self.encrypts else None
            with open(handle, "wb", closefd=False) as new, log_file.encrypting(new, key) as stream:
                stream.write(head)
            stored = StoredLog(handle, self.path(file), self._keys)
            os.fdatasync(handle)
            os.rename(temporary, self.path(file))
            durable_file.sync_directory(self.directory)
        except OSError:
            os.close(handle)
            with contextlib.suppress(OSError):
                os.unlink(self.path(file))
            raise
        self.close()
        self._last_file, self._number, self.description, self._was_cut = stored, file.number, described, False
        self._complete = self._written = self._padded = file.size
        with self._guard:
            self.view = View((*self.view.files, file), self.view.received)
        write_index(self.directory, EMPTY, file.number)

    def close(self) -> None:
        last, self._last_file = self._last_file, None
        if last is not None:
            os.close(last.handle)

    # --- deleting ----------------------------------------------------------------------------------------------------

    def delete_oldest(self, elsewhere: GtidSet) -> bool:
        """Delete the oldest file if all its transactions are in ``elsewhere``, and return whether it did."""
        with self._guard:
            view = self.view
            if len(view.files) < 2 or not view.through(0) - view.purged <= elsewhere:
                return False
            os.unlink(self.path(view.files[0]))
            self.view = View(view.files[1:], view.received)
        durable_file.sync_directory(self.directory)
        return True

    def restart_from(self, base: GtidSet, errant: GtidSet = EMPTY) -> str:
        """Remove all files, and continue as if ``base`` had been received and deleted. The writer must be stopped.

        :param errant: the files with any of these transactions are archived.
        :returns: the archive's directory, or an empty string.
        """
        with self._guard:
            view = self.view
            archive = os.path.join(self.directory, ARCHIVE, time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()))
            kept = [file for index, file in enumerate(view.files) if (view.through(index) - file.previous) & errant]
            if kept:
                durable_file.make_directory(archive)
                for file in kept:
                    with contextlib.suppress(FileExistsError):
                        os.link(self.path(file), os.path.join(archive, file.name))
                durable_file.sync_directory(archive)
            write_index(self.directory, base, 0)
            self.close()
            try:
                while self.view.files:
                    os.unlink(self.path(self.view.files[0]))
                    self.view = View(self.view.files[1:], view.received)
            finally:
                durable_file.sync_directory(self.directory)
            self.view, self._complete = View((), base), 0
        return archive if kept else ""


def write_index(directory: str, base: GtidSet, newest: int) -> None:
    """Write the tail's index file durably.

    :param base: the transactions that count as received while there is no file.
    :param newest: the number of the last file, which must not vanish.
    """
    text = json.dumps({"base": str(base), "newest": newest})
    durable_file.replace(os.path.join(directory, INDEX), text + "\n").close()
