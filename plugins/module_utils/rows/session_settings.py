# SPDX-License-Identifier: BSD-2-Clause
"""Session settings that make reads on two servers comparable."""

from __future__ import annotations

from contextlib import contextmanager
from typing import Any, Iterator, Mapping, Optional

from ..errors import HaError
from ..server import dialect
from ..server.session import Session, StatementFailed
from .canonical import LARGEST_TEXT

_SETTINGS: Mapping[str, Any] = {
    "time_zone": "+00:00",
    "sql_mode": "ALLOW_INVALID_DATES",
    "transaction_isolation": "READ-COMMITTED",
    "sql_select_limit": (1 << 64) - 1,
    "innodb_lock_wait_timeout": 1,
    "lock_wait_timeout": 5,
}
"""Settings that make both servers read and compare values identically: TIMESTAMP in UTC, zero and invalid dates as
stored, only committed rows and all of them. Lock waits are short so that other sessions are not blocked. Generated
invisible primary keys are also shown, if the server has that setting."""
NO_EXECUTION_LIMIT = "/*+ MAX_EXECUTION_TIME(4294967295) */"
"""The hint for a SELECT with a ``StallTimeout`` in such a session. A limit of 0 would mean the session's."""
_LEAST_PACKET = 2 * LARGEST_TEXT
_KILLED_BEFORE = 0.9
"""Fraction of the timeout after which the server aborts a statement, before the connection is dropped."""


@contextmanager
def reading(session: Session, *, statement: float, settings: Optional[Mapping[str, Any]] = None) -> Iterator[None]:
    """Apply the comparison settings for the duration of the block, then restore the session's own.

    If restoring fails, the session is closed, so that its next user does not read with the wrong settings.

    :param statement: seconds after which the server aborts a SELECT.
    :param settings: additional or overriding session variables.
    :raises HaError: ``packet_too_small``; the session is unchanged.
    """
    desired = _session_settings(statement, settings, keys_hidden=_check_server(session, statement))
    shown = ", ".join(f"@@SESSION.{name} AS {name}" for name in desired)
    before = session.one(f"SELECT {shown}", within=statement)
    _set(session, desired, statement)
    try:
        yield
    finally:
        if session.usable:
            try:
                _set(session, {name: before[name] for name in desired}, statement)
            except StatementFailed:
                session.close()


def prepare(session: Session, *, statement: float, settings: Optional[Mapping[str, Any]] = None) -> None:
    """Apply the settings of ``reading`` without restoring them, for a session that is closed afterwards."""
    _set(session, _session_settings(statement, settings, keys_hidden=_check_server(session, statement)), statement)


_SERVER_CHECK = (
    "SELECT @@SESSION.max_allowed_packet AS packet, (SELECT COUNT(*) FROM performance_schema.session_variables"
    f" WHERE VARIABLE_NAME = '{dialect.SHOW_GENERATED_KEYS}') AS hidden"
)


def _check_server(session: Session, statement: float) -> bool:
    """Reject a small max_allowed_packet: larger JSON values are returned empty, and two empty values would match.

    :returns: whether this server can hide generated invisible primary keys.
    """
    row = session.one(_SERVER_CHECK, within=statement)
    packet = int(row["packet"])
    if packet < _LEAST_PACKET:
        raise HaError(
            "packet_too_small",
            f"cannot compare rows on {session.name}:"
            f" JSON values above max_allowed_packet ({packet} bytes) read as empty",
            evidence={"member": session.name, "max_allowed_packet": packet, "least": _LEAST_PACKET},
            next_step=f"Run SET GLOBAL max_allowed_packet = {_LEAST_PACKET} (or more) on that server.",
        )
    return bool(row.get("hidden"))


def _session_settings(
    statement: float, settings: Optional[Mapping[str, Any]], *, keys_hidden: bool
) -> Mapping[str, Any]:
    shown = {dialect.SHOW_GENERATED_KEYS: 1} if keys_hidden else {}
    return {**_SETTINGS, **shown, "max_execution_time": int(statement * 1000 * _KILLED_BEFORE), **(settings or {})}


def _set(session: Session, settings: Mapping[str, Any], within: float) -> None:
    desired = ", ".join(f"SESSION {name} = %s" for name in settings)
    session.execute(f"SET {desired}", tuple(settings.values()), within=within)
