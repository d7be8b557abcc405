# SPDX-License-Identifier: BSD-2-Clause
"""Map InnoDB's internal table names to tables. Pure.

``information_schema.INNODB_TABLES`` uses the file name encoding: ``schema/table``, with a ``#p#`` suffix for a
partition. A character other than a letter, digit or underscore is written as ``@`` followed by four hex digits, or by
two characters from an internal table that no statement exposes. The two-character form matches any character here, so a
name may match too many tables, but never too few.
"""

from __future__ import annotations

import re
from typing import Iterable

from ..binlog.statement_names import TableName

_PARTITION = re.compile("#p#.*", re.IGNORECASE | re.DOTALL)
_CODE = re.compile("[0-9a-f]{4}")


def match_tables(names: Iterable[str], tables: Iterable[TableName]) -> set[TableName]:
    """Return the ``tables`` that match any of these InnoDB names."""
    patterns = [_pattern(name) for name in names]
    return {named for named in tables if any(pattern.fullmatch("/".join(named)) for pattern in patterns)}


def _pattern(name: str) -> re.Pattern[str]:
    first, *rest = _PARTITION.sub("", name).split("@")
    found = re.escape(first)
    for part in rest:
        either = [f".{re.escape(part[2:])}"]
        if _CODE.match(part):
            either.append(re.escape(chr(int(part[:4], 16)) + part[4:]))
        found += f"(?:{'|'.join(either)})"
    # The server may store names in lower case (lower_case_table_names).
    return re.compile(found, re.IGNORECASE | re.DOTALL)
