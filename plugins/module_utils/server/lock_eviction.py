# SPDX-License-Identifier: BSD-2-Clause
"""Take a named lock away from applications, by killing their sessions that hold it or wait for it.

MySQL grants a named lock in the order of the requests. The caller therefore joins the queue first, so that an
application which reconnects ends up behind it.
"""

from __future__ import annotations

import concurrent.futures
from typing import Collection

from ..errors import HaError
from . import client_sessions
from .pool import in_background
from .session import Session

QUEUE_SECONDS = 1
_POLL_EVERY = 0.005
# Without the instrument for metadata locks, the waiting sessions are found one by one as they get the lock.
_RIVALS = """SELECT PROCESSLIST_ID AS id, PROCESSLIST_USER AS user FROM performance_schema.threads
    WHERE PROCESSLIST_ID = IS_USED_LOCK(%s) OR THREAD_ID IN (SELECT OWNER_THREAD_ID
        FROM performance_schema.metadata_locks WHERE OBJECT_TYPE = 'USER LEVEL LOCK' AND OBJECT_NAME = LOWER(%s))"""


def take(session: Session, second: Session, name: str, applications: Collection[str], *, within: float) -> bool:
    """Wait for the lock on ``session`` while ``second`` kills the rivals. Return whether the lock was taken."""
    statement = "SELECT GET_LOCK(%s, %s) AS got", (name, QUEUE_SECONDS)
    queued = in_background(lambda: session.one(*statement, within=QUEUE_SECONDS + within))
    try:
        while not queued.done():
            for rival in second.query(_RIVALS, (name, name), within=within):
                if rival["user"] in applications:
                    client_sessions.end(second, rival["id"], within=within)
            concurrent.futures.wait([queued], timeout=_POLL_EVERY)
    except HaError:
        session.abort()  # it must not get the lock unnoticed
        raise
    return bool(queued.result().get("got"))
