# SPDX-License-Identifier: BSD-2-Clause
"""Decide which sessions to end next while a server drains. Pure."""

from __future__ import annotations

import dataclasses
from typing import Optional

AFTER_TRANSACTION, AFTER_STATEMENT = 0.01, 0.1
"""Seconds in which another statement is likely: a pool resets the connection, or has just validated it."""
PRIMARY_PATIENCE = 0.15
"""Seconds for which a primary waits for sessions to go back to their pools, where their end causes no error."""
REPLICA_PATIENCE = 5.0
"""The same for a replica, whose drain delays no client."""


@dataclasses.dataclass(frozen=True)
class Activity:
    """What one client session is doing. ``thread`` is its ID in the Performance Schema.

    ``idle_for``: seconds since its last statement; None while one runs. ``busy_for``: the age of its transaction or
    statement. ``writes``: its transaction has changed or locked rows. ``at_gate``: it waits at the write gate.
    ``concluded``: its last statement was COMMIT or ROLLBACK. ``statement``: the event ID of that statement.
    """

    id: int
    thread: int
    user: str = ""
    host: str = ""
    idle_for: Optional[float] = None
    busy_for: float = 0.0
    in_transaction: bool = False
    writes: bool = False
    at_gate: bool = False
    concluded: bool = False
    statement: int = 0

    @property
    def is_unused(self) -> bool:
        return self.is_idle(AFTER_TRANSACTION if self.concluded else AFTER_STATEMENT)

    def is_idle(self, seconds: float) -> bool:
        return self.idle_for is not None and self.idle_for >= seconds

    def __str__(self) -> str:
        return f"{self.user}@{self.host} (session {self.id}, {self.busy_for:.0f} s)"


def ends_on_primary(session: Activity, elapsed: float, limit: float, *, had_turn: bool) -> bool:
    """Return whether to end a session now. The write gate is closed, so one without writes cannot commit any.

    A statement that is running may be a COMMIT that has released its locks and not replied yet.

    :param had_turn: it has been let through the gate, or has written, during this drain.
    """
    if session.writes:
        return session.is_idle(limit) or (elapsed >= limit and (session.at_gate or session.is_idle(0.0)))
    if elapsed < min(PRIMARY_PATIENCE, limit):
        return session.is_unused and not session.in_transaction
    return session.is_unused or (session.at_gate and (had_turn or elapsed >= limit))


def ends_on_replica(session: Activity, elapsed: float) -> bool:
    """Return whether to end a reader now. One that is never idle is ended when it has just begun something new."""
    if session.is_idle(REPLICA_PATIENCE) if session.in_transaction else session.is_unused:
        return True
    return elapsed >= REPLICA_PATIENCE and session.busy_for < AFTER_TRANSACTION
