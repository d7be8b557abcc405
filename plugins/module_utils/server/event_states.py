# SPDX-License-Identifier: BSD-2-Clause
"""Make scheduled events follow the primary, in both topologies.

An event is ENABLED or DISABLED only on the server where that statement ran. On the others both look alike, so the
primary records them in a replicated table, from which its successor restores them. An event that was altered after its
last record stays idle and is reported: running a job that was disabled on purpose would be worse.
"""

from __future__ import annotations

from typing import Mapping, NamedTuple, Optional

from . import host_report, out_of_band_heartbeat, scheduled_events, schema
from .scheduled_events import ENABLED, REPLICATED, Name
from .session import Session

TABLE, _FORMER_TABLE = f"{schema.SCHEMA}.event_state", f"{schema.SCHEMA}.group_event"
_CREATE = f"""CREATE TABLE IF NOT EXISTS {TABLE} (
        event_schema VARCHAR(64) COLLATE utf8mb4_0900_bin NOT NULL,
        event_name VARCHAR(64) COLLATE utf8mb4_0900_bin NOT NULL,
        enabled BOOLEAN NOT NULL,
        altered_at BIGINT NOT NULL,
        PRIMARY KEY (event_schema, event_name)
    ) ENGINE=InnoDB"""
_HAS_TABLE = (
    f"SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = '{schema.SCHEMA}' AND TABLE_NAME = 'event_state'"
)
_EVENTS = """SELECT EVENT_SCHEMA AS s, EVENT_NAME AS e, STATUS AS status, UNIX_TIMESTAMP(LAST_ALTERED) AS altered_at,
    LAST_ALTERED = NOW() AS fresh FROM information_schema.EVENTS"""


class Event(NamedTuple):
    """The state of a scheduled event on the local server.

    :param fresh: the event was altered in the current second, so another change would have the same ``altered_at``.
    """

    status: str
    altered_at: int
    fresh: bool = False


class Record(NamedTuple):
    """The state of a scheduled event as the primary recorded it in the replicated table.

    :param altered_at: None if the row comes from the table of an earlier release, which has no such column.
    """

    enabled: bool
    altered_at: Optional[int]


class Plan(NamedTuple):
    """What a primary must do. ``unknown``: idle events that may or may not have been enabled on its predecessor."""

    enable: list[Name]
    disable: list[Name]
    unknown: list[Name]
    record: dict[Name, Event]
    forget: list[Name]


def plan(events: Mapping[Name, Event], records: Mapping[Name, Record]) -> Plan:
    """Compare a primary's events with the records. Pure."""
    found = Plan([], [], [], {}, sorted(records.keys() - events.keys()))
    for name, event in sorted(events.items()):
        record = records.get(name)
        if event.status not in REPLICATED:
            if record != Record(event.status in ENABLED, event.altered_at):
                found.record[name] = event
        elif record is None or record.altered_at not in (None, event.altered_at):
            found.unknown.append(name)
        else:
            (found.enable if record.enabled else found.disable).append(name)
    return found


def read_records(session: Session, *, within: float) -> dict[Name, Record]:
    select = "SELECT event_schema AS s, event_name AS e, enabled, {} AS altered_at FROM {}"
    rows = schema.query_if_exists(session, select.format("altered_at", TABLE), within=within)
    if rows is None:
        rows = schema.query_if_exists(session, select.format("NULL", _FORMER_TABLE), within=within)
    return {(row["s"], row["e"]): Record(bool(row["enabled"]), row["altered_at"]) for row in rows or ()}


def _read_events(session: Session, within: float) -> dict[Name, Event]:
    rows = session.query(_EVENTS, within=within)
    return {(row["s"], row["e"]): Event(row["status"], int(row["altered_at"]), bool(row["fresh"])) for row in rows}


def read_plan(session: Session, *, within: float) -> Plan:
    events = _read_events(session, within)
    # Asking for a missing table every second would fill the server's error statistics.
    is_used = events or session.query(_HAS_TABLE, within=within)
    return plan(events, read_records(session, within=within) if is_used else {})


def are_recorded(session: Session, *, within: float) -> bool:
    """Return whether a successor of this primary would know the status of each of its events."""
    return not read_plan(session, within=within).record


def _describe_unknown(names: list[Name]) -> list[str]:
    return [
        f"event {'.'.join(name)} does not run, because no primary has recorded its status."
        " Run ALTER DEFINER = ... EVENT ... ENABLE or DISABLE"
        for name in names
    ]


def follow_primary(session: Session, serves: str, *, within: float) -> list[str]:
    """On the primary, restore the events' recorded status, and record changes. Return the problems.

    :param session: of an account that may alter the events of every definer.
    :param serves: an SQL condition that holds only on a primary that admits writes.
    """
    due = read_plan(session, within=within)
    problems = scheduled_events.enable_named(session, due.enable, within=within)[1]
    problems += scheduled_events.keep_disabled(session, due.disable, within=within)[1]
    if due.record or due.forget:
        schema.ensure_table(session, TABLE, _CREATE, within=within)
    rows = [(*name, each.status in ENABLED, each.altered_at) for name, each in due.record.items() if not each.fresh]
    if rows:
        values = ", ".join(["ROW(%s, %s, %s, %s)"] * len(rows))
        statement = f"REPLACE INTO {TABLE} SELECT * FROM (VALUES {values}) AS changed WHERE {serves}"
        session.execute(statement, [value for row in rows for value in row], within=within)
    for name in due.forget:
        statement = f"DELETE FROM {TABLE} WHERE event_schema = %s AND event_name = %s AND {serves}"
        session.execute(statement, name, within=within)
    return problems + _describe_unknown(due.unknown)


def after_promotion(session: Session, *, within: float) -> tuple[list[str], list[str]]:
    """Enable a new primary's events, and return those that run there, and the problems.

    Its keeper enables those that this account may not alter. Where no keeper has ever recorded any, all are enabled.
    """
    events = _read_events(session, within)
    if not events:
        return [], []
    records = read_records(session, within=within)
    has_keeper = out_of_band_heartbeat.keeper_variable(session, host_report.VARIABLE, within=within)
    if not records and not has_keeper:
        return scheduled_events.enable(session, within=within)
    due = plan(events, records)
    enabled, failures = scheduled_events.enable_named(session, due.enable, within=within)
    if has_keeper:
        running = {name for name, each in events.items() if each.status in ENABLED}
        enabled, failures = sorted(".".join(name) for name in running.union(due.enable)), []
    return enabled, failures + _describe_unknown(due.unknown)
