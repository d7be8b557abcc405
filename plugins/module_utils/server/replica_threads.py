# SPDX-License-Identifier: BSD-2-Clause
"""STOP REPLICA for callers that need both threads off, whatever ``rpl_stop_replica_timeout`` is."""

from __future__ import annotations

from typing import Optional

from ..mysql_errors import ER
from .deadline import Deadline
from .session import Session, StatementFailed

STOP_TIMED_OUT = frozenset({ER.STOP_REPLICA_SQL_THREAD_TIMEOUT, ER.STOP_REPLICA_IO_THREAD_TIMEOUT})
"""Errors of a STOP REPLICA that timed out (rpl_stop_replica_timeout). The thread still stops by itself."""


def stop(session: Session, channel: Optional[str] = None, *, within: float) -> None:
    """Stop one channel, or all. The statement is repeated while a thread is busy, for at most ``within`` seconds."""
    statement, values = ("STOP REPLICA", ()) if channel is None else ("STOP REPLICA FOR CHANNEL %s", (channel,))
    deadline = Deadline(within)
    while True:
        try:
            session.execute(statement, values, within=deadline.for_polling)
            return
        except StatementFailed as error:
            if error.errno not in STOP_TIMED_OUT or deadline.over:
                raise
