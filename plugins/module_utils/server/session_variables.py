# SPDX-License-Identifier: BSD-2-Clause
"""The session variables that every connection of the collection sets first.

A session inherits the server's global values, which the operator controls, and the effects of ``init_connect``. The
collection's statements behave the same everywhere only if they depend on no inherited value. Every variable here exists
from 8.0.26, and any account may set it for its own session (reference manual, "System Variable Privileges"), so none of
them can make a login fail.
"""

from __future__ import annotations

from typing import Any, Mapping

WAIT_TIMEOUT = 28800
"""Idle timeout in seconds. It is long because a run keeps its connections open while a server is cloned."""
LONGEST_WAIT_TIMEOUT = 31_536_000
"""For a connection that is idle while a whole server is dumped or loaded."""

VARIABLES: Mapping[str, Any] = {
    # A statement that returned is committed. The keeper's lease and a term's first membership record depend on this.
    "autocommit": 1,
    "completion_type": "NO_CHAIN",
    "transaction_read_only": 0,
    # READ UNCOMMITTED would show rows that are still waiting for their acknowledgement.
    "transaction_isolation": "REPEATABLE-READ",
    # Fix the quoting of strings and identifiers, also in SHOW output. A string that is too long is an error.
    "sql_mode": "ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO"
    ",NO_ENGINE_SUBSTITUTION",
    "sql_quote_show_create": 1,
    # Local time is ambiguous for one hour a year, and heartbeat age is measured in tenths of a second.
    "time_zone": "+00:00",
    # No limits on rows, value length or execution time: each statement has its own deadline.
    "sql_select_limit": (1 << 64) - 1,
    "sql_big_selects": 1,
    "group_concat_max_len": 1 << 20,
    "max_execution_time": 0,
    "sql_safe_updates": 0,
    "sql_auto_is_null": 0,
    "lc_messages": "en_US",
    "wait_timeout": WAIT_TIMEOUT,
}


def statement(settings: Mapping[str, Any]) -> tuple[str, tuple[Any, ...]]:
    """Return the SET statement that initializes a session, and the values to bind.

    :param settings: variables for this session that extend or override ``VARIABLES``.
    """
    variables = {**VARIABLES, **settings}
    assignments = ", ".join(f"SESSION {name} = %s" for name in variables)
    return f"SET NAMES utf8mb4 COLLATE utf8mb4_0900_ai_ci, {assignments}", tuple(variables.values())
