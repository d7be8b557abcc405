# SPDX-License-Identifier: BSD-2-Clause
"""Run ``inspection.py`` when its result may have changed. Otherwise a poll costs one query and a few ``stat`` calls."""

from __future__ import annotations

import os
import threading
from typing import Any, Callable, Mapping, Optional, Sequence

from ..files import durable_file
from ..programs import commands
from ..server.session import Session
from .config import WITHIN
from .findings import Finding

UNIT = "lossless-mysql-ha-inspection.service"
RESULT = "/run/lossless-mysql-ha-inspection.json"
NOT_CHECKED = "settings_not_checked"
UPDATE_PENDING = "update_pending"
MODE_SET_AT = """(SELECT CONCAT(UNIX_TIMESTAMP(SET_TIME)) FROM performance_schema.variables_info
    WHERE VARIABLE_NAME = 'gtid_mode' AND VARIABLE_SOURCE = 'DYNAMIC')"""
_UNIT_FILE = f"/etc/systemd/system/{UNIT}"
_POLL_EVERY, _AFTER_FINDING, _AT_LEAST_EVERY = 10.0, 30.0, 600.0
_SIGNS = f"""SELECT @@GLOBAL.gtid_mode AS mode, {MODE_SET_AT} AS set_at,
    (SELECT SUM(CRC32(CONCAT(VARIABLE_NAME, VARIABLE_VALUE))) FROM performance_schema.persisted_variables) AS kept"""


def run_unit() -> Mapping[str, Any]:
    """Run the inspection, and return its result. That is empty until the role server has installed the unit."""
    if not os.path.exists(_UNIT_FILE):
        return {}
    done = commands.run(["systemctl", "start", UNIT], timeout=None)
    return {"error": done.cause} if done.rc else durable_file.read_json_or_empty(RESULT)


def _identify(path: str) -> Optional[tuple[int, int]]:
    try:
        found = os.stat(path)
    except OSError:
        return None
    return found.st_ino, found.st_ctime_ns


class InspectionTrigger:
    """Starts an inspection in the background when one is due, and keeps its result.

    ``findings`` holds the findings of the last inspection. ``thread`` is the thread that waits for the current
    inspection.
    """

    def __init__(self, inspect: Callable[[], Mapping[str, Any]] = run_unit) -> None:
        self._inspect = inspect
        self._session: Optional[Session] = None
        self._signs: object = None
        self._paths: Sequence[str] = ()
        self._poll_at = self._began_at = 0.0
        self._failures = 0
        self.thread: Optional[threading.Thread] = None
        self.findings: Sequence[Finding] = ()

    def poll(self, session: Session, now: float) -> None:
        """Start an inspection if none is running, and either its inputs have changed or its interval has passed.

        A new session counts as a change, because the server may have restarted.
        """
        if (self.thread and self.thread.is_alive()) or (session is self._session and now < self._poll_at):
            return
        row = session.one(_SIGNS, within=WITHIN)
        self._session, self._poll_at = session, now + _POLL_EVERY
        signs = (session, row, [_identify(path) for path in (_UNIT_FILE, *self._paths)])
        is_urgent = any(code != UPDATE_PENDING for code, _text in self.findings)
        pause = _AFTER_FINDING if is_urgent or self._failures or row["mode"] != "ON" else _AT_LEAST_EVERY
        if signs != self._signs or now >= self._began_at + pause or self._failures == 1:
            self._signs, self._began_at = signs, now
            self.thread = threading.Thread(target=self._run, name="inspection", daemon=True)
            self.thread.start()

    def _run(self) -> None:
        result = self._inspect()
        found = [(str(code), str(text)) for code, text in result.get("findings", ())]
        self._failures = self._failures + 1 if result.get("error") else 0
        # A restart or a clone can interrupt an inspection.
        if self._failures > 2:
            found.append((NOT_CHECKED, f"its next start or its binlog is not checked: {result['error']}"))
        self.findings, self._paths = found, result.get("paths") or self._paths
