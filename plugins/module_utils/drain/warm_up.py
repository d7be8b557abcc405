# SPDX-License-Identifier: BSD-2-Clause
"""Read the indexes that the primary has cached into the buffer pool of a switchover's target.

Page numbers differ between servers, so a buffer pool dump cannot be used. Of a partly cached index, the same share is
read from its upper end, where the newest rows usually are.
"""

from __future__ import annotations

import math
from typing import Any, Callable, Mapping, Sequence

from ..server.cached_indexes import read_cached
from ..server.deadline import Deadline
from ..server.session import Session, StatementFailed
from ..sql_text import identifier

_WITHIN = 5.0
_WARM_ENOUGH = 0.8
_SIZE = """SELECT t.n_rows AS n_rows, i.stat_value AS pages FROM mysql.innodb_table_stats t
    JOIN mysql.innodb_index_stats i USING (database_name, table_name)
    WHERE database_name = %s AND table_name = %s AND index_name = %s AND stat_name = 'n_leaf_pages'"""
_FIRST_COLUMN = """SELECT COLUMN_NAME AS name FROM information_schema.STATISTICS
    WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND INDEX_NAME = %s AND SEQ_IN_INDEX = 1
    AND INDEX_TYPE = 'BTREE' AND SUB_PART IS NULL AND IS_VISIBLE = 'YES'"""


def warm(session: Session, wanted: Sequence[Mapping[str, Any]], seconds: float, is_wanted: Callable[[], bool]) -> str:
    """Read the indexes that the primary has cached and this server has not, to load them into the buffer pool.

    :param wanted: the primary's ``cached_indexes``.
    :returns: a note if some indexes were not read, or "".
    """
    deadline = Deadline(seconds)
    here = {_key(each): each["pages"] for each in read_cached(session, within=_WITHIN)}
    cold = [each for each in wanted if here.get(_key(each), 0) < _WARM_ENOUGH * each["pages"]]
    session.execute("SET SESSION transaction_isolation = 'READ-UNCOMMITTED'", within=_WITHIN)
    done = 0
    for index in cold:
        if deadline.over or not is_wanted():
            break
        try:
            done += _scan(session, index, deadline.left)
        except StatementFailed:
            if not session.usable:  # otherwise the time is over, or the table has changed
                raise
    if done == len(cold):
        return ""
    return f"warmed {done} of {len(cold)} indexes within {seconds:g} s, so reads may be slow at first"


def _key(index: Mapping[str, Any]) -> tuple[str, str, str]:
    return index["schema"], index["table"], index["index"]


def _scan(session: Session, index: Mapping[str, Any], seconds: float) -> bool:
    column = session.one(_FIRST_COLUMN, _key(index), within=_WITHIN).get("name")
    size = session.one(_SIZE, _key(index), within=_WITHIN)
    if not (column and size):
        return False
    share = index["pages"] / max(size["pages"], 1)
    rows, order = (2**63, "ASC") if share >= _WARM_ENOUGH else (math.ceil(share * size["n_rows"]), "DESC")
    source = f"{identifier(index['schema'])}.{identifier(index['table'])}"
    session.execute(
        f"SELECT /*+ MAX_EXECUTION_TIME({math.ceil(seconds * 1000)}) */ 1 FROM {source}"
        f" FORCE INDEX ({identifier(index['index'])}) ORDER BY {identifier(column)} {order} LIMIT {rows}, 1",
        within=seconds + _WITHIN,
    )
    return True
