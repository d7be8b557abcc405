# SPDX-License-Identifier: BSD-2-Clause
"""Change the status of scheduled events, keeping their definers."""

from __future__ import annotations

from typing import Iterable, Sequence

from ..sql_text import identifier
from .dialect import version_tuple
from .session import Row, Session, StatementFailed

Name = tuple[str, str]
"""An event's schema and name."""

_DISABLED = ("DISABLED",)
ENABLED = ("ENABLED",)
REPLICATED = ("REPLICA_SIDE_DISABLED", "SLAVESIDE_DISABLED")
"""The status of an event on a replica, by its current and its former name."""


def enable(session: Session, *, within: float) -> tuple[list[str], list[str]]:
    """Enable the events that replication left disabled.

    :returns: the changed events, and a message for each that could not be changed.
    """
    return _alter(session, _events(session, REPLICATED, within), "ENABLE", within)


def enable_named(session: Session, names: Iterable[Name], *, within: float) -> tuple[list[str], list[str]]:
    """Enable each named event that replication left disabled. Return the same as ``enable``."""
    wanted = set(names)
    rows = _events(session, REPLICATED, within) if wanted else []
    return _alter(session, [row for row in rows if (row["s"], row["e"]) in wanted], "ENABLE", within)


def disable(session: Session, *, within: float) -> tuple[list[str], list[str]]:
    """Disable every event, so that no promotion enables it either. Returns what ``enable`` does."""
    return _alter(session, _events(session, (*ENABLED, *REPLICATED), within), "DISABLE", within)


def read_disabled(session: Session, *, within: float) -> list[Name]:
    """Return the events that were disabled on this server. Only a primary can tell: a replica marks all alike."""
    return [(str(row["s"]), str(row["e"])) for row in _events(session, _DISABLED, within)]


def read_enabled(session: Session, *, within: float) -> list[Name]:
    return [(str(row["s"]), str(row["e"])) for row in _events(session, ENABLED, within)]


def keep_disabled(session: Session, names: Iterable[Sequence[str]], *, within: float) -> tuple[list[str], list[str]]:
    """Disable each named event that exists, so that no promotion enables it. Return the same as ``enable``."""
    wanted = {tuple(name) for name in names}
    rows = _events(session, (*ENABLED, *REPLICATED), within) if wanted else []
    return _alter(session, [row for row in rows if (row["s"], row["e"]) in wanted], "DISABLE", within)


def disable_on_replica(session: Session, *, within: float) -> tuple[list[str], list[str]]:
    """Give the enabled events the status that they have on a replica. Returns what ``enable`` does."""
    role = "REPLICA" if version_tuple(session.version) >= (8, 2) else "SLAVE"
    return _alter(session, _events(session, ENABLED, within), f"DISABLE ON {role}", within)


def _events(session: Session, statuses: Sequence[str], within: float) -> list[Row]:
    return session.query(
        "SELECT EVENT_SCHEMA AS s, EVENT_NAME AS e, DEFINER AS d FROM information_schema.EVENTS"
        f" WHERE STATUS IN ({', '.join(map(repr, statuses))})",
        within=within,
    )


def _alter(session: Session, rows: Sequence[Row], clause: str, within: float) -> tuple[list[str], list[str]]:
    changed, failures = [], []
    for row in rows:
        user, _at, host = str(row["d"]).rpartition("@")
        event = f"{row['s']}.{row['e']}"
        try:
            session.execute(
                f"ALTER DEFINER = {identifier(user)}@{identifier(host)}"
                f" EVENT {identifier(str(row['s']))}.{identifier(str(row['e']))} {clause}",
                within=within,
            )
        except StatementFailed as error:
            if error.code != "sql_error":
                raise
            failures.append(f"cannot {clause.split()[0].lower()} event {event}: {error.message}")
        else:
            changed.append(event)
    return changed, failures
