# SPDX-License-Identifier: BSD-2-Clause
"""The long jobs on a repository, each with its progress and the disk space that it has reserved.

A job holds a lock on its file ``job-ID.json``, so the entry ends with the process, however that ends. A verification
that continues the next night leaves ``full/verification.json``. Losing any of these files is harmless.
"""

from __future__ import annotations

import contextlib
import dataclasses
import errno
import fcntl
import glob
import json
import os
import time
from typing import Any, Callable, Iterator, Optional

from ..files import atomic_json, durable_file
from .repository import FULL, OFFSITE, Repository

BACKUP, RESTORE, VERIFICATION, UPLOAD = "backup", "restore", "verification", "off-site copy"
_PAUSED = "verification.json"
_WRITE_EVERY = 1.0
_SIZE = 8192
"""The file is overwritten in place, which also works on a full disk."""
_LONGEST_LINE = 300


@dataclasses.dataclass(frozen=True)
class Job:
    """A job. The field names are JSON keys.

    :param reserved: the bytes that ``directory`` will hold; ``device``: its file system.
    :param paused: the name of the backup whose verification has yet to continue.
    """

    kind: str
    since: float
    line: str = "starting"
    directory: str = ""
    device: int = 0
    reserved: int = 0
    paused: str = ""

    def as_result(self) -> dict[str, Any]:
        return {"kind": self.kind, "since": self.since, "line": self.line, "paused": bool(self.paused)}


class RunningJob:
    """The entry of this process."""

    def __init__(self, kind: str, handle: Optional[int], forward: Callable[[str], None]) -> None:
        self.job = Job(kind, time.time())
        self._handle, self._forward = handle, forward
        self._written_at = 0.0

    def report(self, line: str) -> None:
        """Publish a line of progress."""
        is_new_phase = line.partition(":")[0] != self.job.line.partition(":")[0]
        if is_new_phase or time.monotonic() - self._written_at >= _WRITE_EVERY:
            self.update(line=line[:_LONGEST_LINE])
        self._forward(line)

    def update(self, **fields: Any) -> None:
        self.job, self._written_at = dataclasses.replace(self.job, **fields), time.monotonic()
        if self._handle is not None:
            with contextlib.suppress(OSError):
                os.pwrite(self._handle, json.dumps(vars(self.job)).encode().ljust(_SIZE), 0)


@contextlib.contextmanager
def running(repository: Repository, kind: str, forward: Callable[[str], None]) -> Iterator[RunningJob]:
    """List a job during the block, unless the repository is read-only. ``forward`` also receives its progress."""
    directory = os.path.join(repository.directory, OFFSITE if kind == UPLOAD else FULL)
    path, handle = os.path.join(directory, f"job-{os.urandom(8).hex()}.json"), None
    for other in _files(directory):
        with contextlib.suppress(OSError):
            # An empty file is about to be locked.
            if os.path.getsize(other) and _text_if_locked(other) is None:
                os.unlink(other)
    try:
        handle = durable_file.open_file(path, os.O_RDWR | os.O_CREAT, mode=0o644)
        fcntl.flock(handle, fcntl.LOCK_EX)
    except OSError as error:
        if error.errno != errno.EROFS:
            forward(f"{directory}: {error.strerror}; other jobs will not see this {kind} or its reserved space")
    try:
        own = RunningJob(kind, handle, forward)
        own.update()
        yield own
    finally:
        if handle is not None:
            os.close(handle)
            with contextlib.suppress(OSError):
                os.unlink(path)


def read(repository: Repository) -> list[Job]:
    """Return the running jobs and a paused verification, oldest first."""
    found = []
    for area in (FULL, OFFSITE):
        for path in _files(os.path.join(repository.directory, area)):
            with contextlib.suppress(OSError, ValueError, TypeError):
                found.append(_parse(_text_if_locked(path) or b""))
    waiting = paused(repository)
    if waiting is not None and all(job.kind != VERIFICATION for job in found):
        found.append(waiting)
    return sorted(found, key=lambda job: job.since)


def paused(repository: Repository) -> Optional[Job]:
    with contextlib.suppress(OSError, ValueError, TypeError):
        with open(durable_file.open_file(os.path.join(repository.full, _PAUSED), os.O_RDONLY), "rb") as file:
            job = _parse(file.read(_SIZE))
        if os.path.isdir(os.path.join(repository.full, job.paused)):
            return job
    return None


def set_paused(repository: Repository, backup: str, line: str = "") -> None:
    """Record the backup whose verification is to continue; none if the name is empty.

    :raises OSError:
    """
    path = os.path.join(repository.full, _PAUSED)
    if backup:
        job = Job(VERIFICATION, time.time(), line, paused=backup)
        atomic_json.write(path, vars(job), temporary=f"{path}.new", mode=0o644)
    elif os.path.lexists(path):
        os.unlink(path)


def _parse(text: bytes) -> Job:
    job = Job(**json.loads(text))
    return dataclasses.replace(job, since=float(job.since), reserved=int(job.reserved))


def _files(directory: str) -> list[str]:
    return glob.glob(os.path.join(glob.escape(directory), "job-*.json"))


def _text_if_locked(path: str) -> Optional[bytes]:
    with open(durable_file.open_file(path, os.O_RDONLY), "rb") as file:
        return file.read(_SIZE) if durable_file.is_locked(file.fileno()) else None
