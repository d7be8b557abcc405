# SPDX-License-Identifier: BSD-2-Clause
"""Makes room for a joining member, or for the group service itself, on a server whose connections are used up.

Members talk over the client port, where MySQL reserves nothing for them. Raising ``max_connections`` alone would feed
the clients that are waiting, so for that time each account may also open only a few more connections. No session is
ended. Only the member's own service does this, because its unit restores both values if it dies.
"""

from __future__ import annotations

from typing import Callable

from ..flow_control.override import Override
from ..server.session import Session
from .flow_control import RUN_DIRECTORY

NEEDED = 8
"""The connections that one account may open meanwhile. A member needs fewer to join."""
NOTE = f"max_connections is reached; while a member or its service connects, each account gets only {NEEDED} more"
CONNECTED = "SELECT VARIABLE_VALUE + 0 FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Threads_connected'"

_TOTAL, _PER_ACCOUNT = (Override(name, RUN_DIRECTORY) for name in ("max_connections", "max_user_connections"))
_HIGHEST_LIMIT = 100000
_USE = f"""SELECT ({CONNECTED}) AS connected, COUNT(DISTINCT USER) AS users FROM performance_schema.accounts
    WHERE CURRENT_CONNECTIONS"""


def hold(session: Session, *, within: float) -> bool:
    """Adjust the connection limits so that enough connections are free, or restore them if the clients have left.

    :returns: whether the operator's limits are overridden now.
    """
    use = session.one(_USE, within=within)
    connected = int(use["connected"])

    def raise_limit(own: int) -> int:
        if own - connected >= NEEDED:
            _PER_ACCOUNT.restore(lambda: session)
            return own
        _PER_ACCOUNT.set(session, lambda limit: min(limit or NEEDED, NEEDED))
        # Accounts with a limit of their own ignore the global one, so the total is bounded too.
        return min(own + NEEDED * (int(use["users"]) + 4), _HIGHEST_LIMIT)

    _TOTAL.set(session, raise_limit)
    return is_held()


def is_held() -> bool:
    return _TOTAL.active or _PER_ACCOUNT.active


def release(session: Callable[[], Session]) -> None:
    """Restore the operator's limits. Connect only if they were replaced."""
    _TOTAL.restore(session)
    _PER_ACCOUNT.restore(session)
