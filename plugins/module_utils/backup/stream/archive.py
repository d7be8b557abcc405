# SPDX-License-Identifier: BSD-2-Clause
"""The archived binlog in a repository. For one thread of one process: see ``Repository.writing``.

A file is archived in three steps: its bytes are synced, it gets its final name, and the index lists it with its
checksum. After an interruption at any point, the next start resumes.
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
import time
from concurrent import futures
from typing import Iterator, Optional, Union

from ...binlog.events import GtidEvent
from ...errors import HaError, os_error
from ...files import durable_file
from ...gtid import EMPTY, GtidSet
from ...services import fault_points
from .. import file_codec, index, index_file
from ..file_codec import PLAIN, FileCodec
from ..index import Closed, Entry, Epoch, Timeline
from ..names import binlog_sort_key
from ..repository import Repository, make_directory
from .admission import Admission
from .partial_binlog import ENDING, PartialBinlog
from .plan import ArchivePosition, NewEpoch, Resume

INDEX, STATUS = "index.jsonl", "status.json"


class Archive:
    """The archived binlog: the incremental part of a repository.

    :param durable: the transactions that are on disk, plus those that precede the first file.
    """

    def __init__(self, repository: Repository, codec: FileCodec = PLAIN) -> None:
        """Open the archive and recover its unfinished files.

        :param codec: compression and encryption. The file that is being received is encrypted but not compressed.
        :raises HaError: ``index_broken``, ``archive_unwritable``, and those of reading a stored file.
        """
        self._repository = repository
        self._codec = codec
        self._part: Optional[PartialBinlog] = None
        self._epoch: Optional[Epoch] = None
        self._last: Optional[Closed] = None
        self._ended = False
        """Whether the newest epoch belongs to a replaced timeline."""
        self._admission = Admission()
        self._finisher: Optional[futures.ThreadPoolExecutor] = None
        self._finishing: list[futures.Future[None]] = []
        self.durable = EMPTY
        self.durable_at = 0
        """Commit time of the last durable transaction, in microseconds since the epoch."""
        with _writing(repository.stream):
            path = os.path.join(repository.stream, INDEX)
            lines = []
            with contextlib.suppress(FileNotFoundError):
                lines = list(durable_file.read_complete_lines(os.open(path, os.O_RDONLY | os.O_CLOEXEC)))
        for entry in index.entries(lines):
            self._apply_entry(entry)
        self._recover()

    def _apply_entry(self, entry: Entry) -> None:
        self.durable = index.executed_after(self.durable, entry)
        self._admission = self._admission.after(entry)
        if isinstance(entry, Epoch):
            self._epoch, self._last, self._ended = entry, None, False
        elif isinstance(entry, Closed):
            self._last = entry
            self.durable_at = entry.last or self.durable_at
        elif isinstance(entry, Timeline):
            self._ended, self.durable_at = True, int(entry.restored_to * 1e6)

    def _recover(self) -> None:
        """Reopen the files that were not closed. All but the newest are complete."""
        if self._epoch is None:
            return
        directory, last = self._directory(), self._last
        with _writing(directory):
            names = {name.partition(ENDING)[0] for name in os.listdir(directory) if ENDING in name}
        if self._ended:
            # The timeline's entry was written after, or together with, those of all files.
            self._remove_partial_files()
            return
        for number, file in enumerate(sorted(names, key=binlog_sort_key), 1):
            part = self._open(file)
            if last is not None and last.file == file:
                # The file is already in the index; only its partial file had not been deleted yet.
                self._part = None
                part.close()
                with _writing(part.path):
                    os.unlink(part.path)
            elif number < len(names):
                self.end()

    def _remove_partial_files(self) -> None:
        directory = self._directory()
        with _writing(directory):
            for name in os.listdir(directory):
                if self._last is not None and name.startswith(self._last.file + ENDING):
                    os.unlink(os.path.join(directory, name))

    def _open(self, file: str) -> PartialBinlog:
        directory = self._directory()
        with _writing(directory):
            self._part = part = PartialBinlog(directory, file, self._codec.key)
            durable_file.sync_directory(directory)
        if part.contents.previous is not None:
            part.contents.previous |= self._unlogged
        # Its content was read from the page cache, and counts as durable only after a sync.
        self._sync(part)
        self.durable |= (part.contents.previous or EMPTY) | part.contents.gtids
        self.durable_at = part.contents.last or self.durable_at
        return part

    def _directory(self) -> str:
        return os.path.join(self._repository.stream, self._epoch.name) if self._epoch else ""

    @property
    def _unlogged(self) -> GtidSet:
        return self._epoch.unlogged if self._epoch else EMPTY

    @property
    def held_before(self) -> Optional[GtidSet]:
        """Return the Previous_gtids of the file that is being received; None if not known yet."""
        return self._part.contents.previous if self._part is not None else None

    @property
    def key(self) -> Optional[bytes]:
        return self._codec.key

    @property
    def encrypted_prefix(self) -> tuple[int, str]:
        return self._part.encrypted_prefix if self._part is not None else (0, "")

    @property
    def has(self) -> GtidSet:
        """Return the transactions that the source need not send again."""
        return self.durable | (self.held_before or EMPTY)

    @property
    def epoch(self) -> str:
        return self._epoch.name if self._epoch and not self._ended else ""

    @property
    def admission(self) -> Admission:
        """Return the rules for a source of the current timeline."""
        return self._admission.having(self.durable)

    @property
    def known(self) -> ArchivePosition:
        """Return the archiver's current position."""
        if self._epoch is None or self._ended:
            return ArchivePosition(had=self.durable)
        if self._part is not None:
            part = self._part
            return ArchivePosition(
                self._epoch.server_uuid, part.file, part.size, part.contents.begins, False, self.durable
            )
        if self._last is not None:
            return ArchivePosition(self._epoch.server_uuid, self._last.file, self._last.size, 0, True, self.durable)
        # Do not report unrecoverable transactions as missing a second time.
        return ArchivePosition(self._epoch.server_uuid, had=self.durable | self._epoch.missing)

    def prepare(self, decision: Union[Resume, NewEpoch], server_uuid: str, version: str) -> int:
        """Prepare for what the source will send, and return the position to request.

        :raises HaError: ``archive_unwritable``.
        """
        part = self._part
        if part is not None and isinstance(decision, Resume) and part.file == decision.file:
            part.expect_resend(decision.position)
            return decision.position
        if part is not None:
            # Nothing more will arrive for this file, so discard an incomplete last transaction.
            self._reopen(part)
        if isinstance(decision, Resume):
            return decision.position
        self._discard_headless()
        self.end()
        number = int(self._epoch.name.partition("-")[0]) + 1 if self._epoch else 1
        epoch = Epoch(
            f"{number:04}-{server_uuid}",
            server_uuid,
            version,
            decision.reason,
            time.time(),
            decision.missing,
            decision.alone,
            decision.unlogged,
        )
        self._collect_finalized(wait=True)
        with _writing(self._repository.stream):
            make_directory(os.path.join(self._repository.stream, epoch.name))
        self._write(epoch)
        self._apply_entry(epoch)
        return 4

    def _discard_headless(self) -> None:
        """Delete an open file that ends before its Previous_gtids. In the index it would look like a binlog reset."""
        part = self._part
        if part is not None and part.contents.previous is None:
            self._part = None
            part.close()
            with _writing(part.path):
                os.unlink(part.path)

    def _write(self, *entries: Entry) -> None:
        index_file.append(self._repository, entries, self._codec.key)

    def begin_timeline(self, timeline: Timeline) -> None:
        """Finish the open file and start a timeline.

        Both entries are appended at once, and the partial file is deleted last: its source may be gone, and must be
        able to continue it if the timeline does not start.

        :raises HaError: ``archive_unwritable``, ``index_unwritable``.
        """
        self.wait_for_finalized()
        self._discard_headless()
        part, self._part = self._part, None
        if part is not None:
            self._last = self._close(part)
            self._finalize(part.path, self._last, self._directory(), timeline)
        else:
            self._write(timeline)
        self._apply_entry(timeline)

    def wait_for_finalized(self) -> None:
        """Wait until every closed file is in the index. :raises HaError: as ``_finalize``."""
        self._collect_finalized(wait=True)

    # --- the copier's sink -------------------------------------------------------------------------------------------
    def begin(self, file: str) -> int:
        """Continue with this file of the source, and return the position in it.

        :raises HaError: ``stream_diverged``: the source has reset its binlog. A closed file is never overwritten.
        """
        part = self._part
        if part is not None and part.file == file:
            return part.position
        if part is not None:
            self.end()
        if self._last is not None and binlog_sort_key(file) <= binlog_sort_key(self._last.file):
            raise HaError(
                "stream_diverged",
                f"the source continues with {file} after {self._last.file}",
                evidence={"file": file, "after": self._last.file},
                next_step="Nothing is lost: the archive is kept, and the source's binlog starts a new epoch.",
            )
        return self._open(file).position

    def write(self, data: Union[bytearray, memoryview]) -> None:
        if self._part is None:
            raise AssertionError("no file is open")
        with _writing(self._part.path):
            self._part.write(data)

    def previous(self, gtids: GtidSet) -> None:
        """Record the Previous_gtids of the open file.

        :raises HaError: ``stream_diverged``: the source has reset its binlog meanwhile.
        """
        part, last = self._part, self._last
        if part is None:
            return
        gtids |= self._unlogged
        if last is not None and not last.previous | last.gtids <= gtids:
            self._part = None
            part.close()
            with _writing(part.path):
                os.unlink(part.path)
            raise HaError(
                "stream_diverged",
                f"{part.file} of the source does not begin where {last.file} ended",
                evidence={"file": part.file, "after": last.file},
                next_step="Nothing is lost: the archive is kept, and the source's binlog starts a new epoch.",
            )
        part.contents.previous = gtids

    def transaction(self, gtid: GtidEvent, begins: int) -> None:
        if self._part is not None:
            self._part.transaction(gtid, begins)

    def end(self) -> None:
        """Finish the open file: give it its final name and its index entry."""
        part, self._part = self._part, None
        if part is None:
            return
        self._last = closed = self._close(part)
        if closed.stored == part.file and part.path.endswith(ENDING):
            with _writing(part.path):
                _publish(part.path, os.path.join(self._directory(), closed.stored))
            self._write(closed)
            return
        # Compression and encryption are slow, so they run without blocking the archiver.
        if self._finisher is None:
            self._finisher = futures.ThreadPoolExecutor(1, "finisher")
        self._finishing.append(self._finisher.submit(self._finalize, part.path, closed, self._directory()))

    def _close(self, part: PartialBinlog) -> Closed:
        """Sync and close a partial file, and return its index entry."""
        self._sync(part)
        with _writing(part.path):
            digest = part.digest()
            part.close()
        found, stored_as = part.contents, part.file + file_codec.name_suffixes(self._codec)
        summary = (found.previous or EMPTY, found.gtids, found.transactions, found.first, found.last)
        return Closed(self.epoch, part.file, stored_as, part.size, digest, digest, *summary)

    def _finalize(self, path: str, closed: Closed, directory: str, *following: Entry) -> None:
        """Compress and encrypt a finished file, one at a time. ``following`` is appended together with its entry."""
        final = os.path.join(directory, closed.stored)
        with _writing(final):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(f"{final}.new")
            handle = os.open(f"{final}.new", os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o640)
            try:
                writer = file_codec.Writer(handle, self._codec)
                for chunk in file_codec.read_chunks(path, self._codec.key):
                    writer.write(chunk)
                writer.close()
                os.fsync(handle)
            finally:
                os.close(handle)
            if writer.sha256 != closed.sha256:
                raise HaError(
                    "archive_damaged",
                    f"{path} does not match the checksum of what was written to it",
                    evidence={"file": path},
                    next_step="Check the backup host's disk and memory.",
                )
            _publish(f"{final}.new", final)
            fault_points.reach("archive:published")
            self._write(dataclasses.replace(closed, stored_sha256=writer.stored_sha256), *following)
            fault_points.reach("archive:indexed")
            os.unlink(path)

    def _collect_finalized(self, *, wait: bool) -> None:
        """Collect the results of finalized files. :raises HaError: as ``_finalize``."""
        while self._finishing and (wait or self._finishing[0].done()):
            self._finishing.pop(0).result()

    def sync(self) -> None:
        """Sync what was written. Only then does it count as durable.

        :raises HaError: ``archive_unwritable``: data since the last sync may be lost; reopen the archive.
        """
        if self._part is not None:
            self._sync(self._part)
        self._collect_finalized(wait=False)

    def _sync(self, part: PartialBinlog) -> None:
        with _writing(part.path):
            found = part.sync()
        if found:
            self.durable |= found | (part.contents.previous or EMPTY)
            self.durable_at = part.contents.last or self.durable_at

    def pause(self, *, whole: bool) -> None:
        """Handle a lost connection.

        :param whole: whether only complete events were written; otherwise the tail is not trusted.
        :raises HaError: as ``sync``.
        """
        self.sync()
        if self._part is not None and not (whole and self._part.contents.previous is not None):
            self._reopen(self._part)

    def _reopen(self, part: PartialBinlog) -> None:
        """Reopen the file as at startup, which truncates an incomplete transaction."""
        part.close()
        self._open(part.file)

    def close(self) -> None:
        """Sync and close the open binlog file, and wait for the thread that finalizes the closed files.

        :raises HaError: ``archive_unwritable``.
        """
        try:
            self.sync()
        finally:
            if self._part is not None:
                self._part.close()
            if self._finisher is not None:
                self._finisher.shutdown()


def _publish(path: str, final: str) -> None:
    """Make a finished file read-only, and rename it durably to its final name.

    :raises OSError:
    """
    os.chmod(path, 0o440)
    os.rename(path, final)
    durable_file.sync_directory(os.path.dirname(final))


def unwritable(path: str, error: OSError) -> HaError:
    next_step = "Free up disk space on the backup host (never by deleting repository files), or repair the disk."
    return os_error("archive_unwritable", path, error, next_step, path=path, errno=error.errno)


@contextlib.contextmanager
def _writing(path: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise unwritable(path, error) from error
