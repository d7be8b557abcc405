# SPDX-License-Identifier: BSD-2-Clause
"""Convert archived binlogs to relay logs that hold complete transactions up to the target, for the applier.

Each file is read once, and a checksum mismatch is detected before any server reads it.
"""

from __future__ import annotations

import hashlib
import os
from typing import Callable, Iterator, NamedTuple, Optional, Sequence

from ..backup import file_codec
from ..backup.contents import Status
from ..backup.coverage import RollForwardFile
from ..backup.repository import Repository
from ..backup.stream.contents import GtidCollector
from ..backup.stream.partial_binlog import received
from ..binlog.cascades import folded
from ..binlog.events import GtidEvent
from ..binlog.files import membership
from ..binlog.statement_names import TableName
from ..binlog.touched import scan
from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from ..units import format_size
from .target import Target, TargetTracker, committed_at
from .truncate import TruncationFinder

NAME, INDEX = "relay", "relay.index"


class AffectedTable(NamedTuple):
    """A table of a skipped transaction that a later transaction also changed. The fields are JSON keys.

    ``first``: GTID of the first such transaction. ``rows``: rows changed; 0 if the binlog does not show that.
    """

    schema: str
    table: str
    first: str
    rows: int

    @property
    def sentence(self) -> str:
        return f"{self.schema}.{self.table} was changed again after a skipped transaction, starting with {self.first}"


class RelayLogs:
    """The relay logs in one directory.

    ``gtids``: the transactions in them. ``last``: the last one that is not in the backup; ``last_at``: its commit time
    in microseconds since the epoch. ``start``: file and position of the first one that is not in the backup.
    """

    def __init__(self, directory: str, held: GtidSet, target: Target, without: GtidSet = EMPTY) -> None:
        """Prepare to write relay logs. ``held``: the full backup's GTID set. ``without``: transactions to skip."""
        self.directory = directory
        self._in_backup = membership(held)
        self._tracker = TargetTracker(target, self._in_backup)
        self._gathered = GtidCollector()
        self._is_skipped = membership(without)
        self._after_skipped: Optional[GtidCollector] = None
        self._files: list[str] = []
        self._pending: Optional[GtidEvent] = None
        self.gtids = EMPTY
        self.last: Optional[GtidEvent] = None
        self.size = 0
        self.start = ("", 0)

    @property
    def files(self) -> tuple[str, ...]:
        return tuple(self._files)

    @property
    def reached(self) -> bool:
        """Return whether the target was reached, rather than the end of the archived binlogs."""
        return self._tracker.reached

    def write(
        self,
        paths: Iterator[str],
        files: Sequence[RollForwardFile],
        key: Optional[bytes],
        on_progress: Callable[[str], None],
    ) -> None:
        """Write the relay logs and their index file.

        :param paths: the path of each of ``files``, requested only when that file is about to be read.
        :param files: the archived binlogs, in order.
        :raises HaError: ``stored_damaged``; see also ``stored.read_chunks``.
        :raises OSError: a file cannot be read or written.
        """
        os.mkdir(self.directory, 0o700)
        for number, passage in enumerate(files, 1):
            if self._tracker.reached:
                break
            path = next(paths)
            on_progress(f"reading archived binlog {number} of {len(files)}, {format_size(self.size)} so far")
            self._copy_file(path, passage, key)
        self.gtids = self._gathered.taken()
        with open(os.path.join(self.directory, INDEX), "w", encoding="utf-8") as index:
            index.writelines(f"{file}\n" for file in self._files)

    def _copy_file(self, path: str, passage: RollForwardFile, key: Optional[bytes]) -> None:
        is_excluded = membership(passage.without)

        def includes(event: GtidEvent) -> bool:
            # A new GTID event means that the previous transaction is complete.
            self._record_pending()
            if is_excluded(event.gtid) or not self._tracker.includes(event):
                return False
            self._pending = event
            if not self.start[0] and not self._in_backup(event.gtid):
                # Skipping an applied transaction costs the server as much as a statement, and there may be millions.
                self.start = (os.path.basename(target), cut.begins)
            return True

        cut, digest = TruncationFinder(includes), hashlib.sha256()
        target = os.path.join(self.directory, f"{NAME}.{len(self._files) + 1:06}")
        needs_more = True
        with open(target, "wb") as file:
            for piece in file_codec.read_chunks(path, key, unfinished=passage.entry is None):
                if passage.entry is not None:
                    digest.update(piece)
                if needs_more:
                    needs_more = cut.feed(piece)
                    file.write(piece)
                elif passage.entry is None:
                    break
            file.seek(cut.keep_bytes)
            file.truncate()
            file.write(cut.rotate(f"{NAME}.{len(self._files) + 2:06}"))
        if cut.complete:
            self._record_pending()
        self._pending = None
        if passage.entry is not None and digest.hexdigest() != passage.entry.sha256:
            raise HaError(
                "stored_damaged",
                f"{path} is corrupt: its checksum does not match the binlog that the source sent",
                evidence={"file": path},
                next_step="Download its off-site copy (docs/backup-offsite.md), or end the restore before this file"
                " with mysql_ha_restore_until.",
            )
        self._files.append(target)
        self.size += cut.keep_bytes

    def _record_pending(self) -> None:
        event, self._pending = self._pending, None
        if event is not None and event.gtid is not None and not self._in_backup(event.gtid):
            self._gathered.add(event.gtid)
            self.last = event
            if self._after_skipped is not None:
                self._after_skipped.add(event.gtid)
            elif self._is_skipped(event.gtid):
                self._after_skipped = GtidCollector()

    def tables_affected_by(self, without: GtidSet) -> tuple[AffectedTable, ...]:
        """Return the tables of skipped transactions that later transactions also change. Their data may be
        inconsistent.

        :raises HaError: see ``touched.scan``.
        """
        if self._after_skipped is None:
            return ()
        after_skipped = self._after_skipped.taken() - without
        with scan(self._files, without, directory=self.directory) as left_out:
            tables = {folded(named) for named in left_out.tables}
            tables |= {folded(TableName(each.schema, each.table)) for each in left_out.full_scans}

        def is_affected(schema: str, table: str) -> bool:
            return folded(TableName(schema, table)) in tables

        with scan(self._files, after_skipped, directory=self.directory, tables=is_affected) as later:
            rows = {
                (named.schema, named.table): (each.first_gtid, each.changes) for named, each in later.tables.items()
            }
            for each in later.full_scans:
                if is_affected(each.schema, each.table):
                    rows.setdefault((each.schema, each.table), (each.gtid, 0))
        return tuple(AffectedTable(*named, *found) for named, found in sorted(rows.items()))

    @property
    def last_at(self) -> int:
        return committed_at(self.last) if self.last else 0


def binlog_paths(repository: Repository, files: Sequence[RollForwardFile], status: Optional[Status]) -> Iterator[str]:
    """Yield the path of each binlog, resolved only when it is requested because the archiver may rename the file.

    :param status: the binlog archiver's status, which names the file being received.
    """
    for passage in files:
        if passage.entry is not None:
            yield os.path.join(repository.stream, passage.entry.epoch, passage.entry.stored)
        elif status is not None:
            yield received(os.path.join(repository.stream, status.epoch), status.file)
