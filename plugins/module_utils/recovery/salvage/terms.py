# SPDX-License-Identifier: BSD-2-Clause
"""Read the term from a logged heartbeat or membership record."""

from __future__ import annotations

import json
from typing import Iterable, Optional

from ...binlog.files import Content
from ...binlog.rows import Change, Decoder
from ...errors import HaError
from ...gtid import EMPTY, GtidSet, union
from ...server.schema import SCHEMA

RECORD, HEARTBEAT = (SCHEMA, "term"), (SCHEMA, "heartbeat")


def read_term(transaction: Iterable[Content], origin: str) -> Optional[tuple[int, GtidSet]]:
    """Return the term in which a transaction shows its origin as primary, or 0; and what a promotion inherited.

    Return None if its rows cannot be decoded.
    """
    decoder, term, inherited = Decoder(), 0, EMPTY
    try:
        for change in (change for event in transaction for change in decoder.feed(*event)):
            if not isinstance(change, Change) or change.after is None:
                continue
            table, row = (change.table.schema, change.table.table), change.after
            if table not in (RECORD, HEARTBEAT):
                break
            if row["primary_uuid" if table == RECORD else "server_uuid"] == origin:
                term = int(row["term"])
                if table == RECORD:
                    inherited = union(GtidSet.parse(each.get("inherited", "")) for each in json.loads(row["members"]))
    except (HaError, EOFError, KeyError, TypeError, ValueError):
        return None
    return term, inherited
