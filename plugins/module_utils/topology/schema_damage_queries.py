# SPDX-License-Identifier: BSD-2-Clause
"""Read the traces of a damaged schema ``lossless_ha`` from the servers."""

from __future__ import annotations

import functools

from ..server import keeper_report
from ..server.out_of_band_heartbeat import keeper_variable
from ..server.schema import SCHEMA, TABLES
from ..server.session import Session
from ..server.state import Observation
from .observe import Members
from .schema_damage import Traces, dump_transaction, findings

_TABLES = f"""SELECT TABLE_NAME AS name, UNIX_TIMESTAMP(CREATE_TIME) AS created, UNIX_TIMESTAMP(UPDATE_TIME) AS updated
    FROM information_schema.TABLES WHERE TABLE_SCHEMA = '{SCHEMA}' AND TABLE_NAME IN {TABLES}"""
_DUMP_ERROR = """SELECT MAX(LAST_ERROR_MESSAGE) AS message FROM performance_schema.replication_applier_status_by_worker
    WHERE CHANNEL_NAME = '' AND LOCATE('slave_worker_info', LAST_ERROR_MESSAGE)"""


def read_dump_transaction(session: Session, *, within: float) -> str:
    return dump_transaction(str(session.one(_DUMP_ERROR, within=within).get("message") or ""))


def read_traces(session: Session, *, within: float) -> Traces:
    session.execute("SET SESSION information_schema_stats_expiry = 0", within=within)
    rows = session.query(_TABLES, within=within)
    session.execute("SET SESSION information_schema_stats_expiry = DEFAULT", within=within)
    changed = {row["name"]: max(float(row["created"] or 0), float(row["updated"] or 0)) for row in rows}
    return Traces(
        missing_tables=tuple(name for name in TABLES if name not in changed),
        changed_at=changed.get("term", 0.0),
        has_keeper=bool(keeper_variable(session, keeper_report.VARIABLE, within=within)),
        stopped_at=read_dump_transaction(session, within=within),
    )


def read_findings(pool: Members, observation: Observation, *, within: float) -> list[str]:
    """Describe the damage, if any. A server whose queries fail is left out."""
    read = functools.partial(read_traces, within=within)
    answers = pool.on_each(list(observation.database_servers), read, within=within)
    return findings(observation, {name: each for name, each in answers.items() if isinstance(each, Traces)})
