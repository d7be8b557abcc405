# SPDX-License-Identifier: BSD-2-Clause
"""Share a file system among the binlog archiver, restores, backups and verification, in that order of priority.

A job starts only if it fits beside the archiver's reserve and beside what jobs of its priority or a higher one have
yet to write. If the disk fills nevertheless, the jobs give way one by one while the archiver still has space.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import threading
import time
from typing import Iterator, Mapping

from ..errors import HaError
from ..units import format_size
from . import archiver_activity, jobs, repository_reader
from .catalogue import DAY
from .index import Closed
from .repository import Repository

GAVE_WAY = "disk_space_short"
_GIVES_WAY_AT: Mapping[str, float] = {jobs.VERIFICATION: 0.75, jobs.BACKUP: 0.5, jobs.RESTORE: 0.25}
"""The share of the reserve below which a job stops."""
_LEAST_RESERVE, _LARGEST_SHARE = 2 << 30, 0.25
_POLL_INTERVAL = 0.05


class _GiveWay(BaseException):
    """Raised to stop a job that must give up its disk space.

    It is not a ``HaError``, because the job could take that for the failure of one table, and continue.
    """


def existing_ancestor(path: str) -> str:
    """Return the directory itself, or its nearest existing ancestor."""
    while not os.path.isdir(path):
        path = os.path.dirname(path) or "/"
    return path


def used_by(directory: str) -> int:
    found = 0
    for parent, _directories, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(OSError):
                found += os.lstat(os.path.join(parent, name)).st_blocks * 512
    return found


class DiskSpace:
    """The file system of a directory, as a job of one kind may use it."""

    def __init__(self, repository: Repository, kind: str, directory: str) -> None:
        self._repository, self._kind, self._directory = repository, kind, directory
        self._device = os.stat(existing_ancestor(directory)).st_dev
        self._reserve = self._archiver_reserve()

    def _archiver_reserve(self) -> int:
        """Return the size of the last day's archived binlog, since retention frees space once a day."""
        stream = self._repository.stream
        if not os.path.isdir(stream) or os.stat(stream).st_dev != self._device:
            return 0
        contents = repository_reader.read(self._repository)
        # When the cluster is lost, its restore may have all the space.
        if not contents.epochs or (self._kind == jobs.RESTORE and not archiver_activity.is_streaming(contents)):
            return 0
        last_day = 0
        for entry in contents.entries:
            if isinstance(entry, Closed) and entry.last / 1e6 > time.time() - DAY:
                with contextlib.suppress(OSError):
                    last_day += os.path.getsize(os.path.join(stream, entry.epoch, entry.stored))
        return min(max(last_day, _LEAST_RESERVE), int(shutil.disk_usage(stream).total * _LARGEST_SHARE))

    def free(self) -> int:
        return shutil.disk_usage(existing_ancestor(self._directory)).free

    def reserved(self) -> int:
        """Return the bytes of the free space that this job must leave to others."""
        return self._reserve + sum(
            max(job.reserved - used_by(job.directory), 0)
            for job in jobs.read(self._repository)
            if job.reserved
            and job.device == self._device
            and job.directory != self._directory
            and _GIVES_WAY_AT.get(job.kind, 0) <= _GIVES_WAY_AT[self._kind]
        )

    @contextlib.contextmanager
    def claimed(self, own: jobs.RunningJob, size: int) -> Iterator[None]:
        """Reserve space, and interrupt the block if the archiver runs short. The caller then deletes the directory.

        Only the main thread can be interrupted.

        :raises HaError: ``GAVE_WAY``.
        """
        own.update(directory=self._directory, device=self._device, reserved=size)
        floor, ended = self._reserve * _GIVES_WAY_AT[self._kind], threading.Event()
        if not floor or threading.current_thread() is not threading.main_thread():
            yield
            return

        def interrupt(_number: int, _frame: object) -> None:
            if not ended.is_set():
                raise _GiveWay

        def watch(main: int) -> None:
            while not ended.wait(_POLL_INTERVAL):
                with contextlib.suppress(OSError):
                    if self.free() < floor:
                        signal.pthread_kill(main, signal.SIGUSR1)
                        return

        previous = signal.signal(signal.SIGUSR1, interrupt)
        watcher = threading.Thread(target=watch, args=(threading.get_ident(),), name="disk-space", daemon=True)
        try:
            watcher.start()
            yield
        except _GiveWay as error:
            raise HaError(
                GAVE_WAY,
                f"the {self._kind} was stopped and its files deleted, so that binlog archiving can continue: the"
                f" repository's file system had less than {format_size(floor)} free",
                evidence={"directory": self._directory, "reserve": self._reserve},
                next_step="Free up disk space (never by deleting repository files) or enlarge the file system, then run"
                " it again. See docs/sizing.md.",
            ) from error
        finally:
            ended.set()
            watcher.join()
            signal.signal(signal.SIGUSR1, previous)
