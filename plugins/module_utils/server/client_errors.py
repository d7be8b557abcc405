# SPDX-License-Identifier: BSD-2-Clause
"""Detect errors that keep applications out while the heartbeat commits, from the server's error counters. Pure.

A wrong password or a missing privilege is not among them: the server cannot tell it from the attempt of a stranger.
"""

from __future__ import annotations

import dataclasses
from typing import Mapping, NamedTuple, Optional

from ..mysql_errors import ER

RECENT = 5.0
"""Seconds for which an error counts after its counter was seen to rise."""


class ClientError(NamedTuple):
    """A kind of error that keeps applications out, with its cause.

    :param statement: the SQL statement that fixes or explains the error.
    :param of_server: the error is specific to this server; another server would not raise it.
    """

    cause: str
    statement: str
    of_server: bool = True


def _of_account(number: int, cause: str) -> tuple[int, ClientError]:
    accounts = (
        "SELECT USER, HOST, LAST_SEEN FROM performance_schema.events_errors_summary_by_account_by_error"
        f" WHERE ERROR_NUMBER = {number} AND SUM_ERROR_RAISED"
    )
    return number, ClientError(f"{cause} (error {number})", accounts, of_server=False)


KNOWN: Mapping[int, ClientError] = dict(
    [
        (ER.NEW_ABORTING_CONNECTION, ClientError("init_connect fails", "SELECT @@init_connect")),
        (ER.HOST_IS_BLOCKED, ClientError("max_connect_errors blocks a host", "TRUNCATE performance_schema.host_cache")),
        (
            ER.MAX_PREPARED_STMT_COUNT_REACHED,
            ClientError(
                "max_prepared_stmt_count is reached",
                "SET GLOBAL max_prepared_stmt_count = @@max_prepared_stmt_count + 16382",
            ),
        ),
        _of_account(ER.TOO_MANY_USER_CONNECTIONS, "an account has reached max_user_connections"),
        _of_account(ER.USER_LIMIT_REACHED, "an account has reached a resource limit"),
        _of_account(ER.MUST_CHANGE_PASSWORD, "a password has expired"),
        _of_account(ER.MUST_CHANGE_PASSWORD_LOGIN, "a password has expired"),
    ]
)

COUNTERS = f"""SELECT JSON_OBJECTAGG(ERROR_NUMBER, SUM_ERROR_RAISED)
    FROM performance_schema.events_errors_summary_global_by_error WHERE ERROR_NUMBER IN {tuple(KNOWN)}"""


@dataclasses.dataclass(frozen=True)
class ClientErrors:
    """One server's errors since it was first polled. ``of_server``: how many of them another would not have raised."""

    counters: Mapping[int, int] = dataclasses.field(default_factory=dict)
    rose_at: Mapping[int, float] = dataclasses.field(default_factory=dict)
    of_server: int = 0

    def after(self, counters: Mapping[int, int], now: float) -> ClientErrors:
        risen = {n: count - self.counters[n] for n, count in counters.items() if count > self.counters.get(n, count)}
        more = sum(count for number, count in risen.items() if KNOWN[number].of_server)
        return ClientErrors(counters, {**self.rose_at, **dict.fromkeys(risen, now)}, self.of_server + more)

    def recent(self, now: float) -> Optional[ClientError]:
        """Return an error that clients are getting, preferring those of the server."""
        return next((each for n, each in KNOWN.items() if n in self.rose_at and now - self.rose_at[n] < RECENT), None)
