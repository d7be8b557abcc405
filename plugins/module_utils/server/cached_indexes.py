# SPDX-License-Identifier: BSD-2-Clause
"""Read which indexes a server has in its buffer pool.

This uses counters, which MySQL does not show for partitioned tables. A scan of the pool would slow a busy primary.
"""

from __future__ import annotations

import re

from .session import Row, Session

_LEAST_PAGES, _MOST_INDEXES = 64, 1000
_CACHED = f"""SELECT IF(t.SPACE_TYPE = 'Single', s.NAME, t.NAME) AS path, i.NAME AS name,
    c.N_CACHED_PAGES AS pages
    FROM information_schema.INNODB_CACHED_INDEXES c
    JOIN information_schema.INNODB_INDEXES i ON (i.SPACE, i.INDEX_ID) = (c.SPACE_ID, c.INDEX_ID)
    JOIN information_schema.INNODB_TABLES t USING (TABLE_ID)
    JOIN information_schema.INNODB_TABLESPACES_BRIEF s ON s.SPACE = c.SPACE_ID
    WHERE c.N_CACHED_PAGES >= {_LEAST_PAGES} AND t.NAME NOT LIKE 'mysql/%' ORDER BY pages DESC LIMIT {_MOST_INDEXES}"""


def read_cached(session: Session, *, within: float) -> list[Row]:
    """Return ``schema``, ``table``, ``index`` and ``pages`` of the indexes with the most cached pages."""
    found = []
    for row in session.query(_CACHED, within=within):
        schema, _slash, table = map(_decode, row["path"].partition("/"))
        found.append({"schema": schema, "table": table, "index": row["name"], "pages": int(row["pages"])})
    return found


def _decode(file_name: str) -> str:
    """Decode the punctuation in the name of a table. Only a tablespace of its own has the name in full."""
    return re.sub("@([0-9a-f]{4})", lambda match: chr(int(match[1], 16)), file_name)
