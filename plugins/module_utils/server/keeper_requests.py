# SPDX-License-Identifier: BSD-2-Clause
"""Requests from a switchover to the keeper of a server, and its replies.

Each is JSON in a user variable of an administrator's session, so it needs no commit and ends with that session. A named
lock tells the keeper cheaply that there is a request. A keeper that takes requests always has a reply, at first empty.
"""

from __future__ import annotations

import json
from typing import Any, Mapping, Optional

from .administrators import read_administrators
from .session import Session
from .signals import set_signal

WARM, PREPARE, DRAIN = "warm", "prepare", "drain"
"""The ``step`` of a request, which also has an ``id`` and a ``limit`` in seconds. A reply has ``id`` and ``note``."""

_PENDING, _REQUEST, _REPLY = "lossless_ha.request_pending", "lossless_ha.request", "lossless_ha.reply"
_VALUES = """SELECT t.PROCESSLIST_USER AS user, v.VARIABLE_VALUE AS value
    FROM performance_schema.user_variables_by_thread v STRAIGHT_JOIN performance_schema.threads t USING (THREAD_ID)
    WHERE v.VARIABLE_NAME = %s AND t.PROCESSLIST_USER IN %s AND v.VARIABLE_VALUE IS NOT NULL ORDER BY THREAD_ID DESC"""

Message = Mapping[str, Any]


def send(session: Session, request: Optional[Message], *, within: float) -> None:
    """Replace this session's request. None withdraws it."""
    session.execute(f"SET @`{_REQUEST}` = %s", (request and json.dumps(request),), within=within)
    set_signal(session, _PENDING, request is not None, within=within)


def reply(session: Session, message: Message, *, within: float) -> None:
    session.execute(f"SET @`{_REPLY}` = %s", (json.dumps(message),), within=within)


def read_request(session: Session, *, within: float) -> Optional[Message]:
    pending = session.one("SELECT IS_USED_LOCK(%s) AS holder", (_PENDING,), within=within)["holder"]
    return _read(session, _REQUEST, within) if pending else None


def read_reply(session: Session, *, within: float) -> Optional[Message]:
    """Return the last reply; None if no keeper takes requests."""
    return _read(session, _REPLY, within)


def _read(session: Session, name: str, within: float) -> Optional[Message]:
    trusted = read_administrators(session, within=within)
    for row in session.query(_VALUES, (name, sorted(trusted)), within=within) if trusted else ():
        try:
            return dict(json.loads(row["value"]))
        except (TypeError, ValueError):
            continue
    return None
