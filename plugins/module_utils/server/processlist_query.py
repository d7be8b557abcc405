# SPDX-License-Identifier: BSD-2-Clause
"""Queries of ``information_schema.PROCESSLIST`` and ``INNODB_TRX``, with a fallback for unconvertible statement text.

Both tables hold the text of each running statement in a utf8mb3 column. While a statement contains an emoji or a binary
value, MySQL 9.7 fails every query of these tables, whichever columns it selects. A commit that waits for its
acknowledgement prolongs this for the whole wait.
"""

from __future__ import annotations

from typing import Any, Sequence

from ..mysql_errors import ER
from .deadline import Deadline
from .session import Row, Session, StatementFailed


def query(session: Session, sql: str, fallback: str, values: Sequence[Any] = (), *, within: float) -> list[Row]:
    """Run ``sql``. On a conversion error run ``fallback``, its closest equivalent in ``performance_schema``."""
    deadline = Deadline(within)
    try:
        return session.query(sql, values, within=within)
    except StatementFailed as error:
        if error.errno != ER.CANNOT_CONVERT_STRING:
            raise
    return session.query(fallback, values, within=deadline.left)
