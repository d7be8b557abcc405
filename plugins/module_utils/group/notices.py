# SPDX-License-Identifier: BSD-2-Clause
"""Messages to the group services, for times when nothing can be committed.

A notice is a user variable in its sender's sessions on all members, so it ends with its sender. Any client can set such
a variable, so only the sessions of the reader's own account and of the manager's count.
"""

from __future__ import annotations

from typing import Sequence

from ..server.pool import Pool
from ..server.session import Session

STEP_DOWN = "lossless_ha_step_down"
"""An operator asks the named primary to leave the group."""
COOLDOWN = "lossless_ha_cooldown"
"""The named member has given up the primary role, and its successor must not do so yet."""
ACKNOWLEDGED = "lossless_ha_acknowledged"
"""An operator has acknowledged the move from the named member, which ends its cooldown."""
HOLD = "lossless_ha_hold"
"""The manager is paused, so no live primary is to move by itself. It gives the reason in place of a name."""
JOINING = "lossless_ha_joining"
"""The named member is about to connect to the others."""

_READ = """SELECT SUBSTRING(v.VARIABLE_VALUE, LOCATE(' ', v.VARIABLE_VALUE) + 1) AS name
    FROM performance_schema.user_variables_by_thread v JOIN performance_schema.threads t USING (THREAD_ID)
    WHERE v.VARIABLE_NAME = %s AND t.PROCESSLIST_USER IN (%s, %s)
    AND SUBSTRING_INDEX(v.VARIABLE_VALUE, ' ', 1) + 0 > UNIX_TIMESTAMP()"""


def post(pool: Pool, on: Sequence[str], notice: str, name: str, seconds: float, *, within: float) -> None:
    """Post a notice about the member ``name`` on those members that answer. It expires by each server's own clock."""
    statement = f"SET @{notice} = CONCAT(UNIX_TIMESTAMP() + %s, ' ', %s)"
    pool.on_each(on, lambda session: session.execute(statement, (int(seconds), name), within=within), within=within)


def read(pool: Pool, on: Sequence[str], notice: str, *, within: float, manager: str = "") -> set[str]:
    """Return the members that this notice names on any of the members that answer."""

    def names(session: Session) -> list[str]:
        senders = (pool.login.user, manager or pool.login.user)
        return [row["name"] for row in session.query(_READ, (notice, *senders), within=within)]

    answers = pool.on_each(on, names, within=within).values()
    return {name for answer in answers if isinstance(answer, list) for name in answer}
