# SPDX-License-Identifier: BSD-2-Clause
"""What the rejoin service is doing, or why it has given up. It writes this file, and the keeper publishes it."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
from typing import Optional

from ..files import atomic_json

PATH = "/run/lossless-mysql-ha-rejoin.json"
RUNNING, RETRYING, GAVE_UP = "running", "retrying", "gave_up"
RESTARTED_WITHIN = 15.0
"""Seconds in which systemd starts the service again."""


@dataclasses.dataclass(frozen=True)
class Activity:
    """The state of the service.

    ``line``: the last line of its log. ``at``: when it wrote this. ``since``: when its first attempt began.
    Times are those of the host's monotonic clock.
    """

    state: str
    line: str
    pid: int
    at: float
    since: float

    def describe(self, now: float, is_alive: bool) -> tuple[str, float, str]:
        """Return ``rejoining``, ``rejoining_for`` and ``gave_up`` of the host report. Pure."""
        if self.state == GAVE_UP:
            return "", 0.0, self.line
        is_active = is_alive if self.state == RUNNING else now - self.at < RESTARTED_WITHIN
        return (self.line, round(now - self.since), "") if is_active else ("", 0.0, "")


def read(path: str = PATH) -> Optional[Activity]:
    try:
        with open(path, encoding="utf-8") as file:
            return Activity(**json.load(file))
    except (OSError, TypeError, ValueError):
        return None


def is_alive(activity: Activity) -> bool:
    return os.path.exists(f"/proc/{activity.pid}")


class Reporter:
    """Writes the file for one attempt of the service. A failure to write never stops a rejoin."""

    def __init__(self, now: float, path: str = PATH) -> None:
        before = read(path)
        is_retry = before is not None and before.state == RETRYING and now - before.at < RESTARTED_WITHIN
        self._path = path
        self._activity = before if before and is_retry else Activity(RUNNING, "it is checking the server", 0, now, now)
        self.report(RUNNING, now)

    def report(self, state: str, now: float, line: str = "") -> None:
        last = self._activity
        self._activity = Activity(state, line or last.line, os.getpid(), now, last.since)
        with contextlib.suppress(OSError):
            atomic_json.write(self._path, vars(self._activity), temporary=f"{self._path}.new", mode=0o644)

    def succeed(self) -> None:
        with contextlib.suppress(OSError):
            os.unlink(self._path)
