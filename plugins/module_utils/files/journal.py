# SPDX-License-Identifier: BSD-2-Clause
"""The failover journal: a write-ahead log of the steps of one run.

Each run has one file, ``<directory>/<cluster>/<run_id>.jsonl``, with one JSON object per line. Each line is synced to
disk before the call returns. A run is finished when its last record is ``end``. A killed run leaves a journal without
that record. The next run reads it for two facts that the servers no longer show: which receivers the run stopped, and
the evidence for the proof, which the promotion itself erases.

A file lock serializes runs on one host. Locks on the MySQL servers serialize runs on different hosts.

Runs on one host can belong to different users: the manager has its own, and a module runs as Ansible's become user.
Each must be able to resume the other's run, so a directory with the setgid bit, and everything created below it, is
shared with its group. Without that bit, only the owner has access.
"""

from __future__ import annotations

import contextlib
import dataclasses
import fcntl
import json
import os
import socket
import stat
import time
import uuid
from typing import Any, Mapping, Optional, Sequence

from ..errors import HaError, defect
from . import durable_file
from .durable_file import DurableFile

BEGIN = "begin"
END = "end"
TESTIMONY = "testimony"
LOCK = "lock"
SUFFIX = ".jsonl"
FINISHED = "finished"
FORCED = "forced"
"""The record of a forced promotion, with its term."""

SETTLED_AFTER = 3600.0
"""Seconds without a write after which a finished journal is listed in the file ``finished``."""

_POLL_INTERVAL = 0.05
"""Interval in seconds between attempts to take the lock file."""


@dataclasses.dataclass(frozen=True)
class InterruptedRun:
    """An interrupted run. ``records`` are in the order in which they were written."""

    run_id: str
    path: str
    records: tuple[Mapping[str, Any], ...]

    def last(self, what: str) -> Optional[Mapping[str, Any]]:
        return next((r for r in reversed(self.records) if r["what"] == what), None)

    @property
    def request(self) -> Mapping[str, Any]:
        begin = self.last(BEGIN)
        return begin["request"] if begin else {}

    @property
    def term(self) -> int:
        """Return the term that the run intended to end, or 0 if the journal does not record it."""
        begin = self.last(BEGIN)
        return int(begin.get("term", 0)) if begin else 0

    def stopped_receivers(self) -> tuple[str, ...]:
        """Return the members whose receivers the run intended to stop."""
        names: set[str] = set()
        for record in self.records:
            if record["what"] == "freeze":
                names.update(record["names"])
        return tuple(sorted(names))


def new_run_id() -> str:
    """Return a unique run ID that sorts by time: ``20261121T031500.123Z-1f2e3d4c``."""
    now = time.time()
    return f"{time.strftime('%Y%m%dT%H%M%S', time.gmtime(now))}.{int(now * 1000) % 1000:03d}Z-{uuid.uuid4().hex[:8]}"


def _lock(handle: int, until: float) -> None:
    """Take the lock by polling, because flock has no timeout.

    :raises BlockingIOError: another process still holds it at ``until``.
    """
    while True:
        try:
            return fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            if time.monotonic() >= until:
                raise
        time.sleep(_POLL_INTERVAL)


class FinishedList:
    """The file ``finished``: the names of a cluster's journals that need not be read again, one per line.

    Journals are never removed, and reading thousands of them would delay a failover by seconds. The list is only a
    cache: a journal that it lacks is read. So it is neither locked nor synced, and errors are ignored.
    """

    def __init__(self, directory: str, cluster: str) -> None:
        self._root, self._place = directory, cluster_directory(directory, cluster)
        self._new: set[str] = set()

    def unlisted(self, names: Sequence[str]) -> list[str]:
        """Return those of the journals that have to be read."""
        listed: set[str] = set()
        with contextlib.suppress(OSError):
            handle = durable_file.open_file(os.path.join(self._place, FINISHED), os.O_RDONLY)
            with open(handle, "rb") as file:
                listed = set(os.fsdecode(file.read()).split("\n"))
        return [name for name in names if name not in listed]

    def add(self, name: str) -> None:
        """Note a journal for ``save`` that was just found to hold no interrupted run, unless it may still grow."""
        with contextlib.suppress(OSError):
            info = os.lstat(os.path.join(self._place, name))
            if info.st_size and time.time() - info.st_mtime >= SETTLED_AFTER:
                self._new.add(name)

    def save(self) -> None:
        """Append the noted names to the file."""
        names, self._new = sorted(self._new), set()
        if not names:
            return
        with contextlib.suppress(OSError), contextlib.ExitStack() as opened:
            root = os.stat(self._root)
            mode, group = (0o660, root.st_gid) if root.st_mode & stat.S_ISGID else (0o600, None)
            place = os.open(self._place, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC)
            opened.callback(os.close, place)
            flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT
            handle = durable_file.open_file(FINISHED, flags, mode=mode, group=group, directory=place)
            opened.callback(os.close, handle)
            # The leading line break ends a line that a crash or a full disk has cut off.
            os.write(handle, os.fsencode("".join(f"\n{name}" for name in names)))


class Journal:
    """The journal of the current run. Call ``acquire`` first and ``release`` last. Not thread-safe."""

    def __init__(self, directory: str, cluster: str, run_id: str) -> None:
        self._root = directory
        self.directory = cluster_directory(directory, cluster)
        self.run_id = run_id
        self._name = f"{_file_name(run_id)}{SUFFIX}"
        self.path = os.path.join(self.directory, self._name)
        self._directory_fd: Optional[int] = None
        self._lock: Optional[int] = None
        self._file: Optional[DurableFile] = None
        self._mode = 0o600
        self._group: Optional[int] = None
        self._finished = FinishedList(directory, cluster)
        self._names_under_lock: Optional[list[str]] = None

    def acquire(self, wait: float = 0.0) -> None:
        """Create the directory, and lock out other runs on this host.

        :param wait: seconds to wait for another run to end; a manager whose failover is refused keeps retrying.
        :raises HaError: ``journal_unwritable``, or ``locked_here`` with the lock holder.
        """
        path = os.path.join(self.directory, LOCK)
        try:
            durable_file.make_directory(self.directory)
            # Files are opened relative to this descriptor, so replacing the directory later has no effect.
            self._directory_fd = os.open(self.directory, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC)
            self._share()
            self._lock = durable_file.open_file(
                LOCK, os.O_RDWR | os.O_CREAT, mode=self._mode, group=self._group, directory=self._directory_fd
            )
            _lock(self._lock, time.monotonic() + wait)
            since = time.strftime("%FT%TZ", time.gmtime())
            note = f"run {self.run_id} pid {os.getpid()} on {socket.gethostname()} since {since}"
            os.ftruncate(self._lock, 0)
            os.pwrite(self._lock, note.encode(), 0)
        except BlockingIOError as error:
            holder = os.pread(self._lock, 500, 0).decode("utf-8", "replace").strip() if self._lock is not None else ""
            self.release()
            raise HaError(
                "locked_here",
                f"another run on this host holds the lock for this cluster: {holder or 'unknown'}",
                evidence={"holder": holder, "path": path},
                next_step="Wait for it to finish, then run again.",
            ) from error
        except OSError as error:
            self.release()
            raise HaError(
                "journal_unwritable",
                f"cannot use the journal directory {self.directory}: {error.strerror}",
                evidence={"path": self.directory, "errno": error.errno},
                next_step="Free disk space or fix the directory's permissions. Nothing is changed without a journal.",
            ) from error

    def _share(self) -> None:
        """Share the directory with the group if the root journal directory has the setgid bit."""
        root = os.stat(self._root)
        if self._directory_fd is None or not root.st_mode & stat.S_ISGID:
            return
        self._mode, self._group = 0o660, root.st_gid
        if os.fstat(self._directory_fd).st_uid == os.geteuid():
            durable_file.set_permissions(self._directory_fd, 0o770, self._group)

    def unfinished(self) -> Optional[InterruptedRun]:
        """Return the newest interrupted run of this cluster, if any. Run IDs sort by time.

        :raises HaError: ``journal_damaged``, ``journal_unreadable``.
        """
        for name in self._finished.unlisted(self._others()):
            found = read_run(self.directory, name)
            if found is not None:
                return found
            self._finished.add(name)
        return None

    def of_previous_run(self, what: str) -> Optional[Mapping[str, Any]]:
        """Return the last record of this kind from the previous run, however that run ended.

        A refused run rolls back all its changes, but the servers may no longer show what it knew.
        """
        records = [r for name in self._others()[:1] for r in read_records(os.path.join(self.directory, name))]
        return next((r for r in reversed(records) if r["what"] == what), None)

    def _others(self) -> list[str]:
        """Return the journal file names of the other runs on this cluster, newest first."""
        if not os.path.lexists(self.directory):
            return []
        if self._names_under_lock is not None:
            return self._names_under_lock
        names = [name for name in list_journals(self.directory) if name != self._name]
        if self._lock is not None:  # no other run can begin
            self._names_under_lock = names
        return names

    def write(self, what: str, **values: Any) -> None:
        """Append one record and sync it to disk.

        :raises HaError: ``journal_unwritable``; the caller must not perform the step.
        """
        place = self._opened()
        record = json.dumps({"what": what, "at": time.time(), **values}, sort_keys=True, default=str) + "\n"
        try:
            if self._file is None:
                self._file = DurableFile.open(self._name, mode=self._mode, group=self._group, directory=place)
            self._file.append(record)
        except OSError as error:
            raise unwritable(self.path, error) from error

    def close_other(self, unfinished: InterruptedRun, how: str) -> None:
        """Mark an interrupted run as handled by this run.

        :raises HaError: ``journal_unwritable``.
        """
        place = self._opened()
        line = json.dumps({"what": END, "at": time.time(), "how": how, "by": self.run_id}) + "\n"
        try:
            other = DurableFile.open(os.path.basename(unfinished.path), create=False, directory=place)
            try:
                other.append(line)
            finally:
                other.close()
        except OSError as error:
            raise unwritable(unfinished.path, error) from error

    @property
    def begun(self) -> bool:
        """Return whether this run has written any record."""
        return self._file is not None

    def _opened(self) -> int:
        if self._directory_fd is None:
            raise defect("write to a journal that was not acquired")
        return self._directory_fd

    def release(self) -> None:
        if self._lock is not None:
            self._finished.save()
        if self._file is not None:
            self._file.close()
        for handle in (self._lock, self._directory_fd):
            if handle is not None:
                os.close(handle)
        self._file = self._lock = self._directory_fd = self._names_under_lock = None


def cluster_directory(directory: str, cluster: str) -> str:
    """Return the directory that holds the journals of one cluster."""
    return os.path.join(directory, _file_name(cluster))


def list_journals(place: str) -> list[str]:
    """Return the journal file names in a cluster's directory, newest first.

    :raises HaError: ``journal_unreadable``.
    """
    try:
        return sorted((name for name in os.listdir(place) if name.endswith(SUFFIX)), reverse=True)
    except OSError as error:
        raise unreadable(place, error) from error


def read_run(place: str, name: str) -> Optional[InterruptedRun]:
    """Return the interrupted run in a journal, or None if the run finished or never started.

    :raises HaError: ``journal_damaged``, ``journal_unreadable``.
    """
    path = os.path.join(place, name)
    records = read_records(path)
    if not records or records[-1]["what"] == END:
        return None
    return InterruptedRun(name[: -len(SUFFIX)], path, records)


def amend_report(directory: str, cluster: str, run_id: str, zero_loss: str, note: str) -> Optional[str]:
    """Append a corrected report to a finished run's journal. Return its path, or None if this host has no report.

    :raises HaError: ``journal_damaged``, ``journal_unreadable``, ``journal_unwritable``.
    """
    path = os.path.join(cluster_directory(directory, cluster), f"{_file_name(run_id)}{SUFFIX}")
    records = read_records(path) if os.path.exists(path) else ()
    if not records or records[-1]["what"] != END or "report" not in records[-1]:
        return None
    report = records[-1]["report"]
    if report.get("zero_loss") != zero_loss:
        report = {**report, "zero_loss": zero_loss, "notes": [*report.get("notes", ()), note]}
        try:
            with contextlib.closing(DurableFile.open(path, create=False)) as file:
                file.append(json.dumps({**records[-1], "at": time.time(), "report": report}, sort_keys=True) + "\n")
        except OSError as error:
            raise unwritable(path, error) from error
    return path


def _file_name(text: str) -> str:
    return "".join(c if c.isalnum() or c in "-_." else "_" for c in text) or "_"


def unwritable(path: str, error: OSError) -> HaError:
    """Convert an ``OSError`` from writing a journal."""
    return HaError(
        "journal_unwritable",
        f"cannot write the journal {path}: {error.strerror}",
        evidence={"path": path, "errno": error.errno},
        next_step="Free disk space on that file system or fix the file's permissions, then run again.",
    )


def unreadable(path: str, error: OSError) -> HaError:
    """Convert an ``OSError`` from reading another run's journal."""
    return HaError(
        "journal_unreadable",
        f"cannot read the journal {path}: {error.strerror}",
        evidence={"path": path, "errno": error.errno},
        next_step="The journal is needed to determine what that run did. Fix its permissions (the manager role shares"
        " the directory with its group), then run again.",
    )


def read_records(path: str) -> tuple[Mapping[str, Any], ...]:
    """Read the complete records of a journal, ignoring a last line that a crash left incomplete.

    :raises HaError: ``journal_damaged``, ``journal_unreadable``: what that run did is unknown.
    """
    records = []
    try:
        for line in durable_file.read_complete_lines(durable_file.open_file(path, os.O_RDONLY)):
            try:
                records.append(json.loads(line))
            except ValueError as error:
                raise HaError(
                    "journal_damaged",
                    f"line {len(records) + 1} of the journal {path} is not a valid record",
                    evidence={"path": path, "line": len(records) + 1},
                    next_step="Check manually how far that run got, then move the file away and run again.",
                ) from error
    except OSError as error:
        raise unreadable(path, error) from error
    return tuple(records)
