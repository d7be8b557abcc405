# SPDX-License-Identifier: BSD-2-Clause
"""Resolve the deadlock that making a busy server read-only causes, and that MySQL does not detect.

``SET GLOBAL super_read_only`` waits for the running writes, and new ones wait for it. So a write that waits for a row
lock never ends if the lock's holder has sent another write. Each such waiter is disconnected, whoever the holder is:
the switchover would do that a moment later.
"""

from __future__ import annotations

import contextlib
import threading
from typing import Callable

from . import client_sessions
from .session import Session

_POLL_EVERY = 0.1
_WAITERS = """SELECT DISTINCT t.PROCESSLIST_ID AS id FROM performance_schema.data_lock_waits l
    STRAIGHT_JOIN performance_schema.threads t ON t.THREAD_ID = l.REQUESTING_THREAD_ID
    WHERE t.PROCESSLIST_USER <> 'system user'"""


def resolve(connect: Callable[[], Session], ended: threading.Event, *, within: float) -> None:
    """Kill the sessions that wait for a row lock, until ``ended`` is set."""
    if ended.wait(_POLL_EVERY):
        return
    with contextlib.closing(connect()) as session:
        while not ended.is_set():
            for row in session.query(_WAITERS, within=within):
                if not ended.is_set():
                    client_sessions.end(session, int(row["id"]), within=within)
            ended.wait(_POLL_EVERY)
