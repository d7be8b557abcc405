# SPDX-License-Identifier: BSD-2-Clause
"""Publish and read what the group service knows about its host, through the service's session on the local server.

The report is a user variable, so it needs no commit and no disk space, and it disappears with the service. Any client
can set such a variable, so only the sessions of the host's root user count.
"""

from __future__ import annotations

import dataclasses
import json
from typing import Optional

from ..server import host_report
from ..server.session import LOCAL_USER, Session
from .state import ServiceReport, Trouble

_VARIABLE = "lossless_ha_group_report"
_READ = f"""SELECT v.VARIABLE_VALUE AS report FROM performance_schema.user_variables_by_thread v
    JOIN performance_schema.threads t USING (THREAD_ID) WHERE v.VARIABLE_NAME = '{_VARIABLE}'
    AND t.PROCESSLIST_HOST = 'localhost' AND t.PROCESSLIST_USER IN ('root', '{LOCAL_USER}') ORDER BY THREAD_ID DESC"""


def publish(session: Session, report: ServiceReport, *, within: float) -> None:
    """Replace the report in this session."""
    session.execute(f"SET @{_VARIABLE} = %s", (json.dumps(dataclasses.asdict(report)),), within=within)


def read(session: Session, *, within: float) -> Optional[ServiceReport]:
    """Return the report of this server's group service; None if the service is not running."""
    for row in session.query(_READ, within=within):
        try:
            values = json.loads(row["report"])
            trouble = values.get("trouble")
            return ServiceReport(
                str(values["disk_full"]),
                tuple(map(str, values["problems"])),
                str(values.get("unsynced", "")),
                str(values.get("unproven_restart", "")),
                host_report.from_json(values["host"]) if values.get("host") else None,
                str(values.get("disk_stalled", "")),
                bool(values.get("unregistered")),
                Trouble(*(trouble[each.name] for each in dataclasses.fields(Trouble))) if trouble else None,
            )
        except (AttributeError, KeyError, TypeError, ValueError):
            continue
    return None
