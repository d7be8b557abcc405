# SPDX-License-Identifier: BSD-2-Clause
"""Reading and waiting for a server's executed GTID set."""

from __future__ import annotations

from ..gtid import GtidSet
from .session import Session

_MAX_EXECUTION_TIME_MS = 4_294_967_295
"""The largest statement time limit that the server accepts, in milliseconds."""


def executed(session: Session, *, within: float) -> str:
    """Return the server's current ``gtid_executed``, as the server formats it."""
    return str(session.one("SELECT @@GLOBAL.gtid_executed AS gtids", within=within)["gtids"])


def read_executed(session: Session, *, within: float) -> GtidSet:
    return GtidSet.parse(executed(session, within=within))


def wait_executed(session: Session, gtids: str, *, timeout: float, statement: float) -> bool:
    """Wait up to ``timeout`` seconds for the server to execute ``gtids``, and return whether it did.

    ``statement``: additional seconds allowed for the response.
    """
    within = timeout + statement
    # The session's or server's max_execution_time applies to SELECT, and may be shorter than the timeout. A hint of 0
    # would not lift it: 0 means the session's value (seen on 9.7).
    limit = min(max(int(within * 1000), 1), _MAX_EXECUTION_TIME_MS)
    late = session.one(
        f"SELECT /*+ MAX_EXECUTION_TIME({limit}) */ WAIT_FOR_EXECUTED_GTID_SET(%s, %s) AS late",
        (gtids, round(max(timeout, 0.001), 3)),
        within=within,
    )["late"]
    return late is not None and not int(late)
