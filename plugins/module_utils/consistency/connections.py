# SPDX-License-Identifier: BSD-2-Clause
"""The connections of a run, configured for reading. A broken connection is reopened for the next table.

They are closed between the stages of a run (``close``), so there are no session settings to restore, and no restore can
fail.
"""

from __future__ import annotations

import time
from typing import Any, Callable, Mapping, Optional

from ..errors import HaError
from ..rows.session_settings import prepare
from ..server.session import Session
from ..topology.observe import Members

_RETRY_AFTER = 15.0
"""Seconds before an unreachable server is retried: each attempt delays the other servers."""


class Connections:
    """The connections of one pool, by server name."""

    def __init__(self, pool: Members, *, statement: float, clock: Callable[[], float] = time.monotonic) -> None:
        self._pool = pool
        self._statement = statement
        self._clock = clock
        self._ready: dict[str, Session] = {}
        self._failed: dict[str, tuple[float, HaError]] = {}

    def session(self, name: str, settings: Optional[Mapping[str, Any]] = None) -> Session:
        """Return the connection to a server. ``settings`` are extra session variables for a new connection.

        :raises HaError: the connection cannot be opened.
        """
        current = self._ready.get(name)
        if current is not None and current.usable:
            return current
        at, error = self._failed.get(name, (0.0, None))
        if error is not None and self._clock() - at < _RETRY_AFTER:
            raise error
        try:
            session = self._pool.session(name)
            prepare(session, statement=self._statement, settings=settings)
        except HaError as problem:
            self._failed[name] = (self._clock(), problem)
            raise
        self._failed.pop(name, None)
        self._ready[name] = session
        return session

    def close(self) -> None:
        """Close all connections; the servers roll back open transactions."""
        self._ready.clear()
        self._failed.clear()
        self._pool.close()
