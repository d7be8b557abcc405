# SPDX-License-Identifier: BSD-2-Clause
"""Testimony by word of mouth: what the heartbeat row would say, told to an acknowledger while no row can be committed.

The keeper keeps a connection to each acknowledger, and says it there as a user variable of its own session. That needs
no commit anywhere. Others read it in ``performance_schema.user_variables_by_thread`` for as long as the session lives,
which is longer than a primary that crashed, or whose host is gone.

**Who may say it.** Any session can set a variable of that name. What counts is said by an account that may write the
heartbeat row itself (``mysql.tables_priv``): whoever could lie here could lie there.

**Since when it is true.** The acknowledger's clock is read *before* the primary is asked for its state (``said_at``).
A word that was long on its way, or whose keeper was frozen in between, is therefore as old as it looks. The time at
which it arrives would say nothing of that.
"""

from __future__ import annotations

import dataclasses
import json
from typing import Optional

from . import schema
from .session import Session, StatementFailed
from .state import Heartbeat, Word

VARIABLE = "lossless_ha_testimony"

SAY = f"SET @{VARIABLE} = %s"

# From the accounts to their threads to that one variable, each by an index: going through all variables of all threads
# would stop each of them for a moment.
_KEEPER_VARIABLE = f"""SELECT v.VARIABLE_VALUE AS word
    FROM (SELECT DISTINCT User AS name FROM mysql.tables_priv
        WHERE Db = '{schema.SCHEMA}' AND Table_name = 'heartbeat' AND FIND_IN_SET('Insert', Table_priv)) AS writer
    STRAIGHT_JOIN performance_schema.threads AS t ON t.PROCESSLIST_USER = writer.name
    STRAIGHT_JOIN performance_schema.user_variables_by_thread AS v
        ON v.THREAD_ID = t.THREAD_ID AND v.VARIABLE_NAME = '{{}}'"""
HEAR = _KEEPER_VARIABLE.format(VARIABLE)

_REFUSED = frozenset({1044, 1142, 1143, 1146})
"""An account from before this existed may not ask who writes: then nothing was heard, and the rows alone testify."""

_OWN = f"""SELECT LOWER(server_uuid) AS server_uuid, term, sequence, UNIX_TIMESTAMP(written_at) AS written_at,
    source_active, no_tx, wait_count, wait_point, timeout_ms, clients, wait_no_replica
    FROM ({schema.SEMI_SYNC_NOW}) AS own
        (server_uuid, term, sequence, written_at, source_active, no_tx, wait_count, wait_point, timeout_ms, clients,
            wait_no_replica)"""


def own(session: Session, term: int, *, within: float) -> Heartbeat:
    """What the heartbeat row would say if it could be committed now."""
    own_words = schema.in_words_of(session, _OWN, within=within)
    return schema.heartbeat_from_row(session.one(own_words, (term,), within=within))


def say(session: Session, word: Word, *, within: float) -> None:
    """Leave the word in this session, for whoever looks at that server."""
    text = json.dumps(dict(dataclasses.asdict(word.heartbeat), said_at=word.said_at), sort_keys=True)
    session.execute(SAY, (text,), within=within)


def hear(session: Session, *, within: float) -> tuple[Word, ...]:
    """All that was said on this server."""
    words = map(parse, keeper_variable(session, VARIABLE, within=within))
    return tuple(word for word in words if word is not None)


def keeper_variable(session: Session, name: str, *, within: float) -> list[str]:
    """Return the values of a user variable in the sessions of accounts that may write the heartbeat row."""
    try:
        rows = session.query(_KEEPER_VARIABLE.format(name), within=within)
    except StatementFailed as error:
        if error.errno in _REFUSED:
            return []
        raise
    return [str(row["word"]) for row in rows]


def parse(text: str) -> Optional[Word]:
    """A word; ``None`` when it is none of ours: it is evidence, so nothing is guessed."""
    try:
        values = json.loads(text)
        return Word(schema.heartbeat_from_row(values), float(values["said_at"]))
    except (AttributeError, KeyError, TypeError, ValueError):
        return None
