# SPDX-License-Identifier: BSD-2-Clause
"""Tell the sessions of administrators from those of applications, by the privileges of their accounts.

Any account can take a named lock, set a user variable or claim a program name. An administrator is an account that can
set global variables, as every run and keeper can, or whose sessions cannot be killed.
"""

from __future__ import annotations

from typing import Optional

from .session import Session, StatementFailed

_ACCOUNTS = """WITH RECURSIVE administrator (user, host) AS (
        SELECT User, Host FROM mysql.user WHERE Super_priv = 'Y'
        UNION SELECT USER, HOST FROM mysql.global_grants WHERE PRIV IN ('SYSTEM_VARIABLES_ADMIN', 'SYSTEM_USER')
        UNION SELECT TO_USER, TO_HOST FROM administrator JOIN mysql.role_edges ON (FROM_USER, FROM_HOST) = (user, host))
    SELECT u.User AS user, u.User IN (SELECT user FROM administrator)
        OR u.User = SUBSTRING_INDEX(CURRENT_USER(), '@', 1) AS administrator FROM mysql.user u"""


def read_administrators(session: Session, *, within: float) -> Optional[frozenset[str]]:
    """Return the user names of the administrators; None if the grants cannot be read."""
    return frozenset(user for user, administers in _read(session, within).items() if administers) or None


def read_applications(session: Session, *, within: float) -> frozenset[str]:
    """Return the user names that are known not to be administrators."""
    return frozenset(user for user, administers in _read(session, within).items() if not administers)


def _read(session: Session, within: float) -> dict[str, bool]:
    try:
        return {str(row["user"]): bool(row["administrator"]) for row in session.query(_ACCOUNTS, within=within)}
    except StatementFailed:
        if not session.usable:
            raise
        return {}  # the account of an earlier release, or a witness
