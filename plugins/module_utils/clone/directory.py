# SPDX-License-Identifier: BSD-2-Clause
"""Clone a server into a directory on its own host, with a durable metadata record next to the directory.

The record (``<directory>.clone.json``) is written atomically before the copy (``begun``) and after it (``complete``).
This module never deletes anything.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import time
from typing import Any, Callable, Mapping, Optional

from ..errors import HaError
from ..files import durable_file
from ..gtid import GtidSet
from ..refusal import Refusal
from ..server.read import read_state
from ..server.session import Session
from ..units import format_size
from . import directory_plan as plan
from .copy import PreparedClone, Statement, Throttle, follow, set_limits, set_variables
from .facts import read_clone_facts, read_progress, server_uuid_of
from .progress import Progress


@dataclasses.dataclass(frozen=True)
class Request:
    """A local clone request. ``path``: the directory to create.

    Timeouts in seconds: ``within`` for one statement, ``clone_within`` without progress. For ``pause_after`` and
    ``under_way``, see ``replication/seed.py``.
    """

    path: str
    clone_user: str
    throttle: Throttle = Throttle()
    within: float = 15.0
    clone_within: float = 86400.0
    pause_after: float = 0.0
    under_way: Optional[PreparedClone] = None


@dataclasses.dataclass(frozen=True)
class DirectoryReport:
    """The module's result: what was done, or in check mode would be done."""

    changed: bool
    donor: str
    plan: tuple[str, ...]
    record: Mapping[str, Any] = dataclasses.field(default_factory=dict)
    under_way: Optional[PreparedClone] = None
    line: str = ""
    progress: Progress = Progress()
    before: str = ""
    after: str = ""

    def as_result(self) -> dict[str, Any]:
        return {
            "donor": self.donor,
            "finished": self.under_way is None,
            "plan": list(self.plan),
            "progress": dict(self.progress.as_result(), line=self.line),
            "record": dict(self.record),
            **({"under_way": self.under_way.as_dict()} if self.under_way else {}),
        }


def record_path(path: str) -> str:
    return path.rstrip("/") + ".clone.json"


def clone_into(connect: Callable[[], Session], request: Request, *, check_only: bool = False) -> DirectoryReport:
    """Clone the server into the directory, unless the directory already holds that clone.

    :param connect: opens a connection to the donor, which must run on this host.
    :raises HaError: a refusal, with all reasons in its evidence; ``clone_failed``; ``record_unwritable``.
    """
    session = connect()
    try:
        if request.under_way is not None:
            return _monitor(session, connect, request, request.under_way, None)
        state = read_state(session, within=request.within)
        facts = read_clone_facts(session, request.clone_user, within=request.within)
        path = os.path.normpath(request.path)
        verdict = plan.decide(state, facts, path, inspect_target(path, facts.variables.get("datadir", "")))
        if isinstance(verdict, Refusal):
            raise verdict.as_error()
        if isinstance(verdict, plan.Present):
            return DirectoryReport(False, state.name, (), verdict.record)
        if isinstance(verdict, plan.WaitForClone):
            begun = PreparedClone(state.name, opened=False)
            if check_only:
                return DirectoryReport(True, state.name, ("wait for the running clone",), progress=facts.clone)
            return _monitor(session, connect, request, begun, None)
        sentence = f"clone {state.name} into {path}, {format_size(verdict.data)}"
        planned = DirectoryReport(
            True,
            state.name,
            (sentence,),
            before=f"{path}: absent\n",
            after=f"{path}: a clone of {state.name}\n",
        )
        if check_only:
            return planned
        record = {
            "format": plan.FORMAT,
            "state": plan.BEGUN,
            "donor": state.name,
            "donor_uuid": state.server_uuid,
            "donor_version": state.version,
            "directory": path,
            "gtid_at_least": str(state.executed),
            "began": _timestamp(),
        }
        begun = PreparedClone(
            state.name,
            facts.clone.began,
            str(state.executed),
            set_limits(session, request.throttle, within=request.within),
            opened=False,
        )
        write_record(path, record)
        statement = Statement(
            connect(), "CLONE LOCAL DATA DIRECTORY = %s", (path,), within=request.clone_within
        ).start()
        report = _monitor(session, connect, request, begun, statement)
        return dataclasses.replace(report, plan=planned.plan, before=planned.before, after=planned.after)
    finally:
        session.close()


def _monitor(
    session: Session,
    connect: Callable[[], Session],
    request: Request,
    begun: PreparedClone,
    statement: Optional[Statement],
) -> DirectoryReport:
    latest: list[Any] = ["", Progress()]

    def on_progress(line: str, seen: Progress) -> None:
        latest[:] = [line, seen]

    def should_pause(_seen: Progress, seconds: float) -> bool:
        return bool(request.pause_after) and seconds >= request.pause_after

    path = os.path.normpath(request.path)
    done = follow(
        path,
        begun,
        lambda: session if session.usable else connect(),
        statement=statement,
        statement_within=request.within,
        clone_within=request.clone_within,
        restart_within=request.clone_within,
        replaces_data=False,
        should_pause=should_pause,
        report_progress=on_progress,
    )
    if isinstance(done, PreparedClone):
        return DirectoryReport(True, begun.donor, (), under_way=done, line=latest[0], progress=latest[1])
    set_variables(done, begun.settings, within=request.within)
    seen = read_progress(done, within=request.within)
    executed = str(done.one("SELECT @@GLOBAL.gtid_executed AS gtids", within=request.within)["gtids"])
    record = dict(read_record(path) or {})
    sync_tree(path)
    files, total_bytes = measure(path)
    record.update(
        state=plan.COMPLETE,
        gtid_at_most=str(GtidSet.parse(executed)),
        gtid_executed=seen.executed,
        binlog_file=seen.binlog_file,
        binlog_position=seen.binlog_position,
        files=files,
        bytes=total_bytes,
        ended=_timestamp(),
    )
    write_record(path, record)
    if done is not session:
        done.close()
    return DirectoryReport(True, begun.donor, (), record, progress=seen)


def _timestamp() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


# --- files -----------------------------------------------------------------------------------------------------------
def inspect_target(path: str, datadir: str) -> plan.TargetDirectory:
    """Inspect the target directory, its record and its file system."""
    parent = os.path.dirname(path) or "/"
    free = 0
    with contextlib.suppress(OSError):
        stats = os.statvfs(parent)
        free = stats.f_bavail * stats.f_frsize
    files, total_bytes = measure(path)
    return plan.TargetDirectory(
        server_uuid=server_uuid_of(datadir),
        parent=os.path.isdir(parent),
        exists=os.path.lexists(path),
        record=read_record(path),
        files=files,
        bytes=total_bytes,
        free=free,
        inside=bool(datadir) and os.path.realpath(path).startswith(os.path.realpath(datadir) + "/"),
    )


def measure(path: str) -> tuple[int, int]:
    """Return the number of files in a directory tree and their total size."""
    files = total_bytes = 0
    for directory, _directories, names in os.walk(path):
        for name in names:
            with contextlib.suppress(OSError):
                total_bytes += os.lstat(os.path.join(directory, name)).st_size
                files += 1
    return files, total_bytes


def sync_tree(path: str) -> None:
    """Flush the directory entries of the clone to disk. mysqld has already synced the file contents.

    :raises HaError: ``record_unwritable``.
    """
    try:
        for directory, _directories, _names in os.walk(path):
            durable_file.sync_directory(directory)
        durable_file.sync_directory(os.path.dirname(path) or "/")
    except OSError as error:
        raise _unwritable(path, error) from error


def read_record(path: str) -> Optional[dict[str, Any]]:
    """Return the clone record of a directory; None if it is missing or unreadable."""
    record = durable_file.read_json_or_empty(record_path(path))
    return record if record.get("format") == plan.FORMAT else None


def write_record(path: str, record: Mapping[str, Any]) -> None:
    """Write the clone record atomically and flush it to disk.

    :raises HaError: ``record_unwritable``.
    """
    target = record_path(path)
    temporary = f"{target}.{os.getpid()}.tmp"
    try:
        handle = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC | os.O_NOFOLLOW, 0o600)
        try:
            with os.fdopen(handle, "w", encoding="utf-8") as file:
                json.dump(record, file, indent=2, sort_keys=True)
                file.write("\n")
                file.flush()
                os.fsync(file.fileno())
            os.replace(temporary, target)
        except OSError:
            with contextlib.suppress(OSError):
                os.unlink(temporary)
            raise
        durable_file.sync_directory(os.path.dirname(target) or "/")
    except OSError as error:
        raise _unwritable(path, error) from error


def _unwritable(path: str, error: OSError) -> HaError:
    return HaError(
        "record_unwritable",
        f"cannot write the clone record of {path}: {error.strerror}",
        evidence={"directory": path, "record": record_path(path), "errno": error.errno},
        next_step="Fix the file system or the permissions. A directory without its record does not count as a clone.",
    )
