# SPDX-License-Identifier: BSD-2-Clause
"""What the stall watch reads from a member. It uses only performance_schema, which answers while InnoDB is stuck."""

from __future__ import annotations

import dataclasses
import time
from typing import Mapping

from ..gtid import GtidSet
from ..server import write_stall, write_stall_queries
from ..server.session import Session, StatementFailed
from .heartbeat import SERVES

_BLOCKED_BY_SWITCHOVER = 4094
_READ = f"""SELECT {SERVES} AS serves, @@GLOBAL.gtid_executed AS executed,
    (SELECT PROCESSLIST_STATE FROM performance_schema.threads WHERE PROCESSLIST_ID = %s) AS state,
    EXISTS (SELECT 1 FROM performance_schema.threads
        WHERE NAME = 'thread/group_rpl/THD_group_action_coordinator') AS reconfiguring"""
_ROUTERS = """SELECT HOST AS host, COUNT_STAR AS queries
    FROM performance_schema.events_statements_summary_by_account_by_event_name
    WHERE USER = %s AND EVENT_NAME = 'statement/sql/select'"""


@dataclasses.dataclass(frozen=True)
class Vitals:
    """One member's signs of life.

    :param serves: it is a primary that admits writes.
    :param commits: the number of transactions that it has executed.
    :param reconfiguring: the group is changing its primary or its mode on request.
    :param router_queries: how often the Routers of each host have queried it.
    """

    activity: write_stall.Activity
    serves: bool = True
    commits: int = 0
    heartbeat_state: str = ""
    reconfiguring: bool = False
    router_queries: Mapping[str, int] = dataclasses.field(default_factory=dict)


def read(session: Session, router_user: str, stuck_heartbeat: int = 0, *, within: float) -> Vitals:
    """:param stuck_heartbeat: the heartbeat's connection, if it is overdue or slow. All sessions are then read."""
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
