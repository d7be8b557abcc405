# SPDX-License-Identifier: BSD-2-Clause
"""Run a backup in a detached process, so that the caller may return or be killed.

Progress is written to a status file next to the backups. A caller that finds a backup running attaches to it.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import signal
import sys
import time
import traceback
from typing import Any, Callable, Mapping, Optional

from ..errors import HaError
from ..files import atomic_json
from ..server.deadline import Deadline

STATUS_FILE = "at_work.json"
_LOG = "at_work.log"
_WRITE_INTERVAL = 0.2
_POLL_INTERVAL = 0.1

Work = Callable[[Callable[[str], None]], Mapping[str, Any]]
"""The backup to run. It receives a progress callback and returns a JSON-serializable result."""


@dataclasses.dataclass(frozen=True)
class BackgroundState:
    """State of a background backup.

    ``run``: its ID; ``line``: its progress; ``result``: None until it has finished; ``joined``: another caller started
    it.
    """

    run: str
    line: str
    result: Optional[Mapping[str, Any]] = None
    joined: bool = False


def follow_in_background(full: str, work: Work, *, run: str, seconds: float) -> BackgroundState:
    """Follow a background backup for up to ``seconds``.

    :param full: the directory of the full backups.
    :param run: the ID of the backup to follow; empty to start one, unless one is running.
    :raises HaError: the backup's own error; ``backup_interrupted`` if it was killed.
    """
    path = os.path.join(full, STATUS_FILE)
    status, joined = _read(path), False
    if not run:
        joined = status.get("result", status.get("error")) is None and _is_running(status)
        run = str(status["run"]) if joined else _start_detached(full, work)
    for _poll in Deadline(seconds).polls(_POLL_INTERVAL):
        # Check before reading the status: a process that writes its result and exits in between was not killed.
        running = _is_running(_read(path))
        status = _read(path)
        if status.get("run") == run and status.get("error"):
            error = status["error"]
            raise HaError(error["code"], error["msg"], evidence=error["evidence"], next_step=error["next_step"])
        if status.get("run") == run and status.get("result") is not None:
            return BackgroundState(run, str(status["line"]), status["result"], joined)
        if status.get("run") != run or not running:
            raise HaError(
                "backup_interrupted",
                "the backup process was killed, or another backup has started since",
                evidence={"log": os.path.join(full, _LOG), "last": status.get("line", "")},
                next_step="Run the backup again; it removes the remains of this one.",
            )
    return BackgroundState(run, str(status["line"]), None, joined)


def clear_status(full: str) -> None:
    """Delete the status file and log of the last backup, unless it is still running."""
    if _is_running(_read(os.path.join(full, STATUS_FILE))):
        return
    for name in (STATUS_FILE, _LOG):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(os.path.join(full, name))


def kill_running(full: str, *, within: float) -> None:
    """Kill the running backup, if any. Callers that follow it get ``backup_interrupted``.

    :raises HaError: ``backup_interrupted`` if the process does not exit.
    """
    status = _read(os.path.join(full, STATUS_FILE))
    for _poll in Deadline(within).polls(_POLL_INTERVAL):
        if not _is_running(status):
            return
        # Its mysqld and other child processes die with it, and the next backup removes its remains.
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(status["pid"]), signal.SIGKILL)
    raise HaError(
        "backup_interrupted",
        f"process {status['pid']} is still running after SIGKILL",
        evidence={"pid": status["pid"], "last": status.get("line", "")},
        next_step="It is waiting for disk I/O. Run this again.",
    )


def _start_detached(full: str, work: Work) -> str:
    """Start the backup in a detached process (double fork) and return its ID."""
    run = f"{os.getpid()}.{time.time_ns()}"
    _write(full, {"run": run, "line": "starting", **_own_identity()})
    child = os.fork()
    if child:
        os.waitpid(child, 0)
        return run
    # The child never returns to the caller from here.
    try:
        os.setsid()
        if os.fork() == 0:
            _detach(os.path.join(full, _LOG))
            _work(full, run, work)
    finally:
        try:
            if (error := sys.exc_info()[1]) is not None:
                _report_crash(full, run, error)
        finally:
            os._exit(0)
    raise AssertionError("unreachable after os._exit")


def _report_crash(full: str, run: str, error: BaseException) -> None:
    os.write(2, traceback.format_exc().encode())
    log = os.path.join(full, _LOG)
    crash = HaError(
        "backup_interrupted",
        f"the background process failed with {type(error).__name__}",
        evidence={"log": log, "crashed": True},
        next_step=f"Read the traceback in {log}. If it shows no fault of the host, report it as a bug.",
    )
    _write(full, {"run": run, **_own_identity(), "line": "", "error": crash.as_result()})


def _detach(log: str) -> None:
    """Redirect the standard streams, so that a reader of the parent's output does not wait for this process."""
    devnull = os.open(os.devnull, os.O_RDWR)
    errors = os.open(log, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600)
    for number, handle in enumerate((devnull, devnull, errors)):
        os.dup2(handle, number)


def _work(full: str, run: str, work: Work) -> None:
    identity = {"run": run, **_own_identity()}
    written = [0.0]

    def report_progress(line: str) -> None:
        now = time.monotonic()
        if now - written[0] >= _WRITE_INTERVAL:
            written[0] = now
            _write(full, {**identity, "line": line})

    _write(full, {**identity, "line": "starting"})
    try:
        result = work(report_progress)
    except HaError as error:
        _write(full, {**identity, "line": "", "error": error.as_result()})
    else:
        _write(full, {**identity, "line": "", "result": result})


def _write(full: str, status: Mapping[str, Any]) -> None:
    """Replace the status file atomically. It is not synced: it is not needed after a power loss."""
    path = os.path.join(full, STATUS_FILE)
    atomic_json.write(path, status, temporary=f"{path}.{os.getpid()}", mode=0o600)


def _read(path: str) -> dict[str, Any]:
    try:
        with open(path, encoding="utf-8") as file:
            found = json.load(file)
    except (FileNotFoundError, ValueError):
        return {}
    return found if isinstance(found, dict) else {}


def _own_identity() -> dict[str, Any]:
    return {"pid": os.getpid(), "born": _start_time(os.getpid())}


def _is_running(status: Mapping[str, Any]) -> bool:
    start_time = _start_time(int(status.get("pid", 0)))
    return bool(start_time) and start_time == status.get("born")


def _start_time(pid: int) -> str:
    """Return the kernel's start time of a process, or "" if it does not exist or is a zombie.

    A PID alone does not identify a process, because PIDs are reused.
    """
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as file:
            fields = file.read().rpartition(")")[2].split()
            return "" if fields[0] in "ZX" else fields[19]
    except (OSError, IndexError):
        return ""
