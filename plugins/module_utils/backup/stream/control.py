# SPDX-License-Identifier: BSD-2-Clause
"""Start, stop and query the binlog archiver service on its host, for the module mysql_binlog_stream."""

from __future__ import annotations

import os
import time
from typing import Any, Callable, Mapping

from ...errors import HaError
from ...files import durable_file
from ...programs import commands
from ...server.deadline import Deadline
from ..repository import Repository
from .archive import STATUS
from .status import STOPPED, STREAMING

_MAX_STATUS_AGE = 5.0
"""Seconds after which a status counts as stale."""
_STATES = frozenset({"active", "activating", "reloading"})


def status(directory: str) -> dict[str, Any]:
    """Return the archiver's last status; empty if it never wrote one.

    :raises HaError: as ``Repository.open``.
    """
    return durable_file.read_json_or_empty(os.path.join(Repository.open(directory).stream, STATUS))


def runs(unit: str) -> bool:
    """Return whether the systemd unit is active, starting or reloading.

    :raises HaError: ``unit_failed``.
    """
    return _systemctl("is-active", unit, check=False) in _STATES


def start(unit: str, directory: str, within: float, clock: Callable[[], float] = time.time) -> Mapping[str, Any]:
    """Start the archiver and wait until it is streaming.

    :raises HaError: ``unit_failed``; ``stream_not_streaming``, with the archiver's status.
    """
    began = clock()
    _systemctl("enable", unit)
    _systemctl("start", unit)
    last_status: Mapping[str, Any] = {}
    for _poll in Deadline(within - (clock() - began), clock).polls(0.2):
        try:
            last_status = status(directory)
        except HaError as error:
            # The archiver creates the repository at its first start.
            if error.code != "repository_missing":
                raise
        if last_status.get("state") == STREAMING and float(last_status.get("at", 0)) >= began - _MAX_STATUS_AGE:
            return last_status
        if not runs(unit):
            break
    raise HaError(
        "stream_not_streaming",
        f"{unit} is not receiving the binlog: {last_status.get('message') or 'its status has no error message'}",
        evidence={"unit": unit, "status": dict(last_status)},
        next_step=f"Run journalctl -u {unit} to see what it is waiting for. It keeps retrying.",
    )


def stop(unit: str, directory: str) -> Mapping[str, Any]:
    """Stop and disable the archiver's unit. Return its last status, if any, with the state set to stopped.

    :raises HaError: ``unit_failed``.
    """
    _systemctl("disable", "--now", unit)
    last_status = status(directory)
    if last_status and last_status.get("state") != STOPPED:
        return dict(last_status, state=STOPPED)
    return last_status


def _systemctl(*arguments: str, check: bool = True) -> str:
    done = commands.run(["systemctl", *arguments], timeout=120)
    if done.error or (done.rc and check):
        raise HaError(
            "unit_failed",
            f"systemctl {' '.join(arguments)}: {done.cause}",
            evidence={"returncode": done.rc},
            next_step="Run the backup role on this host, which installs the unit.",
        )
    return done.stdout.strip()
