# SPDX-License-Identifier: BSD-2-Clause
"""Block all commits briefly (FLUSH TABLES WITH READ LOCK), so that snapshots open at a known GTID set."""

from __future__ import annotations

from contextlib import contextmanager
from typing import Callable, Iterator, NamedTuple

from ..errors import HaError
from ..mysql_errors import ER
from .session import Session, StatementFailed

LOCK_TIMEOUT = 2
"""Seconds that each attempt waits for a lock (``lock_wait_timeout``)."""
START_SNAPSHOT = "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY"
# An applier thread shows the user who started it, at least up to 8.0.33.
CLIENT_THREADS = (
    "PROCESSLIST_ID <> CONNECTION_ID() AND NAME NOT LIKE 'thread/sql/replica%' AND NAME NOT LIKE '%/slave%'"
)
_LONG_STATEMENTS = (
    "SELECT COUNT(*) AS number FROM performance_schema.threads WHERE PROCESSLIST_COMMAND IN ('Query', 'Execute')"
    f" AND {CLIENT_THREADS} AND PROCESSLIST_TIME >= "
)
HOLDER_TIMEOUT = 30
"""Seconds after which the server disconnects a holder that has hung or lost power, so that commits resume."""
_PAUSES = (0.0, 0.5, 1.0, 2.0, 4.0, 8.0)


class LockPolicy(NamedTuple):
    """How persistently to try for the global read lock.

    :param long_statement: the lock is postponed while a statement has been running for this many seconds.
    :param alternative: what the error advises the operator to use instead if all attempts fail.
    """

    attempts: int
    long_statement: int
    alternative: str


@contextmanager
def commits_blocked(
    session: Session, policy: LockPolicy, within: float, sleep: Callable[[float], None]
) -> Iterator[None]:
    """Hold the global read lock during the block.

    :raises HaError: ``snapshot_not_locked``.
    """
    session.execute(f"SET SESSION lock_wait_timeout = {LOCK_TIMEOUT}", within=within)
    for pause in _PAUSES[: policy.attempts]:
        sleep(pause)
        # The lock would wait for a long statement, and all writers for the lock. Readers of the same table would then
        # wait until the statement ends, even after the lock request has timed out.
        if int(session.one(f"{_LONG_STATEMENTS}{policy.long_statement}", within=within)["number"]):
            continue
        session.execute(f"SET @saved_wait_timeout = @@wait_timeout, wait_timeout = {HOLDER_TIMEOUT}", within=within)
        try:
            session.execute("FLUSH TABLES WITH READ LOCK", within=LOCK_TIMEOUT + within)
        except StatementFailed as error:
            if error.errno != ER.LOCK_WAIT_TIMEOUT:
                raise
        else:
            yield
            return
        finally:
            # Also after a timeout: the session keeps those component locks that it did acquire (observed on 9.7).
            release_lock(session, "UNLOCK TABLES", within)
            release_lock(session, "SET SESSION wait_timeout = @saved_wait_timeout", within)
    raise HaError(
        "snapshot_not_locked",
        f"cannot take a snapshot on {session.name}: long-running statements prevented FLUSH TABLES WITH READ LOCK",
        evidence={"member": session.name, "attempts": policy.attempts, "patience": LOCK_TIMEOUT},
        next_step=f"Run this again when SHOW PROCESSLIST shows no long-running statement, or use {policy.alternative}.",
    )


def release_lock(session: Session, sql: str, within: float) -> None:
    """Release a lock. If that fails, close the connection, which releases it too."""
    try:
        if session.usable:
            session.execute(sql, within=within)
    except HaError:
        session.close()
