# SPDX-License-Identifier: BSD-2-Clause
"""Signals: flags that one session raises for others to poll, which need no commit and end with that session.

A signal is a named lock and a user variable of the same name. The lock is cheap to poll, and all that earlier releases
use. The variable shows the signal while an application holds that lock. Either counts only in a trusted session.
"""

from __future__ import annotations

from typing import Collection, Optional

from .administrators import read_administrators
from .session import Session

_OWN_USER = "CAST(SUBSTRING_INDEX(USER(), '@', 1) AS BINARY)"


def set_signal(session: Session, name: str, raised: bool, *, within: float) -> None:
    """Raise or lower a signal. Repeating either changes nothing."""
    take = f"(IS_USED_LOCK('{name}') <=> CONNECTION_ID() OR GET_LOCK('{name}', 0)) IS TRUE"
    release = f"IF(RELEASE_LOCK('{name}'), NULL, NULL)"
    session.execute(f"SET @`{name}` = {take if raised else release}", within=within)


def raised_by(name: str, users: Optional[Collection[str]]) -> str:
    """Return the SQL condition that one of these users has raised the signal; any user, if they are unknown."""
    if not users:
        return f"IS_USED_LOCK('{name}') IS NOT NULL"
    return _raised(name, ", ".join(f"X'{user.encode().hex()}'" for user in sorted(users)))


def raised_by_own_user(name: str) -> str:
    """Return the SQL condition that a session of the reader's own user has raised the signal."""
    return _raised(name, _OWN_USER)


def is_requested(session: Session, name: str, *, within: float) -> bool:
    """Return whether an administrator has raised a signal that is rare. It is seen only while its lock is in use."""
    if not session.one("SELECT IS_USED_LOCK(%s) AS holder", (name,), within=within)["holder"]:
        return False
    condition = raised_by(name, read_administrators(session, within=within))
    return bool(session.one(f"SELECT {condition} AS raised", within=within)["raised"])


def _raised(name: str, users: str) -> str:
    return (
        f"EXISTS (SELECT 1 FROM performance_schema.threads sender WHERE sender.PROCESSLIST_USER IN ({users})"
        f" AND (sender.PROCESSLIST_ID = IS_USED_LOCK('{name}')"
        " OR (SELECT VARIABLE_VALUE FROM performance_schema.user_variables_by_thread"
        f" WHERE THREAD_ID = sender.THREAD_ID AND VARIABLE_NAME = '{name}') IS NOT NULL))"
    )
