# SPDX-License-Identifier: BSD-2-Clause
"""Out-of-band heartbeat: the content of the heartbeat row, sent to semi-sync replicas while commits are blocked.

The keeper has a connection to each semi-sync replica, and stores the heartbeat there in a user variable of its session.
This needs no commit. Other sessions can read it in ``performance_schema.user_variables_by_thread`` for as long as that
session exists, which is beyond a crash of the primary or the loss of its host.

**Trust.** Any session can set a variable with that name. Only accounts that may write the heartbeat row count
(``mysql.tables_priv``): an account that could forge this variable could also forge the row.

**Timestamp.** The replica's clock is read *before* the primary's state is queried (``said_at``). A heartbeat that was
delayed in transit, or whose keeper was suspended, therefore shows its true age. Its arrival time would hide the delay.
"""

from __future__ import annotations

import dataclasses
import json
from typing import Iterable, Optional

from ..mysql_errors import ER
from . import schema
from .session import Session, StatementFailed
from .state import Heartbeat, OutOfBandHeartbeat

VARIABLE = "lossless_ha_testimony"

PUBLISH_SQL = f"SET @{VARIABLE} = %s"

# Join from accounts to threads to their variables, each by index. Scanning all variables of all threads would briefly
# block each thread.
_KEEPER_VARIABLES = f"""SELECT v.VARIABLE_VALUE AS word
    FROM (SELECT DISTINCT User AS name FROM mysql.tables_priv
        WHERE Db = '{schema.SCHEMA}' AND Table_name = 'heartbeat' AND FIND_IN_SET('Insert', Table_priv)) AS writer
    STRAIGHT_JOIN performance_schema.threads AS t ON t.PROCESSLIST_USER = writer.name
    STRAIGHT_JOIN performance_schema.user_variables_by_thread AS v
        ON v.THREAD_ID = t.THREAD_ID AND v.VARIABLE_NAME IN ('{{}}')"""


def select_variables(*names: str) -> str:
    """Return the query for these user variables of the keepers' sessions."""
    return _KEEPER_VARIABLES.format("', '".join(names))


READ_SQL = select_variables(VARIABLE)

REFUSED = frozenset({ER.DBACCESS_DENIED, ER.TABLEACCESS_DENIED, ER.COLUMNACCESS_DENIED, ER.NO_SUCH_TABLE})
"""Errors for an older account that cannot read the grants. Only the heartbeat rows count then."""

_SELECT_CURRENT = f"""SELECT LOWER(server_uuid) AS server_uuid, term, sequence,
    UNIX_TIMESTAMP(written_at) AS written_at,
    source_active, no_tx, wait_count, wait_point, timeout_ms, clients, wait_no_replica, @@GLOBAL.gtid_purged AS purged
    FROM ({schema.SEMI_SYNC_NOW}) AS own
        (server_uuid, term, sequence, written_at, source_active, no_tx, wait_count, wait_point, timeout_ms, clients,
            wait_no_replica)"""


def read_current(session: Session, term: int, *, within: float) -> Heartbeat:
    """Return the heartbeat that the primary would write if it could commit now."""
    statement = schema.adapt_to_dialect(session, _SELECT_CURRENT, within=within)
    return schema.heartbeat_from_row(session.one(statement, (term,), within=within))


def publish_heartbeat(session: Session, out_of_band: OutOfBandHeartbeat, *, within: float) -> None:
    """Store the out-of-band heartbeat in this session, where other sessions on the replica can read it."""
    text = json.dumps(dict(dataclasses.asdict(out_of_band.heartbeat), said_at=out_of_band.said_at), sort_keys=True)
    session.execute(PUBLISH_SQL, (text,), within=within)


def parse_all(texts: Iterable[str]) -> tuple[OutOfBandHeartbeat, ...]:
    """Parse the values that ``READ_SQL`` returns."""
    return tuple(out_of_band for out_of_band in map(parse, texts) if out_of_band is not None)


def keeper_variable(session: Session, name: str, *, within: float) -> list[str]:
    """Return the values of a user variable in the sessions of accounts that may write the heartbeat row."""
    try:
        rows = session.query(select_variables(name), within=within)
    except StatementFailed as error:
        if error.errno in REFUSED:
            return []
        raise
    return [str(row["word"]) for row in rows]


def parse(text: str) -> Optional[OutOfBandHeartbeat]:
    """Parse an out-of-band heartbeat. Return ``None`` if it is malformed: it is evidence, so nothing is guessed."""
    try:
        values = json.loads(text)
        return OutOfBandHeartbeat(schema.heartbeat_from_row(values), float(values["said_at"]))
    except (AttributeError, KeyError, TypeError, ValueError):
        return None
