# SPDX-License-Identifier: BSD-2-Clause
"""What the stall watch reads from a member. It uses only performance_schema, which answers while InnoDB is stuck."""

from __future__ import annotations

import time

from ..gtid import GtidSet
from ..server import write_stall, write_stall_queries
from ..server.session import Session, StatementFailed
from .heartbeat import SERVES
from .stall import Vitals

_BLOCKED_BY_SWITCHOVER = 4094
_READ = f"""SELECT {SERVES} AS serves, @@GLOBAL.gtid_executed AS executed,
    (SELECT PROCESSLIST_STATE FROM performance_schema.threads WHERE PROCESSLIST_ID = %s) AS state,
    EXISTS (SELECT 1 FROM performance_schema.threads
        WHERE NAME = 'thread/group_rpl/THD_group_action_coordinator') AS reconfiguring"""
_ROUTERS = """SELECT HOST AS host, COUNT_STAR AS queries
    FROM performance_schema.events_statements_summary_by_account_by_event_name
    WHERE USER = %s AND EVENT_NAME = 'statement/sql/select'"""


def read(session: Session, router_user: str, stuck_heartbeat: int = 0, *, within: float) -> Vitals:
    """Read a member's vitals. If a switchover blocks the query, report only that the group is reconfiguring.

    :param stuck_heartbeat: the heartbeat's connection ID, if the heartbeat is overdue or slow. All sessions are then
        read.
    """
    try:
        return _read(session, router_user, stuck_heartbeat, within)
    except StatementFailed as error:
        if error.errno != _BLOCKED_BY_SWITCHOVER:
            raise
    return Vitals(write_stall.Activity(time.monotonic()), reconfiguring=True)


def _read(session: Session, router_user: str, stuck_heartbeat: int, within: float) -> Vitals:
    row = session.one(_READ, (stuck_heartbeat,), within=within)
    routers = session.query(_ROUTERS, (router_user,), within=within) if router_user else []
    return Vitals(
        write_stall_queries.read_activity(session, time.monotonic(), stalled=bool(stuck_heartbeat), within=within),
        bool(int(row["serves"])),
        len(GtidSet.parse(row["executed"])),
        row["state"] or "",
        bool(row["reconfiguring"]),
        {each["host"]: int(each["queries"]) for each in routers},
    )
