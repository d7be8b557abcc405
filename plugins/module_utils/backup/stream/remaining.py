# SPDX-License-Identifier: BSD-2-Clause
"""Archive what one server still has, in this process, before the cluster is replaced."""

from __future__ import annotations

import contextlib
import dataclasses
import threading
from typing import Optional

from ...binlog.stream_copier import Copier
from ...errors import HaError
from ...gtid import EMPTY, GtidSet
from ...server.state import Member
from .. import repository_reader, timeline
from ..file_codec import FileCodec
from ..index import RESET
from ..repository import STREAM, Repository
from . import plan
from .archive import Archive
from .run import BinlogArchiver
from .source import Connect, Connection, foreign_source
from .status import STOPPED

_LOCK_TIMEOUT = 10.0
"""Seconds to wait for an archiver that is stopping."""
_PAUSE = 0.2
_TRANSIENT = frozenset({"connection_lost", "stream_damaged", "stream_discontinuous", "stream_diverged"})


def archive_remaining(
    repository: Repository, member: Member, connect: Connect, codec: FileCodec, *, within: float
) -> GtidSet:
    """Archive from this server until the archive has its gtid_executed. The archiver service must be stopped.

    The server may be read-only, a replica, or behind the archive.

    :returns: its transactions that were purged before they were archived, and are in no full backup.
    :raises HaError: ``repository_busy``; ``timeline_foreign``; ``stream_behind``: not done after ``within`` seconds;
        and the errors of ``connect`` and of the archive.
    """
    with repository.writing(STREAM, _LOCK_TIMEOUT):
        with contextlib.closing(connect(member)) as connection:
            source = connection.source()
            primary = connection.role().primary
        _FinalArchiver(repository, member, connect, codec, source, primary).finish(within)
    return timeline.missing(repository_reader.read(repository)) & source.executed


class _FinalArchiver(BinlogArchiver):
    """An archiver with a fixed source, which stops at that source's GTID set.

    :param primary: the UUID of the primary in the source's membership record; empty without one.
    """

    def __init__(
        self,
        repository: Repository,
        member: Member,
        connect: Connect,
        codec: FileCodec,
        source: plan.Source,
        primary: str,
    ) -> None:
        super().__init__(repository, [member], "", connect, lambda _line: None, codec)
        self._final = source
        self._primary = primary

    def finish(self, within: float) -> None:
        """Archive the server's remaining transactions, and give up after ``within`` seconds.

        :raises HaError: as ``archive_remaining``.
        """
        deadline = threading.Timer(within, self.stop)
        deadline.daemon = True
        deadline.start()
        try:
            self._finish(within)
        finally:
            deadline.cancel()

    def _finish(self, within: float) -> None:
        source = self._final
        failure: Optional[HaError] = None
        failures = 0
        while True:
            with contextlib.closing(Archive(self._repository, self._codec)) as archive:
                objection = archive.admission.objection(source.name, source.server_uuid, source.executed)
                if objection:
                    raise foreign_source(objection)
                if not self._is_done(archive) and not self._stop.is_set():
                    failure = self._attempt(archive, failure, failures)
                    failures += 1
                archive.wait_for_finalized()
                self._write_status(archive, STOPPED)
                if self._is_done(archive):
                    return
                lacking = source.executed - archive.has
            if self._stop.wait(_PAUSE):
                raise HaError(
                    "stream_behind",
                    f"{len(lacking)} transactions of {source.name} were not archived within {within:g} s"
                    + (f": {failure.message}" if failure else ""),
                    evidence={"member": source.name, "missing": str(lacking)},
                    next_step="Run it again: archiving resumes where it stopped.",
                )

    def _attempt(self, archive: Archive, last: Optional[HaError], failures: int) -> Optional[HaError]:
        """Stream once. Return the error, if another attempt can succeed."""
        try:
            self._stream_once(archive, last is not None and last.code == "stream_diverged", failures)
        except HaError as error:
            if error.code not in _TRANSIENT:
                raise
            return error
        return None

    def _is_done(self, archive: Archive) -> bool:
        return self._final.executed <= archive.has

    def _choose_source(self, archive: Archive) -> Member:
        return self._members[0]

    def _decide(self, archive: Archive, source: plan.Source, connection: Connection, diverged: bool) -> plan.Decision:
        # Do not wait for transactions that a group member has received: its applier may never run again.
        found = super()._decide(archive, dataclasses.replace(source, received=EMPTY), connection, diverged)
        if not isinstance(found, plan.NewEpoch) or found.reason == RESET:
            return found
        # What the server lacks is unacknowledged only if it has followed a later primary. Otherwise it merely lags.
        known = archive.known
        failed_over = self._primary != known.server_uuid and (source.executed - known.had).of([self._primary])
        return found if failed_over else dataclasses.replace(found, alone=EMPTY)

    def _after_sync(self, archive: Archive, copier: Copier) -> None:
        if self._is_done(archive) or self._stop.is_set():
            self._reconnect.set()
