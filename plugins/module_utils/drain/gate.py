# SPDX-License-Identifier: BSD-2-Clause
"""The write gate: make statements that change data wait, while reads and COMMIT continue.

Such statements queue behind a *pending* request for the global read lock. One session keeps requesting that lock, and
another keeps it from being granted with a locking read that sleeps. So no table is flushed, and no setting changes.
If this process hangs or dies, the request times out before the sleep ends.
"""

from __future__ import annotations

import contextlib
import math
import threading
from typing import Callable

from ..errors import HaError
from ..mysql_errors import ER
from ..server import client_sessions
from ..server.deadline import Deadline
from ..server.schema import SCHEMA
from ..server.session import Session, StatementFailed
from .activity import AT_GATE, WITHIN

_SLEEP = f"SELECT SLEEP(%s) FROM (SELECT 1) one LEFT JOIN {SCHEMA}.heartbeat h ON FALSE FOR UPDATE OF h"
_SLEEPER_HAS_LOCK = """SELECT 1 FROM performance_schema.metadata_locks
    WHERE OBJECT_TYPE = 'GLOBAL' AND LOCK_STATUS = 'GRANTED' AND OWNER_THREAD_ID = PS_THREAD_ID(%s)"""
_WAITING = f"SELECT PROCESSLIST_ID AS id FROM performance_schema.threads WHERE PROCESSLIST_STATE = '{AT_GATE}'"
_LOCK_SECONDS = 0.5


class WriteGate:
    """A gate for one drain of ``seconds``. ``control`` is the caller's session. The methods raise ``HaError``."""

    def __init__(self, control: Session, connect: Callable[[], Session], seconds: float) -> None:
        self._control, self._timeout = control, math.ceil(seconds) + 1
        self._sleeper, self._requester = connect(), connect()
        self._sleeper_id, self._requester_id = self._sleeper.thread_id, self._requester.thread_id
        self._sleeper.execute("SET SESSION max_execution_time = 0", within=WITHIN)
        self._requester.execute("SET SESSION lock_wait_timeout = %s", (self._timeout,), within=WITHIN)
        self._sleeping = threading.Thread(target=self._sleep, name="gate-sleeper", daemon=True)
        self._requesting = threading.Thread(target=self._request)

    def close(self) -> None:
        """Return once no further write can start."""
        if self._sleeping.ident is None:
            self._sleeping.start()
        if not self._requesting.is_alive():
            # A statement that was let through seems to wait until its thread runs, and would pass for a harmless one.
            self._await(lambda: not self._waiting())
            self._await(lambda: self._control.query(_SLEEPER_HAS_LOCK, (self._sleeper_id,), within=WITHIN))
            self._requesting = threading.Thread(target=self._request, name="gate", daemon=True)
            self._requesting.start()
        self._await(lambda: self._requester_id in self._waiting())

    def open(self) -> None:
        if self._requesting.is_alive():
            client_sessions.end(self._control, self._requester_id, within=WITHIN, only_statement=True)
            self._requesting.join(self._timeout + WITHIN)

    def remove(self) -> None:
        """Open the gate for good. If that fails, the sleep must run out, or the lock would be granted."""
        with contextlib.suppress(HaError):
            self.open()
            if self._sleeping.is_alive():
                client_sessions.end(self._control, self._sleeper_id, within=WITHIN, only_statement=True)
                self._sleeping.join(WITHIN)
        for session in (self._requester, self._sleeper):
            session.abort()
            session.close()

    def _sleep(self) -> None:
        with contextlib.suppress(HaError):
            self._sleeper.execute(_SLEEP, (2 * self._timeout,), within=2 * self._timeout + WITHIN)

    def _request(self) -> None:
        try:
            self._requester.execute("FLUSH TABLES WITH READ LOCK", within=self._timeout + WITHIN)
        except StatementFailed as error:
            if error.errno == ER.QUERY_INTERRUPTED:
                return
        self._requester.close()

    def _waiting(self) -> set[int]:
        return {row["id"] for row in self._control.query(_WAITING, within=WITHIN)}

    @staticmethod
    def _await(holds: Callable[[], object]) -> None:
        if not Deadline(_LOCK_SECONDS).wait_until(holds, 0.0005):
            raise HaError(
                "writes_not_blocked",
                "the keeper cannot hold back new writes",
                next_step="Unless another session has the global read lock, run the playbook site, which grants"
                " FLUSH_TABLES, and leave the Performance Schema instrument wait/lock/metadata/sql/mdl enabled.",
            )
